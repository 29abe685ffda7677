// See shared_disk_drill.h.
#include "tests/simulation/worlds/shared_disk_drill.h"

#include <algorithm>
#include <functional>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "common/base/database.h"
#include "tests/simulation/clients/clients.h"
#include "tests/simulation/worlds/world_cluster.h"

namespace sextant::simulation {
namespace {

class SharedDisks {
 public:
  explicit SharedDisks(Sim* sim);
  ~SharedDisks();
  SharedDisks(const SharedDisks&) = delete;
  SharedDisks& operator=(const SharedDisks&) = delete;

  void Drill();

 private:
  static constexpr uint64_t kUnit = WorldCluster::kRoomKept;
  static constexpr volume::Geometry kGeometry{.page_bytes = 512, .pages_per_pg = 4, .pg_count = 1};
  static constexpr uint64_t kProtected = protocol::ProtectedLogBytes(kUnit);
  static constexpr absl::Duration kTimeToObey = absl::Milliseconds(1500);
  static constexpr size_t kBusy = 0, kNearlyIdle = 1, kQuiet = 2;

  // From the cheaper loss to the dearer.
  enum class Loss { kSnapshot, kConsumer };
  struct Tenant {
    std::unique_ptr<ComputeHost> host;
    Loss loss = Loss::kSnapshot;
    Lsn held;
    std::unique_ptr<compute::ReadView> snapshot;
    uint64_t bytes = 0;  // of the held log on one disk, when it last had its hold
    std::optional<Instant> ended_at;
  };

  void Commit(Tenant* tenant);
  void Hold(Tenant* tenant);
  void Judge();
  static bool IsBetterToEnd(const Tenant& ended, const Tenant& other);
  uint64_t HeldBytes(const Tenant& tenant) const;

