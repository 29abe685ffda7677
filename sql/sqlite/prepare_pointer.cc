// See prepare_pointer.h.
#include "sql/sqlite/prepare_pointer.h"

#include "common/base/coding.h"
#include "common/base/crc32c.h"
#include "sql/sqlite/page_one.h"

namespace sextant::sql {
namespace {

constexpr uint32_t kPreparePointerMagic = 0x50585853;  // "SXXP"

}  // namespace

std::string EncodePreparePointer(const PreparePointer& pointer) {
  std::string out;
  for (const uint32_t field :
       {kPreparePointerMagic, pointer.first_page, pointer.bytes, pointer.crc}) {
    PutFixed32(&out, field);
  }
  PutFixed32(&out, Crc32c(out));
  return out;
}

std::optional<PreparePointer> PreparePointerIn(std::string_view page_one) {
  if (!IsSqliteDatabase(page_one)) return std::nullopt;
  const std::string_view stored = page_one.substr(PreparePointer::kOffset, PreparePointer::kBytes);
  std::string_view in = stored.substr(sizeof kPreparePointerMagic);
  PreparePointer pointer;
  const bool is_pointer = GetFixed32(&in, &pointer.first_page) && GetFixed32(&in, &pointer.bytes) &&
                          GetFixed32(&in, &pointer.crc) && EncodePreparePointer(pointer) == stored;
  return is_pointer ? std::optional(pointer) : std::nullopt;
}

}  // namespace sextant::sql
