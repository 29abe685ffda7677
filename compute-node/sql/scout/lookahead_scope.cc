// See lookahead_scope.h.
#include "compute-node/sql/scout/lookahead_scope.h"

#include "compute-node/sql/scout/lookahead.h"
#include "compute-node/sql/statement_io.h"

namespace sextant::sql {
namespace {

constexpr size_t kLongestScoutedText = 4 << 20;

size_t LengthOfValue(const Value& value) {
  if (const auto* text = std::get_if<std::string>(&value)) return text->size();
  const auto* const blob = std::get_if<Blob>(&value);
  return blob != nullptr ? blob->bytes.size() : 0;
}

}  // namespace

LookaheadScope::LookaheadScope(Connection& connection, const PreparedStatement& prepared,
                               const Statement* source)
    : connection_(connection), prepared_(prepared), source_(source) {
  const StatementKind& kind = prepared.kind();
  if (connection.volume_file() != nullptr && connection.options().scouts && source != nullptr &&
      source->sql.size() <= kLongestScoutedText &&
      (kind.verb == Verb::kSelect || kind.changes_rows())) {
    connection.volume_file()->reader().lookahead().BeginStatement([this] { return Copy(); });
  }
}

LookaheadScope::~LookaheadScope() {
  if (VolumeFile* const file = connection_.volume_file()) file->reader().lookahead().EndStatement();
}

ScoutedStatement LookaheadScope::Copy() const {
  ScoutedStatement copy{.sql = sqlite3_sql(prepared_.get()),
                        .verb = prepared_.kind().verb,
                        .checks_foreign_keys = connection_.checks_foreign_keys(),
                        .statistics = connection_.statistics().version()};
  if (source_->kind.packed_rows > 0)
    copy.max_value_bytes = sqlite3_limit(connection_.db(), SQLITE_LIMIT_LENGTH, -1);
  VisitParameters(*source_, prepared_, [&](int /*slot*/, int /*index*/, const Value* value) {
    const bool is_large =
        value != nullptr && std::cmp_greater(LengthOfValue(*value), copy.max_value_bytes / 2);
    copy.parameters.push_back(is_large           ? Value(std::string())
                              : value != nullptr ? *value
                                                 : Value());
    return absl::OkStatus();
  }).IgnoreError();
  return copy;
}

}  // namespace sextant::sql
