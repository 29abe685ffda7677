// See stream_book.h.
#include "frontend/http/stream_book.h"

#include <openssl/rand.h>

#include <array>
#include <utility>
#include <vector>

#include "absl/strings/escaping.h"
#include "common/base/check.h"
#include "common/base/text.h"

namespace sextant::frontend {

std::string StreamBook::NewBaton() {
  std::array<unsigned char, 24> bytes;
  SEXTANT_CHECK(RAND_bytes(bytes.data(), bytes.size()) == 1) << "no random numbers";
  return absl::WebSafeBase64Escape(
      absl::string_view(reinterpret_cast<const char*>(bytes.data()), bytes.size()));
}

void StreamBook::Put(const std::string& baton, std::unique_ptr<OpenStream> stream) {
  std::lock_guard lock(mutex_);
  idle_[baton] = {std::move(stream), Clock::now()};
}

absl::StatusOr<std::unique_ptr<OpenStream>> StreamBook::Take(const std::string& baton) {
  std::lock_guard lock(mutex_);
  const auto found = idle_.find(baton);
  if (found == idle_.end()) {
    const auto seconds = std::chrono::duration_cast<std::chrono::seconds>(idle_limit_).count();
    return absl::NotFoundError(
        Text("no stream waits for this baton: each is good for one request, a stream ends after ",
             seconds,
             " s without one, and with its node; its transaction is rolled back unless an earlier "
             "request with this baton committed it: if you sent none, begin it again"));
  }
  std::unique_ptr<OpenStream> stream = std::move(found->second.stream);
  idle_.erase(found);
  return stream;
}

void StreamBook::EndIdle(Clock::time_point now) {
  std::vector<Idle> ended;  // without the lock
  std::lock_guard lock(mutex_);
  for (auto entry = idle_.begin(); entry != idle_.end();) {
    const bool is_over = now - entry->second.since >= idle_limit_;
    if (is_over) ended.push_back(std::move(entry->second));
    entry = is_over ? idle_.erase(entry) : std::next(entry);
  }
}

size_t StreamBook::size() const {
  std::lock_guard lock(mutex_);
  return idle_.size();
}

}  // namespace sextant::frontend
