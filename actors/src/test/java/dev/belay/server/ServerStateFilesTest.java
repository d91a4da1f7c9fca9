package dev.belay.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.belay.model.Epoch;
import dev.belay.model.Incarnation;
import dev.belay.model.LeaseTerms;
import dev.belay.model.VmName;
import dev.belay.replica.EpochFloorStore;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests the state that a server keeps across process restarts: its incarnation (generation number),
 * and each VM's epoch floor. Epochs number the successive processes of a VM, and the floor is the
 * highest epoch seen on this server.
 */
class ServerStateFilesTest {
    private static final LeaseTerms LEASE_TERMS =
            new LeaseTerms(Duration.ofSeconds(3), Duration.ofMillis(500), Duration.ofMillis(250));
    private static final VmName WEB = new VmName("web");

    @TempDir Path directory;

    @Test
    void epochFloorSurvivesRestart() {
        var store = new EpochFloorStore(directory.resolve("epochs"));
        assertThat(store.read(WEB)).isEqualTo(Epoch.NONE);
        store.write(WEB, new Epoch(7));
        store.write(new VmName("mail"), new Epoch(2));
        store.write(WEB, new Epoch(8));
        assertThat(new EpochFloorStore(directory.resolve("epochs")).read(WEB))
                .isEqualTo(new Epoch(8));
    }

    @Test
    void throwsWhenEpochFloorFileIsCorrupt() throws Exception {
        Files.writeString(directory.resolve("web"), "");
        assertThatThrownBy(() -> new EpochFloorStore(directory).read(WEB))
                .isInstanceOf(UncheckedIOException.class)
                .hasMessageContaining(directory.resolve("web").toString());
    }

    @Test
    void throwsWhenEpochFloorCannotBeWritten() throws Exception {
        Files.writeString(directory.resolve("epochs"), "a file instead of a directory");
        assertThatThrownBy(() ->
                        new EpochFloorStore(directory.resolve("epochs")).write(WEB, new Epoch(1)))
                .isInstanceOf(UncheckedIOException.class);
    }

    @Test
    void incarnationAndCleanupStatusSurviveRestart() {
        var path = directory.resolve("incarnation");
        var cleanedUpEntry = new IncarnationFile.Entry("boot-a", new Incarnation(3), true);
        new IncarnationFile(path, LEASE_TERMS).write(cleanedUpEntry);
        assertThat(new IncarnationFile(path, LEASE_TERMS).read()).contains(cleanedUpEntry);
        assertThat(cleanedUpEntry.renewableIncarnation("boot-a")).isEqualTo(Incarnation.NONE);
        var activeEntry = new IncarnationFile.Entry("boot-a", new Incarnation(4), false);
        new IncarnationFile(path, LEASE_TERMS).write(activeEntry);
        assertThat(new IncarnationFile(path, LEASE_TERMS).read()).contains(activeEntry);
        assertThat(activeEntry.renewableIncarnation("boot-a")).isEqualTo(new Incarnation(4));
        assertThat(activeEntry.renewableIncarnation("boot-b")).isEqualTo(Incarnation.NONE);
    }

    @Test
    void incarnationFileDetectsChangedLeaseTerms() throws Exception {
        var path = directory.resolve("incarnation");
        var saved = new IncarnationFile.Entry("boot-a", new Incarnation(3), false);
        new IncarnationFile(path, LEASE_TERMS).write(saved);
        var longerTerms =
                new LeaseTerms(
                        Duration.ofSeconds(5), LEASE_TERMS.renewalInterval(), LEASE_TERMS.margin());
        assertThat(new IncarnationFile(path, LEASE_TERMS).conflictingLeaseTerms()).isEmpty();
        assertThat(new IncarnationFile(path, longerTerms).conflictingLeaseTerms())
                .contains("3000/500/250ms");
        assertThat(new IncarnationFile(path, longerTerms).read()).contains(saved);

        Files.writeString(path, "boot-a 3 clean\n");
        assertThat(new IncarnationFile(path, longerTerms).conflictingLeaseTerms())
                .as("file from a release that did not store lease terms")
                .isEmpty();
        assertThat(new IncarnationFile(path, longerTerms).read())
                .contains(new IncarnationFile.Entry("boot-a", new Incarnation(3), true));
    }
}
