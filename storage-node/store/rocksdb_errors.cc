// See rocksdb_errors.h.
#include "storage-node/store/rocksdb_errors.h"

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <string>
#include <utility>

#include "common/base/text.h"
#include "storage-node/store/uncached_file.h"

namespace sextant::storage {

// Only the text tells a read from a write, and names the errno.
bool IsDamage(const rocksdb::Status& status) {
  if (status.IsCorruption() || status.IsPathNotFound()) return true;
  if (!status.IsIOError()) return false;
  const std::string text = status.ToString();
  const auto has = [&](const char* part) { return text.find(part) != std::string::npos; };
  const bool is_read = has("While pread") || has("While reading file") || has("for random read:") ||
                       has("for sequentially reading");
  return is_read && std::ranges::any_of(kUnreadableErrors,
                                        [&](int error) { return has(std::strerror(error)); });
}

// RocksDB passes some errors on as text, and has no code for a quota.
bool IsOutOfSpace(const rocksdb::Status& status) {
  const std::string text = status.ToString();
  const auto has = [&](int error) { return text.find(std::strerror(error)) != std::string::npos; };
  return status.IsNoSpace() || has(ENOSPC) || has(EDQUOT);
}

absl::Status FromRocks(const rocksdb::Status& status, std::string_view doing) {
  if (status.ok()) return absl::OkStatus();
  const std::string message = Text("store: ", doing, ": ", status.ToString());
  if (IsDamage(status)) return absl::DataLossError(message);
  if (IsOutOfSpace(status)) return absl::AbortedError(message);
  if (status.IsNotFound()) return absl::NotFoundError(message);
  return absl::UnavailableError(message);
}

absl::Status FirstError::Set(absl::Status error) {
  std::unique_lock<std::mutex> lock(mutex_);
  if (!error_.ok()) return error_;
  error_ = error;
  is_set_.store(true, std::memory_order_release);
  const auto on_error = on_error_;
  lock.unlock();
  if (on_error) on_error(error);
  return error;
}

void FirstError::Watch(std::function<void(const absl::Status&)> on_error) {
  std::unique_lock<std::mutex> lock(mutex_);
  on_error_ = std::move(on_error);
  const absl::Status error = error_;
  lock.unlock();
  if (!error.ok() && on_error_) on_error_(error);
}

void FirstError::OnBackgroundError(rocksdb::BackgroundErrorReason reason, rocksdb::Status* error) {
  if (reason == rocksdb::BackgroundErrorReason::kCompaction && IsOutOfSpace(*error)) {
    *error = rocksdb::Status::OK();  // its inputs are all there, and it is tried again
    return;
  }
  absl::Status first = FromRocks(*error, "background write");
  if (absl::IsDataLoss(first)) {
    on_damage_();
    first = absl::DataLossError(Text(first.message(), "; the next start rewrites the table"));
  }
  (void)Set(std::move(first));
}

}  // namespace sextant::storage
