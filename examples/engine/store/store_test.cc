// The example engine: a tree that grows, two of them at work on one store, a writer that goes.
#include "examples/engine/store/store.h"

#include <future>
#include <map>

#include "common/base/prng.h"
#include "gtest/gtest.h"
#include "tests/support/volume_nodes_testing.h"

namespace sextant::example {
namespace {

using testing::StatusIs;

constexpr uint64_t kFirst = 70;  // the volume does not reach so far yet

class StoreTest : public client::VolumeTest {
 protected:
  std::unique_ptr<Store> Open(client::Volume* volume, uint64_t first = kFirst) {
    auto store = Store::Open(volume, first);
    EXPECT_OK(store.status());
    return *std::move(store);
  }
  static std::map<std::string, std::string> All(Store& store, const std::string& from = "") {
    std::map<std::string, std::string> all;
    EXPECT_OK(store.List(from, [&](const std::string& key, const std::string& value) {
      EXPECT_TRUE(all.empty() || all.rbegin()->first < key) << "in order, and each once";
      all[key] = value;
      return true;
    }));
    return all;
  }
};

TEST_F(StoreTest, KeepsWhatWasPutWhileItsTreeGrows) {
  const std::unique_ptr<Store> store = Open(&volume_);
  std::map<std::string, std::string> expected;
  Prng prng(1);
  for (int i = 0; i < 1500; ++i) {
    const std::string key = Text(prng.Below(400)), value(prng.Below(900), 'v');
    if (prng.OneIn(4)) {
      EXPECT_OK(store->Erase(key));
      expected.erase(key);
    } else {
      EXPECT_OK(store->Put(key, value));
      expected[key] = value;
    }
  }
  EXPECT_EQ(All(*store), expected);
  expected.erase(expected.begin(), expected.lower_bound("25"));
  EXPECT_EQ(All(*store, "25"), expected);
  EXPECT_EQ(*store->Get(expected.begin()->first), expected.begin()->second);
  EXPECT_THAT(store->Get("none"), StatusIs(absl::StatusCode::kNotFound));
  EXPECT_THAT(store->Put("k", std::string(1024, 'v')),
              StatusIs(absl::StatusCode::kInvalidArgument));
}

TEST_F(StoreTest, TakesNoPageOfSomebodyElse) {
  Put(kFirst, "a page of another engine");
  EXPECT_THAT(Store::Open(&volume_, kFirst), StatusIs(absl::StatusCode::kFailedPrecondition));
}

// Each counts up keys of its own, which share pages with the other's, and one that is everybody's.
TEST_F(StoreTest, TwoWritersSpoilNothingAcrossAChangeOfTheWriter) {
  constexpr int kRounds = 150;
  const auto work = [this](const std::string& name) {
    client::Volume volume({a_.address()});
    const std::unique_ptr<Store> store = Open(&volume);
    for (int i = 0; i < kRounds; ++i) {
      const std::string key = Text(1000 + i, name), value(300, name[0]);
      const absl::Status put = store->Put(key, value);
      if (client::IsOutcomeUnknown(put)) continue;
      EXPECT_OK(put);
      EXPECT_EQ(store->Get(key).value_or("lost"), value);
    }
  };
  auto ann = std::async(std::launch::async, work, "ann");
  auto bob = std::async(std::launch::async, work, "bob");
  const std::unique_ptr<Store> store = Open(&volume_);
  while (!store->Get("1030ann").ok()) {
  }
  Lead(&b_);
  ann.get();
  bob.get();
  const auto all = All(*store);
  for (const auto& [key, value] : all) EXPECT_EQ(value, std::string(300, key[4])) << key;
  EXPECT_EQ(all.count("1149ann") + all.count("1149bob"), 2u);
}

}  // namespace
}  // namespace sextant::example
