package dev.belay.os;

import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.Linker;
import java.lang.foreign.MemoryLayout;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.lang.invoke.MethodHandle;
import java.lang.invoke.VarHandle;
import java.nio.file.Path;
import java.util.stream.Stream;

/** Helpers for calling C library functions and reading their {@code errno}. */
final class KernelCall {
    static final int EINTR = 4;
    static final int ENXIO = 6;
    static final int EAGAIN = 11;

    private static final Linker LINKER = Linker.nativeLinker();
    private static final MemoryLayout CALL_STATE_LAYOUT = Linker.Option.captureStateLayout();
    private static final VarHandle ERRNO =
            CALL_STATE_LAYOUT.varHandle(MemoryLayout.PathElement.groupElement("errno"));

    private static final int O_CLOEXEC = 0x80000;
    private static final MethodHandle OPEN =
            KernelCall.downcall(
                    "open",
                    FunctionDescriptor.of(
                            ValueLayout.JAVA_INT, ValueLayout.ADDRESS, ValueLayout.JAVA_INT),
                    Linker.Option.firstVariadicArg(2));
    private static final MethodHandle CLOSE =
            KernelCall.downcall(
                    "close", FunctionDescriptor.of(ValueLayout.JAVA_INT, ValueLayout.JAVA_INT));

    private KernelCall() {}

    interface Work<T> {
        /**
         * Performs native calls, propagating anything that a method handle throws.
         *
         * @param callState must be passed as the first argument of each call
         */
        T call(Arena arena, MemorySegment callState) throws Throwable;
    }

    /**
     * Returns a handle for a C library function. The handle takes a call state segment as an extra
     * first argument. Pass that segment to {@link #errno} after the call.
     */
    static MethodHandle downcall(
            String name, FunctionDescriptor signature, Linker.Option... options) {
        return LINKER.downcallHandle(
                LINKER.defaultLookup().findOrThrow(name),
                signature,
                Stream.concat(
                                Stream.of(Linker.Option.captureCallState("errno")),
                                Stream.of(options))
                        .toArray(Linker.Option[]::new));
    }

    static <T> T run(Work<T> work) throws IOException {
        try (var arena = Arena.ofConfined()) {
            return work.call(arena, arena.allocate(CALL_STATE_LAYOUT));
        } catch (IOException | RuntimeException | Error e) {
            throw e;
        } catch (Throwable e) {
            throw new IllegalStateException("cannot invoke system call", e);
        }
    }

    /** Returns a descriptor that child processes do not inherit, or -1. */
    static int open(Arena arena, MemorySegment callState, Path file, int flags) throws Throwable {
        return (int)
                OPEN.invokeExact(callState, arena.allocateFrom(file.toString()), flags | O_CLOEXEC);
    }

    static int close(MemorySegment callState, int fileDescriptor) throws Throwable {
        return (int) CLOSE.invokeExact(callState, fileDescriptor);
    }

    /** Returns the error number of the last call, which is meaningful only if that call failed. */
    static int errno(MemorySegment callState) {
        return (int) ERRNO.get(callState, 0L);
    }
}
