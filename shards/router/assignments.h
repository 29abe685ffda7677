// Object mappers assign all columns of a row, changed or not. That is harmless to a shard key or an
// id as long as the value stays the same, which only the shard can tell.
#pragma once

#include <cstddef>
#include <optional>

#include "shards/router/schema.h"
#include "shards/router/tokens.h"

namespace sextant::shard {

// The tokens from `from` up to `to`, with SET lists that fail at a row whose key or id they would
// change. nullopt: a list is plainly meant to change one, or is not of the form `column = value`.
std::optional<Piece> KeepingKeys(const Tokens& tokens, size_t from, size_t to, const Table& table);

}  // namespace sextant::shard
