// MysqlStatement: translates the statement of a MySQL client with the schema, and sees to it that
// the statement runs on that schema.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>

#include "compute-node/sql/async.h"
#include "compute-node/sql/request_context.h"
#include "compute-node/sql/statement_io.h"
#include "frontend/dialect/database_translator.h"

namespace sextant::sql {

class MysqlStatement {
 public:
  MysqlStatement(RequestContext& context, ResultBuilder& results)
      : context_(context), results_(results) {}

  bool NeedsTranslation(const Statement& statement) const;
  // The statement to run, which is valid until Finish. Null: the error is set.
  Task<const Statement*> Translate(const Statement& statement);
  // Fails with a conflict if the schema has moved since, and the source now translates otherwise.
  // The statement may have waited for a lock, or its transaction may have caught up.
  bool CheckTranslation();
  // After the statement. It puts an error in MySQL's words, and returns whether to go on.
  bool Finish(bool has_run);

 private:
  Task<bool> PrepareToTranslate(const Statement& statement);
  bool ReadAndTranslate(const MysqlMode& mode, mysql::Translation* translation);
  const Statement* Use(const Statement& statement);
  Connection& connection() const { return context_.connection(); }

  RequestContext& context_;
  ResultBuilder& results_;
  const Statement* running_ = nullptr;            // null: no translated statement runs
  uint32_t translated_at_ = 0;                    // the version of the schema
  std::shared_ptr<const mysql::TypedSql> typed_;  // null: the frontend's translation holds
  std::optional<Statement> translated_;
};

}  // namespace sextant::sql
