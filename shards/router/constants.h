// The prover takes what a function returns for anything, and cannot read a blob in the bytecode.
// Keys such as x'01', unhex('01') or a date in MySQL's spelling are therefore replaced by
// parameters for the proof, and computed when the statement runs. Core.
#pragma once

#include <map>
#include <string>

#include "shards/router/tokens.h"

namespace sextant::shard {

struct WithoutConstants {
  std::string sql;                 // its own parameters keep their numbers
  std::map<int, Piece> constants;  // by the number of the parameter that stands for each
};

// A constant is a blob, or a call that makes bytes or a date only of literals and parameters.
// Without any, the result is empty.
WithoutConstants TakeOutConstants(const Tokens& tokens);

}  // namespace sextant::shard
