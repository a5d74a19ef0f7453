/* Preloaded into the nodes of the ordeal. A real file system writes only a part of a buffer when it
 * runs out of space or a signal arrives, which no test can time.
 *
 * While the file named by SHORT_WRITES exists, each pwrite() writes a random part, and adds a byte
 * to that file. With ORDEAL_NO_SYNC set, the log is not synced: the ordeal must then fail.
 *
 * A node sees six processors. With two, its ledger has one thread, and no race between threads shows.
 */
#define _GNU_SOURCE
#include <fcntl.h>
#include <sched.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

int sched_getaffinity(pid_t process, size_t size, cpu_set_t *processors) {
    (void)process;
    CPU_ZERO_S(size, processors);
    for (int processor = 0; processor < 6; processor++) {
        CPU_SET_S(processor, size, processors);
    }
    return 0;
}

ssize_t pwrite64(int file, const void *bytes, size_t length, off64_t offset) {
    int counter = length > 1 ? open(getenv("SHORT_WRITES"), O_WRONLY | O_APPEND) : -1;
    if (counter >= 0) {
        length = 1 + random() % (length - 1);
        (void)!write(counter, ".", 1);
        close(counter);
    }
    return syscall(SYS_pwrite64, file, bytes, length, offset);
}

int fdatasync(int file) {
    char thread[16] = "";
    prctl(PR_GET_NAME, thread);
    if (getenv("ORDEAL_NO_SYNC") && !strcmp(thread, "ledger-log")) {
        return 0;
    }
    return syscall(SYS_fdatasync, file);
}
