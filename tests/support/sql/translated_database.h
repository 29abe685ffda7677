// TranslatedDatabase: a database in memory that takes MySQL's SQL, as a compute node does.
#pragma once

#include <sqlite3.h>

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "common/base/check.h"
#include "common/base/text.h"
#include "frontend/dialect/database_translator.h"
#include "sql/sqlite/builtin_functions.h"
#include "sql/sqlite/column_functions.h"
#include "sql/sqlite/mysql_call.h"
#include "sql/sqlite/newer_functions.h"
#include "sql/sqlite/value_conversion.h"

namespace sextant::mysql {

class TranslatedDatabase {
 public:
  TranslatedDatabase() : db_(Open(), sqlite3_close), translator_(db_.get()) {
    sql::DefineNewerFunctions(db());
    sql::DefineAskLock(db(), &lock_question_);
    // The engine's own note the value as well.
    const auto same = [](sqlite3_context* context, int, sqlite3_value** values) {
      sqlite3_result_value(context, values[0]);
    };
    sqlite3_create_function(db(), "mysql_given_id", 1, SQLITE_UTF8, nullptr, same, nullptr,
                            nullptr);
    sqlite3_create_function(db(), "mysql_key", 2, SQLITE_UTF8, nullptr, same, nullptr, nullptr);
  }

  sqlite3* db() const { return db_.get(); }
  DatabaseTranslator& translator() { return translator_; }
  void SetSemantics(bool is_on) { has_mysql_semantics_ = is_on; }
  // In SQLite's own dialect.
  void Define(const char* sql) const {
    SEXTANT_CHECK(sqlite3_exec(db(), sql, nullptr, nullptr, nullptr) == SQLITE_OK)
        << sqlite3_errmsg(db());
  }

  // The rows as lines with "|" between the values, or the error. Parameters are bound as texts.
  std::string Run(const std::string& text, const std::vector<std::string>& parameters = {}) {
    const auto translation = translator_.Translate({.source = text}, {has_mysql_semantics_});
    if (!translation.ok()) return translation.status().ToString();
    const TypedSql* const typed = translation->typed.get();
    if (typed == nullptr) return sqlite3_errmsg(db());
    sqlite3_stmt* stmt = nullptr;
    const char* rest = nullptr;
    if (sqlite3_prepare_v2(db(), typed->sql.c_str(), -1, &stmt, &rest) != SQLITE_OK)
      return Text(sqlite3_errmsg(db()), " in ", typed->sql);
    const sql::SqliteStatement owner(stmt);
    // Otherwise SQLite has seen other tokens than the translator.
    SEXTANT_CHECK(rest == typed->sql.c_str() + typed->sql.size() &&
                  std::cmp_equal(sqlite3_bind_parameter_count(stmt), typed->parameters))
        << typed->sql;
    for (int i = 0; i < std::ssize(parameters); ++i)
      sqlite3_bind_text(stmt, i + 1, parameters[i].c_str(), -1, SQLITE_STATIC);
    auto slot = static_cast<int>(typed->parameters - translation->literals.size());
    for (const sql::Value& literal : translation->literals) {
      sql::BindValue(stmt, ++slot, literal, SQLITE_STATIC);
    }
    std::string rows;
    for (const char* before = ""; sqlite3_step(stmt) == SQLITE_ROW; before = "\n") {
      for (int i = 0; i < sqlite3_column_count(stmt); ++i)
        rows += Text(i == 0 ? before : "|", Shown(stmt, i, *typed));
    }
    return sqlite3_reset(stmt) == SQLITE_OK ? rows : sqlite3_errmsg(db());
  }

 private:
  std::shared_ptr<const sql::LockQuestion> lock_question_;
  static sqlite3* Open() {
    sqlite3* db = nullptr;
    SEXTANT_CHECK(sqlite3_open(":memory:", &db) == SQLITE_OK);
    return db;
  }

  static std::string Shown(sqlite3_stmt* stmt, int i, const TypedSql& typed) {
    const int storage = sqlite3_column_type(stmt, i);
    if (storage == SQLITE_NULL) return "NULL";
    const ValueType type =
        TypeNamed(i < std::ssize(typed.column_types) ? typed.column_types[i] : "");
    if (storage == SQLITE_FLOAT || type.kind == ValueType::kDecimal) {
      return sql::mysql_functions::NumberText(sqlite3_column_double(stmt, i),
                                              type.kind == ValueType::kDecimal ? type.scale : -1);
    }
    const unsigned char* const bytes = sqlite3_column_text(stmt, i);
    std::string text = bytes != nullptr ? reinterpret_cast<const char*>(bytes) : "";
    if (type.kind == ValueType::kDateTime && type.scale > 0 && text.size() > 19)
      text.resize(20 + type.scale, '0');
    return text;
  }

  const std::unique_ptr<sqlite3, int (*)(sqlite3*)> db_;
  DatabaseTranslator translator_;
  bool has_mysql_semantics_ = true;
};

}  // namespace sextant::mysql
