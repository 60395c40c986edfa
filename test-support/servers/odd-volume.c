/* Preloaded into a server, and into the programs that it starts, so that Node.js itself produces the errors and the figures. */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <sys/statvfs.h>
#include <unistd.h>

/* No file can grow while the file named by QUOTA_SWITCH exists. */
ssize_t pwrite64(int descriptor, const void *bytes, size_t count, off64_t offset) {
  const char *quota = getenv("QUOTA_SWITCH");
  struct stat64 file;
  if (quota && access(quota, F_OK) == 0 && fstat64(descriptor, &file) == 0 && offset + (off64_t)count > file.st_size) {
    errno = EDQUOT;
    return -1;
  }
  return ((typeof(&pwrite64))dlsym(RTLD_NEXT, "pwrite64"))(descriptor, bytes, count, offset);
}

/* With FREE_MIB, every volume has 1 GiB in blocks of 4 KiB and prefers transfers of 1 MiB, as virtiofs does. */
#define AS_VIRTIOFS(call)                                              \
  int call(const char *path, struct call *result) {                    \
    int status = ((typeof(&call))dlsym(RTLD_NEXT, #call))(path, result); \
    if (status != 0 || !getenv("FREE_MIB")) return status;             \
    result->f_bsize = 1 << 20;                                         \
    result->f_frsize = 4096;                                           \
    result->f_blocks = 1024 * 256;                                     \
    result->f_bfree = result->f_bavail = atoi(getenv("FREE_MIB")) * 256; \
    return 0;                                                          \
  }
AS_VIRTIOFS(statfs)
AS_VIRTIOFS(statfs64)
AS_VIRTIOFS(statvfs)
AS_VIRTIOFS(statvfs64)
