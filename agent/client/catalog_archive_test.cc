// The versions of a catalog in a folder.
#include "agent/client/catalog_archive.h"

#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>

#include "common/base/text.h"
#include "common/file/scratch.h"
#include "common/run/clock.h"

namespace sextant::fleet {
namespace {

class CatalogArchiveTest : public ::testing::Test {
 protected:
  static constexpr uint64_t kCluster = 0xab;

  CatalogArchiveTest() { std::filesystem::create_directory(root_); }
  ~CatalogArchiveTest() override { std::filesystem::remove_all(root_); }

  static Catalog With(const std::string& database) {
    Catalog catalog;
    catalog.add_databases()->set_name(database);
    return catalog;
  }
  std::string NameAt(int64_t time_us) const {
    const auto found = archive_.Find(time_us);
    return found.ok() ? Text(found->catalog.databases(0).name(), "@", found->time_us)
                      : absl::StatusCodeToString(found.status().code());
  }

  const std::string root_ = Text(file::ScratchFolder(), "/sextant-catalogs-", run::Random64());
  const std::shared_ptr<backup::ObjectStore> store_ = backup::OpenTarget(root_).value();
  const CatalogArchive archive_{store_, backup::Sealer::Plain(), kCluster};
};

TEST_F(CatalogArchiveTest, FindsTheVersionOfATime) {
  EXPECT_EQ(NameAt(0), "OUT_OF_RANGE");
  ASSERT_TRUE(archive_.Store(With("a"), 100).ok());
  ASSERT_TRUE(archive_.Store(With("a"), 150).ok());
  ASSERT_TRUE(archive_.Store(With("b"), 200).ok());
  EXPECT_EQ(NameAt(99), "OUT_OF_RANGE");
  EXPECT_EQ(NameAt(199), "a@100");
  EXPECT_EQ(NameAt(200), "b@200");
  ASSERT_TRUE(archive_.Store(With("c"), 180).ok());
  EXPECT_EQ(NameAt(0), "c@180") << "the newest does not depend on clocks";
  EXPECT_EQ(ListArchivedClusters(store_.get()).value(), std::vector<uint64_t>{kCluster});
}

TEST_F(CatalogArchiveTest, ADamagedVersionIsReportedAndThenSucceeded) {
  ASSERT_TRUE(archive_.Store(With("a"), 100).ok());
  ASSERT_TRUE(archive_.Store(With("b"), 200).ok());
  const std::vector<backup::StoredObject> objects = store_->List("cluster-").value();
  for (const backup::StoredObject& object : objects) {
    if (object.name.ends_with("c8")) std::filesystem::resize_file(store_->PathOf(object.name), 20);
  }
  EXPECT_EQ(NameAt(0), "DATA_LOSS");
  ASSERT_TRUE(archive_.Store(With("b"), 300).ok());
  EXPECT_EQ(NameAt(0), "b@300");
}

TEST_F(CatalogArchiveTest, AnEncryptedVersionNeedsItsKey) {
  std::ofstream(root_ + "/key") << std::string(32, 'k');
  const CatalogArchive keyed(store_, backup::Sealer::Make(root_ + "/key").value(), kCluster);
  ASSERT_TRUE(keyed.Store(With("a"), 100).ok());
  EXPECT_TRUE(keyed.Find(0).ok());
  EXPECT_EQ(NameAt(0), "FAILED_PRECONDITION");
}

}  // namespace
}  // namespace sextant::fleet
