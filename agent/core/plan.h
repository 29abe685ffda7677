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

// The first plan of a cluster if `previous` is empty. Otherwise the next generation, which keeps
// all that `previous` records but unfinished creations, drops its volume and has a new one. Every
// live machine is an acceptor. UNAVAILABLE: the machines do not suffice yet. FAILED_PRECONDITION:
// one cannot join the others.
absl::StatusOr<Catalog> DrawPlan(const Catalog& previous, const Reports& reports, Prng* prng);

// What a command offers that has heard of `known`: that plan, so that it is finished, or else a new
// one. With `renews`, a plan that has lost an acceptor is followed by the next generation.
absl::StatusOr<Catalog> PlanToOffer(const Catalog& known, const Reports& reports, bool renews,
                                    Prng* prng);

// OfferRound is a state machine: a command's offers of a plan to one acceptor after the other.
class OfferRound {
 public:
  explicit OfferRound(Catalog plan) : catalog_(std::move(plan)) {}

  // The acceptor to offer catalog() to. Null: all have accepted it, or it is a stored one.
  const std::string* next() const;
  // `kept`: that acceptor's answer. FAILED_PRECONDITION: a recovery has met another cluster.
  absl::Status Answered(Catalog kept);
  const Catalog& catalog() const { return catalog_; }

 private:
  Catalog catalog_;
  int accepted_ = 0;
};

// The first acceptor that does not report the plan; null if all do.
const std::string* NextAcceptor(const Catalog& plan, const Reports& reports);
// Null if each acceptor lives, with the folder and the data directories that the plan names, and
// has taken no other plan.
const std::string* LostAcceptor(const Catalog& plan, const Reports& reports);

// Whether the agent with this state is to create the volume of its plan now.
bool MayCreateCatalog(const FleetState& state);

// Whether `stored`, of another cluster, proves that `plan` will never be accepted by all.
bool IsPlanDefeated(const Catalog& plan, const Catalog& stored);

// The first version that is stored of a plan.
Catalog FirstVersionOf(Catalog plan);

}  // namespace sextant::fleet
