// See pragma_policy.h.
#include "compute-node/sql/pragma_policy.h"

#include <algorithm>
#include <optional>

#include "common/base/text.h"
#include "compute-node/sql/guards/table_references.h"
#include "sql/text/lexer.h"

namespace sextant::sql {
namespace {

// Settings that are fixed on a volume, and their values. Programs set them when they begin, out of
// habit: they are told what is in force, as SQLite does where it cannot change a mode.
struct FixedSetting {
  std::string_view name;
  std::string_view in_force;  // empty: nothing is answered
};
constexpr FixedSetting kFixedSettings[] = {
    {"journal_mode", "memory"},  // the volume's replicated log is the journal
    {"locking_mode", "normal"},  // readers and the writer share the volume by snapshots
    {"page_size", ""},           // chosen when the volume was created
    {"mmap_size", "0"},          // pages come from the node's shared page cache
    {"cache_spill", "off"},      // --sql-spill-bytes decides it
    {"synchronous", "off"},      // a commit is durable on 4 of 6 segments before it is answered
    {"wal_autocheckpoint", "0"},
    {"journal_size_limit", "-1"},
    {"threads", "0"},          // the node's worker threads are shared by all sessions
    {"soft_heap_limit", "0"},  // memory limits belong to the node's operator
    {"hard_heap_limit", "0"},
};

// What would do harm if it were believed to have had an effect, and why it has none.
struct RefusedSetting {
  std::string_view name;
  std::string_view why;
};
constexpr RefusedSetting kRefusedSettings[] = {
    {"temp_store_directory", "the folder of temporary files belongs to the node's operator"},
    {"data_store_directory", "the data lives in the volume"},
    {"writable_schema", "the schema is changed by DDL statements only"},
};

}  // namespace

bool IsOff(std::string_view value) {
  const std::string lower = FoldName(value);
  return lower == "0" || lower == "off" || lower == "false" || lower == "no";
}

const char* ShownColumnName(const char* sql, const char* name) {
  if (name == nullptr || std::string_view(name) != "memory") return name;
  Lexer lexer(sql);
  if (!lexer.Take("PRAGMA")) return name;
  std::string last;
  while (lexer.Peek().kind != Token::kEnd && !lexer.Peek().Is(";")) {
    last = lexer.Next().FoldedName();
  }
  return last == "journal_mode" ? "journal_mode" : name;
}

PragmaVerdict JudgePragma(std::string_view name, const char* value) {
  if (value == nullptr) return {};
  const std::string lower_name = FoldName(name);
  const std::string lower_value = FoldName(value);
  // Accepted, and without effect. Waiting for the write ticket has the request's deadline: a busy
  // handler would block a worker. Temporary tables are in memory as long as they are small.
  if (lower_name == "busy_timeout" || lower_name == "temp_store") {
    return {PragmaVerdict::kAnswer, lower_value};
  }
  for (const FixedSetting& setting : kFixedSettings) {
    if (lower_name == setting.name) {
      return {PragmaVerdict::kAnswer, std::string(setting.in_force)};
    }
  }
  for (const RefusedSetting& setting : kRefusedSettings) {
    if (lower_name != setting.name) continue;
    if (lower_name == "writable_schema" && IsOff(lower_value)) {
      return {PragmaVerdict::kAnswer, "off"};
    }
    return {PragmaVerdict::kRefuse,
            Text("PRAGMA ", lower_name, " is fixed on a volume: ", setting.why, "; remove it")};
  }
  return {};
}

}  // namespace sextant::sql
