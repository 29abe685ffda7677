// ListedDirectory: finds a node among those of a list that may change, also during a search.
//
// Thread-safe; internal to client/.
#pragma once

#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "client/directory.h"
#include "client/node_finder.h"

namespace sextant::client {

class ListedDirectory final : public NodeFinder {
 public:
  // After an error the last list stays.
  using ReadList = std::function<absl::StatusOr<std::vector<std::string>>()>;

  ListedDirectory(std::vector<std::string> first, ReadList read_list);

  // --- NodeFinder
  Transport& transport() override { return Current()->transport(); }
  absl::StatusOr<std::string> Find(Preference preference, Instant deadline,
                                   const std::function<bool()>& is_cancelled) override;
  void Suspect(const std::string& address) override { Current()->Suspect(address); }
  void Hint(const std::string& node, const std::string& address) override {
    Current()->Hint(node, address);
  }
  bool IsOutdated(const std::string& address) override { return Current()->IsOutdated(address); }

 private:
  std::shared_ptr<Directory> Current();
  void Reload();

  const ReadList read_list_;
  std::mutex mutex_;  // of what follows
  std::vector<std::string> list_;
  std::shared_ptr<Directory> directory_;
};

}  // namespace sextant::client
