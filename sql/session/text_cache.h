// TextCache: what was derived from the texts of statements. When it is full, all entries are
// dropped. Thread-safe.
#pragma once

#include <cstddef>
#include <memory>
#include <mutex>
#include <string>
#include <unordered_map>

namespace sextant::sql {

template <typename T>
class TextCache {
 public:
  TextCache(size_t max_bytes, size_t max_entry_bytes)
      : max_bytes_(max_bytes), max_entry_bytes_(max_entry_bytes) {}

  bool Admits(size_t bytes) const { return bytes <= max_entry_bytes_; }

  // Null: it is not here.
  std::shared_ptr<const T> Find(const std::string& text) const {
    const std::lock_guard lock(mutex_);
    const auto found = entries_.find(text);
    return found != entries_.end() ? found->second : nullptr;
  }

  // `bytes`: of the text and the value. An earlier value for the text stays.
  void Keep(const std::string& text, const std::shared_ptr<const T>& value, size_t bytes) {
    if (!Admits(bytes)) return;
    const std::lock_guard lock(mutex_);
    if (bytes_ + bytes > max_bytes_) {
      entries_.clear();
      bytes_ = 0;
    }
    if (entries_.try_emplace(text, value).second) bytes_ += bytes;
  }

  void Clear() {
    const std::lock_guard lock(mutex_);
    entries_.clear();
    bytes_ = 0;
  }

 private:
  const size_t max_bytes_, max_entry_bytes_;
  mutable std::mutex mutex_;  // of what follows
  std::unordered_map<std::string, std::shared_ptr<const T>> entries_;
  size_t bytes_ = 0;
};

}  // namespace sextant::sql
