// StoreClient: what it writes down of a store that keeps its word is explained, of one that does
// not it is not.
#include "fault/load/store_client.h"

#include <gtest/gtest.h>

#include <map>

#include "tests/support/await.h"

namespace sextant::fault {
namespace {

class MemoryStore final : public RegisterStore {
 public:
  explicit MemoryStore(int forgets_each) : forgets_each_(forgets_each) {}

  absl::Status Write(int64_t key, int64_t value) override {
    const bool is_forgotten = forgets_each_ > 0 && ++writes_ % forgets_each_ == 0;
    if (!is_forgotten) values_[key] = value;
    return absl::OkStatus();
  }
  absl::StatusOr<int64_t> Read(int64_t key) override { return values_[key]; }

 private:
  const int forgets_each_;  // so many writes
  int writes_ = 0;
  std::map<int64_t, int64_t> values_;
};

std::vector<Anomaly> JudgeClientOf(std::shared_ptr<RegisterStore> store) {
  LoadOptions options;
  options.writers = {"nowhere"};
  options.clients = 0;
  options.open = [](const std::string&, absl::Duration) {
    return absl::UnavailableError("there is no SQL here");
  };
  Load load(options);
  StoreClient client(&load, std::move(store), /*seed=*/1);
  load.Start();
  client.Start();
  EXPECT_TRUE(testing::Await([&] { return load.commits() >= 500; }));
  load.Stop();
  client.Join();
  EXPECT_TRUE(client.ReadAll(0, load.next_key(), run::Now() + absl::Seconds(60)).ok());
  return Judge(client.record(), kBankTotal);
}

TEST(StoreClientTest, AStoreThatKeepsItsWordIsExplained) {
  for (const Anomaly& anomaly : JudgeClientOf(std::make_shared<MemoryStore>(0))) {
    ADD_FAILURE() << anomaly.kind << ": " << anomaly.detail;
  }
}

TEST(StoreClientTest, ALostWriteIsFound) {
  EXPECT_FALSE(JudgeClientOf(std::make_shared<MemoryStore>(50)).empty());
}

}  // namespace
}  // namespace sextant::fault
