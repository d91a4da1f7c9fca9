package dev.belay.qemu.guest;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.Optional;
import java.util.function.LongSupplier;
import java.util.regex.Pattern;

/**
 * Detects two guest failures that QEMU does not report: reboot loops and early kernel panics. Until
 * the guest has loaded its pvpanic driver, the console log is the only evidence of a panic. The
 * check runs on demand and is purely informational.
 */
public final class GuestCrashDetector {
    /** An OS installer legitimately reboots two or three times, which must not count as a loop. */
    static final int MIN_RESETS_IN_LOOP = 4;

    static final Duration REBOOT_LOOP_WINDOW = Duration.ofMinutes(5);

    private static final String PANIC_MESSAGE = "Kernel panic - not syncing";

    private static final int TAIL_BYTES = 8 * 1024;
    private static final int MAX_LINE_LENGTH = 200;
    private static final Pattern KERNEL_TIMESTAMP = Pattern.compile("^\\[ *\\d+\\.\\d+]\\s*");
    private static final Pattern PANIC_END_MARKER = Pattern.compile("^---\\[ end |\\s*]---$");
    private static final Pattern ESCAPES =
            Pattern.compile(
                    "(?:\\x1b\\[|\\x9b)[0-9;?]*[ -/]*[@-~]|[\\p{Cc}\\x{202a}-\\x{202e}\\x{2066}-\\x{2069}&&[^\\n]]");

    private final Path consoleLog;
    private final LongSupplier nanoClock;

    /** Oldest first. Guarded by this. */
    private final Deque<Long> resetTimes = new ArrayDeque<>();

    /** Guarded by this. */
    private String lastLineBeforeReset = "";

    /** Cached so that the message stays the same while the loop lasts. Guarded by this. */
    private Optional<String> rebootLoopMessage = Optional.empty();

    private volatile long logLengthAtClear = -1;

    public GuestCrashDetector(Path consoleLog, LongSupplier nanoClock) {
        this.consoleLog = consoleLog;
        this.nanoClock = nanoClock;
    }

    /** Records a reset that the guest initiated. */
    public void onReset() {
        var lastLine = lastPanicOrLastLine();
        synchronized (this) {
            lastLineBeforeReset = lastLine;
            resetTimes.addLast(nanoClock.getAsLong());
            if (resetTimes.size() > MIN_RESETS_IN_LOOP) {
                resetTimes.removeFirst();
            }
        }
    }

    /**
     * Discards all observations. This is called when a COLO checkpoint has overwritten this guest
     * with the state from another server.
     */
    public synchronized void clear() {
        resetTimes.clear();
        logLengthAtClear = consoleLog.toFile().length();
    }

    /** Returns a user-facing description of the failure, or empty if none is detected. */
    public Optional<String> findProblem() {
        var rebootLoop = detectRebootLoop();
        return rebootLoop.isPresent() || consoleLog.toFile().length() == logLengthAtClear
                ? rebootLoop
                : detectPanic();
    }

    private synchronized Optional<String> detectRebootLoop() {
        // Keep reporting a loop until a whole window passes without a reset. Otherwise a slow loop
        // would be reported and cleared over and over.
        var windowStart =
                rebootLoopMessage.isPresent() ? resetTimes.peekLast() : resetTimes.peekFirst();
        boolean isLooping =
                resetTimes.size() == MIN_RESETS_IN_LOOP
                        && windowStart != null
                        && nanoClock.getAsLong() - windowStart < REBOOT_LOOP_WINDOW.toNanos();
        rebootLoopMessage =
                !isLooping
                        ? Optional.empty()
                        : rebootLoopMessage.or(() ->
                                Optional.of(
                                        "the guest is in a reboot loop"
                                                + (lastLineBeforeReset.isEmpty()
                                                        ? ""
                                                        : "; last console output: "
                                                                + lastLineBeforeReset)));
        return rebootLoopMessage;
    }

    /**
     * Checks only the last line, because any output after a panic message shows that the guest is
     * alive.
     */
    private Optional<String> detectPanic() {
        var lines = readLastLines();
        return lines.subList(Math.max(0, lines.size() - 1), lines.size()).stream()
                .filter(line -> line.contains(PANIC_MESSAGE))
                .findFirst()
                .map(line -> "the guest halted with a kernel panic; last console output: " + line);
    }

    private String lastPanicOrLastLine() {
        var lines = readLastLines();
        return lines.reversed().stream()
                .filter(line -> line.contains(PANIC_MESSAGE))
                .findFirst()
                .or(() -> lines.isEmpty() ? Optional.empty() : Optional.of(lines.getLast()))
                .orElse("");
    }

    /** Returns the last non-empty lines, without control characters or escape sequences. */
    private List<String> readLastLines() {
        try (var file = FileChannel.open(consoleLog, StandardOpenOption.READ)) {
            var tail = ByteBuffer.allocate(TAIL_BYTES);
            long from = Math.max(0, file.size() - TAIL_BYTES);
            while (tail.hasRemaining() && file.read(tail, from + tail.position()) > 0) {
                // Read until the buffer is full or the file ends.
            }
            var text = new String(tail.array(), 0, tail.position(), UTF_8);
            return ESCAPES.matcher(text.replace('\r', '\n'))
                    .replaceAll("")
                    .lines()
                    .map(GuestCrashDetector::cleanLine)
                    .filter(line -> !line.isEmpty())
                    .toList();
        } catch (IOException e) {
            return List.of();
        }
    }

    private static String cleanLine(String line) {
        var text = KERNEL_TIMESTAMP.matcher(line.strip()).replaceFirst("");
        text = PANIC_END_MARKER.matcher(text).replaceAll("");
        return text.length() > MAX_LINE_LENGTH ? text.substring(0, MAX_LINE_LENGTH) + "…" : text;
    }
}
