// Reads the state of a process's threads from /proc. Nothing here allocates memory.
#pragma once
#include <stdbool.h>
#include <sys/types.h>

bool all_threads_stopped(pid_t process);

// Sends SIGSTOP to the threads. Returns true if each has stopped, or is blocked in the kernel and will stop when its
// system call returns.
bool stop_all_threads(pid_t process);
