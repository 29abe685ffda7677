// ParameterMap: lets SQLite compile a statement with many named or numbered parameters in linear
// time.
//
// SQLite keeps such parameters in a list, which it searches for each occurrence. It does not list a
// plain "?". So the statement is rewritten to plain parameters, and this map leads from the numbers
// and names that the client uses to those of the rewritten text.
#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

namespace sextant::sql {

class ParameterMap {
 public:
  // Statements with up to so many named or numbered parameters are compiled as they were typed.
  static constexpr size_t kFewParameters = 200;

  // Null if the statement needs no rewriting. CREATE statements are never rewritten, because the
  // schema keeps their text. If count() is above `max_count`, the map is incomplete.
  static std::unique_ptr<const ParameterMap> For(const std::string& sql, int max_count);

  const std::string& typed_sql() const { return typed_sql_; }
  const std::string& rewritten_sql() const { return rewritten_sql_; }

  // What SQLite's sqlite3_bind_parameter_* functions would return for the typed text.
  int count() const { return static_cast<int>(names_.size()); }
  std::string_view NameOf(int index) const { return names_[index - 1]; }  // empty: it has none
  int IndexOf(std::string_view name) const;                               // 0: there is none

  // For each parameter of the rewritten text, its index in the typed text.
  const std::vector<int>& sources() const { return sources_; }

 private:
  struct Occurrence {
    std::string_view text;
    int index;
  };

  explicit ParameterMap(const std::string& sql) : typed_sql_(sql) {}
  int Assign(std::string_view text, int max_count);
  void Rewrite(const std::vector<Occurrence>& occurrences);

  const std::string typed_sql_;  // the views below point into it
  std::string rewritten_sql_;
  std::vector<std::string_view> names_;
  std::unordered_map<std::string_view, int> by_name_;
  std::vector<int> sources_;
};

// SQLite names a result column after the text of its expression. Returns that name as it was typed.
std::string TypedColumnName(std::string_view name);

}  // namespace sextant::sql
