package dev.belay.qemu.relay;

import java.io.IOException;
import java.net.Inet6Address;
import java.net.InetSocketAddress;
import java.net.StandardProtocolFamily;
import java.net.StandardSocketOptions;
import java.nio.ByteBuffer;
import java.nio.channels.SelectionKey;
import java.nio.channels.SocketChannel;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * A non-blocking socket of an {@link EventLoop}. Writes are queued, also before it is connected,
 * and are discarded once it is closed. Writers must limit {@link #queuedBytes} themselves.
 */
final class Connection {
    private static final int CONNECT_TIMEOUT_MILLIS = 5_000;

    private final EventLoop loop;
    private final Consumer<String> onLost;
    private final ByteQueue output;
    private Consumer<ByteBuffer> reader = _ -> {};
    private BooleanSupplier mayRead = () -> true;
    private @Nullable SelectionKey key;
    private boolean isClosed;
    private boolean isBlocked;

    Connection(EventLoop loop, Consumer<String> onLost) {
        this.loop = loop;
        this.onLost = onLost;
        this.output = loop.newQueue();
    }

    /** Sets the reader. Its buffer is valid only until the next read on any connection. */
    void onData(Consumer<ByteBuffer> newReader) {
        reader = newReader;
    }

    void readOnlyWhile(BooleanSupplier condition) {
        mayRead = condition;
    }

    /** Blocks the loop, which is harmless before lockstep starts. Later calls have no effect. */
    void connect(String host, int port) {
        if (key != null || isClosed) {
            return;
        }
        try {
            var address = new InetSocketAddress(host, port);
            // A confined process may not reach an IPv4 address through an IPv6 socket.
            var channel =
                    SocketChannel.open(
                            address.getAddress() instanceof Inet6Address
                                    ? StandardProtocolFamily.INET6
                                    : StandardProtocolFamily.INET);
            channel.setOption(StandardSocketOptions.TCP_NODELAY, true);
            channel.socket().connect(address, CONNECT_TIMEOUT_MILLIS);
            attach(channel);
        } catch (IOException e) {
            lose("cannot connect to " + host + ":" + port + ": " + e.getMessage());
        }
    }

    void attach(SocketChannel channel) throws IOException {
        if (key != null || isClosed) {
            channel.close();
        } else {
            key = loop.register(channel, this);
        }
    }

    /** Reads once, and returns whether there was any data. */
    boolean read() {
        if (key == null || !mayRead.getAsBoolean()) {
            return false;
        }
        var buffer = loop.readBuffer();
        try {
            if (((SocketChannel) key.channel()).read(buffer) < 0) {
                lose("connection closed");
            }
        } catch (IOException e) {
            lose(String.valueOf(e.getMessage()));
        }
        if (buffer.position() == 0) {
            return false;
        }
        reader.accept(buffer.flip());
        return true;
    }

    /** Reads all pending data. The sender must have stopped. */
    void drain() {
        while (read()) {
            // The reader has handled the data.
        }
    }

    void write(ByteBuffer data) {
        if (!isClosed) {
            output.add(data);
        }
    }

    int queuedBytes() {
        return output.size();
    }

    /** Returns whether the process at the other end of a Unix socket has read everything. */
    boolean isConsumed() {
        return key == null
                || (output.size() == 0 && SendQueue.isEmpty((SocketChannel) key.channel()));
    }

    void flush() {
        try {
            if (key != null) {
                output.writeTo((SocketChannel) key.channel());
                isBlocked = output.size() > 0;
            }
        } catch (IOException e) {
            lose(String.valueOf(e.getMessage()));
        }
    }

    void updateInterest() {
        if (key != null) {
            key.interestOps(
                    (mayRead.getAsBoolean() ? SelectionKey.OP_READ : 0)
                            | (output.size() > 0 ? SelectionKey.OP_WRITE : 0));
        }
    }

    /** Returns whether the socket took less than there was to send at the last {@link #flush}. */
    boolean isBlocked() {
        return isBlocked;
    }

    boolean isClosed() {
        return isClosed;
    }

    private void lose(String reason) {
        close();
        onLost.accept(reason);
    }

    void close() {
        isClosed = true;
        output.clear();
        try {
            if (key != null) {
                key.channel().close();
            }
        } catch (IOException _) {
            // The kernel releases the socket anyway.
        }
        key = null;
    }
}
