// Preloaded into a node. While the file $SLOW_DISK exists, it holds the milliseconds that each write and each sync of a file takes.
#define _GNU_SOURCE
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

static void wait_for_disk(int fd, int is_sync) {
  struct stat status;
  if (fd <= STDERR_FILENO || fstat(fd, &status) != 0 || !S_ISREG(status.st_mode)) return;
  for (long waited = 0;; waited += 50) {
    long ms[2] = {0, 0};
    FILE *file = fopen(getenv("SLOW_DISK"), "r");
    if (file == NULL) return;
    int found = fscanf(file, "%ld %ld", &ms[0], &ms[1]);
    fclose(file);
    if (found != 2 || waited >= ms[is_sync]) return;
    usleep(50000);
  }
}

ssize_t write(int fd, const void *bytes, size_t count) {
  wait_for_disk(fd, 0);
  return syscall(SYS_write, fd, bytes, count);
}

int fdatasync(int fd) {
  wait_for_disk(fd, 1);
  return syscall(SYS_fdatasync, fd);
}

int fsync(int fd) {
  wait_for_disk(fd, 1);
  return syscall(SYS_fsync, fd);
}
