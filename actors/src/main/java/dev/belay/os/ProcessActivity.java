package dev.belay.os;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.regex.Pattern;

/** Detects from the kernel's counters whether a process is still working. */
final class ProcessActivity {
    private static final Pattern TRANSFERRED = Pattern.compile("[rw]char: (\\d+)");

    private final ProcessHandle process;
    private String counters = "";
    private TimeMark changedAt = TimeMark.now();
    private long bytes;

    ProcessActivity(ProcessHandle process) {
        this.process = process;
    }

    /** Reads the counters, and returns for how long they have not changed. */
    Duration idleTime() {
        var io = io();
        // The I/O counters omit sockets and the search for holes, but those take CPU time.
        var now = io + process.info().totalCpuDuration();
        if (!now.equals(counters)) {
            counters = now;
            changedAt = TimeMark.now();
            bytes =
                    TRANSFERRED
                            .matcher(io)
                            .results()
                            .mapToLong(found -> Long.parseLong(found.group(1)))
                            .reduce(bytes, Math::max);
        }
        return changedAt.elapsed();
    }

    /** Returns the bytes read or the bytes written, whichever was more at the last reading. */
    long bytes() {
        return bytes;
    }

    private String io() {
        try {
            return Files.readString(Path.of("/proc/" + process.pid() + "/io"));
        } catch (IOException _) {
            return ""; // The process has exited, or the kernel has no I/O accounting.
        }
    }
}
