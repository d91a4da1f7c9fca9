package dev.belay.qemu.relay;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.SocketChannel;
import java.util.ArrayDeque;
import java.util.Deque;

/** The bytes that a socket has not accepted yet, in reusable chunks outside the heap. */
final class ByteQueue {
    private static final int CHUNK_BYTES = 256 << 10;

    private final Deque<ByteBuffer> freeChunks;
    private final Deque<ByteBuffer> chunks = new ArrayDeque<>();
    private int size;

    ByteQueue(Deque<ByteBuffer> freeChunks) {
        this.freeChunks = freeChunks;
    }

    int size() {
        return size;
    }

    /** Appends the remaining bytes, without changing the buffer's position. */
    void add(ByteBuffer data) {
        int offset = data.position();
        while (offset < data.limit()) {
            if (chunks.isEmpty() || chunks.getLast().limit() == CHUNK_BYTES) {
                var chunk =
                        freeChunks.isEmpty()
                                ? ByteBuffer.allocateDirect(CHUNK_BYTES)
                                : freeChunks.pop();
                chunks.add(chunk.limit(0));
            }
            int end = chunks.getLast().limit();
            int count = Math.min(data.limit() - offset, CHUNK_BYTES - end);
            chunks.getLast().limit(end + count).put(end, data, offset, count);
            offset += count;
        }
        size += data.remaining();
    }

    /** Writes as much as the non-blocking channel accepts. */
    void writeTo(SocketChannel channel) throws IOException {
        while (!chunks.isEmpty()) {
            size -= channel.write(chunks.getFirst());
            if (chunks.getFirst().hasRemaining()) {
                return;
            }
            freeChunks.push(chunks.removeFirst());
        }
    }

    void clear() {
        freeChunks.addAll(chunks);
        chunks.clear();
        size = 0;
    }
}
