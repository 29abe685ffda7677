// See record_clients.h. The messages and the leaders; record_consumers.cc has the other clients.
#include "tests/simulation/records/record_clients.h"

#include <algorithm>
#include <map>
#include <memory>

#include "common/base/status.h"
#include "common/raw/layout.h"
#include "compute-node/records/catalog.h"

namespace sextant::simulation {
namespace {

constexpr size_t kMostUnansweredAppends = 12;
constexpr uint64_t kBytesOfLargeRecords = 2 << 20;  // then all are small, so that a run stays short
constexpr int kAppendsAfterFaults = 20;

}  // namespace

RecordClients::RecordClients(Sim* sim, const RecordPlan& plan, int number,
                             std::vector<ComputeHost*> writers, std::vector<ReadingHost*> readers)
    : sim_(*sim),
      plan_(plan),
      log_(Text("log-", number)),
      shared_log_(Text("shared-", number)),
      edited_page_(static_cast<uint64_t>(number)),
      writers_(std::move(writers)),
      readers_(std::move(readers)) {}

void RecordClients::Start() {
  for (Leader& leader : leaders_) Repeat(plan_.think, [this, &leader] { Lead(&leader); });
  for (Consumer& consumer : consumers_) {
    Repeat(6 * plan_.think, [this, &consumer] { Consume(&consumer); });
  }
  for (size_t number = 0; number < producers_.size(); ++number) {
    Repeat(4 * plan_.think, [this, number] { Produce(number); });
  }
  Repeat(10 * plan_.think, [this] { Trim(); });
  Repeat(10 * plan_.think, [this] { Reclaim(); });
  Repeat(2 * plan_.timeout, [this] { Conclude(); });
}

void RecordClients::Finish() { has_faults_ = false; }

void RecordClients::Check() {
  static const std::map<std::string, std::string> kRules = {{"record-fence", "Q1"},
                                                            {"record-position", "Q2"},
                                                            {"record-lost", "Q3"},
                                                            {"record-edit", "Q4"},
                                                            {"record-trim", "Q5"}};
  for (const fault::Anomaly& anomaly : fault::CheckRecords(history_)) {
    sim_.Violate(kRules.at(anomaly.kind), log_, ": ", anomaly.detail);
  }
}

// --- messages

absl::Duration RecordClients::DrawTimeout() {
  return has_faults_ ? sim_.Between(plan_.timeout / 8, plan_.timeout) : 10 * plan_.timeout;
}

std::optional<absl::Duration> RecordClients::DrawDelay() {
  if (has_faults_ && sim_.Happens(plan_.lost_one_in)) return std::nullopt;
  const bool is_late = has_faults_ && sim_.Happens(plan_.late_one_in);
  return sim_.Between(absl::Microseconds(10), is_late ? plan_.delay : absl::Microseconds(200));
}

void RecordClients::Repeat(absl::Duration most_pause, const std::function<void()>& step) {
  sim_.loop.After(sim_.Between(most_pause / 8, most_pause), kWorld, [this, most_pause, step] {
    if (is_done()) return;
    step();
    Repeat(most_pause, step);
  });
}

void RecordClients::CallWriter(Request request) {
  std::vector<ComputeHost*> open;
  for (ComputeHost* host : writers_) {
    if (host->is_open()) open.push_back(host);
  }
  if (!open.empty()) Call(open[sim_.rng.Below(open.size())], std::move(request));
}

void RecordClients::Change(compute::MtrAppender::LogChange change,
                           std::function<void(CallAnswer)> answered) {
  CallWriter([change = std::move(change), answered = std::move(answered),
              timeout = DrawTimeout()](ComputeHost* host) -> Answered {
    return [answered, answer = ChangeLogsAt(host, change, timeout)] { answered(answer); };
  });
}

// --- leaders

void RecordClients::Lead(Leader* leader) {
  if (phase_ > Phase::kWorking || sim_.loop.now() < leader->quiet_until) return;
  if (phase_ == Phase::kMarking || leader->term == 0) {
    leader->quiet_until = sim_.loop.now() + sim_.Between(plan_.turn / 4, plan_.turn);
    if (phase_ == Phase::kMarking) return MarkAsRaw();
    if (!has_faults_ && leader != &leaders_.front()) return;
    return Open([leader](const fault::RecordHistory::Open& open) {
      if (open.term > leader->term) *leader = {.term = open.term, .end = open.end};
    });
  }
  std::vector<size_t> appends;
  const bool is_full = leader->unanswered.size() >= kMostUnansweredAppends;
  if (is_full || sim_.rng.OneIn(4)) {
    appends.assign(leader->unanswered.begin(), leader->unanswered.end());
  } else if (!leader->sent.empty() && sim_.Happens(plan_.repeat_one_in)) {
    const size_t back = 1 + sim_.rng.Below(std::min<size_t>(leader->sent.size(), 30));
    appends.push_back(*(leader->sent.end() - static_cast<ptrdiff_t>(back)));
  }
  if (is_full) leader->quiet_until = sim_.loop.now() + plan_.timeout / 4;
  for (uint64_t count = is_full ? 0 : sim_.rng.Between(1, 3); count > 0; --count) {
    appends.push_back(AddAppend(leader));
  }
  Send(leader, appends);
}

void RecordClients::MarkAsRaw() {
  std::string header(512, '\0');
  raw::MarkAsRaw(&header);
  const auto batch = std::make_shared<page::EditBatch>();
  batch->AddMtr(/*id=*/0, /*timeout_ms=*/0, /*is_physical=*/true);
  batch->AddEdit(raw::kHeaderPage, std::nullopt, /*is_image=*/false);
  batch->AddRange(0, header);
  CallWriter([this, batch, timeout = DrawTimeout()](ComputeHost* host) -> Answered {
    if (!AppendAt(host, batch, timeout).front().error.ok()) return nullptr;
    return [this] {
      if (phase_ != Phase::kMarking) return;
      phase_ = Phase::kWorking;
      leaders_ = {};
    };
  });
}

void RecordClients::Open(std::function<void(const fault::RecordHistory::Open&)> opened) {
  CallWriter([this, opened = std::move(opened), invoked = now(),
              timeout = DrawTimeout()](ComputeHost* host) -> Answered {
    fault::RecordHistory::Open open{.invoked = invoked};
    const auto change = [&](records::LogSpace* space) -> absl::Status {
      ASSIGN_OR_RETURN(const auto log, records::OpenLog(space, log_, TermSourceOf(host)));
      open.term = log.head().term;
      open.end = log.head().end.position;
      return absl::OkStatus();
    };
    if (!ChangeLogsAt(host, change, timeout).error.ok()) return nullptr;
    return [this, opened, open]() mutable {
      sim_.Tell(log_, ": term ", open.term, " begins at position ", open.end);
      open.completed = now();
      history_.opens.push_back(open);
      opened(open);
    };
  });
}

size_t RecordClients::AddAppend(Leader* leader) {
  fault::RecordSizes sizes = plan_.sizes;
  if (sent_bytes_ > kBytesOfLargeRecords) sizes.most_bytes = 1000;
  SentAppend& sent = appends_.emplace_back(SentAppend{fault::DrawAppend(sizes, &sim_.rng)});
  for (const std::string& record : sent.drawn.records) sent_bytes_ += record.size();
  history_.appends.push_back(sent.drawn.Sent(leader->term, leader->end, now()));
  leader->end += sent.drawn.records.size();
  if (sent.drawn.trims) {
    sent.trim_before = sim_.rng.Between(0, leader->end);
    history_.trims.push_back({{.invoked = now()}, sent.trim_before});
  }
  leader->unanswered.insert(appends_.size() - 1);
  return leader->sent.emplace_back(appends_.size() - 1);
}

void RecordClients::Send(Leader* leader, const std::vector<size_t>& appends) {
  const auto batch = std::make_shared<page::EditBatch>();
  for (const size_t index : appends) {
    SentAppend& sent = appends_[index];
    fault::RecordHistory::Append& append = history_.appends[index];
    ++sent.doubts;
    if (append.call.outcome == fault::Outcome::kAborted) append.call = {append.call.invoked};
    batch->AddMtr(index, /*timeout_ms=*/0);
    batch->AddRecordAppend(log_, append.term, append.position, sent.trim_before);
    for (const std::string& record : sent.drawn.records) batch->AddRecord(record);
    if (!append.edit.has_value()) continue;
    batch->AddEdit(PageNo(edited_page_), std::nullopt, /*is_image=*/false);
    batch->AddRange(fault::OffsetOf(*append.edit), fault::BytesOf(*append.edit));
  }
  CallWriter([this, leader, batch, invoked = now(),
              timeout = DrawTimeout()](ComputeHost* host) -> Answered {
    return [this, leader, batch, invoked, answers = AppendAt(host, batch, timeout)] {
      for (size_t i = 0; i < answers.size(); ++i) {
        TakeAnswer(leader, batch->mtrs()[i].id, invoked, answers[i]);
      }
    };
  });
}

void RecordClients::TakeAnswer(Leader* leader, size_t index, fault::Nanos invoked,
                               const CallAnswer& answer) {
  fault::RecordHistory::Append& append = history_.appends[index];
  if (answer.outcome == fault::Outcome::kCommitted) {
    if (append.call.outcome == answer.outcome) return sim_.Count(Rare::kRepetitionAcknowledged);
    append.call = {invoked, now(), answer.outcome};
    sim_.report.records_acked += append.records.size();
    leader->unanswered.erase(index);
    acknowledged_since_faults_ += has_faults_ ? 0 : 1;
    if (acknowledged_since_faults_ == kAppendsAfterFaults)
      phase_ = std::max(phase_, Phase::kFencing);
    return;
  }
  if (answer.outcome == fault::Outcome::kUnknown) return;
  if (--appends_[index].doubts == 0) append.call.outcome = answer.outcome;
  if (absl::IsOutOfRange(answer.error)) sim_.Count(Rare::kGapRefused);
  if (absl::IsAlreadyExists(answer.error) || absl::IsInvalidArgument(answer.error)) {
    history_.errors.push_back(answer.error.ToString());
  }
  if (!absl::IsPermissionDenied(answer.error) || append.term != leader->term) return;
  sim_.Count(Rare::kLeaderFenced);
  *leader = {.quiet_until = sim_.loop.now() + sim_.Between(absl::ZeroDuration(), plan_.turn)};
}

}  // namespace sextant::simulation
