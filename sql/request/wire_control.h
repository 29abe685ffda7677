// The control data of a statement in the messages of SqlService: orders, steps and lock calls.
#pragma once

#include <memory>

#include "absl/status/status.h"
#include "sextant/v1/sql.pb.h"
#include "sql/request/types.h"

namespace sextant::sql {

// INVALID_ARGUMENT: some of it is malformed, or of a later release. The request must not run.
absl::Status CheckControlFields(const v1::SqlRequest& request);

void ControlToProto(const Statement& in, v1::SqlStatement* out);
// The statement has passed the check.
void ControlFromProto(const v1::SqlStatement& in, Statement* out);

void QuestionToProto(const LockQuestion& in, v1::LockQuestion* out);
// Null: it is malformed, or of a later release.
std::shared_ptr<const LockQuestion> QuestionFromProto(const v1::LockQuestion& in);

}  // namespace sextant::sql
