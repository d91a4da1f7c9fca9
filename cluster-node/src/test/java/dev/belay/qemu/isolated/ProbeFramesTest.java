package dev.belay.qemu.isolated;

import static org.assertj.core.api.Assertions.assertThat;

import java.net.Inet4Address;
import java.nio.ByteBuffer;
import java.util.Random;
import org.junit.jupiter.api.Test;

class ProbeFramesTest {
    private final ProbeFrames frames = new ProbeFrames(Inet4Address.ofLiteral("192.0.2.10"), 80);

    private ByteBuffer answer(int flags) {
        var frame = ByteBuffer.wrap(frames.syn("52:54:00:00:00:01", 2000));
        return frame.putInt(26, frame.getInt(30))
                .putShort(34, (short) 80)
                .putShort(36, (short) 2000)
                .put(47, (byte) flags);
    }

    @Test
    void onlyAnAcceptedConnectionPasses() {
        assertThat(frames.acceptedPort(answer(0x12))).hasValue(2000);
        assertThat(frames.acceptedPort(answer(0x14))).as("a reset").isEmpty();
        assertThat(frames.acceptedPort(answer(0x12).putShort(34, (short) 22)))
                .as("another port")
                .isEmpty();
    }

    @Test
    void truncatedAndAlteredFramesCauseNoException() {
        var random = new Random(109);
        for (int round = 0; round < 20_000; round++) {
            var frame =
                    answer(0x12)
                            .putShort(12, (short) (random.nextBoolean() ? 0x0800 : 0x0806))
                            .put(23, (byte) (random.nextBoolean() ? 6 : 17))
                            .put(14, (byte) random.nextInt())
                            .limit(random.nextInt(61));

            assertThat(frames.arpReply(frame)).isEmpty();
            assertThat(frames.acceptedPort(frame).stream()).allMatch(port -> port == 2000);
            assertThat(ProbeFrames.isDhcpRequestOfSystem(frame)).isFalse();
        }
    }
}
