// CsvRecords: the records of a file for .import, checked against the columns of their table.
//
// It refuses what would give another table than the file's author meant, and names the cause.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "cli/sql/csv_reader.h"
#include "cli/sql/import_source.h"
#include "cli/sql/line_reader.h"

namespace sextant::cli {

class CsvRecords {
 public:
  using Fields = std::vector<std::string>;

  // `source` outlives it.
  CsvRecords(const ImportSource& source, int fd);

  // Comes first. `columns` are those of the table. If there are none, the first record names them.
  absl::Status Begin(Fields columns);
  const Fields& columns() const { return columns_; }
  // The next row, which has a field for each column. False at the end of the file.
  absl::StatusOr<bool> Next(Fields* fields);

  // Where the last record began, for messages.
  std::string Place() const;
  // The records that were read, with the header and those that were left out.
  int64_t count() const { return count_; }

 private:
  absl::StatusOr<bool> Read(Fields* fields);
  absl::Status CheckHeader() const;
  absl::Status CheckRow(const Fields& fields);
  // The separator that `fields` seem to have instead of the one in use, or 0.
  char OtherSeparator(const Fields& fields) const;
  absl::Status WrongSeparator(const Fields& fields) const;
  absl::Status Error(const std::string& message) const;

  const ImportSource& source_;
  LineReader lines_;
  CsvReader reader_;
  Fields columns_;
  bool has_header_ = false;
  int64_t count_ = 0;
  int64_t rows_ = 0;
  char last_separator_ = 0;  // OtherSeparator() of the previous row
};

}  // namespace sextant::cli
