// The tables of a store shrink when its pages are erased, without any further write.
#include <gtest/gtest.h>

#include <system_error>

#include "tests/support/await.h"
#include "tests/support/rocksdb_store_testing.h"
#include "tests/support/status_matchers.h"

namespace sextant::storage {
namespace {

class PageCompactorTest : public RocksDbStoreTest {
 protected:
  uint64_t TableBytes() {
    uint64_t bytes = 0;
    for (const fs::path& table : Files(".sst")) {
      std::error_code is_gone;
      const uint64_t size = fs::file_size(table, is_gone);
      if (!is_gone) bytes += size;
    }
    return bytes;
  }
};

TEST_F(PageCompactorTest, ErasedPagesGiveTheirSpaceBack) {
  constexpr uint64_t kPages = 1024;
  constexpr size_t kPageBytes = 8192;
  ASSERT_OK(Open());
  Prng prng(3);
  std::string last;
  for (uint64_t page = 0; page <= kPages; ++page) {
    last = Noise(&prng, kPageBytes);
    ASSERT_OK(store_->WritePage(segment_, PageNo(page), {Lsn(1), last}));
  }
  ASSERT_OK(store_->FlushPages());
  ASSERT_GT(TableBytes(), kPages * kPageBytes);

  const page::PageImage erased{Lsn(2), std::string(kPageBytes, '\0')};
  std::vector<PageVersion> kept;
  for (uint64_t page = 0; page < kPages; ++page) {
    ASSERT_OK(store_->WritePage(segment_, PageNo(page), erased));
    kept.push_back({PageNo(page), erased.lsn});
  }
  ASSERT_OK(store_->FlushPages());
  ASSERT_OK(store_->DropOlderVersions(segment_, kept));
  EXPECT_TRUE(sextant::testing::Await([&] { return TableBytes() < kPages * kPageBytes / 8; }));
  const auto read = [this](uint64_t page) {
    return store_->ReadPage(segment_, PageNo(page), Lsn(2))->value_or(page::PageImage()).bytes;
  };
  EXPECT_EQ(read(0), erased.bytes);
  EXPECT_EQ(read(kPages), last);
}

}  // namespace
}  // namespace sextant::storage
