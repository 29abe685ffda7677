// VolumeService over gRPC: the log service itself, for engines other than SQLite.
//
// Thin: appends go through volume/mtr_appender.h, reads and tails through volume/writer_volume.h.
// On a reader (volume/reader_volume.h) pages are read as of what it shows; appends and tails are
// refused with FAILED_PRECONDITION, which names the writer. All of it on the callback API; a tail
// and a scan alone have a thread, because they read from segments piece by piece.
#pragma once

#include <functional>
#include <string>
#include <utility>

#include "absl/time/time.h"
#include "compute-node/service/admission.h"
#include "compute-node/service/consumers.h"
#include "compute-node/service/volume_backend.h"
#include "sextant/v1/volume.grpc.pb.h"

namespace sextant::server {

class VolumeService final : public v1::VolumeService::CallbackService {
 public:
  // `authenticator`: null: everybody may do everything. Calls for another node than `node` are
  // refused.
  explicit VolumeService(auth::Authenticator* authenticator = nullptr, std::string node = "");

  // `backend` lives until AwaitUnused has returned. Until Attach, and after Detach, every call is
  // refused.
  void Attach(VolumeBackend* backend);
  // Replaces the reason that is given while there is no backend.
  void Explain(const absl::Status& why) { backend_.Explain(why); }
  // Refuses new calls with `why`; ends tails and pipelines with it, the latter when what they took
  // is answered. Other calls end when the volume answers them.
  void Detach(VolumeBackend* backend, const absl::Status& why);
  // Before the first call. `is_shard`: whether the volume is one of several shards.
  void SetShardCheck(std::function<bool()> is_shard) { is_shard_ = std::move(is_shard); }
  bool is_shard() const { return is_shard_ != nullptr && is_shard_(); }
  // Before the first call. `list` adds the compute nodes of the database's shards to a response.
  using ListShards = std::function<void(v1::GetVolumeResponse*)>;
  void SetShardList(ListShards list) { list_shards_ = std::move(list); }
  // Before Attach. As VolumeBackend::await_users.
  void SetUsersWait(std::function<absl::Status()> wait) { await_users_ = std::move(wait); }
  // Before the first call. The node is a read-only reader.
  void ServeReadOnlyLogins() { reader_target_ = auth::Target::kReadOnly; }
  // Ends the streams of users who are no longer let in.
  void EndRevoked();
  // Waits until all have ended; streams whose clients take no answers are cut after `patience`.
  void AwaitUnused(VolumeBackend* backend, absl::Duration patience);

  // For streams of another protocol, which add themselves to the backend's calls.
  absl::StatusOr<VolumeUse> TakeBackend() { return backend_.Take(); }
  // For a caller with the permission `in_raw` if the volume is raw, and else only for one that may
  // use the log, which has the users' hashes. `login`: who that is.
  absl::StatusOr<VolumeUse> Take(const grpc::ServerContextBase& context, auth::Permission in_raw,
                                 auth::Login* login);
  // For what a reader does not do: it names the writer.
  absl::StatusOr<VolumeUse> TakeOfWriter(const grpc::ServerContextBase& context,
                                         auth::Permission in_raw, auth::Login* login);
  // The same for another compute node.
  absl::StatusOr<VolumeUse> TakeForNode(const grpc::ServerContextBase& context, auth::Login* login);
  // For AppendChannel: lets in whom AppendStream would. `login`: who that is.
  absl::StatusOr<VolumeUse> AdmitAppends(const Proof& proof, const Expectation& expected,
                                         auth::Login* login);
  // Before the first call. AppendStream then tells its clients of that channel.
  void AnnounceAppendChannel() { has_append_channel_ = true; }
  const std::string& node() const { return node_; }
  Consumers& consumers() { return consumers_; }
  const Consumers& consumers() const { return consumers_; }

  grpc::ServerUnaryReactor* GetVolume(grpc::CallbackServerContext* context,
                                      const v1::GetVolumeRequest* request,
                                      v1::GetVolumeResponse* response) override;
  grpc::ServerUnaryReactor* Append(grpc::CallbackServerContext* context,
                                   const v1::AppendMtrRequest* request,
                                   v1::AppendMtrResponse* response) override;
  grpc::ServerBidiReactor<v1::AppendMtrBatch, v1::AppendMtrAnswers>* AppendStream(
      grpc::CallbackServerContext* context) override;
  grpc::ServerUnaryReactor* ReadPage(grpc::CallbackServerContext* context,
                                     const v1::ReadPageRequest* request,
                                     v1::ReadPageResponse* response) override;
  grpc::ServerWriteReactor<v1::TailResponse>* Tail(grpc::CallbackServerContext* context,
                                                   const v1::TailRequest* request) override;
  grpc::ServerWriteReactor<v1::ScanResponse>* Scan(grpc::CallbackServerContext* context,
                                                   const v1::ScanRequest* request) override;
  grpc::ServerWriteReactor<v1::ScanWrittenResponse>* ScanWritten(
      grpc::CallbackServerContext* context, const v1::ScanWrittenRequest* request) override;
  grpc::ServerWriteReactor<v1::HoldResponse>* Hold(grpc::CallbackServerContext* context,
                                                   const v1::HoldRequest* request) override;
  grpc::ServerUnaryReactor* ReportConsumer(grpc::CallbackServerContext* context,
                                           const v1::ReportConsumerRequest* request,
                                           v1::ReportConsumerResponse* response) override;
  grpc::ServerWriteReactor<v1::ReadForBranchResponse>* ReadForBranch(
      grpc::CallbackServerContext* context, const v1::ReadForBranchRequest* request) override;

 private:
  // Unless the call expects another node or role.
  absl::StatusOr<VolumeUse> TakeAsExpected(const Expectation& expected, const auth::Login& login);
  // Lets a user who may not use the log go on only if the volume is raw.
  absl::Status CheckUsable(const auth::Login& login);

  auth::Authenticator* const authenticator_;
  const std::string node_;
  auth::Target reader_target_ = auth::Target::kReplica;
  std::function<bool()> is_shard_;
  ListShards list_shards_;
  std::function<absl::Status()> await_users_ = absl::OkStatus;
  bool has_append_channel_ = false;
  Attachment<VolumeBackend> backend_;
  Consumers consumers_;
};

}  // namespace sextant::server
