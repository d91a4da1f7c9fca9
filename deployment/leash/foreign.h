// Control over guests that are not the watchdog's children: libvirt's QEMU, and Xen domains. Nothing here allocates memory.
#pragma once
#include <stdbool.h>
#include <sys/types.h>

enum { LAST_DOMAIN = 0x7fef }; // higher IDs have special meanings, such as dom0 itself

// Has the kernel kill the process when this one ends, however it ends. Returns 0 or an errno.
int kill_at_exit(pid_t process);

// Selects the domain for stop_domain. Returns false outside dom0.
bool guard_domain(int id);

// Stops the domain's CPUs for good. Does nothing without a domain.
void stop_domain(void);
