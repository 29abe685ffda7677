// Store: keys and values in a B+tree of pages, on the log service of a Sextant cluster.
//
// An example of an engine. It has no log, no locks, no cache and no recovery of its own:
// - Every change is one mini-transaction, which names the versions of the pages that it was made
//   on. Where another writer was quicker nothing is appended, and the change is made once more.
// - Every walk down the tree reads all pages as of one read point. So it sees the tree as it was at
//   one moment, whoever splits pages meanwhile.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "client/volume.h"

namespace sextant::example {

class Store {
 public:
  // Opens the store that begins at page `first`, or makes one where nothing was ever written.
  // `volume` outlives it. FAILED_PRECONDITION: something else is there.
  static absl::StatusOr<std::unique_ptr<Store>> Open(client::Volume* volume, uint64_t first);

  // All of these from any thread. Where the outcome of a change is unknown (client/errors.h), it
  // may be there, or yet come to be. INVALID_ARGUMENT: key and value take more than a quarter of a
  // page.
  absl::Status Put(const std::string& key, const std::string& value);
  absl::Status Erase(const std::string& key);               // also where there is none
  absl::StatusOr<std::string> Get(const std::string& key);  // NOT_FOUND
  // Everything from `from` on, in order, as of one moment; until `take` returns false.
  using Take = std::function<bool(const std::string& key, const std::string& value)>;
  absl::Status List(const std::string& from, const Take& take);

 private:
  struct Path;

  Store(client::Volume* volume, uint64_t first, uint32_t page_bytes)
      : volume_(*volume), first_(first), page_bytes_(page_bytes) {}

  uint64_t root() const { return first_ + 1; }
  absl::StatusOr<Path> Descend(const std::string& key);
  absl::Status Change(const std::string& key, const std::optional<std::string>& value);
  absl::StatusOr<std::vector<client::PageEdit>> EditsOf(Path path);
  absl::StatusOr<bool> ListBelow(uint64_t page, const client::ReadPoint& at,
                                 const std::string& from, const Take& take);

  client::Volume& volume_;
  const uint64_t first_;  // says how many pages are in use; the root follows
  const uint32_t page_bytes_;
};

}  // namespace sextant::example
