// Shared storage can hang, and the watchdog must not. A separate process therefore reads the epoch file.

#define _GNU_SOURCE
#include "epoch.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

enum { BLOCK = 4096, POLL_MICROSECONDS = 50000 };

static char epoch_path[256];
static long long own_epoch;
static pid_t reader;
static bool started; // at most once per pause, so that a failing reader cannot make the watchdog spin

bool set_epoch_file(const char *path, long long epoch) {
    if (strlen(path) >= sizeof epoch_path) return false;
    strcpy(epoch_path, path);
    own_epoch = epoch;
    return true;
}

// Returns -1 on any error. The file is opened each time, which makes NFS revalidate it.
static long long read_epoch(int flags) {
    static _Alignas(BLOCK) char text[BLOCK + 1];
    int file = open(epoch_path, O_RDONLY | O_NONBLOCK | O_NOCTTY | flags);
    if (file < 0) return -1;
    struct stat info;
    ssize_t length = fstat(file, &info) == 0 && S_ISREG(info.st_mode) ? read(file, text, BLOCK) : -1;
    close(file);
    if (length <= 0) return -1;
    text[length] = 0;
    char *end;
    errno = 0;
    long long epoch = strtoll(text, &end, 10);
    return !errno && *end == '\n' ? epoch : -1;
}

static void exit_when_superseded(pid_t watchdog) {
    close_range(0, ~0U, 0); // the watchdog's sockets and pipes must close when it exits
    prctl(PR_SET_NAME, "belay-epoch");
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    while (getppid() == watchdog) {
        long long epoch = read_epoch(O_DIRECT);
        if (epoch < 0) epoch = read_epoch(0); // some file systems have no direct I/O
        if (epoch > own_epoch) _exit(0);
        usleep(POLL_MICROSECONDS);
    }
    _exit(1);
}

bool is_superseded(bool watch) {
    int status;
    if (reader > 0 && waitpid(reader, &status, WNOHANG) == reader) {
        reader = 0;
        if (watch && status == 0) return true;
    }
    if (!watch) {
        if (reader > 0) kill(reader, SIGKILL);
        started = false;
    } else if (!started && reader <= 0) {
        pid_t watchdog = getpid();
        started = true;
        reader = fork();
        if (reader == 0) exit_when_superseded(watchdog);
    }
    return false;
}
