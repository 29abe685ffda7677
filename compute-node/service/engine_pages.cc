// See engine_pages.h.
#include "compute-node/service/engine_pages.h"

#include <memory>
#include <utility>

#include "common/base/text.h"
#include "common/run/await.h"

namespace sextant::server {

void EnginePages::Find(bool is_physical, absl::Duration patience, Found found) {
  const Kind kind = kind_;
  if (is_physical || kind == Kind::kPlain) return found(raw::PageMap());
  if (kind == Kind::kRaw) {
    return found(raw::PageMap(raw::Owner::kEngine, volume_.geometry().page_bytes));
  }
  absl::StatusOr<std::unique_ptr<compute::ReadView>> opened = volume_.OpenView(volume_.vdl());
  if (!opened.ok()) return found(opened.status());
  std::shared_ptr<compute::ReadView> view = *std::move(opened);
  view->SetPatience(patience);
  const compute::ReadView& at = *view;
  volume_.ReadPageAsync(at, raw::kHeaderPage,
                        [this, view = std::move(view), found = std::move(found)](
                            const absl::StatusOr<compute::PageRef>& page) mutable {
                          view.reset();  // a view goes before its volume may
                          if (!page.ok()) return found(page.status());
                          const auto map = raw::PagesOfEngine((*page)->bytes);
                          if (map.ok() && compute::LsnForClients(**page) != Lsn()) {
                            kind_ = map->is_identity() ? Kind::kPlain : Kind::kRaw;
                          }
                          found(map);
                        });
}

absl::StatusOr<raw::PageMap> EnginePages::Await(bool is_physical) {
  return run::Await<absl::StatusOr<raw::PageMap>>(
      [&](const auto& done) { Find(is_physical, absl::Seconds(10), done); });
}

absl::StatusOr<PageNo> PageWithin(const volume::Geometry& geometry, const raw::PageMap& map,
                                  uint64_t page) {
  const uint64_t count = map.CountAmong(geometry.PageCount());
  if (page < count) return map.ToPhysical(page);
  return absl::OutOfRangeError(
      Text("page ", page, " is beyond the volume's end, ", count, " pages"));
}

}  // namespace sextant::server
