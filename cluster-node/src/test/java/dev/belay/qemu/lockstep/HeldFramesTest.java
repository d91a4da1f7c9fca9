package dev.belay.qemu.lockstep;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.ByteBuffer;
import java.util.Random;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/**
 * Tests how a guest's outgoing IPv6 frames are held back until the guest's state has been
 * replicated. To release held frames, the node sends QEMU a special packet called a ticket. QEMU
 * forwards the ticket to the tap device at the next checkpoint. The ticket's arrival there releases
 * all earlier frames.
 */
class HeldFramesTest {
    private static final int VNET_HEADER_BYTES = 12;

    private final HeldFrames heldFrames = new HeldFrames(1);

    /**
     * Converts a message for QEMU into the packet that appears on the tap device when QEMU forwards
     * the message.
     */
    private static byte[] asSeenAtTap(ByteBuffer message, int headerBytes) {
        var packet = new byte[HeldFrames.SOCKET_HEADER_BYTES + message.limit() - 8 - headerBytes];
        message.get(
                8 + headerBytes,
                packet,
                HeldFrames.SOCKET_HEADER_BYTES,
                packet.length - HeldFrames.SOCKET_HEADER_BYTES);
        return packet;
    }

    /**
     * Protocol 6 is TCP. Protocol 58 is ICMPv6, where a first payload byte of 136 means a neighbor
     * advertisement.
     */
    private static byte[] ipv6Frame(int protocol, int firstPayloadByte, int length) {
        return ByteBuffer.allocate(HeldFrames.SOCKET_HEADER_BYTES + length)
                .putShort(22, (short) 0x86dd)
                .put(30, (byte) protocol)
                .put(64, (byte) firstPayloadByte)
                .array();
    }

    @BeforeEach
    void detectHeaderSize() {
        heldFrames.onTapPacket(asSeenAtTap(HeldFrames.headerSizeProbe(), VNET_HEADER_BYTES));
    }

    @Test
    void ticketReleasesOnlyEarlierFrames() {
        assertThat(heldFrames.onTapPacket(ipv6Frame(6, 1, 80))).isEmpty();
        var firstTicket = heldFrames.createTicket();
        heldFrames.onTapPacket(ipv6Frame(6, 2, 80));

        var releasedFrames = heldFrames.onTapPacket(asSeenAtTap(firstTicket, VNET_HEADER_BYTES));

        var frameMarkedAsReleased = ipv6Frame(6, 1, 80);
        frameMarkedAsReleased[16] = 1;
        assertThat(releasedFrames).hasSize(1);
        assertThat(asSeenAtTap(releasedFrames.getFirst(), VNET_HEADER_BYTES))
                .isEqualTo(frameMarkedAsReleased);
        heldFrames.onTapPacket(frameMarkedAsReleased);
        assertThat(
                        heldFrames.onTapPacket(
                                asSeenAtTap(heldFrames.createTicket(), VNET_HEADER_BYTES)))
                .hasSize(1);
        assertThat(heldFrames.isEmpty()).isTrue();
    }

    @Test
    void ticketFromEarlierNodeProcessReleasesNothing() {
        var framesOfEarlierProcess = new HeldFrames(2);
        framesOfEarlierProcess.onTapPacket(
                asSeenAtTap(HeldFrames.headerSizeProbe(), VNET_HEADER_BYTES));
        framesOfEarlierProcess.onTapPacket(ipv6Frame(6, 1, 80));
        heldFrames.onTapPacket(ipv6Frame(6, 1, 80));

        assertThat(
                        heldFrames.onTapPacket(
                                asSeenAtTap(
                                        framesOfEarlierProcess.createTicket(), VNET_HEADER_BYTES)))
                .isEmpty();
    }

    @Test
    void headerSizeChangeRequiresNewTicket() {
        heldFrames.onTapPacket(ipv6Frame(6, 1, 80));
        assertThat(heldFrames.onTapPacket(asSeenAtTap(heldFrames.createTicket(), 0))).isEmpty();
        assertThat(heldFrames.needsTicket()).isFalse();

        heldFrames.onTapPacket(asSeenAtTap(HeldFrames.headerSizeProbe(), 0));

        assertThat(heldFrames.needsTicket()).isTrue();
        assertThat(heldFrames.onTapPacket(asSeenAtTap(heldFrames.createTicket(), 0))).hasSize(1);
    }

    @Test
    void neighborDiscoveryIsNotHeldAndMemoryIsBounded() {
        heldFrames.onTapPacket(ipv6Frame(58, 136, 80));
        assertThat(heldFrames.isEmpty()).isTrue();

        for (int i = 0; i < 100; i++) {
            heldFrames.onTapPacket(ipv6Frame(6, i, 60_000));
        }
        assertThat(heldFrames.releaseUpTo(Long.MAX_VALUE))
                .hasSizeBetween(60, HeldFrames.MAX_QUEUED_BYTES / 60_000);
    }

    @Test
    void guestOutputNeverReleasesFrames() {
        var random = new Random(1);
        heldFrames.onTapPacket(ipv6Frame(6, 1, 80));
        for (int round = 0; round < Integer.getInteger("fuzz.rounds", 2000); round++) {
            var packet = new byte[random.nextInt(130)];
            random.nextBytes(packet);
            if (packet.length > 24) {
                ByteBuffer.wrap(packet).putShort(22, random.nextBoolean() ? 0 : (short) 0x86dd);
            }
            assertThat(heldFrames.onTapPacket(packet)).isEmpty();
        }
    }
}
