package dev.belay.qemu.lockstep;

import dev.belay.os.Await;
import dev.belay.os.ProcessId;
import dev.belay.os.Threads;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.Linker;
import java.lang.foreign.ValueLayout;
import java.lang.invoke.MethodHandle;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.BooleanSupplier;
import java.util.regex.Pattern;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Converts a lockstep secondary's checkpoint cache to huge pages, so that the secondary takes over
 * faster when its primary fails. Linux calls this conversion <em>collapsing</em>.
 *
 * <p>The secondary's QEMU holds the guest's memory twice: the live copy, and a cache for the next
 * checkpoint. QEMU frees the cache during a takeover, while all clients wait. With 4 KiB pages,
 * freeing takes about 80 ms per GiB. Small pages also make the cache slower to fill.
 *
 * <p>QEMU requests huge pages only for the live copy. This class requests them for the cache before
 * QEMU fills it. The request is skipped if {@code transparent_hugepage} is set to {@code always}.
 * The conversion is best effort, and needs Linux 6.1 or later.
 */
public final class HugePages {
    private static final Logger log = LoggerFactory.getLogger(HugePages.class);

    private static final Path THP_SETTING = Path.of("/sys/kernel/mm/transparent_hugepage/enabled");

    private static final long MIB = 1024 * 1024;
    private static final long HUGE_PAGE_BYTES = 2 * MIB;

    /**
     * Memory is converted in small chunks, because QEMU cannot change its mappings during a
     * conversion.
     */
    private static final long CHUNK_BYTES = 8 * MIB;

    private static final long POLL_MILLIS = 10;
    private static final int MAX_ATTEMPTS = 4;

    private static final long PIDFD_OPEN = 434;
    private static final long PROCESS_MADVISE = 440;
    private static final long MADV_COLLAPSE = 25;

    /** Matches a line such as {@code 7fd9c3e00000-7fda43e00000 rw-p 00000000 00:00 0}. */
    private static final Pattern ANONYMOUS_MAPPING =
            Pattern.compile("(\\p{XDigit}+)-(\\p{XDigit}+) rw-p 0+ 00:00 0\\s*");

    private static final Pattern ANY_MAPPING = Pattern.compile("\\p{XDigit}+-\\p{XDigit}+ .*");

    /** Linux refuses to collapse any part of a mapping before the first write to it. */
    private static final Pattern NEVER_WRITTEN = Pattern.compile("Anonymous: +0 kB");

    private static final Linker LINKER = Linker.nativeLinker();
    private static final MethodHandle SYSCALL =
            LINKER.downcallHandle(
                    LINKER.defaultLookup().findOrThrow("syscall"),
                    FunctionDescriptor.of(
                            ValueLayout.JAVA_LONG,
                            ValueLayout.JAVA_LONG,
                            ValueLayout.JAVA_LONG,
                            ValueLayout.JAVA_LONG,
                            ValueLayout.JAVA_LONG,
                            ValueLayout.JAVA_LONG,
                            ValueLayout.JAVA_LONG),
                    Linker.Option.firstVariadicArg(1));
    private static final MethodHandle CLOSE =
            LINKER.downcallHandle(
                    LINKER.defaultLookup().findOrThrow("close"),
                    FunctionDescriptor.of(ValueLayout.JAVA_INT, ValueLayout.JAVA_INT));

    record Range(long from, long to) {}

    private HugePages() {}

    /**
     * Starts the conversion on a new thread. Call this when QEMU starts receiving the guest's
     * memory.
     */
    public static void collapseAsync(
            ProcessId qemu, int guestMemoryMiB, BooleanSupplier shouldStop) {
        Threads.daemon("huge-pages-" + qemu.pid())
                .start(() -> collapse(qemu.pid(), guestMemoryMiB * MIB, shouldStop));
    }

    private static void collapse(long pid, long minBytes, BooleanSupplier shouldStop) {
        var procDirectory = Path.of("/proc", Long.toString(pid));
        try {
            if (Files.readString(THP_SETTING).contains("[always]")) {
                return;
            }
            var pendingChunks = List.<Range>of();
            // QEMU begins to fill the cache shortly after the migration starts.
            while (pendingChunks.isEmpty()) {
                if (shouldStop.getAsBoolean() || !Await.sleepMillis(POLL_MILLIS)) {
                    return;
                }
                pendingChunks =
                        splitIntoChunks(
                                findSmallPageRanges(
                                        Files.readAllLines(procDirectory.resolve("smaps")),
                                        minBytes));
            }
            collapseChunks(pid, procDirectory.resolve("mem"), pendingChunks, shouldStop);
        } catch (IOException e) {
            log.debug("Could not convert the memory of process {} to huge pages", pid, e);
        }
    }

