package dev.belay.qemu.relay;

import java.io.IOException;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.SelectionKey;
import java.nio.channels.Selector;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;

/** Serves the relay's sockets on one thread. */
final class EventLoop implements AutoCloseable {
    private static final int READ_BYTES = 256 << 10;
    private static final long NANOS_PER_MILLI = 1_000_000;

    interface Acceptor {
        void accept(SocketChannel channel) throws IOException;
    }

    private final Selector selector;
    private final List<Connection> connections = new ArrayList<>();
    private final Deque<ByteBuffer> freeChunks = new ArrayDeque<>();
    private final ByteBuffer readBuffer = ByteBuffer.allocateDirect(READ_BYTES);
    private final long startNanos = System.nanoTime();

    EventLoop() throws IOException {
        selector = Selector.open();
    }

    /** Returns the nanoseconds since the loop was created. */
    long now() {
        return System.nanoTime() - startNanos;
    }

    ByteQueue newQueue() {
        return new ByteQueue(freeChunks);
    }

    ByteBuffer readBuffer() {
        return readBuffer.clear();
    }

    void listen(Path socket, Acceptor acceptor) throws IOException {

        ServerSocketChannel.open(StandardProtocolFamily.UNIX)
                .bind(UnixDomainSocketAddress.of(socket))
                .configureBlocking(false)
                .register(selector, SelectionKey.OP_ACCEPT, acceptor);
    }

    SelectionKey register(SocketChannel channel, Connection connection) throws IOException {
        connections.add(connection);
        return channel.configureBlocking(false).register(selector, 0, connection);
    }

    /** Sends queued data, waits for input or the deadline, and reads each ready socket once. */
    void poll(long deadline) throws IOException {
        connections.removeIf(Connection::isClosed);
        connections.forEach(Connection::flush);
        connections.forEach(Connection::updateInterest);
        selector.select(Math.max(1, Math.ceilDiv(deadline - now(), NANOS_PER_MILLI)));
        for (var key : selector.selectedKeys()) {
            if (key.attachment() instanceof Acceptor acceptor) {
                var channel = ((ServerSocketChannel) key.channel()).accept();
                if (channel != null) {
                    acceptor.accept(channel);
                }
            } else if (key.attachment() instanceof Connection connection) {
                connection.read();
            }
        }
        selector.selectedKeys().clear();
    }

    @Override
    public void close() throws IOException {
        for (var key : selector.keys()) {
            key.channel().close();
        }
        selector.close();
    }
}
