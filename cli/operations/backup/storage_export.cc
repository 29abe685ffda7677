// See storage_export.h.
#include "cli/operations/backup/storage_export.h"

#include <grpcpp/channel.h>
#include <grpcpp/grpcpp.h>

#include <map>
#include <utility>

#include "absl/time/clock.h"
#include "backup/archive/setting.h"
#include "backup/files/foreign_pages.h"
#include "backup/files/sparse_file.h"
#include "backup/files/volume_export.h"
#include "client/admin/status_client.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/rpc/status.h"
#include "common/rpc/storage_wire.h"
#include "sextant/v1/storage.grpc.pb.h"
#include "status/progress_meter.h"

namespace sextant::cli {
namespace {

class GrpcStorageReader final : public compute::StorageReader {
 public:
  explicit GrpcStorageReader(const StoredVolume& stored)
      : volume_(stored.volume), addresses_(stored.addresses) {}

  compute::NodeAnswers GetStatuses() override {
    compute::NodeAnswers answers;
    const auto replies = admin::AskStorageNodesOf(volume_, addresses_, kStatusDeadline, &poller_);
    for (size_t i = 0; i < replies.size(); ++i) {
      absl::StatusOr<protocol::NodeStatus> status =
          replies[i].ok() ? rpc::FromProto(*replies[i]) : replies[i].status();
      if (!status.ok()) {
        last_error_ = status.status();
        continue;
      }
      address_of_[replies[i]->node()] = addresses_[i];
      answers[replies[i]->node()] = *std::move(status);
    }
    return answers;
  }

  absl::StatusOr<protocol::ReadLogReply> ReadLog(const std::string& node,
                                                 const protocol::ReadLogRequest& request) override {
    v1::ReadLogResponse response;
    RETURN_IF_ERROR(Call<v1::ReadLogRequest>(node, &Stub::ReadLog, request, &response));
    return rpc::FromProto(response, request.segment);
  }

  absl::StatusOr<protocol::ReadPagesReply> ReadPages(
      const std::string& node, const protocol::ReadPagesRequest& request) override {
    v1::ReadPagesResponse response;
    RETURN_IF_ERROR(Call<v1::ReadPagesRequest>(node, &Stub::ReadPages, request, &response));
    return rpc::FromProto(response, request);
  }

  absl::StatusOr<protocol::CopyPagesReply> CopyPages(
      const std::string& node, const protocol::CopyPagesRequest& request) override {
    v1::CopyPagesResponse response;
    RETURN_IF_ERROR(Call<v1::CopyPagesRequest>(node, &Stub::CopyPages, request, &response));
    return rpc::FromProto(response);
  }

  // Why no node has answered, such as a missing certificate; OK if one has.
  absl::Status CheckReached() const { return address_of_.empty() ? last_error_ : absl::OkStatus(); }

 private:
  using Stub = v1::StorageService::Stub;
  static constexpr absl::Duration kStatusDeadline = absl::Seconds(3);
  static constexpr absl::Duration kReadDeadline = absl::Seconds(30);

  template <typename Message, typename Method, typename Request, typename Response>
  absl::Status Call(const std::string& node, Method method, const Request& request,
                    Response* response) {
    Stub stub(poller_.ChannelTo(address_of_.at(node)));
    grpc::ClientContext context;
    context.set_deadline(absl::ToChronoTime(absl::Now() + kReadDeadline));
    Message message;
    rpc::ToProto(request, &message);
    return rpc::FromGrpc((stub.*method)(&context, message, response), node);
  }

