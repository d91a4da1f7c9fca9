package dev.belay.cluster.beacon;

import java.nio.ByteBuffer;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * One datagram. Later releases may append fields.
 *
 * @param session a random number that identifies the sending process
 * @param sequence counts the sender's ticks, starting at {@code session}
 * @param echo the latest sequence number that the sender has received from the recipient
 * @param isLossless whether the sender has received all of the recipient's recent beacons
 * @param allowance the sender's result from {@link StarvationMeter}
 */
record Beacon(
        long session,
        long sequence,
        long echo,
        boolean isLossless,
        int allowance,
        NodeSummary summary) {
    static final int MAX_UNREACHABLE = 32;
    private static final int MIN_SIZE = Integer.BYTES + 8 * Long.BYTES + 4;
    static final int MAX_SIZE = MIN_SIZE + MAX_UNREACHABLE * Long.BYTES + 1;
    private static final int MAGIC = 0xBE1A9001;

    ByteBuffer writeTo(ByteBuffer buffer) {
        int count = Math.min(MAX_UNREACHABLE, summary.unreachableUids().size());
        buffer.putInt(MAGIC)
                .putLong(session)
                .putLong(sequence)
                .putLong(echo)
                .put((byte) (isLossless ? 1 : 0))
                .put((byte) allowance)
                .putLong(summary.memberUid())
                .putLong(summary.generation())
                .put((byte) (summary.hasLease() ? 1 : 0))
                .putLong(summary.revision())
                .putLong(summary.logProgress())
                .putLong(summary.clockMillis())
                .put((byte) count);
        if (count > 0) {
            summary.unreachableUids().stream().limit(count).forEach(buffer::putLong);
        }
        return buffer.put((byte) (summary.isCatchingUp() ? 1 : 0));
    }

    static Optional<Beacon> parse(ByteBuffer in) {
        if (in.remaining() < MIN_SIZE || in.getInt() != MAGIC) {
            return Optional.empty();
        }
        return Optional.of(
                new Beacon(
                        in.getLong(),
                        in.getLong(),
                        in.getLong(),
                        in.get() != 0,
                        Math.clamp(in.get(), 0, StarvationMeter.MAX_ALLOWANCE),
                        new NodeSummary(
                                in.getLong(),
                                in.getLong(),
                                in.get() != 0,
                                in.getLong(),
                                in.getLong(),
                                in.getLong(),
                                readUids(in),
                                in.hasRemaining() && in.get() != 0)));
    }

    private static Set<Long> readUids(ByteBuffer in) {
        int count = Math.min(in.get(), in.remaining() / Long.BYTES);
        return count <= 0
                ? Set.of()
                : Stream.generate(in::getLong).limit(count).collect(Collectors.toUnmodifiableSet());
    }
}
