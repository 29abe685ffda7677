// For LD_PRELOAD: limits the rate at which a program receives from its sockets.
//
// The file $SLOW_LINKS/PROGRAM holds the bytes per second, as an int64_t that may change at any
// time. 0 stops the link, and a negative rate or a missing file leaves it alone.
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

// A small buffer keeps each pause short, so that the thread still answers pings.
enum { kBufferBytes = 64 << 10, kSegmentBytes = 1460, kMicros = 1000000, kStoppedMicros = 100000 };

static const volatile int64_t* rate;

__attribute__((constructor)) static void MapRate(void) {
  const char* const path = getenv("SLOW_LINKS");
  const int folder = path == NULL ? -1 : open(path, O_RDONLY | O_CLOEXEC);
  if (folder < 0) abort();
  const int file = openat(folder, program_invocation_short_name, O_RDONLY | O_CLOEXEC);
  close(folder);
  if (file < 0) return;
  rate = mmap(NULL, sizeof *rate, PROT_READ, MAP_SHARED, file, 0);
  close(file);
}

// With loopback's huge segments, the sender would queue seconds of data before each ping.
int connect(int fd, const struct sockaddr* address, socklen_t size) {
  const int segment = kSegmentBytes;
  if (rate != NULL) setsockopt(fd, IPPROTO_TCP, TCP_MAXSEG, &segment, sizeof segment);
  return (int)syscall(SYS_connect, fd, address, size);
}

// gRPC reads on while the kernel reports more data, and would serve no other socket for seconds.
// After a read that did not fill its buffer, that data is new, so epoll reports it as well.
static void HideNewData(struct msghdr* message, ssize_t got) {
  for (size_t i = 0; i < message->msg_iovlen; ++i) got -= (ssize_t)message->msg_iov[i].iov_len;
  for (struct cmsghdr* note = CMSG_FIRSTHDR(message); note != NULL && got < 0;
       note = CMSG_NXTHDR(message, note)) {
    if (note->cmsg_level == SOL_TCP && note->cmsg_type == TCP_CM_INQ) *(int*)CMSG_DATA(note) = 0;
  }
}

ssize_t recvmsg(int fd, struct msghdr* message, int flags) {
  const ssize_t got = syscall(SYS_recvmsg, fd, message, flags);
  if (rate == NULL || got <= 0) return got;
  const int buffer = kBufferBytes;
  if (*rate >= 0) setsockopt(fd, SOL_SOCKET, SO_RCVBUF, &buffer, sizeof buffer);
  int64_t now = 0;
  while ((now = *rate) == 0) usleep(kStoppedMicros);
  if (now < 0) return got;
  usleep((useconds_t)(got * kMicros / now));
  HideNewData(message, got);
  return got;
}

ssize_t recv(int fd, void* buffer, size_t size, int flags) {
  struct iovec part = {buffer, size};
  struct msghdr message = {.msg_iov = &part, .msg_iovlen = 1};
  return recvmsg(fd, &message, flags);
}
