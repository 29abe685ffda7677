// ComputeHost and other regions: what they need to keep this volume's log, and leaving it to them.
#include <utility>

#include "common/base/status.h"
#include "tests/simulation/compute/compute_host.h"

namespace sextant::simulation {

OriginEndpoint ComputeHost::endpoint() {
  return {.process = process_,
          .describe =
              [this] {
                v1::ComputeStatus status;
                status.set_role("writer");
                status.set_phase(is_open() ? "open" : "recovering");
                if (!is_open()) return status;
                status.set_epoch(epoch().value());
                status.set_vdl(writer()->vdl().value());
                return status;
              },
          .claim = [this](const auto& answer) { Do([this, answer] { answer(volume().Claim()); }); },
          .tail =
              [this](Lsn after, const auto& answer) {
                Do([this, after, answer] {
                  auto log = ReadTail(&volume(), after);
                  if (!Life::IsOver()) answer(std::move(log));
                });
              }};
}

// In the order of a writer that hands over (WriterRole::Stop).
void ComputeHost::HandOver(absl::Duration patience, std::function<void(Claim)> done) {
  Do([this, patience, done = std::move(done)] {
    running_->write_lock->Shutdown();
    volume().Drain(patience).IgnoreError();
    Claim claim = volume().Claim();
    if (claim.ok()) claim->epoch = claim->epoch.Next();
    if (!Life::IsOver()) done(std::move(claim));
  });
}

}  // namespace sextant::simulation
