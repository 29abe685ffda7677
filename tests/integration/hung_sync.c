// For LD_PRELOAD: the sync of a nameless file never returns, as on a hung disk.
#define _GNU_SOURCE
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

int fdatasync(int fd) {
  struct stat info;
  while (fstat(fd, &info) == 0 && info.st_nlink == 0) pause();
  return (int)syscall(SYS_fdatasync, fd);
}
