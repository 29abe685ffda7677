// .import: rows of a CSV file into a table, made first where it does not exist.
//
// The rows go in transactions of some thousands; whatever stops the import, nothing is left of the
// one under way, and the message says where to go on.
#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <memory>
#include <optional>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_join.h"
#include "cli/sql/csv_reader.h"
#include "cli/sql/dot_commands.h"
#include "cli/sql/import_source.h"
#include "cli/sql/line_reader.h"
#include "cli/sql/row_batch.h"
#include "cli/sql/shell.h"
#include "cli/sql/value_text.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/base/utf8.h"
#include "common/process/system_command.h"
#include "sql/schema/fit.h"
#include "sql/schema/table.h"
#include "sql/text/table_dialect.h"

namespace sextant::cli {
namespace {

// One transaction for a large file would be one mini-transaction beyond bounds.
constexpr int kRowsPerTransaction = 5000;

// Title lines are looked for in so many records after the first one.
constexpr int kRecordsAfterTitle = 100;

using Fields = std::vector<std::string>;

constexpr char kOtherSeparators[] = {';', '\t', '|'};

std::string SeparatorName(char separator) {
  return separator == '\t' ? "\\t" : std::string(1, separator);
}

// For each column of MySQL's types that takes a value, the field that stands for NULL. That is the
// text of .nullvalue, but an empty field is a value where the column can hold an empty string.
std::vector<std::optional<std::string>> NullTexts(const std::string& definition,
                                                  const std::string& null) {
  std::vector<std::optional<std::string>> texts;
  const schema::Table table = schema::ReadTable(definition).value_or(schema::Table());
  for (const schema::Column& column : table.columns) {
    if (!column.generated.sql.empty()) continue;
    const schema::ColumnType& type = column.type;
    const bool holds_empty = schema::IsInline(type) || schema::IsLarge(type) ||
                             type.family == schema::Family::kSet ||
                             type.family == schema::Family::kOther;
    texts.push_back(null.empty() && holds_empty ? std::nullopt : std::optional(null));
  }
  return texts;
}

// How many fields a record has, or would have with another separator.
struct Shape {
  std::string place;
  int64_t record = 0;
  int width = 0;
  char separator = 0;
};

class Import {
 public:
  Import(Shell* shell, ImportSource source, int fd)
      : shell_(*shell),
        source_(std::move(source)),
        lines_(fd, source_.file),
        reader_([this](std::string* line) { return lines_.Next(line); }, source_.separator,
                source_.has_quotes, source_.row_end),
        owns_transaction_(!shell->runner().in_transaction()) {}

  absl::Status Run() {
    absl::Status status = Load();
    StatementRunner& runner = shell_.runner();
    runner.Flush();
    if (status.ok() && !runner.is_stopped()) return status;
    if (owns_transaction_ && runner.in_transaction()) runner.Query("ROLLBACK").IgnoreError();
    std::string message(View(status.message()));
    if (status.ok()) message = Text(source_.file, ": the import was interrupted");
    return absl::Status(status.ok() ? absl::StatusCode::kAborted : status.code(),
                        Text(message, owns_transaction_ ? WhereToGoOn() : ""));
  }

 private:
  std::string WhereToGoOn() const {
    if (absl::IsDeadlineExceeded(shell_.runner().worst())) {
      return Text(". The first ", committed_, " records are loaded, and possibly up to ",
                  records_ - committed_, " more: check the table before you continue with --skip");
    }
    if (committed_ <= source_.skip) return ". Nothing was loaded";
    return Text(". The earlier records are loaded; to continue: ", source_.CommandFrom(committed_));
  }

  // False at the end of the file. INVALID_ARGUMENT: the file is wrong there.
  absl::StatusOr<bool> NextRecord(Fields* fields) {
    const bool has_record = reader_.Next(fields);
    RETURN_IF_ERROR(lines_.status());
    if (!has_record) return false;
    ++records_;
    if (reader_.is_unclosed()) {
      return absl::InvalidArgumentError(
          Text(Place(), ": a quote opens in this record and is never closed"));
    }
    for (const std::string& field : *fields) {
      if (!IsUtf8(field)) {
        return absl::InvalidArgumentError(Text(Place(), " ", HowToConvert(source_.file)));
      }
    }
    return true;
  }
  std::string Place() const { return Text(source_.file, ":", reader_.line()); }

