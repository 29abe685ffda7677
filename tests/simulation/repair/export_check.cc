// See export_check.h.
#include "tests/simulation/repair/export_check.h"

#include <utility>

#include "common/recovery/stored_volume.h"
#include "tests/simulation/network/await_call.h"

namespace sextant::simulation {
namespace {

class SimulatedStorageReader final : public compute::StorageReader {
 public:
  SimulatedStorageReader(Network* network, ProcessId caller, const StorageHosts& nodes,
                         absl::Duration timeout)
      : network_(network), caller_(caller), timeout_(timeout) {
    for (const auto& node : nodes) nodes_[node->member().node] = node.get();
  }

  compute::NodeAnswers GetStatuses() override {
    compute::NodeAnswers answers;
    for (const auto& [name, node] : nodes_) {
      auto status = AwaitCall<protocol::NodeStatus>(
          network_, caller_, node->process(), timeout_,
          [host = node](auto answer) { host->GetStatus(std::move(answer)); });
      if (status.ok()) answers[name] = *std::move(status);
    }
    return answers;
  }
  absl::StatusOr<protocol::ReadLogReply> ReadLog(const std::string& node,
                                                 const protocol::ReadLogRequest& request) override {
    return Call(nodes_.at(node), &StorageHost::ReadLog, request);
  }
  absl::StatusOr<protocol::ReadPagesReply> ReadPages(
      const std::string& node, const protocol::ReadPagesRequest& request) override {
    return Call(nodes_.at(node), &StorageHost::ReadPages, request);
  }
  absl::StatusOr<protocol::CopyPagesReply> CopyPages(
      const std::string& node, const protocol::CopyPagesRequest& request) override {
    return Call(nodes_.at(node), &StorageHost::CopyPages, request);
  }

 private:
  template <typename Request, typename Reply>
  absl::StatusOr<Reply> Call(StorageHost* node,
                             void (StorageHost::*serve)(const Request&, Network::Answer<Reply>),
                             const Request& request) {
    return AwaitCall<Reply>(
        network_, caller_, node->process(), timeout_,
        [node, serve, request](auto answer) { (node->*serve)(request, std::move(answer)); });
  }

  Network* const network_;
  const ProcessId caller_;
  const absl::Duration timeout_;
  std::map<std::string, StorageHost*> nodes_;
};

// The LSN of every page as the listing of written pages has it. Empty: a read failed.
std::vector<Lsn> ListedLsns(compute::StoredVolume* volume) {
  std::vector<Lsn> lsns(volume->geometry().PageCount());
  for (PageNo next(0); next.value() < lsns.size();) {
    const absl::StatusOr<compute::WrittenPages> written = volume->ReadWritten(next);
    if (!written.ok()) return {};
    for (const auto& [page, image] : written->pages) lsns[page.value()] = image.lsn;
    next = written->next;
  }
  return lsns;
}

}  // namespace

void CheckExport(CheckSuite* checks, Network* network, ProcessId caller, const StorageHosts& nodes,
                 absl::Duration timeout) {
  constexpr uint64_t kPagesAtOnce = 64;
  Facts& facts = checks->facts();
  const Lsn durable = facts.history.highest_vdl();
  SimulatedStorageReader storage(network, caller, nodes, timeout);
  absl::StatusOr<compute::StoredVolume> volume = compute::StoredVolume::Open(&storage);
  if (!volume.ok()) return;
  if (volume->vdl() < durable) {
    return facts.sim.Violate("I1", "an export ends at LSN ", volume->vdl(), ", below VDL ",
                             durable);
  }
  std::vector<page::PageImage> pages;
  while (pages.size() < volume->geometry().PageCount()) {
    const auto more = volume->ReadPages(PageNo(pages.size()), kPagesAtOnce);
    if (!more.ok()) return;
    pages.insert(pages.end(), more->begin(), more->end());
  }
  const std::vector<Lsn> listed = ListedLsns(&*volume);
  if (listed.empty() || !volume->Confirm().ok()) return;
  for (size_t page = 0; page < pages.size(); ++page) {
    checks->PageRead(0, VolumeEpoch(UINT64_MAX), PageNo(page), volume->vdl(), pages[page]);
    if (listed[page] == pages[page].lsn) continue;
    return facts.sim.Violate("I1", "an export lists page ", page, " at LSN ", listed[page],
                             ", and reads it at LSN ", pages[page].lsn);
  }
  facts.sim.Count(Rare::kExportedFromThree);
}

}  // namespace sextant::simulation
