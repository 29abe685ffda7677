// See table_samples.h. The property is the distance in bytes (a varint), and then each key with its
// length. An empty key stands for a tombstone.
#include "storage-node/store/table_samples.h"

#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/base/coding.h"

namespace sextant::storage {
namespace {

constexpr char kSamplesProperty[] = "sextant.samples";
constexpr size_t kMostSamples = 64;
constexpr uint64_t kLeastSampleDistance = 16 << 10;

class Sampler final : public rocksdb::TablePropertiesCollector {
 public:
  const char* Name() const override { return "sextant.Sampler"; }

  // `file_size` ends before the key, so the key that has reached it is the previous one.
  rocksdb::Status AddUserKey(const rocksdb::Slice& key, const rocksdb::Slice& /*value*/,
                             rocksdb::EntryType type, rocksdb::SequenceNumber /*sequence*/,
                             uint64_t file_size) override {
    while (file_size >= (samples_.size() + 1) * distance_) {
      samples_.push_back(previous_);
      if (samples_.size() == kMostSamples) DoubleDistance();
    }
    previous_.assign(key.data(), type == rocksdb::kEntryPut ? key.size() : 0);
    return rocksdb::Status::OK();
  }

  rocksdb::Status Finish(rocksdb::UserCollectedProperties* properties) override {
    std::string& encoded = (*properties)[kSamplesProperty];
    PutVarint(&encoded, distance_);
    for (const std::string& key : samples_) PutSized(&encoded, key);
    return rocksdb::Status::OK();
  }

  rocksdb::UserCollectedProperties GetReadableProperties() const override { return {}; }

 private:
  void DoubleDistance() {
    for (size_t i = 0; i < kMostSamples / 2; ++i) samples_[i] = std::move(samples_[2 * i + 1]);
    samples_.resize(kMostSamples / 2);
    distance_ *= 2;
  }

  uint64_t distance_ = kLeastSampleDistance;
  std::vector<std::string> samples_;
  std::string previous_;
};

class Samplers final : public rocksdb::TablePropertiesCollectorFactory {
 public:
  const char* Name() const override { return "sextant.Samplers"; }
  rocksdb::TablePropertiesCollector* CreateTablePropertiesCollector(Context /*context*/) override {
    return new Sampler();
  }
};

}  // namespace

void SampleTables(rocksdb::ColumnFamilyOptions* family) {
  family->table_properties_collector_factories.push_back(std::make_shared<Samplers>());
}

std::optional<uint64_t> EstimateSkippedBytes(const rocksdb::TableProperties& table,
                                             const SkipKeys& skip) {
  const auto found = table.user_collected_properties.find(kSamplesProperty);
  if (found == table.user_collected_properties.end()) return std::nullopt;
  std::string_view encoded = found->second;
  uint64_t distance = 0, bytes = 0;
  if (!GetVarint(&encoded, &distance)) return std::nullopt;
  for (std::string_view key; GetSized(&encoded, &key);) {
    if (!key.empty() && skip({key.data(), key.size()}).has_value()) bytes += distance;
  }
  return bytes;
}

}  // namespace sextant::storage
