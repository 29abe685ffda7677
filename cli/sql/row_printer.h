// RowPrinter: rows of a result to a stream, in the modes of the sqlite3 shell. No I/O but the
// stream.
//
// Most modes print as rows come. The columnar ones (table, box, column, markdown) hold a result
// until its end, since the widest value sets a column's width.
#pragma once

#include <memory>
#include <ostream>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "sextant/v1/sql.pb.h"

namespace sextant::cli {

struct PrintOptions {
  std::string mode = "list";
  bool headers = false;         // columnar modes, json and line always show names...
  bool has_no_headers = false;  // ...but column mode not where `.headers off` was said
  std::string separator;        // in list, csv, tabs, ascii and quote mode; empty: the mode's own
  // Ends a row in these modes. As with sqlite3, it is \r\n after `.mode csv`, but not for the flag.
  std::string row_end = "\n";
  std::string null;  // shown for NULL where the mode has no own word for it
  std::string insert_table = "table";
  // Of columnar modes:
  std::vector<int> widths;  // least and most, to the right where negative; 0: as the values need it
  int wrap = 0;             // most, for the other columns; 0: none
  bool wraps_words = false;
  bool quotes = false;  // values are shown as literals
  // For a person at a terminal: "(3 rows)" follows, "(3 rows changed)" stands for what has no rows,
  // and a character is as wide as the screen shows it.
  bool is_at_prompt = false;
  // EXPLAIN is shown as a listing and EXPLAIN QUERY PLAN as a tree, but in json mode.
  bool explains = true;
};

class RowPrinter {
 public:
  virtual ~RowPrinter() = default;
  virtual void Begin(const std::vector<std::string>& columns) = 0;
  virtual void Row(const v1::Row& row) = 0;
  virtual void End() {}
};

// What stands between values.
std::string SeparatorOf(const PrintOptions& options);

// The names of all modes.
const std::vector<std::string>& PrintModes();
bool IsColumnar(const std::string& mode);
// `out` outlives the printer. INVALID_ARGUMENT for an unknown mode.
absl::StatusOr<std::unique_ptr<RowPrinter>> MakeRowPrinter(const PrintOptions& options,
                                                           std::ostream* out);

// The modes that hold a result until its end.
std::unique_ptr<RowPrinter> MakeTablePrinter(const PrintOptions& options, std::ostream* out);

// For the rows of EXPLAIN, or with 4 columns of EXPLAIN QUERY PLAN.
std::unique_ptr<RowPrinter> MakePlanPrinter(const PrintOptions& options, size_t columns,
                                            std::ostream* out);

}  // namespace sextant::cli
