// See database.h.
#include "sql/schema/database.h"

#include "common/base/status.h"
#include "common/base/text.h"

namespace sextant::schema {

const Object* Database::Find(std::string_view name) const {
  const auto found = std::ranges::find_if(objects, [&](const Object& object) {
    return IsSameName(object.name, name) && object.type != "trigger";
  });
  return found != objects.end() ? &*found : nullptr;
}

absl::StatusOr<const Object*> Database::FindTable(std::string_view name) const {
  const Object* const object = Find(name);
  if (object != nullptr && object->type != "index") return object;
  return NumberedError(1146, Text("Table 'main.", name, "' doesn't exist"));
}

absl::StatusOr<Table> Database::Load(const Object& table) const {
  ASSIGN_OR_RETURN(Table loaded, ReadTable(table.sql));
  for (const Object& object : objects) {
    if (object.type != "index" || object.is_temporary != table.is_temporary ||
        !IsSameName(object.table, table.name)) {
      continue;
    }
    ASSIGN_OR_RETURN(Index index, ReadIndex(object.sql));
    loaded.indexes.push_back(std::move(index));
  }
  loaded.NameConstraints();
  return loaded;
}

Table Database::LoadOrEmpty(std::string_view name) const {
  const Object* const object = Find(name);
  return object != nullptr ? Load(*object).value_or(Table()) : Table();
}

std::vector<std::string> Database::ParentColumns(const ForeignKey& key) const {
  if (!key.parent_columns.empty()) return key.parent_columns;
  const Table parent = LoadOrEmpty(key.parent);
  std::vector<std::string> columns;
  if (parent.PrimaryKey() == nullptr) return columns;
  for (const KeyPart& part : parent.PrimaryKey()->parts) columns.push_back(part.column);
  return columns;
}

std::vector<Reference> Database::ReferencesTo(std::string_view parent) const {
  std::vector<Reference> references;
  for (const Object& object : objects) {
    if (object.type != "table" || IsSameName(object.name, parent) ||
        !HasName(object.sql, "REFERENCES"))
      continue;
    Table child = ReadTable(object.sql).value_or(Table());
    child.NameConstraints();
    for (ForeignKey& key : child.foreign_keys) {
      if (IsSameName(key.parent, parent)) references.push_back({object.name, std::move(key)});
    }
  }
  return references;
}

std::string Database::FreeName(std::string_view wanted) const {
  std::string name(wanted);
  for (int number = 2; Find(name) != nullptr; ++number) name = Text(wanted, "_", number);
  return name;
}

}  // namespace sextant::schema
