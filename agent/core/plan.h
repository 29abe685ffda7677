// Plans: how agents agree on a catalog before there is a volume to store it in. Pure.
//
// A command offers its plan to the acceptors in the order of their names. Each keeps the first plan
// of a generation, and a command that meets another plan continues with that one. The catalog's
// volume is created only when all acceptors report the same plan.
#pragma once

#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "agent/core/catalog.h"
#include "agent/core/reports.h"
#include "common/base/prng.h"

namespace sextant::fleet {

// Returns the first plan of a cluster if `previous` is empty, and otherwise the next generation.
// That generation keeps the records of `previous` except unfinished creations, and replaces the
// catalog's volume. Every live machine is an acceptor. UNAVAILABLE: the machines do not suffice
// yet. FAILED_PRECONDITION: a machine cannot join the others.
absl::StatusOr<Catalog> DrawPlan(const Catalog& previous, const Reports& reports, Prng* prng);

// Returns what a command offers after it has heard of `known`. A known plan or catalog is kept, so
// that an interrupted founding is finished. With `renews`, the next generation follows a stored
// catalog, or a plan that has lost an acceptor.
absl::StatusOr<Catalog> PlanToOffer(const Catalog& known, const Reports& reports, bool renews,
                                    Prng* prng);

// OfferRound is a state machine: a command's offers of a plan to one acceptor after the other.
class OfferRound {
 public:
  explicit OfferRound(Catalog plan) : catalog_(std::move(plan)) {}

  // Returns the acceptor that gets the next offer, or null if all have accepted or catalog() is
  // stored already.
  const std::string* next() const;
  // Takes the answer of next(). FAILED_PRECONDITION: a recovery has met another cluster.
  absl::Status Answered(Catalog kept);
  const Catalog& catalog() const { return catalog_; }

 private:
  Catalog catalog_;
  int accepted_ = 0;
};

// Returns the first acceptor that does not report the plan, or null if all do.
const std::string* NextAcceptor(const Catalog& plan, const Reports& reports);
// Returns an acceptor that keeps the plan from finishing: one that is not live, lacks the folder or
// a data directory that the plan names, or has taken another plan. Returns null if there is none.
const std::string* LostAcceptor(const Catalog& plan, const Reports& reports);

// Whether the agent with this state is to create the volume of its plan now.
bool MayCreateCatalog(const FleetState& state);

// Whether `stored`, of another cluster, proves that `plan` will never be accepted by all.
bool IsPlanDefeated(const Catalog& plan, const Catalog& stored);

// Returns the plan as the first version of the stored catalog.
Catalog FirstVersionOf(Catalog plan);

}  // namespace sextant::fleet
