// Switches: whether a connection checks foreign keys and fires triggers.
//
// SQLite reads both when it compiles a statement, so a change of either discards all that the
// connection has compiled. This class keeps what is wanted apart from what SQLite has. SQLite hears
// of it only before a statement that depends on it, and nothing is switched back afterwards. So a
// load that always wants the same changes nothing.
//
// Thread-safety: none; it belongs to one connection.
#pragma once

#include <sqlite3.h>

#include <optional>
#include <string_view>
#include <utility>

#include "sql/text/statement_kind.h"

namespace sextant::sql {

bool DependsOnSwitches(const StatementKind& kind, std::string_view sql);

class Switches {
 public:
  struct Wish {
    std::optional<bool> foreign_keys;  // nullopt: the default
    bool triggers = true;
  };

  // The wish holds for as long as this lives, also inside a transaction.
  class Scope {
   public:
    Scope(Switches& switches, Wish wish) : switches_(switches), outer_(switches.Replace(wish)) {}
    ~Scope() { switches_.Replace(outer_); }
    Scope(const Scope&) = delete;
    Scope& operator=(const Scope&) = delete;

   private:
    Switches& switches_;
    const Wish outer_;
  };

  explicit Switches(sqlite3* db) : db_(db), default_(*actual().foreign_keys) {}

  // From the database's setting, which does not count once the session has set its own.
  void SetDefault(bool checks_foreign_keys);
  // SQLite is about to compile the session's PRAGMA foreign_keys = ..., and so to set its switch.
  void NoteOwnDefault() { has_own_default_ = is_default_in_sqlite_ = true; }
  // Returns the wish that was in force.
  Wish Replace(Wish wish) { return std::exchange(wish_, wish); }

  bool checks_foreign_keys() const;
  // What SQLite has. Work that depends on neither switch wishes for this.
  Wish actual() const;
  // Call it before SQLite compiles or begins a statement that depends on the switches.
  void Apply();

 private:
  bool ChecksByDefault() const;

  sqlite3* const db_;
  bool default_;
  bool has_own_default_ = false;
  bool is_default_in_sqlite_ = false;  // and not yet in `default_`
  Wish wish_;
};

}  // namespace sextant::sql
