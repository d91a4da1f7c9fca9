package dev.belay.os;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.regex.Pattern;

/** Detects from the kernel's counters whether a process is still working. */
final class ProcessActivity {
    private static final Pattern BYTE_COUNTER_PATTERN = Pattern.compile("[rw]char: (\\d+)");

    private final ProcessHandle process;
    private String lastCounters = "";
    private TimeMark changedAt = TimeMark.now();
    private long bytesTransferred;

    ProcessActivity(ProcessHandle process) {
        this.process = process;
    }

    /** Reads the counters, and returns for how long they have not changed. */
    Duration idleTime() {
        var ioCounters = readIoCounters();
        // The I/O counters omit sockets and the search for holes, but those take CPU time.
        var currentCounters = ioCounters + process.info().totalCpuDuration();
        if (!currentCounters.equals(lastCounters)) {
            lastCounters = currentCounters;
            changedAt = TimeMark.now();
            bytesTransferred =
                    BYTE_COUNTER_PATTERN
                            .matcher(ioCounters)
                            .results()
                            .mapToLong(match -> Long.parseLong(match.group(1)))
                            .reduce(bytesTransferred, Math::max);
        }
        return changedAt.elapsed();
    }

    /** Returns the bytes read or the bytes written, whichever was more at the last reading. */
    long bytesTransferred() {
        return bytesTransferred;
    }

    private String readIoCounters() {
        try {
            return Files.readString(Path.of("/proc/" + process.pid() + "/io"));
        } catch (IOException _) {
            return ""; // The process has exited, or the kernel has no I/O accounting.
        }
    }
}