    private static void collapseChunks(
            long pid, Path memoryFile, List<Range> chunks, BooleanSupplier shouldStop)
            throws IOException {
        try (var memoryChannel = FileChannel.open(memoryFile)) {
            long pidfd = syscall(PIDFD_OPEN, pid, 0, 0, 0, 0);
            try {
                var pendingChunks = chunks;
                for (int attempt = 0;
                        attempt < MAX_ATTEMPTS && !pendingChunks.isEmpty();
                        attempt++) {
                    var failedChunks = new ArrayList<Range>();
                    for (var chunk : pendingChunks) {
                        if (shouldStop.getAsBoolean()) {
                            return;
                        }
                        touch(memoryChannel, chunk);
                        if (collapseRange(pidfd, chunk.from(), chunk.to() - chunk.from()) < 0) {
                            failedChunks.add(chunk);
                        }
                    }
                    pendingChunks = failedChunks;
                }
                log.debug(
                        "All but {} memory ranges of process {} use huge pages",
                        pendingChunks.size(),
                        pid);
            } finally {
                var _ = (int) CLOSE.invokeExact((int) pidfd);
            }
        } catch (IOException | RuntimeException | Error e) {
            throw e;
        } catch (Throwable e) {
            throw new AssertionError("Unexpected exception from a native call", e);
        }
    }

    /**
     * Reads a byte of each huge page, because Linux does not collapse a range that was never
     * accessed.
     */
    private static void touch(FileChannel memory, Range chunk) throws IOException {
        for (long address = chunk.from(); address < chunk.to(); address += HUGE_PAGE_BYTES) {
            memory.read(ByteBuffer.allocate(1), address);
        }
    }

    private static List<Range> splitIntoChunks(List<Range> ranges) {
        var chunks = new ArrayList<Range>();
        for (var range : ranges) {
            for (long address = range.from(); address < range.to(); address += CHUNK_BYTES) {
                chunks.add(new Range(address, Math.min(address + CHUNK_BYTES, range.to())));
            }
        }
        return chunks;
    }

    /**
     * Returns the anonymous mappings that have at least the given size, have been written to, and
     * are not marked for huge pages.
     *
     * @param smaps lines in the format of proc_pid_smaps(5)
     */
    static List<Range> findSmallPageRanges(List<String> smaps, long minBytes) {
        var ranges = new ArrayList<Range>();
        var range = Optional.<Range>empty();
        for (var line : smaps) {
            if (ANY_MAPPING.matcher(line).matches()) {
                range =
                        parseAnonymousMapping(line)
                                .filter(mapping -> mapping.to() - mapping.from() >= minBytes);
            } else if (NEVER_WRITTEN.matcher(line).matches()) {
                range = Optional.empty();
            } else if (line.startsWith("VmFlags:") && !line.contains(" hg")) {
                range.ifPresent(ranges::add);
            }
        }
        return ranges;
    }

    private static Optional<Range> parseAnonymousMapping(String line) {
        var matcher = ANONYMOUS_MAPPING.matcher(line);
        return matcher.matches()
                ? Optional.of(
                        new Range(
                                Long.parseUnsignedLong(matcher.group(1), 16),
                                Long.parseUnsignedLong(matcher.group(2), 16)))
                : Optional.empty();
    }

    private static long collapseRange(long pidfd, long address, long length) throws Throwable {
        try (var arena = Arena.ofConfined()) {
            var iovec = arena.allocate(ValueLayout.JAVA_LONG, 2);
            iovec.setAtIndex(ValueLayout.JAVA_LONG, 0, address);
            iovec.setAtIndex(ValueLayout.JAVA_LONG, 1, length);
            return syscall(PROCESS_MADVISE, pidfd, iovec.address(), 1, MADV_COLLAPSE, 0);
        }
    }

    private static long syscall(long number, long arg1, long arg2, long arg3, long arg4, long arg5)
            throws Throwable {
        return (long) SYSCALL.invokeExact(number, arg1, arg2, arg3, arg4, arg5);
    }
}
