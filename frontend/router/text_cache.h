// TextCache: what was derived from the texts of statements. Statements that differ in their
// literals soon fill it, and all entries are dropped then. Thread-safe.
#pragma once

#include <cstddef>
#include <memory>
#include <mutex>
#include <string>
#include <unordered_map>

namespace sextant::shard {

template <typename T>
class TextCache {
 public:
  // Null: it is not here.
  std::shared_ptr<const T> Find(const std::string& text) const {
    const std::lock_guard lock(mutex_);
    const auto found = entries_.find(text);
    return found != entries_.end() ? found->second : nullptr;
  }

  // `bytes`: of the text and the value. A very large entry is not kept.
  void Keep(const std::string& text, const std::shared_ptr<const T>& value, size_t bytes) {
    if (bytes > kMaxBytes / 16) return;
    const std::lock_guard lock(mutex_);
    if ((bytes_ += bytes) > kMaxBytes) {
      entries_.clear();
      bytes_ = bytes;
    }
    entries_.emplace(text, value);
  }

 private:
  static constexpr size_t kMaxBytes = 16 << 20;

  mutable std::mutex mutex_;  // of what follows
  std::unordered_map<std::string, std::shared_ptr<const T>> entries_;
  size_t bytes_ = 0;
};

}  // namespace sextant::shard
