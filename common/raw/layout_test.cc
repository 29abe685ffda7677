// The pages of a raw volume have one owner each, and its mark and its names follow their rules.
#include "common/raw/layout.h"

#include <string>

#include "common/raw/limits.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/support/status_matchers.h"

namespace sextant::raw {
namespace {

using testing::StatusIs;

TEST(RawLayout, EveryPageHasOneOwnerAndOwnersCountWithoutGaps) {
  for (const uint32_t page_bytes : {512u, 4096u, 65536u}) {
    const PageMap engine(Owner::kEngine, page_bytes), logs(Owner::kLogs, page_bytes);
    const uint64_t setting = (uint64_t{1} << 30) / page_bytes;
    uint64_t of_engine = 0, of_logs = 0;
    for (uint64_t page = 0; page < setting + kSystemBytes / page_bytes; ++page) {
      ASSERT_EQ(engine.CountAmong(page), of_engine);
      ASSERT_EQ(logs.CountAmong(page), of_logs);
      const bool is_engine = engine.FromPhysical(PageNo(page)).has_value();
      const bool is_log = logs.FromPhysical(PageNo(page)).has_value();
      const bool is_reserved = page < kSystemBytes / page_bytes ||
                               (page >= setting && page < setting + 2 * kExtentBytes / page_bytes);
      ASSERT_EQ(is_engine + is_log + is_reserved, 1) << page;
      ASSERT_TRUE(!is_engine || engine.ToPhysical(of_engine++) == PageNo(page));
      ASSERT_TRUE(!is_log || logs.ToPhysical(of_logs++) == PageNo(page));
    }
  }
}

TEST(RawLayout, TheStoredPlacesNeverChange) {
  EXPECT_EQ(PageMap(Owner::kEngine, 4096).ToPhysical(0), PageNo(1024));
  EXPECT_EQ(PageMap(Owner::kEngine, 4096).ToPhysical(64), PageNo(1152));
  EXPECT_EQ(PageMap(Owner::kLogs, 4096).ToPhysical(1), PageNo(1089));
}

TEST(RawLayout, AHugePageNumberDoesNotWrapAround) {
  const PageMap engine(Owner::kEngine, 512);
  for (const uint64_t page : {UINT64_MAX / 4, UINT64_MAX / 2, UINT64_MAX / 2 + 1, UINT64_MAX}) {
    EXPECT_GE(engine.ToPhysical(page).value(), page);
  }
}

TEST(RawLayout, OnlyAMarkedHeaderOfAKnownVersionIsMapped) {
  std::string page(512, '\0');
  EXPECT_TRUE(PagesOfEngine(page)->is_identity());
  MarkAsRaw(&page);
  EXPECT_EQ(page.substr(72, 20), "sextant raw volume\n\1");
  EXPECT_FALSE(PagesOfEngine(page)->is_identity());
  page[91] = 2;
  EXPECT_THAT(PagesOfEngine(page).status(), StatusIs(absl::StatusCode::kUnimplemented));
}

TEST(RawLimits, NamesAreShortPlainWords) {
  EXPECT_OK(CheckName("log", "shop/Orders-2.v_1"));
  EXPECT_OK(CheckName("log", std::string(kMaxNameBytes, 'a')));
  for (const std::string& name :
       {std::string(), std::string("-a"), std::string("a b"), std::string("a\0b", 3),
        std::string("é"), std::string(101, 'a')}) {
    EXPECT_THAT(CheckName("log", name), StatusIs(absl::StatusCode::kInvalidArgument));
  }
}

}  // namespace
}  // namespace sextant::raw
