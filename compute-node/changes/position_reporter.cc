// See position_reporter.h.
#include "compute-node/changes/position_reporter.h"

#include <grpcpp/grpcpp.h>

#include <chrono>
#include <optional>

#include "common/rpc/node_connection.h"
#include "common/rpc/unlimited_channel.h"
#include "common/run/clock.h"
#include "compute-node/service/consumer_keeper.h"
#include "compute-node/volume/reader_volume.h"

namespace sextant::server {

void PositionReporter::Note(const replication::Progress& progress) {
  is_due_ |= progress.sent.value() != report_.sent_lsn();
  report_.set_unconfirmed_lsn(progress.unconfirmed.value());
  report_.set_file_lsn(progress.file.value());
  report_.set_sent_lsn(progress.sent.value());
  if (run::Now() < next_at_) return;
  is_due_ |= epoch_ != backend_.volume.epoch();
  epoch_ = backend_.volume.epoch();
  Flush();
}

void PositionReporter::Flush() {
  if (is_due_ && backend_.keeper != nullptr) backend_.keeper->Report(report_);
  is_due_ = is_due_ && backend_.reader != nullptr && !SendToWriter();
  next_at_ = run::Now() + absl::Seconds(1);
}

bool PositionReporter::SendToWriter() {
  const std::optional<compute::ComputeNodeName> writer = backend_.reader->writer();
  if (!writer.has_value()) return false;
  if (writer->address != address_) {
    address_ = writer->address;
    writer_ = v1::VolumeService::NewStub(rpc::ChannelToNode(address_, rpc::DialUnlimited));
  }
  grpc::ClientContext context;
  context.set_deadline(std::chrono::system_clock::now() + std::chrono::seconds(2));
  v1::ReportConsumerResponse response;
  return writer_->ReportConsumer(&context, report_, &response).ok();
}

}  // namespace sextant::server