  const VolumeId volume_;
  const std::vector<std::string> addresses_;
  rpc::StatusPoller poller_;
  std::map<std::string, std::string> address_of_;  // by node
  absl::Status last_error_;
};

absl::Status ScanEveryPage(compute::StoredVolume* volume, const backup::TakePage& take) {
  for (PageNo next(0); next.value() < volume->geometry().PageCount();) {
    ASSIGN_OR_RETURN(std::vector<page::PageImage> pages,
                     volume->ReadPages(next, rpc::kMaxPagesPerRead));
    for (page::PageImage& page : pages) {
      page.bytes.resize(volume->geometry().page_bytes);  // a page that was never written
      if (!take(next.value(), page.bytes)) return absl::OkStatus();
      next = next.Next();
    }
  }
  return absl::OkStatus();
}

// The pages that a branch still inherits read as zeros on its own storage. The copy ends by
// writing the page of the setting (compute-node/pages/inherited_pages.h).
absl::Status CheckCopyHasEnded(compute::StoredVolume* volume) {
  if (const PageNo mark = backup::SettingPage(volume->geometry().page_bytes);
      volume->geometry().Contains(mark)) {
    ASSIGN_OR_RETURN(const std::vector<page::PageImage> pages, volume->ReadPages(mark, 1));
    if (pages[0].lsn != Lsn()) return absl::OkStatus();
  }
  return absl::FailedPreconditionError(
      "the copy of this branch has not finished, so its storage has only a part of the data: "
      "export it while it and its parent have a writer. `sextant branch list` shows its progress");
}

absl::StatusOr<Lsn> ScanStorage(GrpcStorageReader* storage, bool is_branch,
                                std::optional<Lsn> accepted, const backup::TakePage& take) {
  absl::StatusOr<compute::StoredVolume> volume =
      accepted ? compute::StoredVolume::OpenLastResort(storage)
               : compute::StoredVolume::Open(storage);
  RETURN_IF_ERROR(storage->CheckReached());
  RETURN_IF_ERROR(volume.status());
  if (accepted && volume->vdl() < *accepted) {
    return absl::UnavailableError(
        Text("the copies that answer now end at LSN ", volume->vdl(), ": repeat the command"));
  }
  if (is_branch) RETURN_IF_ERROR(CheckCopyHasEnded(&*volume));
  ASSIGN_OR_RETURN(std::vector<page::PageImage> first, volume->ReadPages(PageNo(0), 1));
  first[0].bytes.resize(volume->geometry().page_bytes);
  const uint64_t page_count = volume->geometry().PageCount();
  const auto read = [&volume](PageNo from) { return volume->ReadWritten(from); };
  RETURN_IF_ERROR(backup::CheckOnlyDatabase(first[0], page_count, read));
  RETURN_IF_ERROR(backup::IsCopiedSparsely(first[0].bytes)
                      ? backup::ScanUsedPages(page_count, read, take)
                      : ScanEveryPage(&*volume, take));
  RETURN_IF_ERROR(volume->Confirm());
  return volume->vdl();
}

}  // namespace

absl::StatusOr<VolumeId> IdOfStored(const StoredVolume& stored) {
  GrpcStorageReader storage(stored);
  for (const auto& [node, status] : storage.GetStatuses()) {
    if (!status.segments.empty()) return status.segments.front().segment.volume;
  }
  RETURN_IF_ERROR(storage.CheckReached());
  return absl::UnavailableError("no storage node that answers has the volume");
}

absl::StatusOr<std::optional<LastResort>> FindLastResort(const StoredVolume& stored) {
  GrpcStorageReader storage(stored);
  const absl::StatusOr<compute::StoredVolume> volume =
      compute::StoredVolume::OpenLastResort(&storage);
  RETURN_IF_ERROR(storage.CheckReached());
  RETURN_IF_ERROR(volume.status());
  const std::optional<compute::PossibleLoss>& loss = volume->loss();
  if (!loss) return std::nullopt;
  return LastResort{volume->vdl(), *loss};
}

backup::PageSource PagesOfStorage(const StoredVolume& stored, std::optional<Lsn> accepted,
                                  const std::function<void()>& progressed) {
  return [stored, accepted, progressed](const backup::TakePage& take) {
    GrpcStorageReader storage(stored);
    return ScanStorage(&storage, stored.is_branch, accepted,
                       [&](uint64_t number, std::string_view page) {
                         progressed();
                         return take(number, page);
                       });
  };
}

absl::StatusOr<backup::CopiedDatabase> ExportFromStorage(const StoredVolume& stored,
                                                         const std::string& path,
                                                         file::Existing existing) {
  ProgressMeter meter(0);
  return backup::ExportPages(PagesOfStorage(stored, std::nullopt, [] {}), path, existing,
                             meter.ForBytes());
}

}  // namespace sextant::cli
