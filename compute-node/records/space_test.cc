// Tests of how record logs use their extents, and random histories against a model.
#include <algorithm>
#include <deque>

#include "compute-node/records/memory_logs_testing.h"

namespace sextant::records {
namespace {

TEST_F(RecordLogTest, ASeekReadsAboutOneChunk) {
  const Records records(1000, std::string(100, 'r'));
  for (uint64_t at = 0; at < 200'000; at += records.size()) {
    ASSERT_OK(logs_.Append("a", {term_, at}, records));
  }
  logs_.reads = 0;
  EXPECT_THAT(*logs_.Read("a", 123'456, 1), ElementsAre(records[0]));
  EXPECT_LT(logs_.reads, kExtentBytes / 4096 + 10);
}

TEST_F(RecordLogTest, ALogThatIsTrimmedAsItGrowsReusesItsExtentsAcrossIndexes) {
  MemoryLogs logs(65536);
  const uint64_t term = logs.Open("a");
  const Records chunk = {std::string(kExtentBytes - 3, 'c')};  // with its length, exactly one
  for (uint64_t at = 0; at < kChunksPerIndex + 5; ++at) {
    ASSERT_OK(logs.Append("a", {.term = term, .position = at, .trim_before = at}, chunk));
    logs.ReclaimAll();
  }
  EXPECT_TRUE(*logs.Read("a", kChunksPerIndex + 4) == chunk);
  EXPECT_EQ(logs.CountUsedExtents(), 3u) << "a home, an index and a chunk";
  ASSERT_OK(logs.Trim("a", kChunksPerIndex + 5));
  logs.ReclaimAll();
  ASSERT_OK(logs.Delete("a"));
  logs.ReclaimAll();
  EXPECT_EQ(logs.CountUsedExtents(), 0u);
}

TEST_F(RecordLogTest, MoreLogsThanBucketsAreFoundListedAndDeleted) {
  for (int i = 0; i < 6000; ++i) logs_.Open(Text("log-", i));
  for (int i = 0; i < 6000; i += 2) ASSERT_OK(logs_.Delete(Text("log-", i)));
  for (int i = 0; i < 6000; ++i) ASSERT_EQ(logs_.Read(Text("log-", i), 0).ok(), i % 2 == 1) << i;
  LogSpace space = *LogSpace::Open(&logs_);
  size_t listed = 0;
  for (uint64_t bucket = 0; bucket < kBuckets;) listed += ListLogs(&space, &bucket, 100)->size();
  EXPECT_EQ(listed, 3001u);
  EXPECT_EQ(space.LoadDirectory()->log_count, 3001u);
}

struct ModelLog {
  uint64_t term = 0, start = 0;
  std::deque<std::string> records;
  uint64_t end() const { return start + records.size(); }
};

Records DrawRecords(Prng* prng) {
  Records records(prng->Between(1, 8));
  for (std::string& record : records) {
    record.resize(prng->Below(prng->OneIn(30)  ? raw::kMaxRecordBytes
                              : prng->OneIn(3) ? 20'000
                                               : 200));
    for (size_t i = 0; i < record.size(); i += 97) record[i] = static_cast<char>(prng->Next());
  }
  return records;
}

void PlayOneStep(Prng* prng, const std::string& name, MemoryLogs* logs, ModelLog* model) {
  if (model->term == 0 || prng->OneIn(20)) model->term = logs->Open(name);
  const Records records = DrawRecords(prng);
  for (uint64_t attempts = prng->Between(1, 2); attempts > 0; --attempts) {
    const auto time_us = static_cast<int64_t>(1 + model->end());
    ASSERT_OK(logs->Append(
        name, {.term = model->term, .position = model->end(), .time_us = time_us}, records));
  }
  model->records.insert(model->records.end(), records.begin(), records.end());
  if (prng->OneIn(25)) {
    const uint64_t before = prng->Between(model->start, model->end());
    ASSERT_OK(logs->Trim(name, before));
    for (; model->start < before; ++model->start) model->records.pop_front();
  }
  const uint64_t from = prng->Between(model->start, model->end());
  const Records read = *logs->Read(name, from, 20);
  ASSERT_EQ(read.size(), std::min<uint64_t>(20, model->end() - from));
  ASSERT_TRUE(std::equal(read.begin(), read.end(),
                         model->records.begin() + static_cast<ptrdiff_t>(from - model->start)));
  if (!prng->OneIn(100)) return;
  ASSERT_OK(logs->Delete(name));
  *model = {};
}

TEST(RecordLogModel, RandomHistoriesKeepEveryRecordAndLeakNoExtent) {
  for (uint64_t seed = 1; seed <= 6; ++seed) {
    SCOPED_TRACE(seed);
    Prng prng(seed);
    MemoryLogs logs(seed % 3 == 0 ? 512 : seed % 3 == 1 ? 4096 : 65536);
    logs.misses_pages = seed > 3;
    std::map<std::string, ModelLog> models;
    for (int step = 0; step < 300; ++step) {
      const std::string name = Text("log-", prng.Below(3));
      ASSERT_NO_FATAL_FAILURE(PlayOneStep(&prng, name, &logs, &models[name]));
      if (prng.OneIn(3)) logs.ReclaimOnce();
    }
    const uint64_t full = logs.stored_bytes();
    for (const auto& [name, model] : models) ASSERT_OK(logs.Delete(name));
    logs.ReclaimAll();
    EXPECT_EQ(logs.CountUsedExtents(), 0u);
    EXPECT_LT(logs.stored_bytes(), full);
  }
}

}  // namespace
}  // namespace sextant::records
