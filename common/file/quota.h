// A process can have its writes wait at a disk quota, instead of failing at once.
#pragma once

#include <atomic>

namespace sextant::file {

class QuotaHandler {
 public:
  // A quota has refused a write. This waits, and returns whether to repeat the write. `refusals`
  // belongs to that write, and is 0 at first.
  virtual bool AwaitSpace(int* refusals) = 0;

 protected:
  ~QuotaHandler() = default;
};

// A quota binds a whole process, so the process has one handler, or none.
inline std::atomic<QuotaHandler*> quota_handler = nullptr;

inline bool AwaitQuota(int* refusals) {
  QuotaHandler* const handler = quota_handler;
  return handler != nullptr && handler->AwaitSpace(refusals);
}

}  // namespace sextant::file
