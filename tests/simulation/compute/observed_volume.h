// ObservedVolume: a writer's volume, for whoever works on it in a simulated process. What is read,
// appended and acknowledged is told to the checkers.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "compute-node/volume/writer_volume.h"
#include "tests/simulation/engine/sim.h"

namespace sextant::simulation {

class ComputeHost;

class ObservedVolume final : public compute::PageVolume {
 public:
  // All outlive it.
  ObservedVolume(Sim* sim, ComputeHost* host, compute::WriterVolume* volume)
      : sim_(*sim), host_(*host), volume_(*volume) {}

  // --- compute::PageVolume. A process that is dead reads and changes nothing any more.
  volume::Geometry geometry() const override { return volume_.geometry(); }
  Lsn head() const override { return volume_.head(); }
  Lsn vdl() const override { return volume_.vdl(); }
  absl::StatusOr<std::unique_ptr<compute::ReadView>> OpenView(Lsn read_point) override;
  absl::StatusOr<Lsn> AsOfLsn(Lsn lsn) const override { return volume_.AsOfLsn(lsn); }
  absl::StatusOr<Lsn> AsOfTime(absl::Time time) const override { return volume_.AsOfTime(time); }
  absl::Status CheckView(const compute::ReadView& view) const override {
    return volume_.CheckView(view);
  }
  absl::StatusOr<compute::PageRef> ReadPage(const compute::ReadView& view, PageNo page) override;
  // Its caller reads the page again, which is observed.
  void ReadPageAsync(const compute::ReadView& view, PageNo page, PageCallback done) override {
    volume_.ReadPageAsync(view, page, std::move(done));
  }
  compute::PageRef PeekPage(const compute::ReadView& view, PageNo page) override {
    return volume_.PeekPage(view, page);
  }
  void PrefetchScan(const compute::ReadView& view, const std::vector<PageNo>& pages) override {
    volume_.PrefetchScan(view, pages);
  }
  void Prefetch(const compute::ReadView& view, const std::vector<PageNo>& pages) override {
    volume_.Prefetch(view, pages);
  }
  absl::Status CheckAppend(uint64_t bytes, const std::vector<PageNo>& pages) const override {
    return volume_.CheckAppend(bytes, pages);
  }
  absl::Status MakeRoom(uint64_t bytes, compute::RoomUse use,
                        const std::vector<PageNo>& pages) override {
    return volume_.MakeRoom(bytes, use, pages);
  }
  absl::Status CheckRoom(uint64_t bytes, compute::RoomUse use,
                         const std::vector<PageNo>& pages) const override {
    return volume_.CheckRoom(bytes, use, pages);
  }
  absl::StatusOr<Lsn> Append(std::vector<compute::PageWrite> writes) override;
  void WhenDurable(Lsn lsn, absl::Duration timeout, DurableCallback done) override;
  void WhenCurrent(absl::Duration timeout, DurableCallback done) override {
    volume_.WhenCurrent(timeout, std::move(done));
  }

  using Watch = std::function<void(VolumeEpoch, const std::vector<compute::PageWrite>&)>;
  Watch before_append;  // may be null

  // --- for appends that go to the WriterVolume directly, under the write lock
  // These writes are the next mini-transaction, unless it is refused.
  void Expect(const std::vector<compute::PageWrite>& writes);
  // Tells the checkers of them, if they have been appended since.
  void ReportExpected();

 private:
  struct Changes {
    std::vector<page::PageChange> changes;
    std::vector<std::string> images;
  };
  static Changes ChangesOf(const std::vector<compute::PageWrite>& writes);
  void Report(const Changes& mtr, Lsn commit);

  Sim& sim_;
  ComputeHost& host_;
  compute::WriterVolume& volume_;
  Changes expected_;
  Lsn head_before_expected_;
};

}  // namespace sextant::simulation
