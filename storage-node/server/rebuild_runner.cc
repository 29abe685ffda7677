// See rebuild_runner.h.
#include "storage-node/server/rebuild_runner.h"

#include <spdlog/spdlog.h>

#include <algorithm>
#include <string>
#include <utility>
#include <variant>

#include "common/rpc/clock.h"
#include "common/rpc/logging.h"

namespace sextant::storage {
namespace {

// A page was missing at first if it was written before, even if it has changed since. The pages
// that a later pass or a growing database adds are free.
uint64_t CountMissed(const protocol::CopyPagesRequest& request,
                     const protocol::CopyPagesReply& reply, const CatchUp& catch_up) {
  if (request.changed_after >= catch_up.missed_through) return 0;
  return std::ranges::count_if(
      reply.pages, [&catch_up](const protocol::CopyPagesReply::Page& each) {
        return each.image.lsn <= catch_up.missed_through || each.page < catch_up.rebuild.end();
      });
}

}  // namespace

CatchUpStep RebuildRunner::Serve(const protocol::SegmentStatus& status, uint64_t request_bytes,
                                 CatchUp* catch_up) {
  Rebuild& rebuild = catch_up->rebuild;
  Rebuild::Duty duty =
      rebuild.Next(status, peers_.PeersOf(status, catch_up->search), rpc::SteadyNow());
  CatchUpStep step;
  if (auto* const ask = std::get_if<Rebuild::Ask>(&duty)) {
    ask->request.max_bytes = request_bytes;
    step = CopyPages(status, *ask, catch_up);
  } else if (const auto* const what = std::get_if<Rebuild::ReadBack>(&duty)) {
    step.has_advanced = ReadBack(status, *what, catch_up);
  } else if (const auto* const finish = std::get_if<Rebuild::Finish>(&duty)) {
    step.has_advanced = Finish(status.segment, *finish, &rebuild);
  }
  if (!rebuild.is_running()) Forget(status.segment);
  return step;
}

void RebuildRunner::Forget(SegmentId segment) {
  if (table_.first.request.segment == segment) table_ = {};
  prefetcher_.Forget(segment);
  node_.SetRebuild(segment, std::nullopt);
}

CatchUpStep RebuildRunner::CopyPages(const protocol::SegmentStatus& status, const Rebuild::Ask& ask,
                                     CatchUp* catch_up) {
  Rebuild& rebuild = catch_up->rebuild;
  const std::string peer = peers_.NameOf(status, catch_up->search, ask.peer);
  absl::StatusOr<protocol::CopyPagesReply> reply = prefetcher_.Fetch(peer, ask.request);
  if (reply.ok()) {
    if (absl::Status raised = RaiseReadFloor(status, reply->read_point); !raised.ok()) {
      reply = std::move(raised);
    }
  }
  const absl::Status taken = rebuild.Copied(reply, rpc::SteadyNow());
  peers_.Helped(status, &catch_up->search, taken.ok());
  if (!taken.ok()) {
    spdlog::debug("a peer's pages cannot be copied{}",
                  rpc::Fields("node", node_.name(), "peer", peer, "error", taken));
    return {};
  }
  const uint64_t page_bytes = status.descriptor.geometry.page_bytes;
  if (!Store(ask, *reply, reply->pages.size() * page_bytes, &rebuild)) return {};
  node_.CountRepaired(status.segment, {.page_bytes = reply->pages.size() * page_bytes});
  counters_.pages.Add(reply->pages.size());
  if (reply->end != PageNo()) catch_up->meter.ExpectLog(reply->log_bytes_per_lsn);
  // Looking at a page that has not changed is work too.
  const PageNo from = ask.request.from, to = std::min(reply->next, rebuild.end());
  catch_up->meter.Copied(std::max<uint64_t>(to > from ? to - from : 0, reply->pages.size()) *
                         page_bytes);
  protocol::RebuildProgress progress = rebuild.progress();
  progress.peer = peer;
  node_.SetRebuild(status.segment, std::move(progress));
  return {true, CountMissed(ask.request, *reply, *catch_up) * page_bytes};
}

// Pages may be newer than all that this region has. The read floor says so before they are stored,
// or a promotion would annul their LSNs and leave them.
absl::Status RebuildRunner::RaiseReadFloor(const protocol::SegmentStatus& status, Lsn read_point) {
  if (!volume::IsMirror(status.writer) ||
      read_point <= std::max(status.known_vdl, status.read_floor)) {
    return absl::OkStatus();
  }
  return node_.BeginLogAt(status.segment, status.incarnation,
                          {.lsn = status.log_start, .read_floor = read_point});
}

bool RebuildRunner::Store(const Rebuild::Ask& ask, const protocol::CopyPagesReply& reply,
                          uint64_t bytes, Rebuild* rebuild) {
  const SegmentId segment = ask.request.segment;
  if (table_.run != nullptr && table_.rebuild != rebuild) EndTable(absl::OkStatus());
  if (table_.run == nullptr) {
    const bool is_worth_it = !reply.is_last && bytes >= sizes_.least_bytes;
    table_ = {is_worth_it ? node_.BeginRun(segment) : nullptr, rebuild, ask};
  }
  const absl::Status stored = node_.StorePages(segment, reply.pages, table_.run.get());
  table_.bytes += bytes;
  const bool goes_on =
      stored.ok() && table_.run != nullptr && !reply.is_last && table_.bytes < sizes_.most_bytes;
  return goes_on || EndTable(stored);
}

// After an error, all pages of the table are fetched again.
bool RebuildRunner::EndTable(absl::Status outcome) {
  Table table = std::exchange(table_, {});
  if (outcome.ok() && table.run != nullptr) outcome = node_.FinishRun(std::move(table.run));
  if (outcome.ok()) return true;
  const SegmentId segment = table.first.request.segment;
  spdlog::log(absl::IsCancelled(outcome) ? spdlog::level::warn : spdlog::level::debug,
              "pages copied from a peer were not stored; copying them again{}",
              rpc::Fields("node", node_.name(), "volume", FormatVolumeId(segment.volume), "pg",
                          segment.pg, "error", outcome));
  table.rebuild->NotStored(table.first, rpc::SteadyNow());
  return false;
}

bool RebuildRunner::ReadBack(const protocol::SegmentStatus& status, const Rebuild::ReadBack& what,
                             CatchUp* catch_up) {
  const SegmentId segment = status.segment;
  const absl::Status found = node_.ReadBack(segment, what);
  catch_up->rebuild.WasReadBack(found, rpc::SteadyNow());
  catch_up->meter.ReadBack(what.pages.size() * status.descriptor.geometry.page_bytes);
  if (found.ok()) return true;
  spdlog::warn("pages copied from peers are incomplete; copying them again{}",
               rpc::Fields("node", node_.name(), "volume", FormatVolumeId(segment.volume), "pg",
                           segment.pg, "error", found));
  return false;
}

bool RebuildRunner::Finish(SegmentId segment, const Rebuild::Finish& finish, Rebuild* rebuild) {
  const absl::Status status = node_.BeginLogAt(
      segment, finish.incarnation, {.lsn = finish.log_start, .read_floor = finish.read_floor});
  rebuild->Finished(status, rpc::SteadyNow());
  const protocol::RebuildProgress progress = rebuild->progress();
  const std::string fields =
      rpc::Fields("node", node_.name(), "volume", FormatVolumeId(segment.volume), "pg", segment.pg,
                  "pages", progress.pages_copied, "bytes", progress.bytes_copied, "log_start",
                  finish.log_start, "read_floor", finish.read_floor, "error", status);
  if (!status.ok()) {
    spdlog::warn("the log of a rebuilt segment could not be started{}", fields);
    return false;
  }
  // No later record may come for these pages, least of all for those that are freed. After an
  // error the node ends.
  if (!node_.DropOlderVersions(segment, rebuild->TakeReplacing()).ok()) return false;
  counters_.rebuilds.Add();
  spdlog::info("pages copied from peers; resuming the log{}", fields);
  return true;
}

}  // namespace sextant::storage
