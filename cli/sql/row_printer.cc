// The modes that print rows as they come.
#include "cli/sql/row_printer.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "cli/sql/value_text.h"
#include "common/base/text.h"
#include "common/json/json_text.h"
#include "sql/text/quote.h"

namespace sextant::cli {
namespace {

// In double quotes, as C and Tcl write it.
std::string EscapedInQuotes(const std::string& text) {
  std::string quoted = "\"";
  for (const char c : text) {
    constexpr std::string_view kEscaped = "\"\\\t\n\r", kNames = "\"\\tnr";
    const size_t place = kEscaped.find(c);
    const auto byte = static_cast<unsigned char>(c);
    if (place != std::string_view::npos) {
      quoted += {'\\', kNames[place]};
    } else if (byte < ' ' || byte >= 0x7f) {
      quoted += absl::StrFormat("\\%03o", byte);
    } else {
      quoted += c;
    }
  }
  return quoted + "\"";
}

// Values with a separator between them: list, csv, tabs, ascii, tcl, quote.
class DelimitedPrinter : public RowPrinter {
 public:
  DelimitedPrinter(const PrintOptions& options, std::ostream* out)
      : options_(options), out_(*out), separator_(SeparatorOf(options)) {}
  void Begin(const std::vector<std::string>& columns) override { columns_ = columns; }
  void Row(const v1::Row& row) override {
    if (options_.headers) PrintNames();
    std::string line;
    for (int i = 0; i < row.values_size(); ++i) {
      if (i > 0) line += separator_;
      line += Value(row.values(i));
    }
    out_ << line << options_.row_end;
  }

 private:
  // With the first row: a result of no rows shows no names.
  void PrintNames() {
    std::string line;
    for (size_t i = 0; i < columns_.size(); ++i) {
      v1::SqlValue name;
      name.set_text(columns_[i]);
      line += (i > 0 ? separator_ : "") + Value(name);
    }
    if (!columns_.empty()) out_ << line << options_.row_end;
    columns_.clear();
  }
  std::string Value(const v1::SqlValue& value) const {
    if (options_.mode == "quote") return SqlLiteral(value);
    if (options_.mode == "tcl") return EscapedInQuotes(PlainText(value, options_.null));
    if (options_.mode != "csv" || IsNull(value)) return PlainText(value, options_.null);
    return CsvField(PlainText(value));
  }
  // Quoted where anything in it is not a printable ASCII character other than blank and quotes.
  std::string CsvField(const std::string& text) const {
    const bool is_plain = std::all_of(text.begin(), text.end(), [](char c) {
      return c > ' ' && c < 0x7f && c != '"' && c != '\'';
    });
    if (is_plain && !text.empty() && text.find(separator_) == std::string::npos) return text;
    return sql::InQuotes(text, '"');
  }

  const PrintOptions options_;
  std::ostream& out_;
  const std::string separator_;
  std::vector<std::string> columns_;  // names still to be shown
};

// [{"a":1},
// {"a":2}]
class JsonPrinter : public RowPrinter {
 public:
  explicit JsonPrinter(std::ostream* out) : out_(*out) {}
  void Begin(const std::vector<std::string>& columns) override {
    names_.clear();
    for (const std::string& column : columns) names_.push_back(JsonString(column));
    has_rows_ = false;
  }
  void Row(const v1::Row& row) override {
    std::string line = has_rows_ ? ",\n{" : "[{";
    has_rows_ = true;
    for (int i = 0; i < row.values_size(); ++i) {
      if (i > 0) line += ",";
      line += names_[static_cast<size_t>(i)] + ":" + JsonText(row.values(i));
    }
    out_ << line << "}";
  }
  void End() override {
    if (has_rows_) out_ << "]\n";
  }

 private:
  std::ostream& out_;
  std::vector<std::string> names_;
  bool has_rows_ = false;
};

// INSERT statements.
class InsertPrinter : public RowPrinter {
 public:
  InsertPrinter(const PrintOptions& options, std::ostream* out)
      : table_(QuotedName(options.insert_table)), has_names_(options.headers), out_(*out) {}
  void Begin(const std::vector<std::string>& columns) override {
    const auto quote = [](std::string* out, const std::string& name) { *out += QuotedName(name); };
    const std::string names = has_names_ ? Text("(", absl::StrJoin(columns, ",", quote), ")") : "";
    start_ = Text("INSERT INTO ", table_, names, " ");
  }
  void Row(const v1::Row& row) override { out_ << start_ << ValuesText(row) << ";\n"; }

