package dev.belay.chaos;

import dev.belay.os.KernelSocket;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.time.Duration;
import java.util.Optional;

/** A raw socket that sends and receives ARP frames on one network interface. It requires root. */
final class PacketSocket implements AutoCloseable {
    private static final int AF_PACKET = 17;
    private static final short ETH_P_ARP = 0x0806;
    private static final int SOL_PACKET = 263;
    private static final int PACKET_ADD_MEMBERSHIP = 1;
    private static final int PACKET_IGNORE_OUTGOING = 23;
    private static final short PACKET_MR_PROMISC = 1;
    private static final int MAX_FRAME_BYTES = 128;
    private static final ByteBuffer NO_DESTINATION = ByteBuffer.allocate(0);

    private final KernelSocket socket;

    PacketSocket(int interfaceIndex, Duration receiveTimeout) throws IOException {
        socket = KernelSocket.open(AF_PACKET, Short.reverseBytes(ETH_P_ARP));
        try {
            socket.setReceiveTimeout(receiveTimeout);
            socket.bind(
                    nativeStruct(20)
                            .putShort((short) AF_PACKET)
                            .putShort(Short.reverseBytes(ETH_P_ARP))
                            .putInt(interfaceIndex)
                            .clear());
            // Promiscuous mode is needed to receive the replies to ArpProber's made-up MAC
            // addresses.
            socket.setOption(
                    SOL_PACKET,
                    PACKET_ADD_MEMBERSHIP,
                    nativeStruct(16).putInt(interfaceIndex).putShort(PACKET_MR_PROMISC).clear());
            socket.setOption(SOL_PACKET, PACKET_IGNORE_OUTGOING, nativeStruct(4).putInt(1).clear());
        } catch (IOException e) {
            socket.close();
            throw e;
        }
    }

    private static ByteBuffer nativeStruct(int bytes) {
        return ByteBuffer.allocate(bytes).order(ByteOrder.nativeOrder());
    }

    void send(byte[] frame) throws IOException {
        socket.send(ByteBuffer.wrap(frame), 0, NO_DESTINATION);
    }

    /** Returns the next frame, or empty on timeout. */
    Optional<byte[]> receive() throws IOException {
        try {
            return Optional.of(socket.receive(MAX_FRAME_BYTES).array());
        } catch (KernelSocket.ReceiveTimeoutException _) {
            return Optional.empty();
        }
    }

    @Override
    public void close() {
        socket.close();
    }
}
