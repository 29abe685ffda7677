// See edge_site.h.
#include "tests/simulation/edge/edge_site.h"

#include <algorithm>
#include <utility>

#include "client/node_report.h"
#include "common/rpc/release_wire.h"

namespace sextant::simulation {
namespace {

constexpr absl::Duration kPause = absl::Milliseconds(5);  // before the same query is tried again

}  // namespace

EdgeSite::EdgeSite(Sim* sim, Network* network, const EdgePlan& plan, PageNo first_page, PageNo end)
    : sim_(*sim),
      network_(*network),
      plan_(plan),
      first_page_(first_page),
      end_(end),
      process_(sim_.loop.AddProcess(absl::Seconds(1), 1)),
      prng_(sim_.rng.Next()),
      sessions_(static_cast<size_t>(plan.sessions)) {}

void EdgeSite::AddRegion(const std::string& name, std::vector<EdgeDoor> doors) {
  std::vector<std::string> addresses;
  for (size_t i = 0; i < doors.size(); ++i) addresses.push_back(Text(name, ":", i));
  Region& region = regions_.try_emplace(name, addresses).first->second;
  for (size_t i = 0; i < doors.size(); ++i) region.doors[addresses[i]] = std::move(doors[i]);
  router_.AddRegion(name);
  route_.regions.push_back(name);
  router_.SetRoute(edge::kEverybody, route_);
}

void EdgeSite::Start() {
  sim_.loop.Start(process_);
  for (const auto& [name, region] : regions_) Measure(name);
  Resume();
}

void EdgeSite::Resume() {
  is_over_ = false;
  for (int session = 0; session < plan_.sessions; ++session) {
    if (sessions_[session].is_idle) Think(session);
  }
}

std::string EdgeSite::Choice(bool needs_writer) const {
  return router_.Choose({.needs_writer = needs_writer}, sim_.loop.LocalNow(process_)).region;
}

std::string EdgeSite::Describe() const {
  std::string text = Text("an edge ", plan_.is_far ? "there" : "here");
  for (const auto& [name, view] : router_.regions()) {
    text += Text(", ", name, view.writes ? " writes" : "", view.serves ? " serves" : "", ", ",
                 view.latency ? Text(absl::ToDoubleMilliseconds(*view.latency), " ms") : "silent",
                 ", LSN ", view.reached);
  }
  return text;
}

// --- measurements

void EdgeSite::Measure(const std::string& name) {
  Region& region = regions_.at(name);
  region.unheard = region.doors.size();
  for (const auto& [address, door] : region.doors) {
    const Instant asked_at = sim_.loop.now();
    network_.Call<v1::ComputeStatus>(
        process_, door.process, plan_.patience,
        [describe = door.describe](const auto& answer) { answer(describe()); },
        [this, name, address = address, asked_at](absl::StatusOr<v1::ComputeStatus> status) {
          if (status.ok()) rpc::TellRelease(&*status);
          Region& region = regions_.at(name);
          region.book.Heard(client::ReportOf({address, status}), sim_.loop.now() - asked_at);
          if (--region.unheard == 0) EndRound(name);
        });
  }
}

void EdgeSite::EndRound(const std::string& name) {
  Region& region = regions_.at(name);
  const std::optional<edge::Measurement> measured = region.book.EndRound();
  if (measured.has_value()) region.reached = std::max(region.reached, measured->reached);
  router_.Heard(name, measured);
  sim_.loop.After(plan_.interval, process_, [this, name] { Measure(name); });
}

// --- queries

void EdgeSite::Think(int session) {
  sessions_[session].is_idle = is_over_;
  if (is_over_) return;
  sim_.loop.After(sim_.Between(absl::ZeroDuration(), plan_.think), process_,
                  [this, session] { Begin(session); });
}

void EdgeSite::Begin(int session) {
  Session& own = sessions_[session];
  if (sim_.rng.OneIn(8)) own.token = Lsn();  // another client
  own.query = {.is_write = sim_.rng.OneIn(3),
               .token = own.token,
               .page = first_page_ + sim_.rng.Below(end_ - first_page_)};
  own.give_up = sim_.loop.now() + 4 * plan_.patience;
  own.behind.clear();
  Try(session);
}

void EdgeSite::Try(int session) {
  Session& own = sessions_[session];
  if (sim_.loop.now() >= own.give_up) return Think(session);
  const edge::Decision decision =
      router_.Choose({.needs_writer = own.query.is_write, .token = own.token.value()},
                     sim_.loop.LocalNow(process_));
  if (decision.kind == edge::Decision::kGo) {
    Region& region = regions_.at(decision.region);
    if (decision.has_choice && own.behind.contains(decision.region) &&
        region.reached < own.token.value()) {
      sim_.Violate("I18", "a query that needs LSN ", own.token, " goes to region ", decision.region,
                   " again, which has not reached it, though another one is there");
    }
    const auto node = region.book.Pick(own.query.is_write, &prng_);
    if (node.has_value()) return Send(session, decision, *node);
    router_.Refused(decision.region);
  }
  sim_.loop.After(kPause, process_, [this, session] { Try(session); });
}

void EdgeSite::Send(int session, const edge::Decision& decision, const client::NodeReport& node) {
  EdgeQuery query = sessions_[session].query;
  query.timeout = MustCatchUp(session, decision) ? plan_.catch_up : plan_.patience / 2;
  const EdgeDoor& door = regions_.at(decision.region).doors.at(node.address);
  network_.Call<Lsn>(
      process_, door.process, plan_.patience,
      [serve = door.serve, query](auto answer) { serve(query, std::move(answer)); },
      [this, session, decision, address = node.address](const absl::StatusOr<Lsn>& lsn) {
        Answered(session, decision, address, lsn);
      });
}

void EdgeSite::Answered(int session, const edge::Decision& decision, const std::string& node,
                        const absl::StatusOr<Lsn>& lsn) {
  Session& own = sessions_[session];
  if (lsn.ok()) {
    if (*lsn < own.token) {
      sim_.Violate("I18", "a session that had seen LSN ", own.token, " was shown LSN ", *lsn,
                   " by region ", decision.region);
    }
    own.token = *lsn;
    ++(own.query.is_write ? writes_ : reads_);
    return Think(session);
  }
  if (own.query.is_write) return Think(session);  // nothing is done twice
  if (absl::IsDeadlineExceeded(lsn.status()) && MustCatchUp(session, decision)) {
    sim_.Count(Rare::kEdgePassedRegionOver);
    router_.Behind(decision.region, own.token.value());
    own.behind.insert(decision.region);
  } else {
    regions_.at(decision.region).book.Suspect(node);
  }
  sim_.loop.After(kPause, process_, [this, session] { Try(session); });
}

}  // namespace sextant::simulation
