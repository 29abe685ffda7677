// The few requests of the FUSE protocol that a loop device makes. See cached_images.h.
#include "fault/cluster/cached_images.h"

#include <fcntl.h>
#include <linux/close_range.h>
#include <linux/fuse.h>
#include <poll.h>
#include <sched.h>
#include <sys/mman.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <future>

#include "common/base/check.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/file/file.h"
#include "common/run/poll.h"

namespace sextant::fault {
namespace {

constexpr uint32_t kMostWriteBytes = 128 << 10;
constexpr uint64_t kFirstImageNode = FUSE_ROOT_ID + 1;
constexpr absl::Duration kWaitForFlush = absl::Milliseconds(300);

template <typename Message>
Message ParseFuse(std::string_view bytes) {
  Message message{};
  std::memcpy(&message, bytes.data(), std::min(bytes.size(), sizeof message));
  return message;
}

template <typename Message>
std::string FuseBytes(const Message& message) {
  return {reinterpret_cast<const char*>(&message), sizeof message};
}

fuse_attr AttributesOf(uint64_t node, uint64_t size) {
  const uint32_t mode = node == FUSE_ROOT_ID ? S_IFDIR | 0700 : S_IFREG | 0600;
  return {.ino = node, .size = size, .mode = mode, .nlink = 1};
}

}  // namespace

absl::StatusOr<std::unique_ptr<CachedImages>> CachedImages::Start(const std::string& folder) {
  std::unique_ptr<CachedImages> images(new CachedImages(folder));
  const auto mounted = std::make_shared<std::promise<absl::Status>>();
  images->thread_ = run::Thread("cached-images", [mounted, self = images.get()] {
    const absl::StatusOr<int> fuse = self->MountOnThisThread();
    mounted->set_value(fuse.status());
    if (fuse.ok()) self->Serve(*fuse);
  });
  RETURN_IF_ERROR(mounted->get_future().get());
  return images;
}

CachedImages::~CachedImages() {
  umount2(folder_.c_str(), MNT_DETACH);
  is_stopping_ = true;
  thread_.join();
  for (const Image& image : images_) munmap(image.bytes.data(), image.bytes.size());
}

// When this process is killed, the kernel unmounts the file systems, which write to their images.
// That would wait for ever unless the connection to FUSE closes independently. So this thread has
// descriptors and a mount namespace of its own.
absl::StatusOr<int> CachedImages::MountOnThisThread() const {
  if (close_range(STDERR_FILENO + 1, ~0U, CLOSE_RANGE_UNSHARE) != 0) {
    return file::Error("unshare", "descriptors", errno);
  }
  const int fuse = open("/dev/fuse", O_RDWR | O_CLOEXEC | O_NONBLOCK);
  if (fuse < 0) return file::Error("open", "/dev/fuse", errno);
  const std::string options = Text("fd=", fuse, ",rootmode=40000,user_id=0,group_id=0,allow_other");
  if (mount("images", folder_.c_str(), "fuse", 0, options.c_str()) != 0 ||
      unshare(CLONE_NEWNS) != 0) {
    return file::Error("mount FUSE at", folder_, errno);
  }
  // If memory is short, this thread must not wait for the writes that it serves.
  prctl(PR_SET_IO_FLUSHER, 1, 0, 0, 0);
  return fuse;
}

void CachedImages::Serve(int fuse) {
  std::string buffer(kMostWriteBytes + FUSE_MIN_READ_BUFFER, '\0');
  while (!is_stopping_) {
    pollfd polled{.fd = fuse, .events = POLLIN};
    poll(&polled, 1, /*timeout=*/50);
    const ssize_t size = read(fuse, buffer.data(), buffer.size());
    if (size < 0 && errno == ENODEV) return;
    if (size < 0) continue;
    const std::string_view request(buffer.data(), static_cast<size_t>(size));
    const auto header = ParseFuse<fuse_in_header>(request);
    const Reply reply = Answer(header.opcode, header.nodeid, request.substr(sizeof header));
    const auto length = static_cast<uint32_t>(sizeof(fuse_out_header) + reply.body.size());
    const std::string bytes =
        FuseBytes(fuse_out_header{length, -reply.error, header.unique}) + reply.body;
    // The kernel refuses the reply to a request that needs none, or that was interrupted.
    [[maybe_unused]] const ssize_t written = write(fuse, bytes.data(), bytes.size());
  }
}

CachedImages::Reply CachedImages::Answer(uint32_t operation, uint64_t node, std::string_view body) {
  const std::lock_guard lock(mutex_);
  Image* const image = node >= kFirstImageNode ? &images_.at(node - kFirstImageNode) : nullptr;
  switch (operation) {
    case FUSE_INIT:
      return {.body = FuseBytes(fuse_init_out{.major = FUSE_KERNEL_VERSION,
                                              .minor = FUSE_KERNEL_MINOR_VERSION,
                                              .flags = FUSE_BIG_WRITES,
                                              .max_write = kMostWriteBytes})};
    case FUSE_LOOKUP: {
      const auto found = std::ranges::find(images_, body.substr(0, body.find('\0')), &Image::name);
      if (found == images_.end()) return {ENOENT};
      const uint64_t id = kFirstImageNode + static_cast<uint64_t>(found - images_.begin());
      return {.body = FuseBytes(
                  fuse_entry_out{.nodeid = id, .attr = AttributesOf(id, found->bytes.size())})};
    }
    case FUSE_GETATTR:
      return {.body = FuseBytes(fuse_attr_out{
                  .attr = AttributesOf(node, image != nullptr ? image->bytes.size() : 0)})};
    case FUSE_STATFS:
      return {.body = FuseBytes(fuse_statfs_out{})};
    default:
      return image != nullptr ? AnswerFor(image, operation, body) : Reply{ENOSYS};
  }
}

CachedImages::Reply CachedImages::AnswerFor(Image* image, uint32_t operation,
                                            std::string_view body) {
  const std::string_view bytes(image->bytes.data(), image->bytes.size());
  switch (operation) {
    case FUSE_OPEN:
      return {.body = FuseBytes(fuse_open_out{.open_flags = FOPEN_DIRECT_IO})};
    case FUSE_READ: {
      const auto read = ParseFuse<fuse_read_in>(body);
      return {.body = std::string(bytes.substr(std::min(read.offset, bytes.size()), read.size))};
    }
    case FUSE_WRITE: {
      const auto write = ParseFuse<fuse_write_in>(body);
      if (image->power == Power::kOff) return {EIO};
      image->cache.Write(write.offset, body.substr(sizeof write));
      return {.body = FuseBytes(fuse_write_out{.size = write.size})};
    }
    case FUSE_FSYNC:
      if (image->power == Power::kOn) {
        image->cache.Flush();
        return {};
      }
      image->power = Power::kOff;
      return {EIO};
    default:
      return {ENOSYS};
  }
}

absl::Status CachedImages::Add(const std::string& name, const std::string& image) {
  ASSIGN_OR_RETURN(const file::File opened, file::File::Open(image, O_RDWR));
  ASSIGN_OR_RETURN(const uint64_t size, opened.Size());
  void* const memory = mmap(nullptr, size, PROT_READ | PROT_WRITE, MAP_SHARED, opened.fd(), 0);
  if (memory == MAP_FAILED) return file::Error("map", image, errno);
  madvise(memory, size, MADV_RANDOM);  // reading ahead would fill memory with the zeros of holes
  const std::span bytes(static_cast<char*>(memory), size);
  const std::lock_guard lock(mutex_);
  images_.push_back({name, bytes, WriteCache(bytes)});
  return absl::OkStatus();
}

CachedImages::Image& CachedImages::ImageNamed(const std::string& name) {
  const auto found = std::ranges::find(images_, name, &Image::name);
  SEXTANT_CHECK(found != images_.end()) << "no image " << name;
  return *found;
}

void CachedImages::CutPower(const std::vector<std::string>& names) {
  const auto set = [&](Power power) {
    const std::lock_guard lock(mutex_);
    for (const std::string& name : names) ImageNamed(name).power = power;
  };
  set(Power::kFailing);
  run::PollUntil(kWaitForFlush, absl::Milliseconds(1), [this] {
    const std::lock_guard lock(mutex_);
    return std::ranges::count(images_, Power::kFailing, &Image::power) == 0;
  });
  set(Power::kOff);
}

void CachedImages::RestorePower(const std::string& name, uint64_t seed) {
  const std::lock_guard lock(mutex_);
  Image& image = ImageNamed(name);
  Prng prng(seed);
  image.cache.LosePower(&prng);
  image.power = Power::kOn;
}

}  // namespace sextant::fault
