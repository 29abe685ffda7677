// See record_history.h.
#include "fault/history/record_history.h"

#include <algorithm>

#include "common/base/crc32c.h"
#include "common/base/text.h"

namespace sextant::fault {
namespace {

// In the order of the report.
enum class RecordRule { kFence, kPosition, kLost, kEdit, kTrim };
constexpr std::array kRecordRuleNames = {"record-fence", "record-position", "record-lost",
                                         "record-edit", "record-trim"};

// Shorter records may be equal by chance.
constexpr RecordDigest kLeastUniqueDigest = RecordDigest{16} << 32;

uint64_t EndOf(const RecordHistory::Append& append) {
  return append.position + append.records.size();
}

std::string TitleOf(const RecordHistory::Append& append) {
  return Text("the append of term ", append.term, " at position ", append.position);
}

bool IsAcknowledgedBy(const RecordHistory::Call& call, Nanos time) {
  return call.outcome == Outcome::kCommitted && call.completed < time;
}

bool MayHaveActedBy(const RecordHistory::Call& call, Nanos time) {
  return call.outcome != Outcome::kAborted && call.invoked <= time;
}

class RecordChecker {
 public:
  explicit RecordChecker(const RecordHistory& history) : history_(history) {}

  std::vector<Anomaly> Run() {
    FindTerms();
    for (const RecordHistory::Append& append : history_.appends) Place(append);
    for (const auto& [number, term] : terms_) CheckFilled(term);
    for (const RecordHistory::Batch& batch : history_.batches) CheckBatch(batch);
    for (const RecordHistory::Page& page : history_.pages) CheckPage(page);
    for (const RecordHistory::Description& seen : history_.descriptions) {
      CheckEnd(seen);
      CheckStart(seen);
      CheckCursors(seen);
    }
    for (const std::string& error : history_.errors) Report(RecordRule::kLost, error);
    std::vector<Anomaly> anomalies;
    for (const auto& [rule, detail] : found_) {
      anomalies.push_back({kRecordRuleNames.at(static_cast<size_t>(rule)), detail});
    }
    return anomalies;
  }

 private:
  struct Term {
    RecordHistory::Open open;
    uint64_t end = 0;          // of its records in the log
    bool is_last = false;      // so `end` is only the highest that anybody has seen
    Nanos fenced_at = kNever;  // when the first Open of a higher term was answered
    uint64_t sent_end = 0;
  };
  struct Origin {
    uint64_t term = 0, position = 0;
  };

  template <typename... Parts>
  void Report(RecordRule rule, const Parts&... parts) {
    if (!found_.contains(rule)) found_[rule] = Text(parts...);
  }

  uint64_t HighestSeenEnd() const {
    uint64_t end = 0;
    for (const auto& open : history_.opens) end = std::max(end, open.end);
    for (const auto& seen : history_.descriptions) end = std::max(end, seen.end);
    for (const auto& page : history_.pages) end = std::max(end, page.most_end);
    for (const auto& batch : history_.batches) {
      end = std::max<uint64_t>(end, batch.position + batch.records.size());
    }
    return end;
  }

  void FindTerms() {
    for (const RecordHistory::Open& open : history_.opens) {
      if (terms_.emplace(open.term, Term{.open = open, .sent_end = open.end}).second) continue;
      Report(RecordRule::kFence, "term ", open.term, " was given twice");
    }
    const Term* next = nullptr;
    for (auto it = terms_.rbegin(); it != terms_.rend(); next = &(it++)->second) {
      Term& term = it->second;
      term.is_last = next == nullptr;
      term.end = term.is_last ? HighestSeenEnd() : next->open.end;
      if (term.is_last) continue;
      term.fenced_at = std::min(next->fenced_at, next->open.completed);
      if (term.fenced_at < term.open.invoked) {
        Report(RecordRule::kFence, "term ", term.open.term, " was given after a higher one");
      }
      if (term.end < term.open.end) {
        Report(RecordRule::kLost, "term ", term.open.term, " began at position ", term.open.end,
               ", and term ", next->open.term, " at ", term.end);
      }
    }
  }

  // Enters the records that must be in the log, and checks the answer.
  void Place(const RecordHistory::Append& append) {
    Term& term = terms_.at(append.term);
    term.sent_end = std::max(term.sent_end, EndOf(append));
    for (uint64_t i = 0; i < append.records.size(); ++i) {
      const RecordDigest digest = append.records[i];
      const Origin origin{append.term, append.position + i};
      if (digest >= kLeastUniqueDigest) origins_[digest] = origin;
      if (origin.position < term.end) log_[origin.position] = digest;
    }
    const bool is_whole = EndOf(append) <= term.end;
    const bool is_begun = append.position < term.end && !append.records.empty();
    if (is_whole && append.edit.has_value()) edits_[EndOf(append)] = *append.edit;
    if (is_begun && append.call.outcome == Outcome::kAborted) {
      Report(RecordRule::kPosition, TitleOf(append), " was refused, and the log has it");
    }
    if (term.is_last) return;
    if (is_begun && !is_whole) {
      Report(RecordRule::kPosition, "the log has only a part of ", TitleOf(append));
    }
    if (append.call.outcome != Outcome::kCommitted) return;
    if (term.fenced_at < append.call.invoked) {
      Report(RecordRule::kFence, TitleOf(append),
             " was acknowledged, though a higher term had begun before it was sent");
    } else if (!is_whole) {
      Report(RecordRule::kLost, TitleOf(append), " was acknowledged, and the next term began at ",
             term.end);
    }
  }

