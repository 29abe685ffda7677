// The end of some days (day.h): the first region hands over as planned, while clients go on to
// write, and the second one writes from then on.
#include <utility>

#include "tests/simulation/run/day.h"

namespace sextant::simulation {

void Day::Promote() {
  if (sim_.loop.is_stopped()) return;
  ComputeHost* const before = OpenHost();
  keeper_ = nullptr;
  late_clients_ = std::make_unique<Clients>(&sim_, plan_.clients, plan_.geometry, &history_,
                                            std::vector{before, second_->writer()});
  late_clients_->Start();
  const auto commits = [this](ComputeHost* writer) {
    return [this, writer, enough = late_clients_->acked() + 3] {
      return writer->is_open() && late_clients_->acked() >= enough;
    };
  };
  Await("commits go on before a planned promotion", kPatience, commits(before));
  if (edge_) edge_->Resume();
  second_->ResumeFaults();
  HandOver(before);
  RunUntil(plan_.day / 4, [] { return false; });
  second_->EndFaults();
  AwaitPermission();
  if (sim_.loop.is_stopped()) return;
  sim_.Tell("the second region is promoted");
  sim_.Count(Rare::kRegionPromoted);
  ComputeHost* const after = second_->writer();
  second_->Claim();
  Await("the promoted region commits", kPatience, commits(after));
  if (edge_) CheckEdge("second");
  late_clients_->StopWriting();
  late_clients_->StopReading();
  // A commit that was begun may wait for a growth and the write lock before it is appended.
  RunUntil(2 * plan_.clients.timeout_high, [] { return false; });
  CompareRegions();
}

void Day::HandOver(ComputeHost* writer) {
  if (sim_.loop.is_stopped()) return;
  std::optional<ComputeHost::Claim> left;
  writer->HandOver(plan_.compute.call_timeout,
                   [&left](ComputeHost::Claim claim) { left = std::move(claim); });
  Await("the first region ceases to write", kPatience, [&left] { return left.has_value(); });
  if (sim_.loop.is_stopped()) return;
  sim_.Tell("the first region has handed over: ", writer->Describe());
  writer->Kill();
  second_->returned()->Start(left->ok() ? std::optional(**left) : std::nullopt);
}

// As whoever plans it does: asks the mirror, whichever it is, until it agrees.
void Day::AwaitPermission() {
  bool is_allowed = false;
  Instant next;
  Await("the second region may write", 2 * kPatience, [&] {
    MirrorHost* const mirror = second_->Mirror();
    if (!is_allowed && mirror != nullptr && sim_.loop.now() >= next) {
      next = sim_.loop.now() + absl::Milliseconds(200);
      mirror->CheckPromotion(
          [&is_allowed](const absl::Status& status) { is_allowed |= status.ok(); });
    }
    return is_allowed;
  });
}

// The first region gets all that is written now.
void Day::CompareRegions() {
  const StorageHosts& there = second_->nodes();
  CheckSuite& checks = second_->checks();
  ComputeHost* const writer = second_->writer();
  const auto kept = [this] { return second_->returned()->copy(); };
  Await("the first region keeps the log of the second", 2 * kPatience, [&] {
    return writer->is_open() && writer->writer()->vdl() == writer->writer()->head() &&
           HaveAll(&checks.facts().index, there, writer->volume()) && kept() != nullptr &&
           kept()->volume().vdl() == writer->writer()->vdl() &&
           HaveAll(&checks_.facts().index, nodes_, kept()->volume());
  });
  if (sim_.loop.is_stopped()) return;
  LastLook at_writer(&checks, &there, writer->volume());
  LastLook at_mirror(&checks_, &nodes_, kept()->volume());
  for (LastLook* look : {&at_writer, &at_mirror}) {
    look->CheckCopies();
    look->CheckPages();
  }
  RunUntil(LastLook::kAnswers, [] { return false; });
}

}  // namespace sextant::simulation
