// See opcodes.h.
#include "shards/router/opcodes.h"

#include <map>

#include "absl/strings/str_split.h"
#include "common/base/text.h"

namespace sextant::shard {
namespace {

using enum Opcode::Writes;
using enum Opcode::Flow;
using enum Opcode::Use;

constexpr struct {
  Opcode opcode;
  const char* names;
} kOpcodeTable[] = {
    {{},
     "Noop Explain Transaction TableLock ResultRow Compare Permutation Trace ResetCount HaltIfNull "
     "FkCheck ClrSubtype ResetSorter"},
    {{kP1}, "AddImm Cast RealAffinity AggFinal MemMax CollSeq RowSetAdd FilterAdd"},
    {{kP2},
     "Real Blob Sequence Not BitNot IsTrue ZeroOrNull OffsetLimit VInitIn GetSubtype SetSubtype"},
    {{kP3},
     "Add Subtract Multiply Divide Remainder Concat BitAnd BitOr ShiftLeft ShiftRight And Or "
     "Function PureFunc VColumn AggStep AggInverse AggValue"},
    {{kInteger}, "Integer"},
    {{kInt64}, "Int64"},
    {{kString}, "String8"},
    {{kVariable}, "Variable"},
    {{kParam}, "Param"},
    {{kNulls}, "Null BeginSubrtn"},
    {{kSoftNull}, "SoftNull"},
    {{kCopyOne}, "SCopy IntCopy"},
    {{kCopy}, "Copy"},
    {{kMove}, "Move"},
    {{kAffinity}, "Affinity"},
    {{kRecord}, "MakeRecord"},

    // The trigger that Program calls is judged by itself.
    {{kNothing, kBranch},
     "Eq Ne Lt Le Gt Ge ElseEq If IfNot IsNull NotNull Once MustBeInt Filter VFilter VNext "
     "SequenceTest SorterCompare Program"},
    {{kP1, kBranch}, "IfPos IfNotZero DecrJumpZero RowSetTest"},
    {{kP3, kBranch}, "RowSetRead"},
    {{kNothing, kGoto}, "Init Goto"},
    {{kNothing, kJump}, "Jump"},
    {{kNothing, kHalt}, "Halt"},
    {{kNothing, kGosub}, "Gosub"},
    {{kNothing, kReturn}, "Return"},
    {{kNothing, kInitCoroutine}, "InitCoroutine"},
    {{kNothing, kYield}, "Yield"},
    {{kNothing, kEndCoroutine}, "EndCoroutine"},

    {{kNothing, kNext, kOpenStored}, "OpenRead OpenWrite ReopenIdx"},
    {{kNothing, kNext, kOpenPseudo}, "OpenPseudo"},
    {{kNothing, kNext, kOpenDup}, "OpenDup"},
    {{kNothing, kNext, kOpenOther}, "OpenEphemeral OpenAutoindex SorterOpen VOpen"},
    {{kNothing, kNext, kStay},
     "NullRow Close Delete DeferredSeek FinishSeek CursorLock CursorUnlock"},
    {{kNothing, kBranch, kStay}, "IfNotOpen IsType IfNullRow"},
    {{kColumn, kNext, kStay}, "Column"},
    {{kRowData, kNext, kStay}, "RowData SorterData"},
    {{kNothing, kNext, kHint}, "SeekHit"},
    {{kNothing, kBranch, kStep}, "Next Prev SorterNext"},
    {{kNothing, kBranch, kSeek}, "SeekGE SeekGT SeekLE SeekLT"},
    {{kNothing, kBranch, kBound}, "IdxGT IdxGE IdxLT IdxLE"},
    {{kNothing, kBranch, kProbe}, "Found NotFound NoConflict IfNoHope"},
    {{kNothing, kNext, kInsert}, "IdxInsert SorterInsert Insert"},
    {{kNothing, kNext, kDelete}, "IdxDelete"},
    {{kNothing, kBranch, kScan}, "Rewind Last Sort SorterSort SeekRowid NotExists IfEmpty"},
    {{kP2, kNext, kScan}, "Rowid IdxRowid NewRowid Count"},
    {{kNothing, kNext, kClear}, "Clear"},
};

}  // namespace

std::optional<Opcode> FindOpcode(std::string_view name) {
  static const auto* const by_name = [] {
    auto* const all = new std::map<std::string_view, Opcode>;
    for (const auto& [opcode, names] : kOpcodeTable) {
      for (const absl::string_view one : absl::StrSplit(names, ' '))
        all->emplace(View(one), opcode);
    }
    return all;
  }();
  const auto found = by_name->find(name);
  return found != by_name->end() ? std::optional(found->second) : std::nullopt;
}

}  // namespace sextant::shard
