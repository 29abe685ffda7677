// TranslationCache: the translations that were made with one schema, by the shape of their
// statements (literals.h). A lookup reads a statement's tokens, but does not parse it. Thread-safe.
#pragma once

#include <cstddef>
#include <memory>

#include "frontend/dialect/translate.h"
#include "sql/request/types.h"
#include "sql/session/text_cache.h"

namespace sextant::mysql {

// Of one statement.
struct Translation {
  std::shared_ptr<const TypedSql> typed;  // null: there is none
  sql::Row literals;                      // the values of its last parameters

  // Gives the statement this SQL, its kind, and the parameters that it takes.
  void ApplyTo(sql::Statement* statement) const;
  bool IsAppliedTo(const sql::Statement& statement) const;
  // Whether ApplyTo may convert a parameter.
  bool ChangesValuesOf(const sql::Statement& statement) const;
};

class TranslationCache {
 public:
  TranslationCache(size_t max_bytes, size_t max_entry_bytes)
      : entries_(max_bytes, max_entry_bytes) {}

  Translation Find(const sql::MysqlMode& mode) const;
  // `typed` was made from the mode's source.
  Translation Keep(const sql::MysqlMode& mode, std::shared_ptr<const TypedSql> typed);
  void Clear() { entries_.Clear(); }

 private:
  // By the source, with classes in place of the bound literals. If others are not bound, the key
  // with only classes also has a translation, which tells the two kinds apart.
  sql::TextCache<TypedSql> entries_;
};

}  // namespace sextant::mysql
