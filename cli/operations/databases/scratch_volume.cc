// See scratch_volume.h.
#include "cli/operations/databases/scratch_volume.h"

#include <cstdlib>
#include <iostream>

#include "absl/strings/str_format.h"
#include "backup/files/foreign_pages.h"
#include "cli/command/compute_nodes.h"
#include "cli/operations/cluster/locked_cluster.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/page/scratch.h"
#include "common/rpc/channel.h"
#include "common/run/clock.h"
#include "local-cluster/programs.h"

namespace sextant::cli {
namespace {

// The nodes of a new local database take their settings from this process.
void AdoptSettingsOfWriter(const std::string& dir) {
  const absl::StatusOr<ClusterState> state = LoadState(dir);
  if (!state.ok()) return;
  for (const auto& [name, value] : SettingsOf(state->writer()).value_or(Environment())) {
    setenv(name.c_str(), value.c_str(), 0);
  }
}

// It is hidden, so that it stays out of the cluster's archive.
absl::StatusOr<GlobalOptions> CreateScratch(const GlobalOptions& options, const std::string& name,
                                            uint32_t page_bytes, bool* exists) {
  if (options.has_given_endpoints()) return absl::FailedPreconditionError("that needs --dir");
  ASSIGN_OR_RETURN(const auto cluster, LockCluster(options, "bench"));
  const absl::Status created = cluster->Create(
      {.name = name, .page_bytes = page_bytes, .is_hidden = true}, absl::Now() + absl::Minutes(1));
  *exists = cluster->VolumeOf(name).has_value();
  RETURN_IF_ERROR(created);
  ASSIGN_OR_RETURN(GlobalOptions scratch, cluster->OptionsOf(name));
  scratch.locked = nullptr;
  ASSIGN_OR_RETURN(const std::vector<std::string> nodes, ComputeEndpoints(scratch));
  for (const std::string& node : nodes) rpc::UseLoginAt(node, "");
  std::cerr << "using the temporary database " << name << "\n";
  return scratch;
}

void DropScratch(const GlobalOptions& options, const std::string& name) {
  const auto cluster = LockCluster(options, "bench");
  const absl::Status dropped = cluster.ok() ? (*cluster)->Drop(name, false) : cluster.status();
  if (dropped.ok()) return;
  std::cerr << "warning: `sextant database drop " << name << " --yes` failed: " << dropped.message()
            << "\n";
}

// A page that somebody else changes meanwhile stays.
absl::Status ClearScratchPages(client::Volume* volume) {
  constexpr size_t kPagesAtOnce = 128;
  std::vector<client::PageEdit> edits;
  absl::Status cleared;
  RETURN_IF_ERROR(backup::VisitWritten(volume, 0, UINT64_MAX, [&](uint64_t at, const auto& found) {
    if (!page::IsScratchPage(found.bytes)) return page::IsBlank(found.bytes);
    edits.push_back({at, std::string(found.bytes.size(), '\0'), {}, found.lsn});
    if (edits.size() == kPagesAtOnce) cleared = volume->Append(std::exchange(edits, {})).status();
    return cleared.ok();
  }));
  return edits.empty() ? cleared : volume->Append(std::move(edits)).status();
}

absl::Status BorrowEmptyVolume(const GlobalOptions& options, client::Volume* volume,
                               const absl::Status& why, const ScratchWork& work) {
  ASSIGN_OR_RETURN(const client::Page first, volume->ReadPage(0));
  bool is_empty = page::IsBlank(first.bytes);
  RETURN_IF_ERROR(backup::VisitWritten(volume, 0, UINT64_MAX, [&](uint64_t, const auto& found) {
    return is_empty = is_empty && page::IsBlankOrScratch(found.bytes);
  }));
  if (!is_empty) {
    return absl::FailedPreconditionError(
        Text("this database holds data, and the benchmark cannot create its own (", why.message(),
             "): name an empty database, or use `sextant bench sql`"));
  }
  absl::Status status = work(options, first.lsn);
  if (const absl::Status cleared = ClearScratchPages(volume); !cleared.ok()) {
    std::cerr << "warning: the benchmark's pages stay until its next run: " << cleared.message()
              << "\n";
  }
  return status;
}

}  // namespace

absl::Status WithScratchVolume(const GlobalOptions& options, const ScratchWork& work) {
  if (options.endpoints.empty()) AdoptSettingsOfWriter(options.dir);
  const absl::StatusOr<WriterAnswer> writer = AskWriterOfVolume(options);
  if (!writer.ok()) return WithHint(writer.status(), kSeeClusterStatus);
  client::Volume named({writer->address});
  ASSIGN_OR_RETURN(const client::VolumeFacts facts, named.Facts());
  const std::string name = absl::StrFormat("sextant-bench-%012x", run::Random64() >> 16);
  bool exists = false;
  const auto own = CreateScratch(options, name, facts.page_bytes, &exists);
  if (!own.ok() && !exists) return BorrowEmptyVolume(options, &named, own.status(), work);
  absl::Status status = own.ok() ? work(*own, std::nullopt) : own.status();
  DropScratch(options, name);
  return status;
}

}  // namespace sextant::cli
