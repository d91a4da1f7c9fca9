package dev.belay.os;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;

/**
 * Uniquely identifies a process within one boot. The start time is included because PIDs are
 * reused.
 *
 * @param startTicks field 22 of {@code /proc/<pid>/stat}
 */
public record ProcessId(long pid, long startTicks) {
    /** A placeholder that is never alive. */
    public static final ProcessId NONE = new ProcessId(0, 0);

    private static final int STATE_INDEX = 0;

    /** An index into the result of {@link #readStat}, which begins at field 3. */
    private static final int START_TICKS_INDEX = 19;

    public static Optional<ProcessId> of(long pid) {
        return readStat(pid)
                .map(fields -> new ProcessId(pid, Long.parseLong(fields[START_TICKS_INDEX])));
    }

    /** Returns true if any thread of the process has not exited yet. */
    public boolean isAlive() {
        var fields = readStat(pid);
        if (fields.isEmpty() || Long.parseLong(fields.get()[START_TICKS_INDEX]) != startTicks) {
            return false;
        }
        var state = fields.get()[STATE_INDEX];
        return !(state.equals("Z") || state.equals("X")) || hasOtherThreads();
    }

    /**
     * Detects threads that outlive the main thread. Such a thread can hang in the kernel and keep
     * the process's files open.
     */
    private boolean hasOtherThreads() {
        try (var tasks = Files.list(Path.of("/proc/" + pid + "/task"))) {
            return tasks.count() > 1;
        } catch (IOException e) {
            return false;
        }
    }

    /**
     * Sends SIGKILL. {@link ProcessHandle} rechecks the start time before it signals, which guards
     * against PID reuse.
     */
    public void kill() {
        if (isAlive()) {
            ProcessHandle.of(pid).filter(_ -> isAlive()).ifPresent(ProcessHandle::destroyForcibly);
        }
    }

    /**
     * Returns the fields of the stat file that follow the command name. The name may contain spaces
     * and parentheses, so the line is split only after its last ')'.
     */
    private static Optional<String[]> readStat(long pid) {
        try {
            var line = Files.readString(Path.of("/proc/" + pid + "/stat"), ISO_8859_1);
            return Optional.of(line.substring(line.lastIndexOf(')') + 2).split(" "));
        } catch (IOException e) {
            return Optional.empty();
        }
    }
}
