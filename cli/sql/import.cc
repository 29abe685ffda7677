// .import: rows of a CSV file into a table, made first where it does not exist.
//
// The rows go in transactions of some thousands; whatever stops the import, nothing is left of the
// one under way, and the message says where to go on.
#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <memory>
#include <optional>
#include <utility>

#include "absl/strings/str_join.h"
#include "cli/sql/csv_records.h"
#include "cli/sql/dot_commands.h"
#include "cli/sql/import_source.h"
#include "cli/sql/row_batch.h"
#include "cli/sql/shell.h"
#include "cli/sql/value_text.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/process/system_command.h"
#include "sql/schema/fit.h"
#include "sql/schema/table.h"
#include "sql/text/table_dialect.h"

namespace sextant::cli {
namespace {

// One transaction for a large file would be one mini-transaction beyond bounds.
constexpr int kRowsPerTransaction = 5000;

using Fields = CsvRecords::Fields;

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

class Import {
 public:
  // `command` writes to `fd`, or is null.
  Import(Shell* shell, ImportSource source, int fd, SystemCommand* command)
      : shell_(*shell),
        source_(std::move(source)),
        fd_(fd),
        command_(command),
        records_(source_, fd),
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
                  records_.count() - committed_,
                  " more: check the table before you continue with --skip");
    }
    if (committed_ <= source_.skip) return ". Nothing was loaded";
    return Text(". The earlier records are loaded; to continue: ", source_.CommandFrom(committed_));
  }

  absl::Status Load() {
    RETURN_IF_ERROR(CheckWholeFile());
    committed_ = source_.skip;
    if (owns_transaction_) RETURN_IF_ERROR(shell_.runner().Query("BEGIN EXCLUSIVE"));
    RETURN_IF_ERROR(PrepareTable());
    Fields fields;
    for (int64_t rows = 1; !shell_.runner().is_stopped(); ++rows) {
      ASSIGN_OR_RETURN(const bool has_row, records_.Next(&fields));
      if (!has_row) {
        RETURN_IF_ERROR(CheckCommand());
        break;
      }
      AddRow(fields);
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

  // The output of a command that has failed may end anywhere.
  absl::Status CheckCommand() const {
    const int code = command_ != nullptr ? command_->Wait() : 0;
    if (code == 0) return absl::OkStatus();
    return absl::UnknownError(Text(source_.file, ": the command exited with ", code));
  }

  // A fault near the end of a file must not leave its first rows loaded. A pipe can be read only
  // once. A transaction of the user's needs no such check, and must not be idle for long.
  absl::Status CheckWholeFile() {
    const off_t start = lseek(fd_, 0, SEEK_CUR);
    if (start < 0 || !owns_transaction_) return absl::OkStatus();
    CsvRecords records(source_, fd_);
    ASSIGN_OR_RETURN(Fields fields, ColumnNames());
    RETURN_IF_ERROR(records.Begin(fields));
    for (bool has_row = true; has_row;) {
      ASSIGN_OR_RETURN(has_row, records.Next(&fields));
    }
    if (lseek(fd_, start, SEEK_SET) == start) return absl::OkStatus();
    return absl::UnknownError(Text("cannot read ", source_.file, ": ", std::strerror(errno)));
  }

  // None if there is no such table.
  absl::StatusOr<Fields> ColumnNames() {
    Fields names;
    RETURN_IF_ERROR(shell_.runner().Query(
        Text("SELECT name FROM pragma_table_info(?1", source_.schema.empty() ? ")" : ", ?2)"),
        source_.schema.empty() ? Fields{source_.table} : Fields{source_.table, source_.schema},
        [&](const v1::Row& row) { names.push_back(PlainText(row.values(0))); }));
    return names;
  }

  // The table is made from the first record where there is none.
  absl::Status PrepareTable() {
    ASSIGN_OR_RETURN(const Fields names, ColumnNames());
    RETURN_IF_ERROR(records_.Begin(names));
    if (names.empty()) RETURN_IF_ERROR(CreateTable(records_.columns()));
    const size_t columns = records_.columns().size();
    ASSIGN_OR_RETURN(const bool is_plain, IsPlainTable());
    ASSIGN_OR_RETURN(const std::string definition, Definition());
    const sql::Dialect dialect = sql::DialectOf(definition);
    const bool is_mysql = dialect == sql::Dialect::kMysql;
    if (is_mysql) null_texts_ = NullTexts(definition, shell_.run_options().print.null);
    null_texts_.resize(columns);
    rows_.emplace(&shell_.runner(),
                  is_mysql ? "main." + schema::Quoted(source_.table) : source_.QuotedTable(),
                  static_cast<int>(columns), is_plain, dialect);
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
      shell_.err() << records_.Place() << ": duplicate column names: the columns are named "
                   << absl::StrJoin(names, ", ") << std::endl;
    }
    const auto define = [](std::string* out, const std::string& name) {
      *out += QuotedName(name) + " TEXT";
    };
    return shell_.runner().Query(
        Text("CREATE TABLE ", source_.QuotedTable(), "(", absl::StrJoin(names, ", ", define), ")"));
  }

  void AddRow(const Fields& fields) {
    for (size_t i = 0; i < fields.size(); ++i) {
      v1::SqlValue* value = rows_->AddValue();
      if (fields[i] != null_texts_[i]) {
        value->set_text(fields[i]);
      } else {
        value->set_null(true);
      }
    }
    rows_->EndRow(records_.Place());
  }

  // The next transaction begins without waiting until this one is durable.
  void Commit() {
    Queue("COMMIT", [this, records = records_.count()] { committed_ = records; });
  }

  void Queue(const std::string& sql, std::function<void()> on_done) {
    QueuedStatement statement;
    statement.sql.set_sql(sql);
    statement.place = records_.Place();
    statement.on_done = std::move(on_done);
    shell_.runner().Add(std::move(statement));
  }

  Shell& shell_;
  const ImportSource source_;
  const int fd_;
  SystemCommand* const command_;
  CsvRecords records_;
  const bool owns_transaction_;
  std::vector<std::optional<std::string>> null_texts_;  // by column; nullopt: no field is NULL
  std::optional<RowBatch> rows_;
  int64_t committed_ = 0;  // records, with the header and those left out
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
  const absl::Status status = Import(shell, source, fd, command.get()).Run();
  close(fd);
  return status;
}

}  // namespace sextant::cli