  absl::Status Load() {
    Fields fields;
    for (int64_t i = 0; i < source_.skip; ++i) {
      ASSIGN_OR_RETURN(const bool has_record, NextRecord(&fields));
      if (!has_record) break;
    }
    committed_ = source_.skip;
    if (owns_transaction_) RETURN_IF_ERROR(shell_.runner().Query("BEGIN EXCLUSIVE"));
    RETURN_IF_ERROR(FindColumns());
    int rows = 0;
    while (!shell_.runner().is_stopped()) {
      ASSIGN_OR_RETURN(const bool has_record, NextRecord(&fields));
      if (!has_record) break;
      const bool is_blank =
          fields.size() == 1 && absl::StripAsciiWhitespace(fields[0]).empty() && columns_ > 1;
      // A spreadsheet saves an empty row so. An AUTO_INCREMENT key would make a row of it.
      const bool is_empty =
          is_mysql_ && columns_ > 1 &&
          std::ranges::all_of(fields, [](const std::string& field) { return field.empty(); });
      if (is_blank || is_empty) continue;
      if (++rows == 1 && columns_ > 1) RETURN_IF_ERROR(CheckSeparator(fields));
      if (is_new_table_ && rows <= kRecordsAfterTitle) RETURN_IF_ERROR(CheckForTitle(fields));
      AddRow(fields, /*is_first=*/rows == 1);
      if (owns_transaction_ && rows % kRowsPerTransaction == 0) {
        rows_->Flush();
        Commit();
        Queue("BEGIN EXCLUSIVE", nullptr);
      }
    }
    rows_->Flush();
    if (owns_transaction_) Commit();
    return absl::OkStatus();
  }

  // A file that is parted by something else would become one column, or lose what follows a comma.
  absl::Status CheckSeparator(const Fields& first) const {
    if (source_.is_separator_asked || reader_.names_separator() || first.size() > 1)
      return absl::OkStatus();
    for (const char other : kOtherSeparators) {
      if (other == source_.separator || first[0].find(other) == std::string::npos) continue;
      const std::string name = SeparatorName(other);
      return absl::InvalidArgumentError(Text(Place(), ": one field, '", first[0], "'. If '", name,
                                             "' separates the fields, run .separator \"", name,
                                             "\" first; if not, .separator \",\""));
    }
    return absl::OkStatus();
  }

  // Whether the line that named the new table's columns was a title or a comment. The real names
  // and all rows after them are then wider than the table. One wide row alone is just ragged.
  absl::Status CheckForTitle(const Fields& fields) {
    const Shape shape = ShapeOf(fields);
    const Shape before = std::exchange(last_shape_, shape);
    const bool is_repeated = shape.width == before.width && shape.separator == before.separator;
    if (shape.width <= columns_) return absl::OkStatus();
    if (shape.separator != source_.separator) {  // or a column of lists, so it is only a warning
      if (is_repeated && !std::exchange(has_warned_of_separator_, true)) {
        shell_.err() << before.place
                     << ": this line and the next are loaded as one field each. If '"
                     << SeparatorName(shape.separator)
                     << "' separates their fields, drop the table, "
                     << "set .separator and import with --skip " << before.record - 1 << std::endl;
      }
      return absl::OkStatus();
    }
    if (columns_ > 1 && !is_repeated) return absl::OkStatus();
    const Shape& first = columns_ > 1 ? before : shape;
    return absl::InvalidArgumentError(Text(
        first.place, ": ", first.width, " fields, and ",
        columns_ > 1 ? Text(columns_, " names") : "a single name",
        " in the first line. If this line has the column names, omit the title or comment lines ",
        "with --skip ", first.record - 1, "; to drop the extra fields, create the table first"));
  }

  Shape ShapeOf(const Fields& fields) const {
    Shape shape{Place(), records_, static_cast<int>(fields.size()), source_.separator};
    // Empty fields at the end come from a separator after every field.
    while (columns_ > 1 && shape.width > 1 && fields[shape.width - 1].empty()) --shape.width;
    if (columns_ > 1 || shape.width > 1 || source_.is_separator_asked) return shape;
    for (const char other : kOtherSeparators) {
      const int width = 1 + static_cast<int>(std::count(fields[0].begin(), fields[0].end(), other));
      if (width <= shape.width) continue;
      shape.width = width;
      shape.separator = other;
    }
    return shape;
  }

  // Those of the table, which is made from the first record where there is none.
  absl::Status FindColumns() {
    RETURN_IF_ERROR(shell_.runner().Query(
        Text("SELECT count(*) FROM pragma_table_info(?1", source_.schema.empty() ? ")" : ", ?2)"),
        source_.schema.empty() ? Fields{source_.table} : Fields{source_.table, source_.schema},
        [&](const v1::Row& row) { columns_ = static_cast<int>(row.values(0).integer()); }));
    if (columns_ == 0) {
      Fields names;
      ASSIGN_OR_RETURN(const bool has_record, NextRecord(&names));
      if (!has_record) return absl::InvalidArgumentError(Text(source_.file, " is empty"));
      RETURN_IF_ERROR(CheckSeparator(names));
      RETURN_IF_ERROR(CreateTable(names));
    }
    ASSIGN_OR_RETURN(const bool is_plain, IsPlainTable());
    ASSIGN_OR_RETURN(const std::string definition, Definition());
    const sql::Dialect dialect = sql::DialectOf(definition);
    is_mysql_ = dialect == sql::Dialect::kMysql;
    if (is_mysql_) null_texts_ = NullTexts(definition, shell_.run_options().print.null);
    null_texts_.resize(columns_);
    rows_.emplace(&shell_.runner(),
                  is_mysql_ ? "main." + schema::Quoted(source_.table) : source_.QuotedTable(),
                  columns_, is_plain, dialect);
    return absl::OkStatus();
  }

