package dev.belay.os;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.regex.Pattern;

/** Uses the kernel's counters to detect whether a process is making progress. */
final class ProcessActivity {
    private static final Pattern BYTE_COUNTER_PATTERN = Pattern.compile("[rw]char: (\\d+)");

    private final ProcessHandle process;
    private String lastCounters = "";
    private TimeMark changedAt = TimeMark.now();
    private long bytesTransferred;

    ProcessActivity(ProcessHandle process) {
        this.process = process;
    }

    /** Reads the counters and returns how long they have been unchanged. */
    Duration pollIdleTime() {
        var ioCounters = readIoCounters();
        // CPU time is included because the I/O counters reflect neither socket traffic nor seeks in
        // sparse files.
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

    /** Returns the larger of the bytes read and the bytes written, as of the last reading. */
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
