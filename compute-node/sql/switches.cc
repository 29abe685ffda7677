// See switches.h.
#include "compute-node/sql/switches.h"

#include "sql/text/statement_text.h"

namespace sextant::sql {

// A PRAGMA or a query can only ask for the switch, or set it.
bool DependsOnSwitches(const StatementKind& kind, std::string_view sql) {
  if (kind.verb != Verb::kSelect && kind.verb != Verb::kPragma) return !kind.controls();
  return Mentions(sql, "foreign_keys");
}

void Switches::SetDefault(bool checks_foreign_keys) {
  if (!has_own_default_) default_ = checks_foreign_keys;
}

bool Switches::ChecksByDefault() const {
  return is_default_in_sqlite_ ? *actual().foreign_keys : default_;
}

bool Switches::checks_foreign_keys() const {
  return wish_.foreign_keys.value_or(ChecksByDefault());
}

Switches::Wish Switches::actual() const {
  int foreign_keys = 0;
  int triggers = 0;
  sqlite3_db_config(db_, SQLITE_DBCONFIG_ENABLE_FKEY, -1, &foreign_keys);
  sqlite3_db_config(db_, SQLITE_DBCONFIG_ENABLE_TRIGGER, -1, &triggers);
  return {.foreign_keys = foreign_keys != 0, .triggers = triggers != 0};
}

void Switches::Apply() {
  default_ = ChecksByDefault();
  is_default_in_sqlite_ = false;
  sqlite3_db_config(db_, SQLITE_DBCONFIG_ENABLE_FKEY, checks_foreign_keys() ? 1 : 0, nullptr);
  sqlite3_db_config(db_, SQLITE_DBCONFIG_ENABLE_TRIGGER, wish_.triggers ? 1 : 0, nullptr);
}

}  // namespace sextant::sql
