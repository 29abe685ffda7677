// See clients.h.
#include "tests/simulation/clients/clients.h"

#include <algorithm>
#include <set>
#include <utility>

#include "common/base/status.h"
#include "common/page/scratch.h"
#include "common/run/outcome.h"
#include "compute-node/pages/redo_bytes.h"

namespace sextant::simulation {

Clients::Clients(Sim* sim, const ClientPlan& plan, const volume::Geometry& geometry,
                 const History* history, std::vector<ComputeHost*> computes)
    : sim_(*sim),
      plan_(plan),
      geometry_(geometry),
      history_(*history),
      computes_(std::move(computes)),
      turns_(plan.clients) {}

void Clients::Start() {
  started_at_ = sim_.loop.now();
  for (int client = 0; client < plan_.clients; ++client) Think(client);
}

void Clients::Think(int client) {
  const uint64_t turn = ++turns_[client];
  sim_.loop.After(sim_.Between(absl::ZeroDuration(), plan_.think_high), kWorld,
                  [this, client, turn] {
                    if (turns_[client] == turn) Next(client);
                  });
}

ComputeHost* Clients::DrawWriter() {
  if (plan_.keeps_writer && last_writer_ != nullptr && last_writer_->is_open()) return last_writer_;
  std::vector<ComputeHost*> open;
  for (ComputeHost* host : computes_) {
    if (host->is_open() && !sim_.loop.IsPaused(host->process())) open.push_back(host);
  }
  last_writer_ = open.empty() ? nullptr : open[sim_.rng.Below(open.size())];
  return last_writer_;
}

void Clients::Next(int client) {
  if (!is_reading_ && !is_writing_) return;
  const bool is_read = is_reading_ && (sim_.rng.OneIn(plan_.read_one_in) || !is_writing_);
  if (is_read && sim_.Happens(plan_.newest_one_in)) return ReadNewest(client);
  ComputeHost* host = DrawWriter();
  if (host == nullptr) return Think(client);
  if (is_read) return OpenView(client, host);
  if (is_writing_) return Commit(client, host);
  Think(client);
}

void Clients::Do(int client, ComputeHost* host, absl::Duration patience,
                 std::function<void()> errand) {
  const auto go_on = [this, client, turn = turns_[client]] {
    if (turns_[client] == turn) Think(client);
  };
  sim_.loop.After(patience, kWorld, go_on);
  // What a paused process is asked it hears when it goes on.
  sim_.loop.After(absl::ZeroDuration(), host->process(), [host, go_on, errand = std::move(errand)] {
    host->Do([errand, go_on] {
      errand();
      if (!Life::IsOver()) go_on();
    });
  });
}

PageNo Clients::DrawPage(uint64_t end) {
  const uint64_t pages = std::min(end, plan_.end_page) - plan_.first_page;
  const uint64_t bound = sim_.rng.OneIn(2) ? std::min(plan_.hot_pages, pages) : pages;
  // Hot pages are spread over the protection groups.
  return PageNo(plan_.first_page + sim_.rng.Below(bound) * (pages / bound));
}

std::string Clients::Change(const std::string& before) {
  std::string after = before;
  if (sim_.Happens(plan_.zeros_one_in)) return after.assign(after.size(), '\0');
  const bool is_full = sim_.Happens(plan_.full_image_one_in);
  const size_t size = is_full ? after.size() : 1 + sim_.rng.Below(24);
  const size_t offset = is_full ? 0 : sim_.rng.Below(after.size() - size);
  for (size_t i = 0; i < size; i += 8) {
    const uint64_t word = sim_.rng.Next();
    for (size_t k = i; k < std::min(size, i + 8); ++k) {
      after[offset + k] = static_cast<char>(word >> 8 * (k - i));
    }
  }
  return after;
}

// --- commits

uint32_t Clients::UsableGroups() const {
  if (plan_.group_interval == absl::ZeroDuration()) return plan_.more_groups;
  const int64_t passed = (sim_.loop.now() - started_at_) / plan_.group_interval;
  return static_cast<uint32_t>(std::min<int64_t>(passed, plan_.more_groups));
}

void Clients::Commit(int client, ComputeHost* host) {
  std::set<PageNo> pages;
  const bool is_beyond = plan_.more_groups > 0 && sim_.rng.OneIn(plan_.beyond_one_in);
  const uint64_t room = is_beyond ? geometry_.Grown(geometry_.pg_count + UsableGroups()).PageCount()
                                  : host->writer()->geometry().PageCount();
  for (uint64_t n = sim_.rng.Between(1, plan_.max_pages_per_mtr); n > 0; --n) {
    pages.insert(DrawPage(room));
  }
  const absl::Duration timeout = sim_.Between(absl::Milliseconds(1), plan_.timeout_high);
  Do(client, host, 2 * timeout,
     [this, host, timeout, pages = std::vector<PageNo>(pages.begin(), pages.end())] {
       const bool is_acked = TryCommit(host, pages, timeout).ok();
       if (!Life::IsOver()) acked_ += is_acked;
     });
}

absl::StatusOr<Lsn> Clients::TryCommit(ComputeHost* host, const std::vector<PageNo>& pages,
                                       absl::Duration timeout) {
  compute::WriterVolume& volume = host->volume();
  RETURN_IF_ERROR(volume.CheckOpen());
  if (!volume.geometry().Contains(pages.back())) {
    sim_.Count(Rare::kWaitedForGrowth);
    const run::Outcome<absl::Status> grown;
    volume.growth().WhenGrown(pages.back(), timeout,
                              [grown](absl::Status status) { grown.Set(status); });
    const absl::Status status = grown.Take();
    if (absl::IsOutOfRange(status)) sim_.Count(Rare::kVolumeFull);
    RETURN_IF_ERROR(status);
  }
  ASSIGN_OR_RETURN(compute::WriteLock::Guard guard, host->write_lock().AcquireBlocking(timeout));
  ASSIGN_OR_RETURN(const Lsn commit, Append(host, pages));
  guard.Release();
  const run::Outcome<absl::Status> durable;
  host->pages().WhenDurable(commit, timeout,
                            [durable](absl::Status status) { durable.Set(status); });
  RETURN_IF_ERROR(durable.Take());
  return commit;
}

absl::StatusOr<Lsn> Clients::Append(ComputeHost* host, const std::vector<PageNo>& pages) {
  compute::PageVolume& volume = host->pages();
  ASSIGN_OR_RETURN(const auto view, volume.OpenView(volume.head()));
  std::vector<compute::PageWrite> writes;
  std::vector<PageNo> changed;
  uint64_t bytes = 0;
  for (const PageNo page : pages) {
    ASSIGN_OR_RETURN(const compute::PageRef base, volume.ReadPage(*view, page));
    std::string after = Change(base->bytes);
    const uint64_t size = page::DiffPages(base->bytes, after).payload.size();
    if (size == 0) continue;
    bytes += compute::RedoBytesOfRecord(size);
    changed.push_back(page);
    if (plan_.zeros_one_in > 0 && page::IsBlank(after) && sim_.rng.OneIn(2)) after.clear();
    writes.push_back({page, base, std::move(after)});
  }
  if (writes.empty()) return absl::CancelledError("nothing has changed");
  RETURN_IF_ERROR(volume.CheckAppend(bytes, changed));
  return volume.Append(std::move(writes));
}

// --- reads

// Of whomever it takes for the writer: one that is paused hears of it when it goes on.
void Clients::ReadNewest(int client) {
  std::vector<ComputeHost*> writers;
  for (ComputeHost* host : computes_) {
    if (host->is_open()) writers.push_back(host);
  }
  if (writers.empty()) return Think(client);
  ComputeHost* host = writers[sim_.rng.Below(writers.size())];
  const PageNo page = DrawPage(host->writer()->geometry().PageCount());
  const absl::Duration timeout = sim_.Between(absl::Milliseconds(1), plan_.timeout_high);
  Do(client, host, 2 * timeout, [this, host, page, timeout] {
    if (!host->is_open()) return;
    if (history_.openings().rbegin()->first > host->epoch()) {
      sim_.Count(Rare::kSucceededWriterAsked);
    }
    const absl::Status status = TryReadNewest(host, page, timeout);
    if (!Life::IsOver()) shown_ += status.ok();
  });
}

// As the session layer does it: nothing that was read leaves before it is durable and this node is
// proven to have been the writer since.
absl::Status Clients::TryReadNewest(ComputeHost* host, PageNo page, absl::Duration timeout) {
  compute::WriterVolume& volume = host->volume();
  const Instant asked_at = sim_.loop.now();  // true time, for the checker
  const Lsn head_before = volume.head();
  run::Pause(sim_.Between(absl::ZeroDuration(), absl::Milliseconds(2)));
  const Lsn position = sim_.rng.OneIn(2) ? volume.head() : volume.vdl();
  {
    ASSIGN_OR_RETURN(const auto view, host->pages().OpenView(position));
    RETURN_IF_ERROR(host->pages().ReadPage(*view, page).status());
  }
  const run::Outcome<absl::Status> durable;
  volume.WhenDurable(position, timeout, [durable](absl::Status status) { durable.Set(status); });
  RETURN_IF_ERROR(durable.Take());
  if (position <= head_before) {  // else its acknowledgements have proven it
    const run::Outcome<absl::Status> current;
    volume.WhenCurrent(timeout, [current](absl::Status status) { current.Set(status); });
    const absl::Status status = current.Take();
    if (absl::IsFailedPrecondition(status)) sim_.Count(Rare::kProofRefusedFenced);
    if (absl::IsDeadlineExceeded(status)) sim_.Count(Rare::kProofTooLate);
    RETURN_IF_ERROR(status);
  }
  if (Life::IsOver()) return absl::UnavailableError("the process is dead");
  host->observer().NewestShown(0, host->epoch(), position, asked_at);
  return absl::OkStatus();
}

void Clients::OpenView(int client, ComputeHost* host) {
  // Sometimes of the past, as far as it is kept.
  const Lsn vdl = host->writer()->vdl(), oldest = std::min(host->writer()->pgmrpl(), vdl);
  const Lsn point = sim_.rng.OneIn(4) ? oldest + sim_.rng.Between(0, vdl - oldest) : vdl;
  const absl::Duration length = sim_.Between(absl::ZeroDuration(), plan_.view_high);
  const uint64_t turn = turns_[client];
  Do(client, host, absl::Seconds(3), [this, client, turn, host, point, length] {
    const auto view = host->pages().OpenView(point);
    if (!view.ok()) return;  // too old meanwhile
    const Instant until = sim_.loop.now() + length;
    do {
      const PageNo page = DrawPage(host->writer()->geometry().PageCount());
      const auto image = host->pages().ReadPage(**view, page);
      if (Life::IsOver()) return;
      read_ += image.ok();
      if (image.ok() && point < host->writer()->vdl()) sim_.Count(Rare::kOldReadPointServed);
      run::Pause(sim_.Between(absl::ZeroDuration(), plan_.view_high / 4));
    } while (!Life::IsOver() && sim_.loop.now() < until && host->is_open() &&
             turns_[client] == turn);
  });
}

}  // namespace sextant::simulation
