package dev.belay.qemu.relay;

import static dev.belay.qemu.relay.TestFrames.ACK;
import static dev.belay.qemu.relay.TestFrames.FIN;
import static dev.belay.qemu.relay.TestFrames.RST;
import static dev.belay.qemu.relay.TestFrames.SYN;
import static org.assertj.core.api.Assertions.assertThat;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class OutputComparisonTest {
    private static final long MAX_WAIT = 20;

    private final TestFrames frames = TestFrames.of(new Random(1));
    private final List<Frame> released = new ArrayList<>();
    private final OutputComparison comparison = new OutputComparison(released::add);
    private long now = 100;

    @BeforeEach
    void start() {
        comparison.start(now);
    }

    private void primary(ByteBuffer message) {
        comparison.onPrimaryFrame(FrameParser.parse(message), now);
    }

    private void secondary(ByteBuffer message) {
        comparison.onSecondaryFrame(FrameParser.parse(message), now);
    }

    private void both(ByteBuffer message) {
        secondary(message);
        primary(message);
    }

    @Test
    void finAndAcknowledgmentWaitForSecondary() {
        primary(frames.tcp(0, 7, ACK, "a"));
        primary(frames.tcp(1, 7, ACK | FIN, ""));
        secondary(frames.tcp(0, 6, ACK, "a"));
        assertThat(released).isEmpty();
        secondary(frames.tcp(1, 7, ACK, ""));
        assertThat(released).hasSize(1);
        secondary(frames.tcp(1, 7, ACK | FIN, ""));
        assertThat(released).hasSize(2);
    }

    @ParameterizedTest
    @ValueSource(ints = {SYN, SYN | ACK, RST, RST | ACK})
    void differentHandshakeOrResetNeedsCheckpoint(int flags) {
        secondary(frames.tcp(1, 7, flags, ""));
        primary(frames.tcp(2, 7, flags, ""));
        assertThat(released).isEmpty();
        assertThat(comparison.checkpointDueAt(MAX_WAIT)).isZero();
    }

    @Test
    void reusedPortsDoNotInheritVerifiedBytes() {
        both(frames.tcp(1, 7, ACK, "old"));
        both(frames.tcp(0, 7, SYN | ACK, ""));
        secondary(frames.tcp(1, 7, ACK, ""));
        primary(frames.tcp(1, 7, ACK, "new"));
        assertThat(released).hasSize(2);
    }

    @Test
    void retransmissionIsReleasedUnlessItFillsUncomparedGap() {
        both(frames.tcp(0, 7, ACK, "a"));
        both(frames.tcp(2, 7, ACK, "c"));
        primary(frames.tcp(2, 7, ACK, "c"));
        primary(frames.tcp(1, 7, ACK, "b"));
        assertThat(released).hasSize(3);
    }

    @Test
    void eachDatagramNeedsItsOwnMatchAndBlocksOnlyItsFlow() {
        primary(frames.udp(1, "a"));
        primary(frames.udp(1, "a"));
        secondary(frames.udp(1, "a"));
        both(frames.udp(2, "b"));
        assertThat(released).hasSize(2);
        assertThat(comparison.heldFrames()).hasSize(1);
    }

    @Test
    void deadlineAllowsForDelayedAckAndFollowsProgress() {
        primary(frames.tcp(0, 7, ACK, ""));
        assertThat(comparison.checkpointDueAt(MAX_WAIT))
                .isEqualTo(120 + OutputComparison.DELAYED_ACK_NANOS);
        primary(frames.tcp(0, 7, ACK, "a"));
        now = 110;
        primary(frames.tcp(1, 7, ACK, "b"));
        assertThat(comparison.checkpointDueAt(MAX_WAIT)).isEqualTo(120);
        secondary(frames.tcp(0, 7, ACK, "a"));
        assertThat(comparison.checkpointDueAt(MAX_WAIT)).isEqualTo(130);
    }

    @Test
    void fragmentsAndUnknownTcpOptionsMustBeIdentical() {
        var plain = new TestFrames(new Random(1), false, 0, 12);
        var fragment = plain.tcp(0, 7, ACK, "a");
        FrameReader.ethernetFrame(fragment).put(14 + 6, (byte) 0x20);
        var multipath = plain.tcp(0, 7, ACK, "a");
        FrameReader.ethernetFrame(multipath).put(14 + 20 + 22, (byte) 30);
        assertThat(Stream.of(fragment, multipath).map(FrameParser::parse))
                .hasOnlyElementsOfType(Frame.Opaque.class);
    }

    @Test
    void offloadedSegmentNeedNotDeclareItsLength() {
        var plain = new TestFrames(new Random(1), false, 0, 12);
        var offloaded = plain.tcp(0, 7, ACK, "ab");
        FrameReader.body(offloaded)
                .put(1, (byte) 1)
                .put(4, (byte) 1)
                .putShort(12 + 14 + 2, (short) 0);
        primary(offloaded);
        secondary(plain.tcp(0, 7, ACK, "a"));
        assertThat(released).isEmpty();
        secondary(plain.tcp(1, 7, ACK, "b"));
        assertThat(released).hasSize(1);
    }

    @Test
    void nothingIsReleasedWhileSuspended() {
        comparison.suspend();
        both(frames.udp(1, "a"));
        assertThat(released).isEmpty();
    }

    @Test
    void floodOfFlowsIsBounded() {
        for (int ports = 0; ports < 50_000; ports++) {
            primary(frames.udp(ports, "x"));
        }
        assertThat(comparison.heldFrames().size()).isBetween(10_000, 20_000);
        assertThat(comparison.checkpointDueAt(MAX_WAIT)).isZero();
    }
}
