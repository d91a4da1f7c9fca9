package dev.belay.cluster.beacon;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.ByteBuffer;
import java.util.Optional;
import java.util.Random;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;

class BeaconTest {
    private final Random random = new Random(80);

    private Beacon randomBeacon() {
        var uids =
                random.longs(random.nextInt(Beacon.MAX_UNREACHABLE + 1))
                        .boxed()
                        .collect(Collectors.toSet());
        return new Beacon(
                random.nextLong(),
                random.nextLong(),
                random.nextLong(),
                random.nextBoolean(),
                random.nextInt(StarvationMeter.MAX_ALLOWANCE),
                new NodeSummary(
                        random.nextLong(),
                        random.nextLong(),
                        random.nextBoolean(),
                        random.nextLong(),
                        random.nextLong(),
                        random.nextLong(),
                        uids,
                        true));
    }

    @Test
    void survivesEncodingAndIgnoresAppendedFields() {
        for (int i = 0; i < 1000; i++) {
            var beacon = randomBeacon();
            var bytes =
                    beacon.writeTo(ByteBuffer.allocate(Beacon.MAX_SIZE + 16)).put(new byte[i % 16]);
            assertThat(Beacon.parse(bytes.flip())).contains(beacon);
        }
    }

    @Test
    void nodeOfRelease040CountsAsCaughtUp() {
        var bytes = randomBeacon().writeTo(ByteBuffer.allocate(Beacon.MAX_SIZE)).flip();

        assertThat(
                        Beacon.parse(bytes.limit(bytes.limit() - 1))
                                .orElseThrow()
                                .summary()
                                .isCatchingUp())
                .isFalse();
    }

    @Test
    void damagedDatagramIsRefusedOrDiffersWithoutThrowing() {
        for (int i = 0; i < 5000; i++) {
            var beacon = randomBeacon();
            var bytes = beacon.writeTo(ByteBuffer.allocate(Beacon.MAX_SIZE)).flip();
            bytes.put(random.nextInt(bytes.limit()), (byte) random.nextInt())
                    .limit(random.nextInt(bytes.limit()));
            assertThat(Beacon.parse(bytes)).isNotEqualTo(Optional.of(beacon));
        }
    }
}
