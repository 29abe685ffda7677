// The form in which release 0.4.0 sends a LockQuestion: in the message of an error. It serves a
// rolling upgrade. Core.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "sql/request/lock_call.h"

namespace sextant::sql::release_0_4_0 {

// Gives an error with a question the number and the message that an edge of that release reads.
void WriteLockQuestion(Error* error);
// Null: the error has none in that form.
std::shared_ptr<const LockQuestion> ReadLockQuestion(const Error& error);
// An expression that asks in that form, for a shard of that release. Both texts are SQL.
std::string LockQuestionSql(uint32_t place, LockCall::Function function, std::string_view hex_name,
                            std::string_view seconds);

}  // namespace sextant::sql::release_0_4_0
