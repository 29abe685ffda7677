// ChangeSource: gives MySQL's replication protocol the volume that the node serves, in any role.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include "compute-node/service/volume_service.h"
#include "frontend/replication/source.h"

namespace sextant::server {

class ChangeSource final : public replication::Source {
 public:
  struct Options {
    std::string database;
    bool makes_misfits_null = false;
    bool has_32_bit_files = false;
    bool is_binlog_mode = false;
  };
  // `service` outlives it.
  ChangeSource(VolumeService* service, Options options)
      : service_(*service), options_(std::move(options)) {}

  VolumeId volume() override;
  bool has_binlog() const override { return !options_.is_binlog_mode && !service_.is_shard(); }
  const std::string& database() const override { return options_.database; }
  bool makes_misfits_null() const override { return options_.makes_misfits_null; }
  absl::StatusOr<replication::Extent> GetExtent() override;
  absl::StatusOr<std::unique_ptr<replication::Feed>> Open(
      replication::FeedRequest request) override;

 private:
  absl::StatusOr<VolumeUse> TakeOpen();
  // The same, unless the volume is raw. It may wait for a page.
  absl::StatusOr<VolumeUse> TakeWithRows();

  VolumeService& service_;
  const Options options_;
  std::atomic<uint64_t> volume_{0};  // the last that was seen
};

}  // namespace sextant::server
