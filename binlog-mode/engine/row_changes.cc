// See row_changes.h.
#include "binlog-mode/engine/row_changes.h"

#include <bit>

#include "common/base/status.h"
#include "common/base/text.h"

namespace sextant::binlog {
namespace {

// Bit for bit: 0.0 and -0.0 are equal, and not the same.
bool IsSame(const Image& a, const Image& b) {
  if (a != b) return false;
  for (size_t i = 0; i < a.size(); ++i) {
    const auto* real = std::get_if<double>(&a[i]);
    if (real == nullptr) continue;
    if (std::bit_cast<uint64_t>(*real) != std::bit_cast<uint64_t>(std::get<double>(b[i]))) {
      return false;
    }
  }
  return true;
}

}  // namespace

absl::Status TransactionTooLarge() {
  return absl::FailedPreconditionError(Text("the transaction changes more than ",
                                            kMaxTransactionBytes >> 20,
                                            " MiB of rows: roll it back, and split it up"));
}

absl::Status RowChanges::Add(const TableShape& shape, RowEvent row, TransactionBuilder* events) {
  if (events->bytes() > kMaxTransactionBytes) return TransactionTooLarge();
  row.has_rowid = shape.has_rowid;
  row.table = events->TableIndex(shape.name, shape.has_rowid, shape.columns.size());
  events->AddRow(row);
  has_changed_ = true;
  return absl::OkStatus();
}

absl::Status RowChanges::TakeOut(RowReader* committed, RowReader* current,
                                 TransactionBuilder* events) {
  if (now_ == nullptr) return absl::OkStatus();  // its rows go with it
  if (touched_->is_whole()) {
    const auto add = [this](const RowKey& key) { touched_->Add(key); };
    if (before_ != nullptr) RETURN_IF_ERROR(committed->ForEachKey(*before_, add));
    RETURN_IF_ERROR(current->ForEachKey(*now_, add));
  }
  if (before_ == nullptr) return absl::OkStatus();
  return touched_->ForEach([&](const RowKey& key, bool may_be_old) {
    if (has_same_schema_ && !may_be_old) return absl::OkStatus();
    return TakeOutOne(key, committed, current, events);
  });
}

absl::Status RowChanges::TakeOutOne(const RowKey& key, RowReader* committed, RowReader* current,
                                    TransactionBuilder* events) {
  RowEvent row{.op = RowOp::kDelete, .rowid_before = key.rowid, .rowid_after = key.rowid};
  ASSIGN_OR_RETURN(const bool was_there, committed->Read(*before_, key, &row.before));
  if (!was_there) {
    if (has_same_schema_) put_in_.push_back(key);
    return absl::OkStatus();
  }
  if (!before_->has_rowid && !taken_.insert(KeyOf(*before_, row.before)).second) {
    return absl::OkStatus();
  }
  if (!has_same_schema_) return Add(*before_, row, events);
  ASSIGN_OR_RETURN(const bool is_there, current->Read(*now_, key, &row.after));
  if (!is_there) return Add(*before_, row, events);
  if (IsSame(row.before, row.after)) return absl::OkStatus();
  if (now_->has_unique && touched_->size() > 1) {
    put_in_.push_back(key);
  } else {
    row.op = RowOp::kUpdate;
  }
  return Add(*before_, row, events);
}

absl::Status RowChanges::PutIn(RowReader* current, TransactionBuilder* events) {
  if (now_ == nullptr) return absl::OkStatus();
  std::set<std::string> put;
  const auto put_in = [&](const RowKey& key) -> absl::Status {
    RowEvent row{.op = RowOp::kInsert, .rowid_after = key.rowid};
    ASSIGN_OR_RETURN(const bool is_there, current->Read(*now_, key, &row.after));
    if (!is_there) return absl::OkStatus();
    if (!now_->has_rowid && !put.insert(KeyOf(*now_, row.after)).second) return absl::OkStatus();
    return Add(*now_, row, events);
  };
  for (const RowKey& key : put_in_) RETURN_IF_ERROR(put_in(key));
  return touched_->ForEach([&](const RowKey& key, bool may_be_old) {
    return has_same_schema_ && may_be_old ? absl::OkStatus() : put_in(key);
  });
}

}  // namespace sextant::binlog
