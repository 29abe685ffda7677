// For LD_PRELOAD: makes a small disk look like a user's quota on a large one.
// The size of the file that NEIGHBOUR_FILE names counts against the large disk, and not the quota.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/syscall.h>
#include <unistd.h>

static ssize_t AsQuota(long result) {
  if (result < 0 && errno == ENOSPC) errno = EDQUOT;
  return result;
}

ssize_t write(int fd, const void* from, size_t bytes) {
  return AsQuota(syscall(SYS_write, fd, from, bytes));
}

ssize_t pwrite(int fd, const void* from, size_t bytes, off_t at) {
  return AsQuota(syscall(SYS_pwrite64, fd, from, bytes, at));
}

ssize_t pwrite64(int fd, const void* from, size_t bytes, off64_t at) {
  return pwrite(fd, from, bytes, at);
}

int statvfs(const char* path, struct statvfs* info) {
  int (*const real)(const char*, struct statvfs*) = dlsym(RTLD_NEXT, "statvfs");
  if (real(path, info) != 0) return -1;
  const char* const neighbour = getenv("NEIGHBOUR_FILE");
  struct stat taken = {0};
  if (neighbour != NULL) stat(neighbour, &taken);
  const fsblkcnt_t more = ((100ull << 30) - taken.st_size) / info->f_frsize;
  info->f_blocks += (100ull << 30) / info->f_frsize;
  info->f_bfree += more;
  info->f_bavail += more;
  return 0;
}
