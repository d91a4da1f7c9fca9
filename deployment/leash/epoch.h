// Detects that another server has taken over a paused VM and needs its disk lock (safety rule 21).
#include <stdbool.h>

// Sets the file to watch, and the epoch of the guarded instance. Returns false if the path is too long.
bool set_epoch_file(const char *path, long long epoch);

// Starts or stops watching, and returns true if a newer epoch was read. Never blocks. Call it again after SIGCHLD.
bool is_superseded(bool watch);
