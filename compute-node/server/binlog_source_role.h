// BinlogSourceRole: this node runs the transactions of the traditional path, and is followed.
#pragma once

#include <memory>
#include <mutex>

#include "common/run/periodic_task.h"
#include "compute-node/server/attached_volume.h"
#include "compute-node/server/binlog_peers.h"
#include "compute-node/server/role.h"
#include "compute-node/service/binlog_service.h"

namespace sextant::server {

class BinlogSourceRole final : public Role, private BinlogNode {
 public:
  explicit BinlogSourceRole(const RoleContext& context);

  RoleKind kind() const override { return RoleKind::kBinlogSource; }
  absl::Status Start() override;
  void Stop(const absl::Status& why) override;
  void FillStatus(v1::ComputeStatus* status, uint32_t max_pgs) const override;
  std::vector<prometheus::MetricFamily> Metrics() const override;
  absl::StatusOr<PromotionAnswer> Promotion(bool) override {
    return PromotionAnswer{RoleKind::kBinlogSource};
  }
  std::optional<ComputeNodeAddress> Writer() const override { return context_.host.self(); }

 private:
  // --- BinlogNode
  void FillStatus(v1::BinlogStatus* status) const override;
  binlog::SourceEngine* source() override { return engine_.get(); }
  std::shared_ptr<binlog::LocalData> data() override { return data_; }
  binlog::TxnSeq synced() const override { return engine_->status().synced; }
  absl::Status Pledge(const binlog::Pledge& asked) override;

  // Steps down when another node is the source of a higher tenure.
  absl::Duration Watch();
  std::string WhyNotToLead() const;  // empty: it may
  void StepDown(const std::string& why);

  const RoleContext context_;
  const BinlogPeers peers_;
  std::shared_ptr<binlog::LocalData> data_;
  std::unique_ptr<binlog::SourceEngine> engine_;
  AttachedVolume attached_{context_};

  std::mutex pledge_mutex_;
  run::PeriodicTask watch_;
};

}  // namespace sextant::server
