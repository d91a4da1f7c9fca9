#define _GNU_SOURCE
#include "threads.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

// A thread that has exited is reported as stopped.
static char thread_state(int threads, const char *id) {
    char path[300], text[128] = "";
    snprintf(path, sizeof path, "%s/stat", id);
    int file = openat(threads, path, O_RDONLY | O_CLOEXEC);
    if (file < 0) return errno == ENOENT ? 'T' : '?';
    char *name_end = read(file, text, sizeof text - 1) > 0 ? strrchr(text, ')') : NULL;
    close(file);
    return name_end ? name_end[2] : '?';
}

static bool thread_stopped(pid_t process, int threads, const char *id) {
    (void)process;
    return thread_state(threads, id) == 'T';
}

// The kernel hands a process's SIGSTOP to one thread. If that one is blocked, the others would keep running.
static bool stop_thread(pid_t process, int threads, const char *id) {
    if (tgkill(process, atoi(id), SIGSTOP) != 0) return errno == ESRCH;
    char state = thread_state(threads, id);
    return state == 'T' || state == 'D';
}

static bool all_threads(pid_t process, bool (*test)(pid_t process, int threads, const char *id)) {
    static _Alignas(struct dirent64) char entries[4096];
    char path[32];
    snprintf(path, sizeof path, "/proc/%d/task", (int)process);
    int threads = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (threads < 0) return false;
    bool all = true;
    ssize_t length;
    while (all && (length = getdents64(threads, entries, sizeof entries)) > 0)
        for (ssize_t at = 0; all && at < length;) {
            struct dirent64 *entry = (struct dirent64 *)(entries + at);
            all = entry->d_name[0] == '.' || test(process, threads, entry->d_name);
            at += entry->d_reclen;
        }
    close(threads);
    return all && length == 0;
}

bool all_threads_stopped(pid_t process) {
    return all_threads(process, thread_stopped);
}

bool stop_all_threads(pid_t process) {
    return all_threads(process, stop_thread);
}
