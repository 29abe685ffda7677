// What the prover knows of SQLite's opcodes. They are no stable interface, so prover_test.cc checks
// this table against the loaded version. Core.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

namespace sextant::shard {

struct Opcode {
  // What it writes to registers.
  enum Writes : uint8_t {
    kNothing,
    kP1,  // an unknown value, as kP2 and kP3
    kP2,
    kP3,
    kInteger,
    kInt64,
    kString,
    kVariable,
    kParam,
    kNulls,
    kSoftNull,
    kCopyOne,
    kCopy,
    kMove,
    kAffinity,
    kRecord,
    kColumn,
    kRowData,
  };
  // Where it goes on.
  enum Flow : uint8_t {
    kNext,
    kBranch,  // or at P2
    kGoto,
    kJump,
    kHalt,
    kGosub,
    kReturn,
    kInitCoroutine,
    kYield,
    kEndCoroutine,
  };
  // What it does with the cursor P1.
  enum Use : uint8_t {
    kNoCursor,
    kOpenStored,
    kOpenPseudo,
    kOpenDup,
    kOpenOther,
    kStay,  // at its row
    kHint,
    kStep,
    kSeek,
    kBound,  // ends a loop that a seek began
    kProbe,
    kInsert,
    kDelete,
    kScan,
    kClear,  // P1 is a root page
  };

  Writes writes = kNothing;
  Flow flow = kNext;
  Use use = kNoCursor;
};

std::optional<Opcode> FindOpcode(std::string_view name);

}  // namespace sextant::shard
