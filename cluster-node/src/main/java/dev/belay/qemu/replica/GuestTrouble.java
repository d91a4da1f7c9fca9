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
final class GuestTrouble {
    /** An installer restarts its guest twice or three times. */
    static final int OFTEN = 4;

    static final Duration WITHIN = Duration.ofMinutes(5);

    private static final String PANIC = "Kernel panic - not syncing";

    private static final int TAIL = 8 * 1024;
    private static final int LONGEST = 200;
    private static final Pattern KERNEL_TIME = Pattern.compile("^\\[ *\\d+\\.\\d+]\\s*");
    private static final Pattern DASHES = Pattern.compile("^---\\[ end |\\s*]---$");
    private static final Pattern ESCAPES =
            Pattern.compile(
                    "(?:\\x1b\\[|\\x9b)[0-9;?]*[ -/]*[@-~]|[\\p{Cc}\\x{202a}-\\x{202e}\\x{2066}-\\x{2069}&&[^\\n]]");

    private final Path console;
    private final LongSupplier nanos;

    /** When it reset itself, the latest last. Guarded by this. */
    private final Deque<Long> resets = new ArrayDeque<>();

    /** Of the latest reset. Guarded by this. */
    private String words = "";

    /** What was told of resets that go on: one trouble, one text. Guarded by this. */
    private Optional<String> restarts = Optional.empty();

    /** The console log's length at the last {@link #forget}. */
    private volatile long forgottenAt = -1;

    /**
     * @param nanos as System.nanoTime
     */
    GuestTrouble(Path console, LongSupplier nanos) {
        this.console = console;
        this.nanos = nanos;
    }

    /** It has reset itself. */
    void reset() {
        var last = lastWords();
        synchronized (this) {
            words = last;
            resets.addLast(nanos.getAsLong());
            if (resets.size() > OFTEN) {
                resets.removeFirst();
            }
        }
    }

    /** Discards what was seen so far: a checkpoint has replaced this secondary's state. */
    synchronized void forget() {
        resets.clear();
        forgottenAt = console.toFile().length();
    }

    /** For people; empty: it is well, for all that is known. */
    Optional<String> now() {
        var restarting = restarts();
        return restarting.isPresent() || console.toFile().length() == forgottenAt
                ? restarting
                : panic();
    }

    private synchronized Optional<String> restarts() {
        // Once told it goes on until there is none for a while: a slow one would end and begin.
        var since = restarts.isPresent() ? resets.peekLast() : resets.peekFirst();
        boolean often =
                resets.size() == OFTEN
                        && since != null
                        && nanos.getAsLong() - since < WITHIN.toNanos();
        restarts =
                !often
                        ? Optional.empty()
                        : restarts.or(() ->
                                Optional.of(
                                        "the guest is in a reboot loop"
                                                + (words.isEmpty()
                                                        ? ""
                                                        : "; last console output: " + words)));
        return restarts;
    }

    /** A kernel's last words end so. Who goes on to speak is alive, whatever it quotes. */
    private Optional<String> panic() {
        var lines = lines();
        return lines.subList(Math.max(0, lines.size() - 1), lines.size()).stream()
                .filter(line -> line.contains(PANIC))
                .findFirst()
                .map(line -> "the guest halted with a kernel panic; last console output: " + line);
    }

    /** Of a kernel that panicked why, and not when it restarts. */
    private String lastWords() {
        var lines = lines();
        return lines.reversed().stream()
                .filter(line -> line.contains(PANIC))
                .findFirst()
                .or(() -> lines.isEmpty() ? Optional.empty() : Optional.of(lines.getLast()))
                .orElse("");
    }

    /** The last ones that say anything, without what is no text. */
    private List<String> lines() {
        try (var file = FileChannel.open(console, StandardOpenOption.READ)) {
            var tail = ByteBuffer.allocate(TAIL);
            long from = Math.max(0, file.size() - TAIL);
            while (tail.hasRemaining() && file.read(tail, from + tail.position()) > 0) {
                // Until it is full or the file ends.
            }
            var text = new String(tail.array(), 0, tail.position(), StandardCharsets.UTF_8);
            return ESCAPES.matcher(text.replace('\r', '\n'))
                    .replaceAll("")
                    .lines()
                    .map(GuestTrouble::plain)
                    .filter(line -> !line.isEmpty())
                    .toList();
        } catch (IOException e) {
            return List.of();
        }
    }

    private static String plain(String line) {
        var said = KERNEL_TIME.matcher(line.strip()).replaceFirst("");
        said = DASHES.matcher(said).replaceAll("");
        return said.length() > LONGEST ? said.substring(0, LONGEST) + "…" : said;
    }
}