 private:
  const std::string table_;
  const bool has_names_;
  std::string start_;
  std::ostream& out_;
};

// Rows of an HTML table.
class HtmlPrinter : public RowPrinter {
 public:
  HtmlPrinter(const PrintOptions& options, std::ostream* out) : options_(options), out_(*out) {}
  void Begin(const std::vector<std::string>& columns) override { names_ = columns; }
  void Row(const v1::Row& row) override {
    if (options_.headers && !names_.empty()) PrintCells(std::exchange(names_, {}), "TH");
    std::vector<std::string> cells;
    for (const v1::SqlValue& value : row.values()) cells.push_back(PlainText(value, options_.null));
    PrintCells(cells, "TD");
  }

 private:
  void PrintCells(const std::vector<std::string>& cells, const char* tag) {
    out_ << "<TR>";
    for (const std::string& cell : cells) {
      const std::string text = absl::StrReplaceAll(
          cell, {{"<", "&lt;"}, {">", "&gt;"}, {"&", "&amp;"}, {"\"", "&quot;"}, {"'", "&#39;"}});
      out_ << "<" << tag << ">" << text << "</" << tag << ">\n";
    }
    out_ << "</TR>\n";
  }

  const PrintOptions options_;
  std::ostream& out_;
  std::vector<std::string> names_;  // still to be shown
};

// name = value, a line each.
class LinePrinter : public RowPrinter {
 public:
  LinePrinter(const PrintOptions& options, std::ostream* out) : null_(options.null), out_(*out) {}
  void Begin(const std::vector<std::string>& columns) override {
    names_ = columns;
    width_ = 5;
    for (const std::string& name : columns) width_ = std::max(width_, name.size());
    is_first_ = true;
  }
  void Row(const v1::Row& row) override {
    if (!is_first_) out_ << "\n";
    is_first_ = false;
    for (int i = 0; i < row.values_size(); ++i) {
      const std::string& name = names_[static_cast<size_t>(i)];
      out_ << std::string(width_ - name.size(), ' ') << name << " = "
           << PlainText(row.values(i), null_) << "\n";
    }
  }

 private:
  const std::string null_;
  std::ostream& out_;
  std::vector<std::string> names_;
  size_t width_ = 5;
  bool is_first_ = true;
};

}  // namespace

std::string SeparatorOf(const PrintOptions& options) {
  if (!options.separator.empty()) return options.separator;
  if (options.mode == "csv" || options.mode == "quote") return ",";
  if (options.mode == "ascii") return "\x1f";
  if (options.mode == "tcl") return " ";
  return options.mode == "tabs" ? "\t" : "|";
}

const std::vector<std::string>& PrintModes() {
  static const std::vector<std::string> modes = {"ascii",  "box",   "column", "csv",  "html",
                                                 "insert", "json",  "line",   "list", "markdown",
                                                 "quote",  "table", "tabs",   "tcl"};
  return modes;
}

bool IsColumnar(const std::string& mode) {
  return mode == "table" || mode == "box" || mode == "column" || mode == "markdown";
}

absl::StatusOr<std::unique_ptr<RowPrinter>> MakeRowPrinter(const PrintOptions& options,
                                                           std::ostream* out) {
  const std::string& mode = options.mode;
  if (IsColumnar(mode)) return MakeTablePrinter(options, out);
  if (mode == "list" || mode == "csv" || mode == "tabs" || mode == "quote" || mode == "ascii" ||
      mode == "tcl") {
    return std::make_unique<DelimitedPrinter>(options, out);
  }
  if (mode == "json") return std::make_unique<JsonPrinter>(out);
  if (mode == "insert") return std::make_unique<InsertPrinter>(options, out);
  if (mode == "html") return std::make_unique<HtmlPrinter>(options, out);
  if (mode == "line") return std::make_unique<LinePrinter>(options, out);
  return absl::InvalidArgumentError(
      Text("there is no mode '", mode, "': the modes are ", absl::StrJoin(PrintModes(), " ")));
}

}  // namespace sextant::cli
