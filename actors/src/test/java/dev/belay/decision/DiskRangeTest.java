package dev.belay.decision;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.random.RandomGeneratorFactory;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

class DiskRangeTest {
    static LongStream seeds() {
        return LongStream.range(0, 50);
    }

    private static BitSet bytesOf(String disk, List<DiskRange> ranges) {
        var bytes = new BitSet();
        ranges.stream()
                .filter(range -> range.disk().equals(disk))
                .forEach(range -> bytes.set((int) range.offset(), (int) range.end().offset()));
        return bytes;
    }

    private static long countRuns(BitSet bytes) {
        return bytes.stream().filter(offset -> !bytes.get(offset + 1)).count();
    }

    @ParameterizedTest(name = "seed={0}")
    @MethodSource("seeds")
    void coverIsSortedBoundedAndExactIfItFits(long seed) {
        var random = RandomGeneratorFactory.of("L64X128MixRandom").create(seed);
        var disks = List.of("data", "root");
        var ranges =
                Stream.generate(() ->
                                new DiskRange(
                                        disks.get(random.nextInt(2)),
                                        random.nextInt(20_000),
                                        1 + random.nextInt(60)))
                        .limit(random.nextInt(3 * DiskRange.MAX_STORED))
                        .toList();

        var cover = DiskRange.cover(ranges);

        assertThat(cover).hasSizeLessThanOrEqualTo(DiskRange.MAX_STORED);
        for (int i = 1; i < cover.size(); i++) {
            assertThat(cover.get(i).start()).isGreaterThan(cover.get(i - 1).end());
        }
        long runs = disks.stream().mapToLong(disk -> countRuns(bytesOf(disk, ranges))).sum();
        for (var disk : disks) {
            var given = bytesOf(disk, ranges);
            var covered = bytesOf(disk, cover);
            assertThat(given.stream().allMatch(covered::get)).isTrue();
            assertThat(covered.nextSetBit(0)).isEqualTo(given.nextSetBit(0));
            assertThat(covered.length()).isEqualTo(given.length());
            assertThat(runs > DiskRange.MAX_STORED || covered.equals(given)).isTrue();
        }
        assertThat(DiskRange.cover(cover)).isEqualTo(cover);
    }

    @Test
    void joinsNearestRangesFirst() {
        var ranges = new ArrayList<DiskRange>();
        for (long i = 0; i < DiskRange.MAX_STORED; i++) {
            ranges.add(new DiskRange("root", i << 40, 1));
        }
        ranges.add(new DiskRange("root", 10, 1));

        assertThat(DiskRange.cover(ranges))
                .hasSize(DiskRange.MAX_STORED)
                .startsWith(new DiskRange("root", 0, 11), new DiskRange("root", 1L << 40, 1));
    }
}
