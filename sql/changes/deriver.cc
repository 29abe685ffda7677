// See deriver.h.
#include "sql/changes/deriver.h"

#include <algorithm>
#include <optional>
#include <unordered_map>
#include <utility>

#include "common/base/status.h"
#include "common/base/text.h"
#include "sql/changes/key_search.h"
#include "sql/changes/schema_diff.h"
#include "sql/changes/schema_note.h"

namespace sextant::changes {
namespace {

// Gives the rows that it passes on the keys of the new state.
class SinkWithKeys final : public ChangeSink, private KeyIndex {
 public:
  SinkWithKeys(const Database& database, const std::vector<Tree>& tables, ChangeSink& sink)
      : database_(database), tables_(tables), sink_(sink) {}

  absl::Status OnSchema(SchemaChange change) override { return sink_.OnSchema(std::move(change)); }
  absl::Status OnRow(RowChange change) override {
    change.keys = this;
    return sink_.OnRow(std::move(change));
  }

 private:
  absl::StatusOr<bool> Has(const TableShape& table, const sql::Row& key) override {
    const Tree* const tree = FindTable(tables_, table.name);
    return tree != nullptr ? HasKey(database_, *tree, key) : absl::StatusOr<bool>(false);
  }

  const Database& database_;
  const std::vector<Tree>& tables_;
  ChangeSink& sink_;
};

class TreeDeriver final : public Deriver {
 public:
  TreeDeriver(TableFilter filter, ChooseAlteration choose, Scope scope = Scope::kDatabase)
      : filter_(std::move(filter)), choose_(std::move(choose)), scope_(scope) {}

  absl::Status Begin(PageView& now, bool will_step) {
    ASSIGN_OR_RETURN(const Database database, Database::Open(now));
    RETURN_IF_ERROR(ReadSchema(database));
    return will_step && !database.has_pointer_map() ? NoteParents(database) : absl::OkStatus();
  }

  std::vector<Shape> tables() const override {
    std::vector<Shape> shapes;
    shapes.reserve(tables_.size());
    for (const Tree& table : tables_) shapes.push_back(table.shape);
    return shapes;
  }

  absl::Status Copy(PageView& now, ChangeSink& sink) override {
    ASSIGN_OR_RETURN(const Database database, Database::Open(now));
    SinkWithKeys keyed(database, tables_, sink);
    return TellAll(database, {}, database, std::nullopt, keyed);
  }

  absl::Status Step(PageView& before_view, PageView& after_view, const std::vector<PageNo>& changed,
                    ChangeSink& sink) override {
    ASSIGN_OR_RETURN(const Database before, Database::Open(before_view));
    ASSIGN_OR_RETURN(const Database after, Database::Open(after_view));
    ASSIGN_OR_RETURN(const std::vector<PageNumber> touched, diff_.Touch(before, changed));
    SinkWithKeys keyed(after, tables_, sink);
    if (diff_.is_schema_touched() || before.schema_root() != after.schema_root() ||
        before.has_pointer_map() != after.has_pointer_map() || after.page_count() == 0) {
      const std::vector<Tree> old = tables_;
      RETURN_IF_ERROR(ReadSchema(after));
      ASSIGN_OR_RETURN(const auto edits, ReadSchemaNote(before_view, after_view));
      RETURN_IF_ERROR(TellAll(before, old, after, edits, keyed));
    } else {
      RETURN_IF_ERROR(TellTouched(before, touched, after, keyed));
    }
    diff_.Untouch(touched);
    const bool has_lost_map = before.has_pointer_map() && !after.has_pointer_map();
    return has_lost_map ? NoteParents(after) : absl::OkStatus();
  }

 private:
  absl::Status ReadSchema(const Database& database) {
    std::vector<sql::Row> rows;
    if (database.page_count() > 0) {
      RETURN_IF_ERROR(diff_.ReadAll(database, SchemaTree(), [&rows](sql::Row row) {
        rows.push_back(std::move(row));
        return absl::OkStatus();
      }));
    }
    ASSIGN_OR_RETURN(tables_, ToldTables(rows, filter_, tables_, scope_));
    by_root_.clear();
    for (size_t i = 0; i < tables_.size(); ++i) by_root_[tables_[i].root] = i;
    return absl::OkStatus();
  }

  absl::Status NoteParents(const Database& database) {
    for (const Tree& table : tables_) RETURN_IF_ERROR(diff_.NoteAll(database, table));
    return absl::OkStatus();
  }

  absl::Status TellAll(const Database& before, const std::vector<Tree>& old, const Database& after,
                       const std::optional<sql::SchemaEdits>& edits, ChangeSink& sink) {
    SchemaDiff schema = CompareSchemas(old, tables_, edits, choose_);
    for (SchemaChange& change : schema.changes) RETURN_IF_ERROR(sink.OnSchema(std::move(change)));
    for (size_t i = 0; i < tables_.size(); ++i) {
      const auto& [tree, conversion] = schema.origins[i];
      RETURN_IF_ERROR(diff_.Compare(before, tree, after, tables_[i], conversion, sink));
    }
    return absl::OkStatus();
  }

  absl::Status TellTouched(const Database& before, const std::vector<PageNumber>& touched,
                           const Database& after, ChangeSink& sink) {
    std::vector<size_t> indexes;
    for (const PageNumber page : touched) {
      if (const auto it = by_root_.find(page); it != by_root_.end()) indexes.push_back(it->second);
    }
    std::sort(indexes.begin(), indexes.end());
    for (const size_t i : indexes) {
      RETURN_IF_ERROR(diff_.Compare(before, tables_[i], after, tables_[i], {}, sink));
    }
    return absl::OkStatus();
  }

  const TableFilter filter_;
  const ChooseAlteration choose_;
  const Scope scope_;
  std::vector<Tree> tables_;  // by name
  std::unordered_map<PageNumber, size_t> by_root_;
  TreeDiff diff_;
};

}  // namespace

absl::Status ShardRefusal() {
  return absl::UnimplementedError(
      "MySQL replicas do not work with shards: each shard has a log of its own. Use `sextant "
      "changes`, or `sextant volume export` for a copy of all rows");
}

absl::StatusOr<std::vector<Shape>> ReadTables(PageView& view) {
  TreeDeriver deriver({}, {});
  RETURN_IF_ERROR(deriver.Begin(view, /*will_step=*/false));
  return deriver.tables();
}

absl::Status CopyTable(PageView& view, const std::string& name, ChangeSink& sink) {
  TreeDeriver deriver({name}, {});
  RETURN_IF_ERROR(deriver.Begin(view, /*will_step=*/false));
  if (deriver.tables().empty()) return absl::NotFoundError(Text("no such table: ", name));
  return deriver.Copy(view, sink);
}

absl::StatusOr<std::unique_ptr<Deriver>> Deriver::Open(PageView& now, TableFilter filter,
                                                       ChooseAlteration choose, Scope scope) {
  auto deriver = std::make_unique<TreeDeriver>(std::move(filter), std::move(choose), scope);
  RETURN_IF_ERROR(deriver->Begin(now, /*will_step=*/true));
  return deriver;
}

}  // namespace sextant::changes
