package dev.belay.qemu.pair;

import dev.belay.os.Waiting;
import dev.belay.qemu.replica.ProcessId;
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
 * A secondary's QEMU has the guest's memory twice: what runs, and what the next checkpoint changes.
 * It gives the second back when it takes over. All clients wait for that, and in pages of 4 KiB it
 * takes some 80 ms for each GiB; to fill it takes longer, too. QEMU asks for huge pages for the
 * first alone, so where {@code transparent_hugepage} is not {@code always} we do it for the second,
 * before anything is in it. Best effort: Linux 6.1 and later can.
 */
final class HugePages {
    private static final Logger log = LoggerFactory.getLogger(HugePages.class);

    private static final Path SETTING = Path.of("/sys/kernel/mm/transparent_hugepage/enabled");

    private static final long MIB = 1024 * 1024;
    private static final long HUGE = 2 * MIB;

    /** At a time: QEMU cannot change its memory's layout meanwhile. */
    private static final long STEP = 8 * MIB;

    private static final long LOOK_MILLIS = 10;
    private static final int TRIES = 4;

    private static final long PIDFD_OPEN = 434;
    private static final long PROCESS_MADVISE = 440;
    private static final long MADV_COLLAPSE = 25;

    /** {@code 7fd9c3e00000-7fda43e00000 rw-p 00000000 00:00 0}: memory that no file is behind. */
    private static final Pattern ANONYMOUS =
            Pattern.compile("(\\p{XDigit}+)-(\\p{XDigit}+) rw-p 0+ 00:00 0\\s*");

    private static final Pattern ANY = Pattern.compile("\\p{XDigit}+-\\p{XDigit}+ .*");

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
     * On a thread of its own, from when QEMU begins to get the guest's memory.
     *
     * @param memoryMib of the guest
     */
    static void collapse(ProcessId qemu, int memoryMib, BooleanSupplier isOver) {
        Thread.ofPlatform()
                .daemon()
                .name("huge-pages-" + qemu.pid())
                .start(() -> collapse(qemu.pid(), memoryMib * MIB, isOver));
    }

    private static void collapse(long pid, long least, BooleanSupplier isOver) {
        var proc = Path.of("/proc", Long.toString(pid));
        try {
            if (Files.readString(SETTING).contains("[always]")) {
                return;
            }
            var left = List.<Range>of();
            // QEMU makes room for it a moment later.
            while (left.isEmpty()) {
                if (isOver.getAsBoolean() || !Waiting.millis(LOOK_MILLIS)) {
                    return;
                }
                left = steps(inSmallPages(Files.readAllLines(proc.resolve("smaps")), least));
            }
            collapse(pid, proc.resolve("mem"), left, isOver);
        } catch (IOException e) {
            log.debug("Could not convert the memory of process {} to huge pages", pid, e);
        }
    }

    private static void collapse(long pid, Path memory, List<Range> steps, BooleanSupplier isOver)
            throws IOException {
        try (var bytes = FileChannel.open(memory)) {
            long process = call(PIDFD_OPEN, pid, 0, 0, 0, 0);
            try {
                var left = steps;
                for (int tries = 0; tries < TRIES && !left.isEmpty(); tries++) {
                    var failed = new ArrayList<Range>();
                    for (var step : left) {
                        if (isOver.getAsBoolean()) {
                            return;
                        }
                        touch(bytes, step);
                        if (collapse(process, step.from(), step.to() - step.from()) < 0) {
                            failed.add(step);
                        }
                    }
                    left = failed;
                }
                log.debug(
                        "All but {} memory ranges of process {} use huge pages", left.size(), pid);
            } finally {
                var _ = (int) CLOSE.invokeExact((int) process);
            }
        } catch (IOException | RuntimeException | Error e) {
            throw e;
        } catch (Throwable e) {
            throw new AssertionError("Unexpected exception from a native call", e);
        }
    }

    /** Linux collapses no page of which nothing was ever used. To read is enough. */
    private static void touch(FileChannel memory, Range step) throws IOException {
        for (long at = step.from(); at < step.to(); at += HUGE) {
            memory.read(ByteBuffer.allocate(1), at);
        }
    }

    private static List<Range> steps(List<Range> ranges) {
        var steps = new ArrayList<Range>();
        for (var range : ranges) {
            for (long at = range.from(); at < range.to(); at += STEP) {
                steps.add(new Range(at, Math.min(at + STEP, range.to())));
            }
        }
        return steps;
    }

    /**
     * Memory of at least that size for which nobody asks for huge pages.
     *
     * @param smaps lines, as in proc_pid_smaps(5)
     */
    static List<Range> inSmallPages(List<String> smaps, long least) {
        var found = new ArrayList<Range>();
        var range = Optional.<Range>empty();
        for (var line : smaps) {
            if (ANY.matcher(line).matches()) {
                range = anonymous(line).filter(one -> one.to() - one.from() >= least);
            } else if (line.startsWith("VmFlags:") && !line.contains(" hg")) {
                range.ifPresent(found::add);
            }
        }
        return found;
    }

    private static Optional<Range> anonymous(String line) {
        var numbers = ANONYMOUS.matcher(line);
        return numbers.matches()
                ? Optional.of(
                        new Range(
                                Long.parseUnsignedLong(numbers.group(1), 16),
                                Long.parseUnsignedLong(numbers.group(2), 16)))
                : Optional.empty();
    }

    private static long collapse(long process, long at, long length) throws Throwable {
        try (var arena = Arena.ofConfined()) {
            var range = arena.allocate(ValueLayout.JAVA_LONG, 2);
            range.setAtIndex(ValueLayout.JAVA_LONG, 0, at);
            range.setAtIndex(ValueLayout.JAVA_LONG, 1, length);
            return call(PROCESS_MADVISE, process, range.address(), 1, MADV_COLLAPSE, 0);
        }
    }

    private static long call(long number, long a, long b, long c, long d, long e) throws Throwable {
        return (long) SYSCALL.invokeExact(number, a, b, c, d, e);
    }
}
