package dev.belay.backup;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.model.CalendarRetention;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class VaultRetentionTest {
    private static final Instant MONDAY = Instant.parse("2027-02-01T03:00:00Z");
    private static final VaultRetention RETENTION =
            new VaultRetention(Duration.ofDays(30), new CalendarRetention(7, 4, 3, "UTC"));

    private static VaultRetention.Copy copy(
            String id,
            String vmId,
            String lineage,
            Instant arrivedAt,
            Instant claimedAt,
            long sequence) {
        return new VaultRetention.Copy(
                new Restic.Snapshot(
                        id,
                        "web",
                        id,
                        claimedAt,
                        List.of(id),
                        false,
                        vmId + "/job:all",
                        Optional.empty(),
                        Optional.of(lineage),
                        sequence,
                        Optional.empty()),
                arrivedAt);
    }

    private static Instant day(int number) {
        return MONDAY.plus(Duration.ofDays(number));
    }

    private static List<VaultRetention.Copy> dailyCopies(int count) {
        return IntStream.range(0, count)
                .mapToObj(n -> copy("day-" + n, "a", "a", day(n), day(n), n))
                .toList();
    }

    private static List<VaultRetention.Copy> kept(List<VaultRetention.Copy> copies, Instant now) {
        var kept = new ArrayList<>(copies);
        kept.removeAll(RETENTION.selectExpired(copies, RETENTION.selectLongLived(copies), now));
        return kept;
    }

    @Test
    void keepsRecentCopiesAndTheFirstOfEachMonth() {
        var copies = dailyCopies(100);

        var kept = kept(copies, day(99));

        // 1 March and 1 April; 1 May is recent.
        assertThat(kept)
                .containsExactlyElementsOf(
                        Stream.concat(
                                        Stream.of(copies.get(28), copies.get(59)),
                                        copies.stream().skip(69))
                                .toList());
    }

    @Test
    void keepsTheLastCopiesOfClusterThatStoppedUploading() {
        var copies = dailyCopies(20);

        assertThat(kept(copies, day(5000))).containsAll(copies.subList(13, 20));
    }

    /** Whatever they claim, they remove nothing that honest copies on the same days would not. */
    @Test
    void forgedCopiesDisplaceNoRealOne() {
        var random = new Random(109);
        for (int round = 0; round < 200; round++) {
            int realDays = random.nextInt(1, 120);
            int attackDays = random.nextInt(1, 60);
            var honest = dailyCopies(realDays + attackDays);
            var real = honest.subList(0, realDays);
            var copies = new ArrayList<>(real);
            for (int n = 0; n < 200; n++) {
                copies.add(
                        copy(
                                "forged-" + n,
                                random.nextBoolean() ? "a" : "b",
                                random.nextBoolean() ? "a" : "b",
                                day(realDays + random.nextInt(attackDays)),
                                day(random.nextInt(-9000, 9000)),
                                random.nextLong(Long.MAX_VALUE)));
            }
            Collections.shuffle(copies, random);
            var now = day(realDays + attackDays);

            assertThat(kept(copies, now))
                    .containsAll(kept(honest, now).stream().filter(real::contains).toList());
        }
    }
}
