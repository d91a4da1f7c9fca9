package dev.belay.os;

import java.lang.foreign.Arena;
import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.Linker;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.lang.invoke.MethodHandle;

/**
 * Reads CLOCK_BOOTTIME, the monotonic clock on which server leases are measured. This clock keeps
 * advancing while the machine is suspended, and has the same value in all processes. {@link
 * System#nanoTime} guarantees neither.
 */
public final class BootClock {
    private static final int CLOCK_BOOTTIME = 7;
    private static final long NANOS_PER_SECOND = 1_000_000_000L;
    private static final MethodHandle CLOCK_GETTIME =
            Linker.nativeLinker()
                    .downcallHandle(
                            Linker.nativeLinker().defaultLookup().findOrThrow("clock_gettime"),
                            FunctionDescriptor.of(
                                    ValueLayout.JAVA_INT,
                                    ValueLayout.JAVA_INT,
                                    ValueLayout.ADDRESS));

    private BootClock() {}

    /** Returns the nanoseconds since the server booted. */
    public static long nanos() {
        try (var arena = Arena.ofConfined()) {
            var timespec = arena.allocate(ValueLayout.JAVA_LONG, 2);
            var returnCode = gettime(timespec);
            if (returnCode != 0) {
                throw new IllegalStateException(
                        "clock_gettime(CLOCK_BOOTTIME) failed with return value " + returnCode);
            }
            return timespec.getAtIndex(ValueLayout.JAVA_LONG, 0) * NANOS_PER_SECOND
                    + timespec.getAtIndex(ValueLayout.JAVA_LONG, 1);
        }
    }

    private static int gettime(MemorySegment timespec) {
        try {
            return (int) CLOCK_GETTIME.invokeExact(CLOCK_BOOTTIME, timespec);
        } catch (Throwable e) {
            throw new IllegalStateException("clock_gettime could not be called", e);
        }
    }
}
