package dev.belay.qemu.pair;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.ByteBuffer;
import java.util.Random;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class HeldFramesTest {
    private static final int HEADER = 12;

    private final HeldFrames frames = new HeldFrames(1);

    /** What the packet socket reads when QEMU has passed a message to the tap. */
    private static byte[] atTap(ByteBuffer message, int header) {
        var packet = new byte[HeldFrames.SOCKET_HEADER + message.limit() - 8 - header];
        message.get(
                8 + header,
                packet,
                HeldFrames.SOCKET_HEADER,
                packet.length - HeldFrames.SOCKET_HEADER);
        return packet;
    }

    private static byte[] ipv6(int protocol, int firstByte, int length) {
        return ByteBuffer.allocate(HeldFrames.SOCKET_HEADER + length)
                .putShort(22, (short) 0x86dd)
                .put(30, (byte) protocol)
                .put(64, (byte) firstByte)
                .array();
    }

    @BeforeEach
    void probe() {
        frames.accept(atTap(HeldFrames.probe(), HEADER));
    }

    @Test
    void aTicketReleasesOnlyTheFramesBeforeIt() {
        assertThat(frames.accept(ipv6(6, 1, 80))).isEmpty();
        var first = frames.ticket();
        frames.accept(ipv6(6, 2, 80));

        var released = frames.accept(atTap(first, HEADER));

        var marked = ipv6(6, 1, 80);
        marked[16] = 1;
        assertThat(released).hasSize(1);
        assertThat(atTap(released.getFirst(), HEADER)).isEqualTo(marked);
        frames.accept(marked);
        assertThat(frames.accept(atTap(frames.ticket(), HEADER))).hasSize(1);
        assertThat(frames.isEmpty()).isTrue();
    }

    @Test
    void aTicketOfAnEarlierNodeProcessReleasesNothing() {
        var earlier = new HeldFrames(2);
        earlier.accept(atTap(HeldFrames.probe(), HEADER));
        earlier.accept(ipv6(6, 1, 80));
        frames.accept(ipv6(6, 1, 80));

        assertThat(frames.accept(atTap(earlier.ticket(), HEADER))).isEmpty();
    }

    @Test
    void aNewDriverWithAnotherHeaderGetsAnotherTicket() {
        frames.accept(ipv6(6, 1, 80));
        assertThat(frames.accept(atTap(frames.ticket(), 0))).isEmpty();
        assertThat(frames.needsTicket()).isFalse();

        frames.accept(atTap(HeldFrames.probe(), 0));

        assertThat(frames.needsTicket()).isTrue();
        assertThat(frames.accept(atTap(frames.ticket(), 0))).hasSize(1);
    }

    @Test
    void neighborDiscoveryIsNotHeldAndMemoryIsBounded() {
        frames.accept(ipv6(58, 136, 80));
        assertThat(frames.isEmpty()).isTrue();

        for (int k = 0; k < 100; k++) {
            frames.accept(ipv6(6, k, 60_000));
        }
        assertThat(frames.release(Long.MAX_VALUE))
                .hasSizeBetween(60, HeldFrames.MAX_BYTES / 60_000);
    }

    @Test
    void noOutputOfTheGuestReleasesAnything() {
        var random = new Random(1);
        frames.accept(ipv6(6, 1, 80));
        for (int round = 0; round < Integer.getInteger("fuzz.rounds", 2000); round++) {
            var packet = new byte[random.nextInt(130)];
            random.nextBytes(packet);
            if (packet.length > 24) {
                ByteBuffer.wrap(packet).putShort(22, random.nextBoolean() ? 0 : (short) 0x86dd);
            }
            assertThat(frames.accept(packet)).isEmpty();
        }
    }
}
