// See dialogue.h.
#include "frontend/planetscale/dialogue.h"

#include <utility>
#include <vector>

#include "common/base/text.h"

namespace sextant::frontend {

namespace {

// They run one within the other's end.
constexpr size_t kMostWaiting = 32;

}  // namespace

Dialogue::Dialogue(sql::SessionRegistry* sessions, std::string client, auth::Login login,
                   mysql::Session settings)
    : statements_(std::move(settings), &result_) {
  SetSession(sessions->Open({.address = std::move(client),
                             .protocol = sql::Protocol::kPlanetscale,
                             .login = std::move(login)}));
}

void Dialogue::Run(std::string_view query, HttpAnswer* answer,
                   std::function<void(std::string)> done) {
  done_ = std::move(done);
  if (const absl::Status ended = session_->why_ended();
      !ended.ok() && statements_.keeps_session()) {
    statements_.Lose({std::string(View(ended.message()))});
  }
  answer->WhenGone([weak = weak_from_this()] {
    if (const auto self = weak.lock()) self->GiveUp();
  });
  statements_.AddText(query, /*takes_many=*/false);
  RunNext();
}

void Dialogue::OnAllRun() {
  // A call that waited behind the one whose client left is answered, too.
  if (is_gone_) {
    statements_.RefuseSession(absl::UnavailableError("a client left before it had its answer"));
  }
  std::exchange(done_, nullptr)(result_.Take());
}

bool DialogueBook::Take(const std::string& name, User user) {
  std::shared_ptr<Dialogue> dialogue;
  {
    std::lock_guard lock(mutex_);
    const auto found = entries_.find(name);
    if (found != entries_.end()) {
      Entry& entry = found->second;
      if (entry.dialogue == nullptr) {
        if (entry.waiting.size() >= kMostWaiting) return false;
        entry.waiting.push_back(std::move(user));
        return true;
      }
      dialogue = std::move(entry.dialogue);
    }
  }
  user(std::move(dialogue));
  return true;
}

std::function<void()> DialogueBook::Put(const std::string& name,
                                        std::shared_ptr<Dialogue> dialogue) {
  std::lock_guard lock(mutex_);
  Entry& entry = entries_[name];
  if (dialogue == nullptr) {
    std::deque<User> waiting = std::move(entry.waiting);
    entries_.erase(name);
    if (waiting.empty()) return nullptr;
    return [waiting = std::move(waiting)] {
      for (const User& user : waiting) user(nullptr);
    };
  }
  if (entry.waiting.empty()) {
    entry.dialogue = std::move(dialogue);
    entry.since = Clock::now();
    return nullptr;
  }
  User next = std::move(entry.waiting.front());
  entry.waiting.pop_front();
  return [next = std::move(next), dialogue = std::move(dialogue)] { next(dialogue); };
}

void DialogueBook::EndIdle(Clock::time_point now) {
  std::vector<std::shared_ptr<Dialogue>> ended;  // without the lock
  std::lock_guard lock(mutex_);
  for (auto at = entries_.begin(); at != entries_.end();) {
    const bool is_over = at->second.dialogue != nullptr && now - at->second.since >= idle_limit_;
    if (is_over) ended.push_back(std::move(at->second.dialogue));
    at = is_over ? entries_.erase(at) : std::next(at);
  }
}

size_t DialogueBook::size() const {
  std::lock_guard lock(mutex_);
  return entries_.size();
}

}  // namespace sextant::frontend
