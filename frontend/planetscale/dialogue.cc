// See dialogue.h.
#include "frontend/planetscale/dialogue.h"

#include <optional>
#include <utility>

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
    statements_.RefuseSession(
        absl::UnavailableError("a client disconnected before it received its response"));
  }
  std::exchange(done_, nullptr)(result_.Take());
}

bool OpenDialogues::Take(const std::string& name, const User& user) {
  std::shared_ptr<Dialogue> dialogue;
  bool is_busy = false, is_full = false;
  entries_.Update(name, [&](std::optional<Entry>& entry) {
    if (!entry.has_value()) return;
    dialogue = std::move(entry->dialogue);
    is_busy = dialogue == nullptr;
    is_full = is_busy && entry->waiting.size() >= kMostWaiting;
    if (is_busy && !is_full) entry->waiting.push_back(user);
  });
  if (!is_busy) user(std::move(dialogue));
  return !is_full;
}

std::function<void()> OpenDialogues::Put(const std::string& name,
                                         std::shared_ptr<Dialogue> dialogue) {
  std::deque<User> next;
  entries_.Update(name, [&](std::optional<Entry>& entry) {
    if (!entry.has_value()) entry = Entry();
    if (dialogue == nullptr) {
      next = std::move(entry->waiting);
      entry.reset();
    } else if (entry->waiting.empty()) {
      entry->dialogue = std::move(dialogue);
    } else {
      next.push_back(std::move(entry->waiting.front()));
      entry->waiting.pop_front();
    }
  });
  if (next.empty()) return nullptr;
  return [next = std::move(next), dialogue = std::move(dialogue)] {
    for (const User& user : next) user(dialogue);
  };
}

}  // namespace sextant::frontend
