// Plans: how agents agree on a catalog before there is a volume to store it in. Pure.
//
// A command offers its plan to the acceptors in the order of their names. Each keeps the first plan
// of a generation, and a command that meets another plan continues with that one. The catalog's
// volume is created only when all acceptors report the same plan.
#pragma once

#include <string>

#include "absl/status/statusor.h"
#include "cli/fleet/core/catalog.h"
#include "cli/fleet/core/reports.h"
#include "common/base/prng.h"

namespace sextant::fleet {

// The first plan of a cluster if `previous` is empty. Otherwise the next generation, which keeps
// all that `previous` records, drops its volume and has a new one. Every live machine is an
// acceptor. UNAVAILABLE: the machines do not suffice yet. FAILED_PRECONDITION: one cannot join the
// others.
absl::StatusOr<Catalog> DrawPlan(const Catalog& previous, const Reports& reports, Prng* prng);

// The first acceptor that does not report the plan; null if all do.
const std::string* NextAcceptor(const Catalog& plan, const Reports& reports);

// Whether `stored`, of another cluster, proves that `plan` will never be accepted by all.
bool IsPlanDefeated(const Catalog& plan, const Catalog& stored);

// The first version that is stored of a plan.
Catalog FirstVersionOf(Catalog plan);

}  // namespace sextant::fleet
