// See csv_records.h.
#include "cli/sql/csv_records.h"

#include <algorithm>
#include <utility>

#include "absl/strings/ascii.h"
#include "cli/sql/text_decoder.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/base/utf8.h"
#include "sql/schema/sql_reader.h"

namespace sextant::cli {
namespace {

// A title is assumed to have at most this many lines.
constexpr int kMaxTitleLines = 100;

constexpr char kSkipTitle[] =
    "If the file begins with a title or a comment, omit those lines with --skip N";

bool IsBlankField(const std::string& field) { return absl::StripAsciiWhitespace(field).empty(); }

}  // namespace

CsvRecords::CsvRecords(const ImportSource& source, int fd)
    : source_(source),
      lines_(fd, source.file),
      reader_([this](std::string* line) { return lines_.Next(line); }, source.separator,
              source.has_quotes, source.row_end) {}

std::string CsvRecords::Place() const { return Text(source_.file, ":", reader_.line()); }

absl::Status CsvRecords::Error(const std::string& message) const {
  return absl::InvalidArgumentError(Text(Place(), ": ", message));
}

absl::StatusOr<bool> CsvRecords::Read(Fields* fields) {
  const bool has_record = reader_.Next(fields);
  RETURN_IF_ERROR(lines_.status());
  if (!has_record) return false;
  ++count_;
  if (reader_.is_unclosed()) return Error("a quote opens in this record and is never closed");
  for (const std::string& field : *fields) {
    if (!IsUtf8(field)) {
      return absl::InvalidArgumentError(Text(Place(), " ", HowToConvert(source_.file)));
    }
  }
  return true;
}

absl::Status CsvRecords::Begin(Fields columns) {
  for (Fields skipped; count_ < source_.skip;) {
    ASSIGN_OR_RETURN(const bool has_record, Read(&skipped));
    if (!has_record) break;
  }
  columns_ = std::move(columns);
  if (!columns_.empty()) return absl::OkStatus();
  ASSIGN_OR_RETURN(has_header_, Read(&columns_));
  return has_header_ ? CheckHeader() : absl::InvalidArgumentError(Text(source_.file, " is empty"));
}

// A spreadsheet pads its title with empty fields, to the width of the table below.
absl::Status CsvRecords::CheckHeader() const {
  if (OtherSeparator(columns_) != 0) return WrongSeparator(columns_);
  // Commas in the names and in the numbers can give such a file an even width.
  for (const std::string& name : columns_) {
    const char other = OtherSeparator({name});
    if (other == ';' || other == '\t') return WrongSeparator({name});
  }
  const bool is_comment = columns_[0].starts_with("# ");
  if (!is_comment && std::ranges::none_of(columns_, IsBlankField)) return absl::OkStatus();
  return Error(Text("this line should name the columns, but ",
                    is_comment ? "looks like a comment" : "has an empty field", ". ", kSkipTitle,
                    "; otherwise correct the names, or create the table first and skip this line"));
}

absl::StatusOr<bool> CsvRecords::Next(Fields* fields) {
  using EmptyRows = ImportSource::EmptyRows;
  while (true) {
    ASSIGN_OR_RETURN(const bool has_record, Read(fields));
    if (!has_record) return false;
    if (columns_.size() > 1 && std::ranges::all_of(*fields, IsBlankField)) {
      if (fields->size() == 1 || source_.empty_rows == EmptyRows::kSkip) continue;
      if (source_.empty_rows == EmptyRows::kRefuse) {
        return Error(
            "all fields are empty, as in a spreadsheet's empty row or in a row of NULLs. Import "
            "with --empty-rows skip or --empty-rows keep");
      }
    }
    RETURN_IF_ERROR(CheckRow(*fields));
    return true;
  }
}

absl::Status CsvRecords::CheckRow(const Fields& fields) {
  const bool is_early = ++rows_ <= kMaxTitleLines;
  const char other = is_early ? OtherSeparator(fields) : '\0';
  if (fields.size() != columns_.size()) {
    if (other != 0) return WrongSeparator(fields);
    return Error(Text("expected ", columns_.size(), columns_.size() == 1 ? " field" : " fields",
                      " but found ", fields.size(),
                      ". Correct the record, and quote any field that contains the separator",
                      is_early ? Text(". ", kSkipTitle) : ""));
  }
  // Below a title of one field, every line of such a file would fit the table's single column.
  if (has_header_ && other == std::exchange(last_separator_, other) && other != 0) {
    return WrongSeparator(fields);
  }
  if (is_early && fields.size() > 1 && std::ranges::equal(fields, columns_, schema::IsSameName)) {
    return Error(Text("this line names the columns, and is no row. If only titles precede it, ",
                      "import with --skip ", has_header_ ? count_ - 1 : count_));
  }
  return absl::OkStatus();
}

char CsvRecords::OtherSeparator(const Fields& fields) const {
  if (source_.is_separator_asked || reader_.names_separator() || fields.size() > 1) return 0;
  for (const char other : {';', '\t', '|', ','}) {
    if (other != source_.separator && fields[0].contains(other)) return other;
  }
  return 0;
}

absl::Status CsvRecords::WrongSeparator(const Fields& fields) const {
  const auto name = [](char separator) {
    return separator == '\t' ? std::string("\\t") : std::string(1, separator);
  };
  const std::string other = name(OtherSeparator(fields));
  return Error(Text("one field, '", fields[0], "'. If '", other,
                    "' separates the fields, run .separator \"", other,
                    "\" first, and import without --csv; if not, run .separator \"",
                    name(source_.separator), "\"", rows_ > 1 ? Text(". ", kSkipTitle) : ""));
}

}  // namespace sextant::cli
