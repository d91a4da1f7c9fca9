package dev.belay.backup;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.model.CalendarRetention;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class OffsiteCatalogTest {
    private static Restic.Snapshot copy(
            String backup, String vmId, String lineage, long sequence, int day) {
        return new Restic.Snapshot(
                "snapshot-" + backup,
                backup.replaceFirst("-.*", ""),
                backup,
                Instant.EPOCH.plus(Duration.ofDays(day)),
                List.of(backup),
                false,
                vmId + "/job:all",
                Optional.empty(),
                Optional.of(lineage).filter(id -> !id.isEmpty()),
                sequence,
                Optional.empty());
    }

    @Test
    void newestCopyIsLastUploadedWhateverItsNameAndTime() {
        var catalog =
                new OffsiteCatalog(
                        List.of(
                                copy("db-2099", "first-id", "", 0, 900),
                                copy("db-2098", "first-id", "first-id", 1, 800),
                                copy("app-1970", "second-id", "first-id", 2, 1)));

        for (var name : List.of("db", "app", "first-id")) {
            assertThat(catalog.find(name)).map(Restic.Snapshot::backup).containsExactly("app-1970");
        }
        assertThat(catalog.find("db-2099")).map(Restic.Snapshot::backup).containsExactly("db-2099");
    }

    @Test
    void reusedNameMeansSeveralVms() {
        var catalog =
                new OffsiteCatalog(
                        List.of(
                                copy("db-1", "deleted-vm", "", 0, 1),
                                copy("db-2", "empty-vm", "empty-vm", 1, 2)));

        assertThat(catalog.find("db")).map(Restic.Snapshot::backup).containsExactly("db-1", "db-2");
        assertThat(catalog.find("snapshot-db-1"))
                .map(Restic.Snapshot::backup)
                .containsExactly("db-1");
        assertThat(catalog.find("deleted")).isEmpty();
    }

    @Test
    void forgedCopyCannotClaimTheIdOfAnother() {
        var real = copy("db-1", "id", "id", 1, 1);
        var namedLikeId = copy(real.id(), "id", "id", 2, 1);
        var catalog = new OffsiteCatalog(List.of(real, namedLikeId));

        assertThat(catalog.find(real.id())).containsExactly(real);
        assertThat(catalog.find("snapshot")).as("a prefix of both").hasSize(2);
        assertThat(catalog.displayId(real)).isEqualTo(real.id());
    }

    @Test
    void copyFromTheFutureDisplacesNoLaterOne() {
        var series =
                List.of(
                        copy("db-1", "id", "id", 1, 900),
                        copy("db-2", "id", "id", 2, 5),
                        copy("db-3", "id", "id", 3, 5));

        assertThat(OffsiteCatalog.expired(series, 1, new CalendarRetention(1, 0, 0, "UTC")))
                .map(Restic.Snapshot::backup)
                .containsExactly("db-1", "db-2");
    }
}
