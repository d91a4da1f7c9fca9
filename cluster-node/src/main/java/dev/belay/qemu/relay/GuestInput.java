package dev.belay.qemu.relay;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;

/**
 * Holds a guest's incoming frames while it is being stopped or reset, when QEMU would drop them.
 */
final class GuestInput {
    private static final int MAX_BYTES = 8 << 20;

    private final Connection connection;
    private final List<ByteBuffer> held = new ArrayList<>();
    private int heldBytes;
    private boolean isHolding = true;

    GuestInput(Connection connection) {
        this.connection = connection;
    }

    boolean isFull() {
        return !connection.isClosed() && heldBytes + connection.queuedBytes() >= MAX_BYTES;
    }

    void add(ByteBuffer message) {
        if (isHolding && !connection.isClosed()) {
            held.add(message);
            heldBytes += message.limit() + Flow.FRAME_OVERHEAD_BYTES;
        } else {
            connection.write(message);
        }
    }

    void hold() {
        isHolding = true;
    }

    void deliver() {
        isHolding = false;
        held.forEach(connection::write);
        held.clear();
        heldBytes = 0;
    }
}
