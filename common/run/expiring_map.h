// ExpiringMap: values by a string key, each of which is dropped when it was not used for a time.
//
// Thread-safe. Expire() destroys values without the lock, so their destructors may do real work.
#pragma once

#include <functional>
#include <iterator>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/time/time.h"
#include "common/base/instant.h"
#include "common/run/clock.h"

namespace sextant::run {

template <typename Value>
class ExpiringMap {
 public:
  explicit ExpiringMap(absl::Duration lifetime) : lifetime_(lifetime) {}

  // Calls `change` with the key's value, under the lock. nullopt stands for no entry, both before
  // and after. The entry's time starts again.
  template <typename Change>
  void Update(const std::string& key, const Change& change) {
    std::lock_guard lock(mutex_);
    const auto entry = entries_.try_emplace(key).first;
    entry->second.used_at = Now();
    change(entry->second.value);
    if (!entry->second.value.has_value()) entries_.erase(entry);
  }
  void Put(const std::string& key, Value value) {
    Update(key, [&](std::optional<Value>& stored) { stored = std::move(value); });
  }
  std::optional<Value> Take(const std::string& key) {
    std::optional<Value> taken;
    Update(key, [&](std::optional<Value>& stored) { taken.swap(stored); });
    return taken;
  }

  // To be called now and then. Values for which `is_in_use` holds stay, however old they are.
  void Expire(Instant now, const std::function<bool(const Value&)>& is_in_use = nullptr) {
    std::vector<Entry> expired;
    std::lock_guard lock(mutex_);
    for (auto at = entries_.begin(); at != entries_.end();) {
      const std::optional<Value>& value = at->second.value;
      const bool stays = now - at->second.used_at < lifetime_ ||
                         (is_in_use && value.has_value() && is_in_use(*value));
      if (!stays) expired.push_back(std::move(at->second));
      at = stays ? std::next(at) : entries_.erase(at);
    }
  }

  absl::Duration lifetime() const { return lifetime_; }
  size_t size() const {
    std::lock_guard lock(mutex_);
    return entries_.size();
  }

 private:
  struct Entry {
    std::optional<Value> value;
    Instant used_at;
  };

  const absl::Duration lifetime_;
  mutable std::mutex mutex_;
  std::map<std::string, Entry> entries_;
};

}  // namespace sextant::run