  // Empty unless the table is in main. MySQL's protocol cannot reach this session's other tables.
  absl::StatusOr<std::string> Definition() {
    std::string definition;
    RETURN_IF_ERROR(shell_.runner().Query(
        "SELECT sql FROM main.sqlite_schema WHERE type = 'table' AND name = ?1 COLLATE NOCASE AND"
        " (lower(?2) = 'main' OR ?2 = '' AND"
        "  ?1 COLLATE NOCASE NOT IN (SELECT name FROM sqlite_temp_schema))",
        {source_.table, source_.schema},
        [&](const v1::Row& row) { definition = PlainText(row.values(0)); }));
    return definition;
  }

  // See RowBatch.
  absl::StatusOr<bool> IsPlainTable() {
    bool is_plain = false;
    RETURN_IF_ERROR(shell_.runner().Query(
        "SELECT ?1 COLLATE NOCASE NOT IN"
        " (SELECT tbl_name FROM sqlite_schema WHERE type = 'trigger' OR rootpage = 0"
        "  UNION ALL SELECT tbl_name FROM sqlite_temp_schema WHERE type = 'trigger'"
        "  UNION ALL SELECT \"table\" FROM pragma_foreign_key_list(?1))",
        {source_.table}, [&](const v1::Row& row) { is_plain = row.values(0).integer() == 1; }));
    return is_plain;
  }

  absl::Status CreateTable(const Fields& header) {
    const Fields names = DistinctNames(header);
    if (names != header) {
      shell_.err() << Place() << ": duplicate or empty column names: the columns are named "
                   << absl::StrJoin(names, ", ")
                   << ". If this line is a title, drop the table and import with --skip 1, or with "
                      "the number of title lines"
                   << std::endl;
    } else if (names[0].starts_with("# ")) {
      shell_.err() << Place()
                   << ": this line names the columns. If it is a comment, drop the table and "
                      "import with --skip N"
                   << std::endl;
    }
    columns_ = static_cast<int>(names.size());
    is_new_table_ = true;
    const auto define = [](std::string* out, const std::string& name) {
      *out += QuotedName(name) + " TEXT";
    };
    return shell_.runner().Query(
        Text("CREATE TABLE ", source_.QuotedTable(), "(", absl::StrJoin(names, ", ", define), ")"));
  }

  // Missing fields are NULL, surplus ones are dropped, both with a word.
  void AddRow(const Fields& fields, bool is_first) {
    const int found = static_cast<int>(fields.size());
    if (found != columns_) {
      shell_.err() << Place() << ": expected " << columns_ << " columns but found " << found
                   << " - " << (found < columns_ ? "filling the rest with NULL" : "extras ignored")
                   << (is_first ? ". If the file begins with a title, use --skip N" : "")
                   << std::endl;
    }
    for (int i = 0; i < columns_; ++i) {
      v1::SqlValue* value = rows_->AddValue();
      if (i < found && fields[static_cast<size_t>(i)] != null_texts_[static_cast<size_t>(i)]) {
        value->set_text(fields[static_cast<size_t>(i)]);
      } else {
        value->set_null(true);
      }
    }
    rows_->EndRow(Place());
  }

  // The next transaction begins without waiting until this one is durable.
  void Commit() {
    Queue("COMMIT", [this, records = records_] { committed_ = records; });
  }

  void Queue(const std::string& sql, std::function<void()> on_done) {
    QueuedStatement statement;
    statement.sql.set_sql(sql);
    statement.place = Place();
    statement.on_done = std::move(on_done);
    shell_.runner().Add(std::move(statement));
  }

  Shell& shell_;
  const ImportSource source_;
  LineReader lines_;
  CsvReader reader_;
  const bool owns_transaction_;
  int columns_ = 0;
  std::vector<std::optional<std::string>> null_texts_;  // by column; nullopt: no field is NULL
  bool is_mysql_ = false;                               // the table's dialect
  bool is_new_table_ = false;
  Shape last_shape_;
  bool has_warned_of_separator_ = false;
  std::optional<RowBatch> rows_;
  int64_t records_ = 0;    // read, with the header and those left out
  int64_t committed_ = 0;  // of them
};

}  // namespace

absl::Status ImportCsv(Shell* shell, const std::vector<std::string>& arguments) {
  ASSIGN_OR_RETURN(const ImportSource source, ParseImport(arguments, shell->run_options().print));
  std::unique_ptr<SystemCommand> command;
  int fd = -1;
  if (source.file[0] == '|') {
    ASSIGN_OR_RETURN(command,
                     SystemCommand::Start(source.file.substr(1), SystemCommand::Pipe::kFromIt));
    fd = command->TakeFd();
  } else {
    fd = open(source.file.c_str(), O_RDONLY | O_CLOEXEC);
  }
  if (fd < 0) {
    return absl::NotFoundError(Text("cannot open ", source.file, ": ", std::strerror(errno)));
  }
  const absl::Status status = Import(shell, source, fd).Run();
  close(fd);
  return status;
}

}  // namespace sextant::cli
