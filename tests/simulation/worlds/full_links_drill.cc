// See full_links_drill.h.
#include "tests/simulation/worlds/full_links_drill.h"

#include <string>

namespace sextant::simulation {
namespace {

// The slowest links need a third of this time for one commit.
constexpr absl::Duration kTimeOnFullLinks = absl::Seconds(36);

// The result is empty if there is none.
std::string NameLostMember(const compute::Writer& writer) {
  for (PgId pg(0); pg.value() < writer.geometry().pg_count; pg = pg.Next()) {
    for (const quorum::Slot slot : writer.MembershipOf(pg).ActiveSlots()) {
      if (writer.members().Answers({pg, slot})) continue;
      return Text(writer.NodeAt({pg, slot}), " in pg ", pg);
    }
  }
  return "";
}

}  // namespace

void DrillFullLinks(Sim* sim, WorldCluster* cluster) {
  const auto is_connected = [&] { return NameLostMember(*cluster->Writer()->writer()).empty(); };
  cluster->Run(kTimeOnFullLinks, is_connected);
  World world = cluster->world();
  world.LimitBandwidth(&sim->rng);
  cluster->Enter(world, absl::ZeroDuration(), /*is_last=*/false);
  const VolumeEpoch epoch = cluster->HighestEpoch();
  const auto is_replaced = [&] { return cluster->HighestEpoch() != epoch; };
  cluster->Run(kTimeOnFullLinks, [&] { return is_replaced() || !is_connected(); });
  if (sim->loop.is_stopped()) return;
  if (is_replaced()) {
    sim->Violate("W6", "full links have cost the writer its role", cluster->Describe());
  } else if (!is_connected()) {
    sim->Violate("W6", "full links have cost the writer ",
                 NameLostMember(*cluster->Writer()->writer()), cluster->Describe());
  } else if (sim->loop.now() - cluster->committed_at() > kTimeOnFullLinks / 2) {
    sim->Violate("W6", "nothing commits on full links", cluster->Describe());
  }
}

}  // namespace sextant::simulation
