// The library that LD_PRELOAD loads into servers, to make one of them fail halfway.
//
// It replaces a few functions of the C library, so it needs no privileges and also works with the
// servers of earlier releases. preloaded_faults.h and links.h control it. Other programs are not
// affected.
#include <dlfcn.h>
#include <fcntl.h>
#include <linux/futex.h>
#include <netinet/in.h>
#include <pthread.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <climits>
#include <cstdarg>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <ctime>

#include "fault/cluster/preload_control.h"

namespace sextant::fault {
namespace {

// Other libraries may call this one before its constructor has run.
PreloadControl no_faults;
PreloadControl* control = &no_faults;

// The function of the C library that `Replacement` hides.
template <auto Replacement>
auto Original(const char* name) {
  static std::atomic<void*> found;
  if (found == nullptr) found = dlsym(RTLD_NEXT, name);
  return reinterpret_cast<decltype(Replacement)>(found.load());
}

void WaitWhile(const std::atomic<bool>& is_set) {
  if (!is_set) return;
  const int error = errno;
  constexpr timespec kPause{.tv_sec = 0, .tv_nsec = 10'000'000};
  // The wait may outlast one fault and go on with the next, which must see hits too.
  for (; is_set; nanosleep(&kPause, nullptr)) ++control->hits;
  errno = error;
}

bool WasSilenced(int fd) {
  const auto begin = control->sockets.begin(), end = begin + control->socket_count;
  struct stat socket {};
  return begin != end && fstat(fd, &socket) == 0 && std::find(begin, end, socket.st_ino) != end;
}

// In the kernel, a wait for a wall time follows every step of the clock. Here it is cut into short
// waits, between which the caller wakes spuriously. `wait` takes a time of the machine's clock, and
// returns an error number.
template <typename Wait>
int WaitForWallTime(timespec deadline, const Wait& wait) {
  const int64_t offset = control->clock_offset_s;
  timespec now{};
  Original<clock_gettime>("clock_gettime")(CLOCK_REALTIME, &now);
  const bool is_far = deadline.tv_sec > now.tv_sec + offset + 1;
  deadline.tv_sec = is_far ? now.tv_sec + 1 : std::max<int64_t>(deadline.tv_sec - offset, 0);
  const int error = wait(deadline);
  return error == ETIMEDOUT && (is_far || offset != control->clock_offset_s) ? 0 : error;
}

// Replaces an IPv4 address by the one that the harness at `name` gives for it. gRPC maps such
// addresses to IPv6, where the port is at the same place. Returns false if there is no answer.
bool Redirect(const char* name, sockaddr_in6* address) {
  const bool is_ipv4 = address->sin6_family == AF_INET;
  if (!is_ipv4 && !IN6_IS_ADDR_V4MAPPED(&address->sin6_addr)) return true;
  void* const host = is_ipv4 ? &address->sin6_flowinfo : &address->sin6_addr.s6_addr32[3];
  sockaddr_in to{};
  to.sin_port = address->sin6_port;
  std::memcpy(&to.sin_addr, host, sizeof to.sin_addr);
  const sockaddr_un harness = RedirectAddress(name);
  const int fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0);
  const bool is_answered =
      connect(fd, reinterpret_cast<const sockaddr*>(&harness), sizeof harness) == 0 &&
      send(fd, &to, sizeof to, MSG_NOSIGNAL) == sizeof to &&
      TEMP_FAILURE_RETRY(read(fd, &to, sizeof to)) == sizeof to;
  close(fd);
  address->sin6_port = to.sin_port;
  std::memcpy(host, &to.sin_addr, sizeof to.sin_addr);
  return is_answered;
}

bool IsTcp(int fd) {
  int protocol = 0;
  socklen_t size = sizeof protocol;
  return getsockopt(fd, SOL_SOCKET, SO_PROTOCOL, &protocol, &size) == 0 && protocol == IPPROTO_TCP;
}

// The harness reports a server that has not made its file.
__attribute__((constructor)) void MapControl() {
  const char* const folder = std::getenv(kPreloadFolderVariable);
  if (folder == nullptr || std::strstr(program_invocation_short_name, "-node") == nullptr) return;
  char path[PATH_MAX];
  std::snprintf(path, sizeof path, "%s/%d", folder, getpid());
  const int fd = open(path, O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
  if (fd < 0) return;
  void* const memory = mmap(nullptr, sizeof *control, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
  if (memory != MAP_FAILED && ftruncate(fd, sizeof *control) == 0) {
    control = static_cast<PreloadControl*>(memory);
    std::signal(StopThreadSignal(), [](int) { WaitWhile(control->is_thread_stopped); });
  }
  close(fd);
}

}  // namespace
}  // namespace sextant::fault

using sextant::fault::control;
using sextant::fault::IsTcp;
using sextant::fault::Original;
using sextant::fault::Redirect;
using sextant::fault::WaitForWallTime;
using sextant::fault::WaitWhile;
using sextant::fault::WasSilenced;

extern "C" {

int fsync(int fd) {
  WaitWhile(control->is_disk_hung);
  return Original<fsync>("fsync")(fd);
}

int fdatasync(int fd) {
  WaitWhile(control->is_disk_hung);
  return Original<fdatasync>("fdatasync")(fd);
}

// The journal syncs by writing to a file that is opened with O_DSYNC.
ssize_t pwrite(int fd, const void* bytes, size_t size, off_t offset) {
  WaitWhile(control->is_disk_hung);
  return Original<pwrite>("pwrite")(fd, bytes, size, offset);
}

// Channels read with this call. gRPC uses recvmsg, so its connections go on working.
ssize_t recv(int fd, void* bytes, size_t size, int flags) {
  const auto receive = Original<recv>("recv");
  if ((flags & MSG_PEEK) != 0 || !WasSilenced(fd)) return receive(fd, bytes, size, flags);
  while (control->is_silent) {
    const ssize_t lost = receive(fd, bytes, size, flags);
    if (lost <= 0) return lost;
    ++control->hits;
  }
  errno = ECONNRESET;
  return -1;
}

int connect(int fd, const sockaddr* to, socklen_t size) {
  const auto dial = Original<connect>("connect");
  const char* const harness = std::getenv(sextant::fault::kRedirectVariable);
  sockaddr_in6 instead{};
  if (harness == nullptr || size > sizeof instead || !IsTcp(fd)) return dial(fd, to, size);
  std::memcpy(&instead, to, size);
  if (Redirect(harness, &instead)) return dial(fd, reinterpret_cast<sockaddr*>(&instead), size);
  errno = ENETUNREACH;
  return -1;
}

int clock_gettime(clockid_t clock, timespec* now) noexcept {
  const int result = Original<clock_gettime>("clock_gettime")(clock, now);
  const bool is_wall_clock = clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE;
  if (result == 0 && is_wall_clock) now->tv_sec += control->clock_offset_s;
  return result;
}

int gettimeofday(timeval* now, void* zone) noexcept {
  const int result = Original<gettimeofday>("gettimeofday")(now, zone);
  now->tv_sec += control->clock_offset_s;
  return result;
}

time_t time(time_t* copy) noexcept {
  const time_t now = Original<time>("time")(nullptr) + control->clock_offset_s;
  if (copy != nullptr) *copy = now;
  return now;
}

int pthread_cond_timedwait(pthread_cond_t* condition, pthread_mutex_t* mutex,
                           const timespec* deadline) {
  // The condition does not tell its clock, but no machine has been up for 30 years.
  constexpr time_t kLeastWallTime = 1'000'000'000;
  if (deadline->tv_sec < kLeastWallTime) {
    return pthread_cond_clockwait(condition, mutex, CLOCK_MONOTONIC, deadline);
  }
  return WaitForWallTime(*deadline, [&](const timespec& until) {
    return pthread_cond_clockwait(condition, mutex, CLOCK_REALTIME, &until);
  });
}

// Abseil, and with it gRPC, waits on a futex through this function.
long syscall(long number, ...) noexcept {
  std::array<long, 6> words{};
  va_list list;
  va_start(list, number);
  for (long& word : words) word = va_arg(list, long);
  va_end(list);
  const auto call = [&](auto fourth) {
    return Original<syscall>("syscall")(number, words[0], words[1], words[2], fourth, words[4],
                                        words[5]);
  };
  if (number != SYS_futex || (words[1] & FUTEX_CLOCK_REALTIME) == 0 || words[3] == 0) {
    return call(words[3]);
  }
  const int error =
      WaitForWallTime(*reinterpret_cast<const timespec*>(words[3]),
                      [&](const timespec& until) { return call(&until) == 0 ? 0 : errno; });
  return error == 0 ? 0 : -1;
}

}  // extern "C"
