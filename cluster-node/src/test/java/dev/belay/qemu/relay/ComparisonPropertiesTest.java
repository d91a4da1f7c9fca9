package dev.belay.qemu.relay;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.Random;
import java.util.SplittableRandom;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Seeded property tests. With {@code --deep}, they run a thousand times as many cases. */
class ComparisonPropertiesTest {
    private static final int CASES = Boolean.getBoolean("belay.deep") ? 1_000_000 : 1000;
    private static final int STREAM_BYTES = 120;

    /**
     * Two guests that send a stream in random segments, around the wrap of the sequence numbers.
     */
    private static final class Transfer {
        private final int seed;
        private final Random random;
        private final TestFrames frames;
        private final int firstSequence;
        private final StringBuilder primaryData = new StringBuilder();
        private final BitSet sentAlikeBySecondary = new BitSet();
        private final OutputComparison comparison = new OutputComparison(this::checkRelease);
        private int secondaryAcknowledged = -1;

        Transfer(int seed) {
            this.seed = seed;
            random = new Random(new SplittableRandom(seed).nextLong());
            frames = TestFrames.of(random);
            firstSequence =
                    (random.nextBoolean() ? 0 : Integer.MAX_VALUE) - random.nextInt(STREAM_BYTES);
            random.ints(STREAM_BYTES, 0, 256).forEach(primaryData::appendCodePoint);
            comparison.start(0);
        }

        private void checkRelease(Frame frame) {
            var segment = (Frame.Segment) frame;
            int start = segment.sequence() - firstSequence;
            assertThat(sentAlikeBySecondary.nextClearBit(start))
                    .as("seed %d", seed)
                    .isGreaterThanOrEqualTo(start + segment.length());
            assertThat(segment.acknowledgment() - firstSequence)
                    .as("seed %d", seed)
                    .isLessThanOrEqualTo(secondaryAcknowledged);
        }

        void run(CharSequence secondaryData, boolean losesFrames) {
            var positions = new int[2];
            while (positions[0] < STREAM_BYTES || positions[1] < STREAM_BYTES) {
                int guest = random.nextInt(2);
                int start =
                        random.nextInt(5) == 0
                                ? random.nextInt(positions[guest] + 1)
                                : positions[guest];
                int end = Math.min(STREAM_BYTES, start + random.nextInt(30));
                positions[guest] = Math.max(positions[guest], end);
                if (losesFrames && random.nextInt(8) == 0) {
                    continue;
                }
                int acknowledged = positions[guest] / 60;
                var payload =
                        (guest == 0 ? primaryData : secondaryData)
                                .subSequence(start, end)
                                .toString();
                var frame =
                        FrameParser.parse(
                                frames.tcp(
                                        firstSequence + start,
                                        firstSequence + acknowledged,
                                        TestFrames.ACK,
                                        payload));
                if (guest == 0) {
                    comparison.onPrimaryFrame(frame, 0);
                } else {
                    IntStream.range(start, end)
                            .filter(i -> primaryData.charAt(i) == secondaryData.charAt(i))
                            .forEach(sentAlikeBySecondary::set);
                    secondaryAcknowledged = acknowledged;
                    comparison.onSecondaryFrame(frame, 0);
                }
            }
        }
    }

    @Test
    void equalStreamsAreReleasedHoweverTheyAreSplitAndRepeated() {
        for (int seed = 0; seed < CASES; seed++) {
            var transfer = new Transfer(seed);
            transfer.run(transfer.primaryData, false);
            assertThat(transfer.comparison.heldFrames()).as("seed %d", seed).isEmpty();
            assertThat(transfer.comparison.checkpointDueAt(1)).isEqualTo(OutputComparison.NEVER);
        }
    }

    @Test
    void onlyBytesThatSecondarySentAreReleased() {
        for (int seed = 0; seed < CASES; seed++) {
            var transfer = new Transfer(seed);
            var secondaryData = new StringBuilder(transfer.primaryData);
            int changed = transfer.random.nextInt(STREAM_BYTES);
            secondaryData.setCharAt(changed, (char) (secondaryData.charAt(changed) ^ 1));
            transfer.run(secondaryData, true);
            assertThat(transfer.comparison.checkpointDueAt(1) == OutputComparison.NEVER)
                    .as("held frames have a deadline, seed %d", seed)
                    .isEqualTo(transfer.comparison.heldFrames().isEmpty());
        }
    }

    @Test
    void damagedFramesAreNeitherLostNorReleasedWithoutSecondary() {
        var random = new Random(1);
        for (int round = 0; round < CASES; round++) {
            var frames = TestFrames.of(random);
            var released = new ArrayList<Frame>();
            var comparison = new OutputComparison(released::add);
            comparison.start(0);
            var messages = Stream.generate(() -> damagedFrame(frames)).limit(10).toList();
            messages.forEach(message -> comparison.onPrimaryFrame(FrameParser.parse(message), 0));
            assertThat(released).as("round %d", round).isEmpty();
            for (var message : messages) {
                comparison.onSecondaryFrame(
                        FrameParser.parse(random.nextBoolean() ? message : damagedFrame(frames)),
                        0);
            }
            assertThat(released.size() + comparison.heldFrames().size()).isEqualTo(messages.size());
        }
    }

    private static ByteBuffer damagedFrame(TestFrames frames) {
        var random = frames.random();
        int sequence = (random.nextInt(2) << 31) + random.nextInt(-8, 8);
        var message =
                random.nextInt(4) == 0
                        ? frames.udp(1, "data")
                        : frames.tcp(sequence, sequence, TestFrames.ACK, "aaaa");
        var body = FrameReader.body(message);
        for (int count = random.nextInt(5); count > 0; count--) {
            body.put(random.nextInt(body.limit()), (byte) random.nextInt());
        }
        int cut =
                random.nextInt(4) == 0
                        ? random.nextInt(FrameReader.ethernetFrame(message).limit())
                        : 0;
        return message.limit(message.limit() - cut);
    }

    @Test
    void readerFindsMessagesInAnyChunksAndSkipsOversizedOnes() {
        var random = new Random(1);
        for (int round = 0; round < CASES / 20; round++) {
            var stream = ByteBuffer.allocate(300_000);
            var expected = new ArrayList<ByteBuffer>();
            for (int i = 0; i < 4; i++) {
                int size =
                        (random.nextInt(4) == 0 ? FrameReader.MAX_BODY_BYTES - 14 : 0)
                                + random.nextInt(5);
                var message = FrameReader.message(12, ByteBuffer.allocate(size));
                stream.put(message.duplicate());
                if (size > 0 && size + 12 <= FrameReader.MAX_BODY_BYTES) {
                    expected.add(message);
                }
            }
            var found = new ArrayList<ByteBuffer>();
            var reader = new FrameReader(found::add);
            int end = stream.position();
            stream.limit(0);
            while (stream.limit() < end) {
                reader.onData(
                        stream.limit(
                                Math.min(
                                        end,
                                        stream.limit() + random.nextInt(1 << random.nextInt(14)))));
            }
            assertThat(found).as("round %d", round).isEqualTo(expected);
        }
    }

    @Test
    void readerAddsMissingHeaderToQemusAnnouncement() {
        var rarp = ByteBuffer.allocate(60).putLong(0, -1).putShort(12, (short) 0x8035);
        var found = new ArrayList<ByteBuffer>();
        new FrameReader(found::add).onData(FrameReader.message(0, rarp).putInt(4, 12));
        assertThat(found).containsExactly(FrameReader.message(12, rarp));
    }
}
