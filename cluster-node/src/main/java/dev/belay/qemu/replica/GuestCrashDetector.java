package dev.belay.qemu.replica;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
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
 * Whether a guest that runs is of any use, as far as that is seen from outside: one whose kernel
 * panics before it knows the panic device only says so on its console, and one that resets itself
 * again and again never gets anywhere. Looks when it is asked; nothing follows from it.
 */
final class GuestCrashDetector {
    /** An installer restarts its guest twice or three times. */
    static final int MIN_RESETS_IN_LOOP = 4;

    static final Duration REBOOT_LOOP_WINDOW = Duration.ofMinutes(5);

    private static final String PANIC_MESSAGE = "Kernel panic - not syncing";

    private static final int TAIL_BYTES = 8 * 1024;
    private static final int MAX_LINE_LENGTH = 200;
    private static final Pattern KERNEL_TIMESTAMP = Pattern.compile("^\\[ *\\d+\\.\\d+]\\s*");
    private static final Pattern END_MARKER = Pattern.compile("^---\\[ end |\\s*]---$");
    private static final Pattern ESCAPES =
            Pattern.compile(
                    "(?:\\x1b\\[|\\x9b)[0-9;?]*[ -/]*[@-~]|[\\p{Cc}\\x{202a}-\\x{202e}\\x{2066}-\\x{2069}&&[^\\n]]");

    private final Path consoleLog;
    private final LongSupplier nanoClock;

    /** When it reset itself, the latest last. Guarded by this. */
    private final Deque<Long> resetTimes = new ArrayDeque<>();

    /** Of the latest reset. Guarded by this. */
    private String lastLineBeforeReset = "";

    /** What was told of resets that go on: one trouble, one text. Guarded by this. */
    private Optional<String> rebootLoopMessage = Optional.empty();

    /** The console log's length at the last {@link #clear}. */
    private volatile long logLengthAtClear = -1;

    /**
     * @param nanoClock as System.nanoTime
     */
    GuestCrashDetector(Path consoleLog, LongSupplier nanoClock) {
        this.consoleLog = consoleLog;
        this.nanoClock = nanoClock;
    }

    /** It has reset itself. */
    void onReset() {
        var lastLine = lastRelevantLine();
        synchronized (this) {
            lastLineBeforeReset = lastLine;
            resetTimes.addLast(nanoClock.getAsLong());
            if (resetTimes.size() > MIN_RESETS_IN_LOOP) {
                resetTimes.removeFirst();
            }
        }
    }

    /** Discards what was seen so far: a checkpoint has replaced this secondary's state. */
    synchronized void clear() {
        resetTimes.clear();
        logLengthAtClear = consoleLog.toFile().length();
    }

    /** For people; empty: it is well, for all that is known. */
    Optional<String> problem() {
        var rebootLoop = detectRebootLoop();
        return rebootLoop.isPresent() || consoleLog.toFile().length() == logLengthAtClear
                ? rebootLoop
                : detectPanic();
    }

    private synchronized Optional<String> detectRebootLoop() {
        // Once told it goes on until there is none for a while: a slow one would end and begin.
        var windowStart = rebootLoopMessage.isPresent() ? resetTimes.peekLast() : resetTimes.peekFirst();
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
                                                        : "; last console output: " + lastLineBeforeReset)));
        return rebootLoopMessage;
    }

    /** A kernel's last words end so. Who goes on to speak is alive, whatever it quotes. */
    private Optional<String> detectPanic() {
        var lines = readLastLines();
        return lines.subList(Math.max(0, lines.size() - 1), lines.size()).stream()
                .filter(line -> line.contains(PANIC_MESSAGE))
                .findFirst()
                .map(line -> "the guest halted with a kernel panic; last console output: " + line);
    }

    /** Of a kernel that panicked why, and not when it restarts. */
    private String lastRelevantLine() {
        var lines = readLastLines();
        return lines.reversed().stream()
                .filter(line -> line.contains(PANIC_MESSAGE))
                .findFirst()
                .or(() -> lines.isEmpty() ? Optional.empty() : Optional.of(lines.getLast()))
                .orElse("");
    }

    /** The last ones that say anything, without what is no text. */
    private List<String> readLastLines() {
        try (var file = FileChannel.open(consoleLog, StandardOpenOption.READ)) {
            var tail = ByteBuffer.allocate(TAIL_BYTES);
            long from = Math.max(0, file.size() - TAIL_BYTES);
            while (tail.hasRemaining() && file.read(tail, from + tail.position()) > 0) {
                // Until it is full or the file ends.
            }
            var text = new String(tail.array(), 0, tail.position(), StandardCharsets.UTF_8);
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
        text = END_MARKER.matcher(text).replaceAll("");
        return text.length() > MAX_LINE_LENGTH ? text.substring(0, MAX_LINE_LENGTH) + "…" : text;
    }
}
