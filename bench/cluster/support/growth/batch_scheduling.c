// Gives the threads whose IDs are the arguments the policy SCHED_BATCH and a slice of 100 ms. Their new threads inherit both.
// The chrt of Debian 12 cannot set the slice.
#include <errno.h>
#include <linux/sched.h>
#include <linux/sched/types.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <unistd.h>

static const unsigned long long slice_ns = 100000000;

int main(int count, char **words) {
  for (int i = 1; i < count; i++) {
    int thread = atoi(words[i]);
    struct sched_attr attributes = {
        .size = sizeof attributes,
        .sched_policy = SCHED_BATCH,
        .sched_nice = getpriority(PRIO_PROCESS, thread),
        .sched_runtime = slice_ns,
    };
    if (syscall(SYS_sched_setattr, thread, &attributes, 0) != 0 ||
        syscall(SYS_sched_getattr, thread, &attributes, sizeof attributes, 0) != 0) {
      // The thread has ended.
      if (errno == ESRCH) continue;
      perror("Failed to set the scheduling policy");
      return 1;
    }
    if (attributes.sched_runtime != slice_ns) {
      fputs("The kernel ignores the slice of a thread; this benchmark needs Linux 6.12 or later\n", stderr);
      return 1;
    }
  }
  return 0;
}