  void CheckFilled(const Term& term) {
    if (term.end <= term.sent_end) return;
    Report(RecordRule::kPosition, "the records of term ", term.open.term, " reach position ",
           term.end, ", and its writer has sent them only up to ", term.sent_end);
  }

  void CheckBatch(const RecordHistory::Batch& batch) {
    for (uint64_t i = 0; i < batch.records.size(); ++i) {
      const uint64_t position = batch.position + i;
      const auto logged = log_.find(position);
      if (logged != log_.end() && logged->second == batch.records[i]) continue;
      const std::string saw = Text("at position ", position, ", ", batch.consumer, " got ");
      const auto found = origins_.find(batch.records[i]);
      if (found == origins_.end()) {
        return Report(RecordRule::kLost, saw, "a record of ", batch.records[i] >> 32,
                      " bytes that nobody has sent for it");
      }
      const Origin origin = found->second;
      const bool is_fenced = position >= terms_.at(origin.term).end;
      return Report(is_fenced ? RecordRule::kFence : RecordRule::kPosition, saw,
                    "the record that term ", origin.term, " sent for position ", origin.position,
                    is_fenced ? ", behind the end that a later Open returned" : "");
    }
  }

  void CheckPage(const RecordHistory::Page& page) {
    Cells cells{};
    for (const auto& [end, edit] : edits_) {
      if (end > page.most_end || (end > page.least_end && cells == page.cells)) break;
      cells.at(edit.cell) = edit.value;
    }
    if (cells == page.cells) return;
    Report(RecordRule::kEdit, "the page of ", page.source,
           " does not have exactly the edits of the log, which ended between ", page.least_end,
           " and ", page.most_end);
  }

  void CheckEnd(const RecordHistory::Description& seen) {
    if (!seen.is_current) return;
    for (const RecordHistory::Append& append : history_.appends) {
      if (!IsAcknowledgedBy(append.call, seen.invoked) || EndOf(append) <= seen.end) continue;
      return Report(RecordRule::kLost, TitleOf(append), " was acknowledged, and then ", seen.source,
                    " ended at ", seen.end);
    }
  }

  void CheckStart(const RecordHistory::Description& seen) {
    uint64_t least = 0, most = 0;
    for (const RecordHistory::Trim& trim : history_.trims) {
      if (MayHaveActedBy(trim.call, seen.completed)) most = std::max(most, trim.before);
      if (seen.is_current && IsAcknowledgedBy(trim.call, seen.invoked)) {
        least = std::max(least, trim.before);
      }
    }
    if (least <= seen.start && seen.start <= std::min(most, seen.end)) return;
    Report(RecordRule::kTrim, seen.source, " starts at ", seen.start, " and ends at ", seen.end,
           ", and the trims allow a start between ", least, " and ", most);
  }

  void CheckCursors(const RecordHistory::Description& seen) {
    std::map<std::string, Nanos> last_moved;  // when the newest move that must show was invoked
    for (const RecordHistory::CursorMove& move : history_.cursor_moves) {
      if (!seen.is_current || !IsAcknowledgedBy(move.call, seen.invoked)) continue;
      last_moved[move.cursor] = std::max(last_moved[move.cursor], move.call.invoked);
      if (seen.cursors.contains(move.cursor)) continue;
      return Report(RecordRule::kTrim, seen.source, " lacks cursor ", move.cursor);
    }
    for (const auto& cursor : seen.cursors) {
      const Nanos since = last_moved[cursor.first];
      const auto explains = [&](const RecordHistory::CursorMove& move) {
        return move.position == cursor.second && move.cursor == cursor.first &&
               MayHaveActedBy(move.call, seen.completed) && !IsAcknowledgedBy(move.call, since);
      };
      const bool is_passed = cursor.second < seen.start;
      if (!is_passed && std::ranges::any_of(history_.cursor_moves, explains)) continue;
      Report(RecordRule::kTrim, "cursor ", cursor.first, " of ", seen.source, " is at ",
             cursor.second,
             is_passed ? ", which is trimmed" : ", where its last move has not put it");
    }
  }

  const RecordHistory& history_;
  std::map<uint64_t, Term> terms_;
  std::map<uint64_t, RecordDigest> log_;    // by position
  std::map<uint64_t, CellEdit> edits_;      // of the log, by the ends of their appends
  std::map<RecordDigest, Origin> origins_;  // of all records that were sent
  std::map<RecordRule, std::string> found_;
};

}  // namespace

RecordDigest DigestOfRecord(std::string_view record) {
  return RecordDigest{record.size()} << 32 | Crc32c(record);
}

std::vector<Anomaly> CheckRecords(const RecordHistory& history) {
  return RecordChecker(history).Run();
}

}  // namespace sextant::fault
