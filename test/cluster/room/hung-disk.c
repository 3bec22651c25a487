// Loaded into a node with LD_PRELOAD. While the file that HUNG_WHILE names exists, none of the node's syncs returns.
// A frozen file system would do the same, but then not even SIGKILL could end the node.
#include <stdlib.h>
#include <sys/syscall.h>
#include <unistd.h>

static const useconds_t POLL_MICROSECONDS = 50000;

static int sync_later(long call, int descriptor) {
  const char *mark = getenv("HUNG_WHILE");
  while (mark != NULL && access(mark, F_OK) == 0) usleep(POLL_MICROSECONDS);
  return syscall(call, descriptor);
}

int fsync(int descriptor) { return sync_later(SYS_fsync, descriptor); }

int fdatasync(int descriptor) { return sync_later(SYS_fdatasync, descriptor); }
