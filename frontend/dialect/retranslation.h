// Retranslation: renews the views and triggers of MySQL's clients when a table changes.
//
// Their stored SQL rounds, checks and compares by the types that the columns had when it was
// translated. Its source is in a note (sql/schema/sql_reader.h). A note counts only if it
// translates to the stored SQL, apart from conversions that a later release adds. So a user's
// comment and a note from before a renaming do not.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "sql/schema/database.h"
#include "sql/schema/steps.h"

namespace sextant::mysql {

class Retranslation {
 public:
  // SQLite's SQL for a definition, by the schema as it is now. nullopt: there is none.
  using Translate = std::function<std::optional<std::string>(const std::string& source)>;

  // Before `table` changes.
  Retranslation(const schema::Database& before, std::string_view table, const Translate& translate);

  bool is_empty() const { return dependents_.empty() && fixed_upserts_.empty(); }
  // After the change: the statements that replace what now translates otherwise.
  schema::Steps StepsFor(schema::Database after, const Translate& translate) const;

 private:
  bool LosesKey(const schema::Database& after) const;

  std::vector<schema::Object> dependents_;
  // The triggers that cannot be renewed, and whose upserts name keys. They stop doing so when the
  // table loses one.
  std::vector<std::string> fixed_upserts_;
  schema::Table table_;
};

}  // namespace sextant::mysql
