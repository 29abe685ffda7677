// See quota_env.h.
#include "storage-node/store/quota_env.h"

#include <cerrno>
#include <cstring>

#include "absl/strings/match.h"
#include "common/file/quota.h"
#include "rocksdb/file_system.h"

namespace sextant::storage {
namespace {

using rocksdb::IODebugContext;
using rocksdb::IOOptions;
using rocksdb::IOStatus;
using rocksdb::Slice;

// RocksDB has no code for a quota.
template <typename Write>
IOStatus RepeatAtQuota(const Write& write) {
  for (int refusals = 0;;) {
    IOStatus status = write();
    if (status.ok() || !absl::StrContains(status.ToString(), std::strerror(EDQUOT)) ||
        !file::AwaitQuota(&refusals))
      return status;
  }
}

// A refused append may have written a part, so each one names its offset.
struct QuotaFile final : rocksdb::FSWritableFileOwnerWrapper {
  using FSWritableFileOwnerWrapper::FSWritableFileOwnerWrapper;

  IOStatus Append(const Slice& data, const IOOptions& how, IODebugContext* debug) override {
    const uint64_t end = GetFileSize(how, debug);
    return RepeatAtQuota([&] { return PositionedAppend(data, end, how, debug); });
  }
  IOStatus Append(const Slice& data, const IOOptions& how,
                  const rocksdb::DataVerificationInfo& /*checksum*/,
                  IODebugContext* debug) override {
    return Append(data, how, debug);
  }
};

// Btrfs and ZFS need space even to overwrite a block.
struct QuotaRandomFile final : rocksdb::FSRandomRWFileOwnerWrapper {
  using FSRandomRWFileOwnerWrapper::FSRandomRWFileOwnerWrapper;

  IOStatus Write(uint64_t at, const Slice& data, const IOOptions& how,
                 IODebugContext* debug) override {
    return RepeatAtQuota([&] { return target()->Write(at, data, how, debug); });
  }
};

struct QuotaFileSystem final : rocksdb::FileSystemWrapper {
  QuotaFileSystem() : FileSystemWrapper(FileSystem::Default()) {}

  const char* Name() const override { return "QuotaFileSystem"; }
  IOStatus NewWritableFile(const std::string& path, const rocksdb::FileOptions& how,
                           std::unique_ptr<rocksdb::FSWritableFile>* file,
                           IODebugContext* debug) override {
    IOStatus status =
        RepeatAtQuota([&] { return target()->NewWritableFile(path, how, file, debug); });
    if (status.ok()) *file = std::make_unique<QuotaFile>(std::move(*file));
    return status;
  }
  IOStatus NewRandomRWFile(const std::string& path, const rocksdb::FileOptions& how,
                           std::unique_ptr<rocksdb::FSRandomRWFile>* file,
                           IODebugContext* debug) override {
    IOStatus status = target()->NewRandomRWFile(path, how, file, debug);
    if (status.ok()) *file = std::make_unique<QuotaRandomFile>(std::move(*file));
    return status;
  }
  IOStatus RenameFile(const std::string& from, const std::string& to, const IOOptions& how,
                      IODebugContext* debug) override {
    return RepeatAtQuota([&] { return target()->RenameFile(from, to, how, debug); });
  }
};

}  // namespace

rocksdb::Env* QuotaEnv() {
  static rocksdb::Env* const kEnv =
      rocksdb::NewCompositeEnv(std::make_shared<QuotaFileSystem>()).release();
  return kEnv;
}

}  // namespace sextant::storage
