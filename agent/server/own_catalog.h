// OwnCatalog: the catalog, for the parts of a controller, while its writer runs on their machine.
//
// Thread-safety: one thread at a time.
#pragma once

#include <cstdint>
#include <memory>

#include "absl/status/status.h"
#include "agent/client/catalog_store.h"
#include "agent/server/exchanger.h"

namespace sextant::fleet {

class OwnCatalog {
 public:
  explicit OwnCatalog(Exchanger* exchanger) : exchanger_(*exchanger) {}

  // Returns whether the writer is here. Only then may the other methods be used.
  bool Find(const FleetState& state);
  CatalogStore& store() { return *store_; }
  // Puts the committed catalog into `state`, and tells the other agents.
  absl::Status Commit(const CatalogChange& change, FleetState* state);

 private:
  Exchanger& exchanger_;
  std::unique_ptr<CatalogStore> store_;
  uint32_t writer_pid_ = 0;
};

// Asks a compute node to lead, with the patience of a controller.
absl::Status PromoteNode(const ServerReport& node);

}  // namespace sextant::fleet
