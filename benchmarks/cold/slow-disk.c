// Preloaded into a server, this library imitates a disk behind a page cache that is too small. While the file $SLOW_DISK_SWITCH exists,
// each positioned read of a file in a directory "state" first sleeps for READ_US. Reads of different threads overlap, as on an SSD.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/uio.h>
#include <unistd.h>

static const char *switch_file;
static ssize_t (*next_pread)(int, void *, size_t, off64_t);
static ssize_t (*next_preadv)(int, const struct iovec *, int, off64_t);

__attribute__((constructor)) static void start(void) {
  switch_file = getenv("SLOW_DISK_SWITCH");
  next_pread = dlsym(RTLD_NEXT, "pread64");
  next_preadv = dlsym(RTLD_NEXT, "preadv64");
}

static void wait_for_disk(int descriptor) {
  if (switch_file == NULL || access(switch_file, F_OK) != 0) return;
  char link[64], target[PATH_MAX];
  snprintf(link, sizeof link, "/proc/self/fd/%d", descriptor);
  ssize_t length = readlink(link, target, sizeof target);
  if (length > 0 && memmem(target, length, "/state/", strlen("/state/")) != NULL) usleep(READ_US);
}

ssize_t pread64(int descriptor, void *buffer, size_t bytes, off64_t position) {
  wait_for_disk(descriptor);
  return next_pread(descriptor, buffer, bytes, position);
}

ssize_t preadv64(int descriptor, const struct iovec *buffers, int count, off64_t position) {
  wait_for_disk(descriptor);
  return next_preadv(descriptor, buffers, count, position);
}

ssize_t pread(int descriptor, void *buffer, size_t bytes, off_t position) {
  return pread64(descriptor, buffer, bytes, position);
}

ssize_t preadv(int descriptor, const struct iovec *buffers, int count, off_t position) {
  return preadv64(descriptor, buffers, count, position);
}
