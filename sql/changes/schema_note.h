// The note in which a commit records the edits of its schema changes. It lies in bytes that SQLite
// does not use, so it is no part of the database, and only the state after that commit must have
// it. docs/design/formats.md, "Schema note".
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "common/base/ids.h"
#include "sql/changes/page_view.h"
#include "sql/text/schema_edit.h"

namespace sextant::changes {

std::string EncodeEdits(const sql::SchemaEdits& edits);
// The offset of so many unused bytes, if the page is page one or a leaf of a table.
std::optional<size_t> FindUnusedBytes(PageNo number, std::string_view page, size_t bytes);
// Makes page one point to a note. `schema_version` is that before the commit.
void PointToNote(uint32_t schema_version, PageNo page, size_t offset, std::string_view note,
                 std::string* page_one);

uint32_t SchemaVersionOf(std::string_view page_one);
// nullopt: the commit between the two states has left no note.
absl::StatusOr<std::optional<sql::SchemaEdits>> ReadSchemaNote(PageView& before, PageView& after);

}  // namespace sextant::changes
