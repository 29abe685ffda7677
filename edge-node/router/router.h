// Router: which region answers a query. Core.
//
// Regions, what was measured of them, and routes go in; "this query goes there" comes out.
//
//   - What only reads goes to the first region of the user's route that answers. Each route is kept
//     in the order of the regions' latencies; a region moves ahead of another only by a clear
//     margin, and until then stands where the route has it.
//   - A login with the target `replica` or `read-only` goes to the first region of its route that
//   has
//     such a reader, with all that it asks.
//   - Readers that are cut off get queries only while no region has an open writer.
//   - What writes goes to the region that writes, in the route or not.
//   - A region that was seen not to reach an LSN is passed over for queries that need it, until it
//     has.
//   - The newest claim that any region has shown is never forgotten. A region that a promotion has
//     left behind gets neither writes nor reads, even if no other region answers.
//
// Thread-safety: none.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "client/routes/everybody.h"
#include "common/auth/login_limits.h"
#include "common/base/instant.h"
#include "common/volume/region_claim.h"

namespace sextant::edge {

struct Route {
  std::vector<std::string> regions;  // the nearest first, as far as the one who wrote it knows
  Instant expires = Instant::Max();
  bool operator==(const Route&) const = default;
};

// What a round of questions to a region's compute nodes has shown.
struct Measurement {
  absl::Duration latency;         // there and back
  std::optional<uint64_t> epoch;  // of its open writer; nullopt: it has none
  uint64_t reached = 0;           // the LSN that it shows
  bool serves = true;             // a node of it takes what only reads
  // Empty: its cluster has no other regions. 0: no node has shown its volume yet.
  std::optional<VolumeId> volume = {};
  volume::RegionClaim claim = {};  // the newest that its nodes know of; epoch 0: they do not say
  bool has_reader = false, has_read_only_reader = false;
  std::set<auth::Target> cut_off = {};  // the targets that only cut-off readers would serve
};

struct RouterOptions {
  // A region is nearer than another if its latency is below by this, and by a fifth.
  absl::Duration margin = absl::Milliseconds(2);
  // So many measurements in a row without an answer make it unreachable.
  int misses = 2;
};

struct Query {
  std::string_view user;  // in lower case; empty: nobody had to say who they are
  // The edge's own: it takes no route, and goes where the newest is known.
  bool is_for_edge = false;
  bool needs_writer = false;
  uint64_t token = 0;                        // an LSN that the answer must be at or above
  auth::Target target = auth::Target::kAny;  // of the login; it overrules `needs_writer`
};

struct Decision {
  enum Kind {
    kGo,
    kWait,    // no region takes it now, but one may soon
    kRefuse,  // nothing can be done
  };
  Kind kind = kGo;
  std::string region;
  // Whether another region may be tried if this one has not reached the token in a while.
  bool has_choice = false;
  absl::Status why;  // unless it is kGo
};

class Router {
 public:
  explicit Router(const RouterOptions& options = {}) : options_(options) {}

  // --- Regions
  void AddRegion(const std::string& region);
  void RemoveRegion(const std::string& region);
  // A round of questions is over; nullopt: nobody answered.
  void Heard(const std::string& region, const std::optional<Measurement>& measurement) {
    measurement.has_value() ? Measured(region, *measurement) : Missed(region);
  }
  void Measured(const std::string& region, const Measurement& measurement);
  void Missed(const std::string& region);
  // No node there takes a query with that target, whatever it said when it was measured last.
  void Refused(const std::string& region, auth::Target target = auth::Target::kAny);
  // It was waited for in vain to reach `token`.
  void Behind(const std::string& region, uint64_t token);

  // A claim that this edge did not measure: it was stored before a restart, or by another edge.
  void Learn(VolumeId volume, const volume::RegionClaim& claim) { claims_.Learn(volume, claim); }
  const volume::NewestClaims& claims() const { return claims_; }
  // Whether a promotion has left the region behind, by its last measurement.
  bool IsOutdated(const std::string& region) const;

  // --- Routes
  void SetRoute(const std::string& user, const Route& route);
  void RemoveRoute(const std::string& user) { routes_.erase(user); }

  // --- Queries
  bool Answers(const std::string& region) const;
  // NOT_FOUND: the user has no route, or no longer.
  absl::Status CheckRoute(std::string_view user, Instant now) const;
  Decision Choose(const Query& query, Instant now) const;

  // --- For people
  struct RegionView {
    std::optional<absl::Duration> latency;  // nullopt: unreachable, or not measured yet
    bool serves = false;
    bool writes = false;
    bool is_outdated = false;
    uint64_t reached = 0;
  };
  std::map<std::string, RegionView> regions() const;
  const std::map<std::string, Route>& routes() const { return routes_; }

 private:
  struct Region {
    std::vector<absl::Duration> latencies;  // the last few
    std::optional<uint64_t> epoch;
    std::optional<VolumeId> volume;
    volume::RegionClaim claim;
    uint64_t reached = 0;
    uint64_t missed_token = UINT64_MAX;  // what needs it or more is passed on
    uint64_t highest_missed = 0;         // that it was seen not to reach
    int misses = 0;
    bool answers = false;
    bool serves = false, has_reader = false, has_read_only_reader = false;
    std::set<auth::Target> cut_off;

    bool Serves(auth::Target target) const {
      if (target == auth::Target::kReadOnly) return has_read_only_reader;
      return target == auth::Target::kReplica ? has_reader : serves;
    }
  };

  // Null: it does not answer.
  const Region* Answering(const std::string& region) const;
  bool IsMeasured(const std::string& region) const;
  // The shortest of late: the distance, whatever else the machines were doing.
  static absl::Duration LatencyOf(const Region& region);
  bool IsClearlyNearer(absl::Duration one, absl::Duration other) const;
  void Sort(Route* route) const;
  const Route* Find(std::string_view user, Instant now) const;
  const std::string* Writer() const;
  // Whether the region would answer from data that falls ever further behind an open writer.
  bool IsStale(const Region& region, auth::Target target) const;
  Decision ChooseWriter() const;
  // For a query that none of `regions` takes now.
  Decision TellWhy(std::string_view what, const std::vector<std::string>& regions,
                   auth::Target target = auth::Target::kAny) const;

  const RouterOptions options_;
  std::map<std::string, Region> regions_;
  std::map<std::string, Route> routes_;
  volume::NewestClaims claims_;
};

}  // namespace sextant::edge
