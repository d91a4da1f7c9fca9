// Confinement of the watchdog's child. README.md describes it.
#pragma once

#include <stdbool.h>

// The name under which the watchdog's binary runs as a broker.
#define BROKER_NAME "belay-broker"

// Confines the calling process for good, and returns the path with which it can still execute `program`.
// On failure, prints the reason and returns NULL. Clears the parent-death signal.
// With `keeps_directory`, the process stays in its working directory and may create files there.
// It may also read and run the paths in `software`, which ends with NULL.
const char *confine(const char *grants, const char *program, bool keeps_directory, char *const *software);

// Serves the parent process until it exits. Standard input is a socket on which the parent names its seccomp listener.
int run_broker(const char *grants);
