// EditBatch: the mini-transactions of one message, as byte ranges of pages. Core.
//
// Four flat arrays hold all of them, so a message costs a few allocations whatever it carries.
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
    bool is_image = false;        // its one range must be the whole page
    uint32_t first_range = 0, range_count = 0;
  };
  struct Mtr {
    uint64_t id = 0;          // of the caller
    uint32_t timeout_ms = 0;  // 0: the node's
    uint32_t first_edit = 0, edit_count = 0;
  };

  // An edit belongs to the last mini-transaction, and a range to the last edit.
  void AddMtr(uint64_t id, uint32_t timeout_ms) {
    mtrs_.push_back({id, timeout_ms, static_cast<uint32_t>(edits_.size())});
  }
  void AddEdit(PageNo page, std::optional<Lsn> base_lsn, bool is_image) {
    edits_.push_back({page, base_lsn, is_image, static_cast<uint32_t>(ranges_.size())});
    ++mtrs_.back().edit_count;
  }
  void AddRange(uint32_t offset, std::string_view bytes) {
    ranges_.push_back(
        {offset, static_cast<uint32_t>(bytes_.size()), static_cast<uint32_t>(bytes.size())});
    bytes_.append(bytes);
    ++edits_.back().range_count;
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
  std::string_view BytesOf(const Range& range) const {
    return std::string_view(bytes_).substr(range.first_byte, range.size);
  }

 private:
  std::vector<Mtr> mtrs_;
  std::vector<Edit> edits_;
  std::vector<Range> ranges_;
  std::string bytes_;
};

}  // namespace sextant::page
