#pragma once

#include <stdint.h>

// Records a write in the file's change map, if it has one. Returns -1 and sets errno if the write must not happen.
__attribute__((visibility("hidden"))) int mark_change(int fd, uint64_t offset, uint64_t length);

// Call this before a descriptor is closed, because its number will be reused.
__attribute__((visibility("hidden"))) void forget_descriptor(int fd);