  Sim& sim_;
  Observer nobody_;
  const StoragePlan storage_plan_ = ShippedStoragePlan();
  const ComputePlan compute_plan_ = ShippedComputePlan(/*fills_links=*/false);
  const SqlPlan sql_plan_;
  History history_{&sim_};
  Network network_{&sim_, quorum::kMembers + kComputes};
  Streams streams_{&sim_, &network_};
  StorageHosts storage_;
  std::vector<Tenant> tenants_;
  Clients clients_{&sim_, ClientPlan{.full_image_one_in = 1}, kGeometry, &history_, {}};
};

SharedDisks::SharedDisks(Sim* sim) : sim_(*sim) {
  std::vector<StorageHost*> nodes;
  for (NodeNo node = 0; node < quorum::kMembers; ++node) {
    storage_.push_back(std::make_unique<StorageHost>(
        StorageHost::World{&sim_, &nobody_, &network_, &streams_, &storage_plan_, &storage_}, node,
        volume::Member{Text("storage", node), Text("az", node / 2)}));
    nodes.push_back(storage_.back().get());
    nodes.back()->disk().plan.capacity = 100 * kUnit;
  }
  const NodeLink::World links{&sim_, &nobody_, &network_, &streams_, &compute_plan_};
  for (ComputeNo node = 0; node < kComputes; ++node) {
    ComputeHost::World world{links, kGeometry, nodes, &sql_plan_};
    world.named_volume = NamedVolume(node);
    tenants_.push_back({.host = std::make_unique<ComputeHost>(world, node)});
  }
  for (StorageHost* const node : nodes) node->Start();
  for (const Tenant& tenant : tenants_) tenant.host->Start();
}

SharedDisks::~SharedDisks() {
  for (Tenant& tenant : tenants_) {
    tenant.host->Do([&tenant] { tenant.snapshot = nullptr; });
    tenant.host->Kill();
  }
  for (const auto& host : storage_) host->SwitchOff();
}

// A commit that is refused while the space returns is repeated, as SQL does.
void SharedDisks::Commit(Tenant* tenant) {
  const auto is_done = std::make_shared<bool>(false);
  ComputeHost* const host = tenant->host.get();
  for (int step = 0; !*is_done && !sim_.loop.is_stopped(); ++step) {
    if (step == 300) return sim_.Violate("W4", "a volume on shared disks does not commit");
    host->Do([this, host, is_done] {
      if (host->is_open() &&
          host->volume().MakeRoom(kGeometry.page_bytes, compute::RoomUse::kGrows, {}).ok())
        *is_done |= clients_.TryCommit(host, {PageNo(0)}, absl::Seconds(10)).ok();
    });
    sim_.loop.RunUntil(sim_.loop.now() + absl::Milliseconds(50));
    Judge();
  }
}

void SharedDisks::Hold(Tenant* tenant) {
  compute::WriterVolume& volume = tenant->host->volume();
  tenant->loss = static_cast<Loss>(sim_.rng.Below(2));
  tenant->held = volume.vdl();
  tenant->host->Do([&] {
    if (tenant->loss == Loss::kSnapshot) {
      tenant->snapshot = volume.OpenView(tenant->held).value();
    } else {
      volume.KeepForConsumers(tenant->held, {{"one", tenant->held}});
    }
  });
}

uint64_t SharedDisks::HeldBytes(const Tenant& tenant) const {
  uint64_t bytes = 0;
  const auto& files = storage_[0]->disk().image().at({tenant.host->volume_id(), PgId(0)});
  for (const auto& [position, batch] : files.log) {
    const log::BatchView view = log::DecodeBatch(*batch).value();
    if (!view.entries.empty() && view.entries.back().record.header.lsn > tenant.held)
      bytes += batch->size();
  }
  return bytes;
}

bool SharedDisks::IsBetterToEnd(const Tenant& ended, const Tenant& other) {
  if (other.ended_at || other.bytes < 2 * kProtected) return false;
  return other.loss == ended.loss ? other.bytes > 2 * ended.bytes : other.loss < ended.loss;
}

// Each writer obeys the same plan at a tick of its own, so a better hold may end a little later.
void SharedDisks::Judge() {
  const Instant now = sim_.loop.now();
  for (Tenant& tenant : tenants_) {
    if (tenant.held == Lsn()) continue;
    if (tenant.ended_at && now - *tenant.ended_at >= kTimeToObey &&
        std::ranges::any_of(tenants_, std::bind_front(IsBetterToEnd, std::cref(tenant))))
      sim_.Violate("W5", "a hold of ", tenant.bytes, " bytes has ended before a better one");
    // The keeper of a lost consumer no longer names it, and lets its position follow PGMRPL.
    if (ComputeHost* const host = tenant.host.get();
        tenant.ended_at && tenant.loss == Loss::kConsumer)
      host->Do([host] { host->volume().KeepForConsumers(host->writer()->pgmrpl()); });
    if (tenant.ended_at) continue;
    if (tenant.host->writer()->pgmrpl() <= tenant.held) {
      tenant.bytes = HeldBytes(tenant);
      continue;
    }
    tenant.ended_at = now;
    if (tenant.bytes < kProtected)
      sim_.Violate("W5", "a hold has ended that kept only ", tenant.bytes, " bytes");
  }
}

// One quiet volume holds less than the protected log, and the other holds several times as much.
void SharedDisks::Drill() {
  for (Tenant& tenant : tenants_) Commit(&tenant);
  sim_.loop.RunUntil(sim_.loop.now() + absl::Seconds(2));
  if (sim_.loop.is_stopped()) return;
  for (Tenant& tenant : tenants_) Hold(&tenant);
  Commit(&tenants_[kNearlyIdle]);
  for (uint64_t commits = 8 + sim_.rng.Below(24); commits > 0; --commits) Commit(&tenants_[kQuiet]);
  const uint64_t capacity = (7 + sim_.rng.Below(4)) * kUnit;
  for (const auto& host : storage_) host->disk().plan.capacity = capacity;
  for (uint64_t bytes = 0; bytes < capacity; bytes += kGeometry.page_bytes)
    Commit(&tenants_[kBusy]);
  if (!sim_.loop.is_stopped() && !tenants_[kBusy].ended_at)
    sim_.Violate("W4", "the busy volume's hold has outlasted the whole disk");
}

}  // namespace

void DrillSharedDisks(Sim* sim) { SharedDisks(sim).Drill(); }

}  // namespace sextant::simulation
