// See region_reads.h.
#include "cli/operations/regions/region_reads.h"

#include <algorithm>
#include <iostream>
#include <optional>
#include <utility>

#include "cli/command/compute_nodes.h"
#include "client/admin/resolve.h"
#include "client/directory.h"
#include "client/retry.h"
#include "common/auth/login_limits.h"
#include "common/base/text.h"
#include "common/rpc/database_address.h"
#include "common/rpc/status_wire.h"
#include "common/run/clock.h"
#include "common/run/thread.h"

namespace sextant::cli {
namespace {

using client::Preference;

auth::Target TargetOfLogin(const std::vector<ComputeNodeAnswer>& answers) {
  for (const ComputeNodeAnswer& answer : answers) {
    if (!answer.status.ok()) continue;
    const auto target = auth::TargetNamed(answer.status->login_target());
    if (target.has_value() && target != auth::Target::kAny) return *target;
  }
  return auth::Target::kAny;
}

class RegionFinder final : public client::NodeFinder {
 public:
  RegionFinder(std::string region, std::vector<std::string> endpoints, Preference reads_from)
      : region_(std::move(region)),
        database_addresses_(rpc::DatabaseAddressesIn(endpoints)),
        endpoints_(rpc::NodeAddressesIn(endpoints)),
        reads_from_(reads_from),
        writers_(std::move(endpoints), run::Random64()) {}

  client::Transport& transport() override { return writers_.transport(); }
  void Suspect(const std::string& address) override { writers_.Suspect(address); }
  // The directory asks nodes only while it looks for the writer: its view of the others is stale.
  bool IsOutdated(const std::string& address) override {
    return address == writer_ && writers_.IsOutdated(address);
  }
  bool IsReplaced(const std::string& writer) override { return writers_.IsReplaced(writer); }
  void Doubt(const std::string& address) override { writers_.Doubt(address); }
  bool ShouldLeave(const std::string& address, Preference preference, bool holds_state) override {
    return preference == Preference::kWriter &&
           writers_.ShouldLeave(address, preference, holds_state);
  }
  void Hint(const std::string& node, const std::string& address) override {
    writers_.Hint(node, address);
  }

  absl::StatusOr<std::string> Find(Preference preference, Instant deadline,
                                   const std::function<bool()>& is_cancelled) override {
    if (preference == Preference::kWriter) return FindInAnyRegion(deadline, is_cancelled);
    for (client::RetryDelays backoff(run::Random64());;) {
      const std::vector<ComputeNodeAnswer> answers = admin::AskEach(endpoints_);
      const auth::Target target = TargetOfLogin(answers);
      if (std::optional<std::string> chosen = Choose(answers, target)) return *std::move(chosen);
      if (target != auth::Target::kAny) return FindInAnyRegion(deadline, is_cancelled);
      const absl::Duration pause = backoff.Next();
      if (run::Now() + pause >= deadline || is_cancelled()) return CannotServe(answers);
      run::Pause(pause);
      if (database_addresses_.empty()) continue;
      endpoints_ = admin::ResolveEndpoints(database_addresses_).value_or(endpoints_);
    }
  }

  bool PrefersToReadAt(const std::string& writer) const override {
    return reads_from_ == Preference::kWriter && IsInRegion(writer);
  }

  void NoteReadAt(const std::string& writer) override {
    if (IsInRegion(writer) || std::exchange(has_noted_, true)) return;
    std::cerr << "note: this session reads in the primary region, not in " << region_
              << ", while it has a transaction that is not READ ONLY, PRAGMA settings or temporary "
                 "tables there\n";
  }

 private:
  // The writer, or a node of the login's target.
  absl::StatusOr<std::string> FindInAnyRegion(Instant deadline,
                                              const std::function<bool()>& is_cancelled) {
    absl::StatusOr<std::string> found = writers_.Find(Preference::kWriter, deadline, is_cancelled);
    writer_ = found.value_or("");
    return found;
  }

  bool IsInRegion(const std::string& address) const {
    return std::ranges::find(endpoints_, address) != endpoints_.end();
  }

  std::optional<std::string> Choose(const std::vector<ComputeNodeAnswer>& answers,
                                    auth::Target target) const {
    const bool takes_readers =
        target == auth::Target::kAny ? reads_from_ != Preference::kWriter : auth::OnlyReads(target);
    std::vector<std::string> choices;
    for (const ComputeNodeAnswer& answer : answers) {
      const bool is_reader = answer.status.ok() && rpc::RoleOf(*answer.status) == RoleKind::kReader;
      if (is_reader && takes_readers && rpc::PhaseOf(*answer.status) != NodePhase::kRecovering &&
          answer.status->replaced_by() == 0 &&
          answer.status->is_read_only() == (target == auth::Target::kReadOnly)) {
        choices.push_back(answer.address);
      }
    }
    const ComputeNodeAnswer& leader = answers[admin::FindWriter(answers)];
    const bool takes_leader =
        target == auth::Target::kAny && (reads_from_ != Preference::kReader || choices.empty());
    if (takes_leader && leader.status.ok() && rpc::RoleOf(*leader.status) != RoleKind::kReader &&
        rpc::IsOpen(*leader.status)) {
      choices.push_back(leader.address);
    }
    if (choices.empty()) return std::nullopt;
    return choices[run::Random64() % choices.size()];
  }

  absl::Status CannotServe(const std::vector<ComputeNodeAnswer>& answers) const {
    std::string nodes;
    for (const ComputeNodeAnswer& answer : answers) {
      nodes += nodes.empty() ? "" : "; ";
      if (!answer.status.ok()) {
        nodes += Text(answer.address, " does not answer");
        continue;
      }
      const v1::ComputeStatus& status = *answer.status;
      const std::string& why =
          status.mirror().trouble().empty() ? status.detail() : status.mirror().trouble();
      nodes += Text(status.node(), " is ", status.role(), ", ", status.phase(),
                    why.empty() ? "" : ": ", why);
    }
    return absl::UnavailableError(
        Text("region ", region_, " cannot serve reads now (", nodes, ")"));
  }

  const std::string region_;
  const std::vector<std::string> database_addresses_;
  std::vector<std::string> endpoints_;
  const Preference reads_from_;
  client::Directory writers_;
  std::string writer_;  // found last
  bool has_noted_ = false;
};

}  // namespace

std::unique_ptr<client::SqlCalls> NewCallsInRegion(std::string region,
                                                   std::vector<std::string> endpoints,
                                                   client::SessionOptions options) {
  auto finder =
      std::make_shared<RegionFinder>(std::move(region), std::move(endpoints), options.preference);
  options.preference = Preference::kAny;  // so that the session asks the finder where to read
  return std::make_unique<client::SqlCalls>(std::move(finder), options, run::Random64());
}

}  // namespace sextant::cli
