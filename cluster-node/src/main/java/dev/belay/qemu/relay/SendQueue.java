package dev.belay.qemu.relay;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.lang.foreign.Arena;
import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.Linker;
import java.lang.foreign.ValueLayout;
import java.lang.invoke.MethodHandle;
import java.lang.reflect.Method;
import java.net.StandardProtocolFamily;
import java.nio.channels.SocketChannel;

/** Inspects the kernel's send queue of a socket, for which Java has no API. */
@SuppressWarnings("restricted")
final class SendQueue {
    /** Gives access to a channel's file descriptor. */
    static final String JVM_OPTION = "--add-exports=java.base/sun.nio.ch=ALL-UNNAMED";

    private static final long SIOCOUTQ = 0x5411;

    private static final MethodHandle IOCTL =
            Linker.nativeLinker()
                    .downcallHandle(
                            Linker.nativeLinker().defaultLookup().findOrThrow("ioctl"),
                            FunctionDescriptor.of(
                                    ValueLayout.JAVA_INT,
                                    ValueLayout.JAVA_INT,
                                    ValueLayout.JAVA_LONG,
                                    ValueLayout.ADDRESS),
                            Linker.Option.firstVariadicArg(2));

    private static final Method GET_DESCRIPTOR = findDescriptorGetter();

    private SendQueue() {}

    private static Method findDescriptorGetter() {
        try {
            return Class.forName("sun.nio.ch.SelChImpl").getMethod("getFDVal");
        } catch (ReflectiveOperationException e) {
            throw new IllegalStateException("This JDK does not expose socket descriptors", e);
        }
    }

    /** Links the native call, which would otherwise prolong the first checkpoint. */
    static void warmUp() {
        try (var channel = SocketChannel.open(StandardProtocolFamily.UNIX)) {
            boolean _ = isEmpty(channel);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    static boolean isEmpty(SocketChannel channel) {
        try (var arena = Arena.ofConfined()) {
            var queuedBytes = arena.allocate(ValueLayout.JAVA_INT);
            int descriptor = (Integer) GET_DESCRIPTOR.invoke(channel);
            if ((int) IOCTL.invokeExact(descriptor, SIOCOUTQ, queuedBytes) != 0) {
                throw new IOException("ioctl failed");
            }
            return queuedBytes.get(ValueLayout.JAVA_INT, 0) == 0;
        } catch (Throwable e) {
            throw new IllegalStateException("Cannot read a socket's send queue", e);
        }
    }
}
