// Reports and catalogs for the tests of this folder.
#pragma once

#include <string>
#include <vector>

#include "agent/core/creation.h"
#include "agent/core/plan.h"
#include "agent/core/records.h"
#include "common/base/database.h"
#include "common/base/text.h"

namespace sextant::fleet::testing {

// A live machine with the storage nodes NAME-a and NAME-b. The zones az1 to az3 take turns.
inline MachineReport Machine(int number) {
  MachineReport machine;
  machine.set_name(Text("m", number));
  machine.set_zone(Text("az", (number - 1) % 3 + 1));
  machine.set_id(number);
  machine.set_start(1);
  machine.set_address(machine.name() + ":1");
  machine.set_host_id(machine.name());
  machine.set_takes_compute_nodes(true);
  machine.set_was_heard(true);
  for (const char* suffix : {"-a", "-b"}) {
    ServerReport& node = *machine.add_servers();
    node.set_kind(ServerReport::STORAGE);
    node.set_name(machine.name() + suffix);
    node.set_listen(node.name() + ":2");
    node.set_state(ServerReport::SERVING);
    node.set_directory(100);
  }
  return machine;
}

inline Reports ReportsOfMachines(int first, int last) {
  Reports reports;
  for (int number = first; number <= last; ++number) PutNamed(Machine(number), &reports);
  return reports;
}

inline Catalog PlanOf(const Reports& reports, uint64_t seed = 1) {
  Prng prng(seed);
  return DrawPlan(Catalog(), reports, &prng).value();
}

// A stored catalog, and machines that have it.
struct Cluster {
  explicit Cluster(int machines)
      : reports(ReportsOfMachines(1, machines)), catalog(FirstVersionOf(PlanOf(reports))) {
    for (MachineReport& machine : reports) *machine.mutable_stamp() = catalog.stamp();
  }

  MachineReport& machine(const std::string& name) { return *FindNamed(reports, name); }
  DatabaseRecord& database(const std::string& name) { return *FindDatabase(&catalog, name); }

  DatabaseRecord& Add(const std::string& name, DatabaseRecord::State state, uint32_t readers = 2) {
    const NewDatabase wanted{name, NamedVolume(catalog.databases_size()), readers};
    DatabaseRecord record = PlaceDatabase(wanted, catalog, reports).value();
    record.set_state(state);
    PutNamed(record, catalog.mutable_databases());
    return database(name);
  }

  // Each machine reports the nodes that are assigned to it as readers that serve.
  void StartComputeNodes() {
    for (MachineReport& each : reports)
      each.mutable_servers()->DeleteSubrange(2, each.servers_size() - 2);
    for (const DatabaseRecord& record : catalog.databases()) {
      for (const Assignment& node : record.compute_nodes()) {
        ServerReport& server = *machine(node.machine()).add_servers();
        server.set_kind(ServerReport::COMPUTE);
        server.set_name(node.node());
        server.set_listen(node.machine() + ":3");
        server.set_database(record.name());
        server.set_volume(record.volume());
        server.set_role("reader");
        server.set_state(ServerReport::SERVING);
      }
    }
  }

  // Those with a compute node of the database.
  std::vector<std::string> MachinesOf(const std::string& name) {
    std::vector<std::string> names;
    for (const Assignment& node : database(name).compute_nodes()) names.push_back(node.machine());
    return names;
  }

  FleetState State() const {
    FleetState state;
    *state.mutable_stamp() = catalog.stamp();
    *state.mutable_catalog() = catalog;
    *state.mutable_machines() = reports;
    return state;
  }

  Reports reports;
  Catalog catalog;
};

// The segment of group 0 on one of the founders of `database`.
inline protocol::SegmentStatus SegmentOf(const DatabaseRecord& database, uint64_t epoch) {
  std::vector<volume::Member> members;
  for (const v1::Founder& each : database.founders()) members.push_back({each.node(), each.zone()});
  const VolumeId id(database.volume());
  return {.segment = {id, PgId(0)},
          .descriptor = {id},
          .membership = compute::MembershipOf(members).value(),
          .epoch = VolumeEpoch(epoch)};
}

}  // namespace sextant::fleet::testing
