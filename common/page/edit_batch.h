// EditBatch: the mini-transactions of one message, as byte ranges of pages and as records for logs.
// Core.
//
// A few flat arrays hold all of them, so a message costs a few allocations whatever it carries.
// Nothing is checked here.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/ids.h"
#include "common/log/lsn.h"

namespace sextant::page {

class EditBatch {
 public:
  struct Range {
    uint32_t offset = 0;  // in the page
    uint32_t first_byte = 0, size = 0;
  };
  struct Edit {
    PageNo page;
    std::optional<Lsn> base_lsn;  // the version that the page must still have
    bool is_image = false;        // its one range is the whole page, or empty to free it
    uint32_t first_range = 0, range_count = 0;
  };
  // Records for a log of a raw volume.
  struct RecordAppend {
    Range log;  // its name
    uint64_t term = 0, position = 0, trim_before = 0;
    uint32_t first_record = 0, record_count = 0;
  };
  struct Mtr {
    uint64_t id = 0;          // of the caller
    uint32_t timeout_ms = 0;  // 0: the node's
    uint32_t first_edit = 0, edit_count = 0;
    std::optional<RecordAppend> append;
    bool is_physical = false;  // its page numbers are not the engine's (common/raw/layout.h)
  };

  // An edit belongs to the last mini-transaction, and a range to the last edit.
  void AddMtr(uint64_t id, uint32_t timeout_ms, bool is_physical = false) {
    mtrs_.push_back({id, timeout_ms, static_cast<uint32_t>(edits_.size())});
    mtrs_.back().is_physical = is_physical;
  }
  void AddEdit(PageNo page, std::optional<Lsn> base_lsn, bool is_image) {
    edits_.push_back({page, base_lsn, is_image, static_cast<uint32_t>(ranges_.size())});
    ++mtrs_.back().edit_count;
  }
  void AddRange(uint32_t offset, std::string_view bytes) {
    ranges_.push_back(Keep(offset, bytes));
    ++edits_.back().range_count;
  }
  // A record append belongs to the last mini-transaction, and a record to that append.
  void AddRecordAppend(std::string_view log, uint64_t term, uint64_t position,
                       uint64_t trim_before) {
    mtrs_.back().append = {Keep(0, log), term, position, trim_before,
                           static_cast<uint32_t>(records_.size())};
  }
  void AddRecord(std::string_view bytes) {
    records_.push_back(Keep(0, bytes));
    if (auto& append = mtrs_.back().append) ++append->record_count;
  }
  void ReserveBytes(size_t bytes) { bytes_.reserve(bytes); }

  std::span<const Mtr> mtrs() const { return mtrs_; }
  std::span<const Edit> edits() const { return edits_; }  // of all mini-transactions, in order
  std::span<const Edit> EditsOf(const Mtr& mtr) const {
    return edits().subspan(mtr.first_edit, mtr.edit_count);
  }
  std::span<const Range> RangesOf(const Edit& edit) const {
    return std::span(ranges_).subspan(edit.first_range, edit.range_count);
  }
  std::span<const Range> RecordsOf(const RecordAppend& append) const {
    return std::span(records_).subspan(append.first_record, append.record_count);
  }
  std::string_view BytesOf(const Range& range) const {
    return std::string_view(bytes_).substr(range.first_byte, range.size);
  }

 private:
  Range Keep(uint32_t offset, std::string_view bytes) {
    const auto first_byte = static_cast<uint32_t>(bytes_.size());
    bytes_.append(bytes);
    return {offset, first_byte, static_cast<uint32_t>(bytes.size())};
  }

  std::vector<Mtr> mtrs_;
  std::vector<Edit> edits_;
  std::vector<Range> ranges_;
  std::vector<Range> records_;
  std::string bytes_;
};

}  // namespace sextant::page
