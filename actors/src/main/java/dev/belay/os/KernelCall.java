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
import java.util.stream.Stream;

/** How the C library's functions are called, and what went wrong with them. */
final class KernelCall {
    static final int EINTR = 4;
    static final int ENXIO = 6;
    static final int EAGAIN = 11;

    private static final Linker LINKER = Linker.nativeLinker();
    private static final MemoryLayout CALL_STATE_LAYOUT = Linker.Option.captureStateLayout();
    private static final VarHandle ERRNO =
            CALL_STATE_LAYOUT.varHandle(MemoryLayout.PathElement.groupElement("errno"));

    private static final MethodHandle CLOSE =
            KernelCall.downcall(
                    "close", FunctionDescriptor.of(ValueLayout.JAVA_INT, ValueLayout.JAVA_INT));

    private KernelCall() {}

    interface Work<T> {
        /**
         * Throws what a method handle may.
         *
         * @param callState the first argument of each call
         */
        T call(Arena arena, MemorySegment callState) throws Throwable;
    }

    /**
     * How to call a function of the C library. The first argument of each call is where {@link
     * #errno} finds what went wrong.
     */
    static MethodHandle downcall(String name, FunctionDescriptor signature, Linker.Option... options) {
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

    /**
     * @param descriptor of a file or a socket
     */
    static int close(MemorySegment callState, int descriptor) throws Throwable {
        return (int) CLOSE.invokeExact(callState, descriptor);
    }

    /** The error number of the last call, if that failed. */
    static int errno(MemorySegment callState) {
        return (int) ERRNO.get(callState, 0L);
    }
}
