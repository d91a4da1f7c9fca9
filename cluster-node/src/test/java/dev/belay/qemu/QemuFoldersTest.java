package dev.belay.qemu;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.belay.cluster.OtherQemus;
import dev.belay.decision.QemuVersions;
import dev.belay.model.Epoch;
import dev.belay.model.Incarnation;
import dev.belay.model.PairPurpose;
import dev.belay.model.RunRight;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.VmSpec;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Scripts play the builds of QEMU. */
class QemuFoldersTest {
    private static final RunRight ELSEWHERE =
            new RunRight(
                    new VmName("web"), new Epoch(1), new ServerName("bravo"), new Incarnation(1));

    @TempDir
    @SuppressWarnings("NullAway.Init")
    private Path dir;

    private Set<String> everywhere = Set.of("11.1.3-a", "11.1.4-b", "11.2.0-c");
    private Optional<String> there = Optional.empty();
    private int clusterVersion = 4;

    private void install(String build, int second) throws IOException {
        var folder = dir.resolve("qemu-" + build);
        Files.createDirectories(folder.resolve("bin"));
        var script = folder.resolve("bin/qemu");
        Files.writeString(
                script,
                "#!/bin/sh\necho 'QEMU emulator version %s'\n".formatted(build.split("-")[0]));
        assertThat(script.toFile().setExecutable(true)).isTrue();
        Files.writeString(folder.resolve("build"), build);
        Files.setLastModifiedTime(folder.resolve("build"), FileTime.fromMillis(second * 1000L));
    }

    private QemuFolders folders(String own) {
        return new QemuFolders(
                new Installation(
                        NoQemu.in(dir, Optional.empty())
                                .withProgramsIn(dir.resolve("qemu-" + own).resolve("bin"))),
                new OtherQemus() {
                    @Override
                    public boolean areEverywhere(String build) {
                        return everywhere.contains(build);
                    }

                    @Override
                    public boolean areRunning(String build) {
                        return there.equals(Optional.of(build));
                    }

                    @Override
                    public Optional<String> of(RunRight replica) {
                        return there;
                    }

                    @Override
                    public Optional<String> machineType(RunRight replica) {
                        return Optional.of("pc-i440fx-11.1");
                    }
                },
                new KnownReplicas(),
                () -> clusterVersion);
    }

    @Test
    void aVmStartsInTheNewestThatAllServersHave() throws IOException {
        install("11.1.3-a", 1);
        install("11.2.0-c", 3);
        install("11.1.4-b", 2);
        assertThat(folders("11.2.0-c").usable())
                .containsExactly("11.2.0-c", "11.1.4-b", "11.1.3-a");
        assertThat(folders("11.2.0-c").forNew().version()).isEqualTo("11.2.0");

        everywhere = Set.of("11.1.3-a", "11.1.4-b");
        assertThat(folders("11.2.0-c").forNew().version()).isEqualTo("11.1.4");

        everywhere = Set.of();
        assertThat(folders("11.2.0-c").forNew().version()).as("its own").isEqualTo("11.2.0");
    }

    @Test
    void aNodeThatWentBackDoesWithoutWhatIsNewer() throws IOException {
        install("11.1.3-a", 1);
        install("11.2.0-c", 3);

        assertThat(folders("11.1.3-a").usable()).containsExactly("11.1.3-a");
    }

    @Test
    void whatGoesOnWithAVmStartsInItsBuildOrIsRefused() throws IOException {
        install("11.1.3-a", 1);
        install("11.2.0-c", 3);
        assertThat(peer(PairPurpose.LOCKSTEP).version()).as("nobody says").isEqualTo("11.2.0");

        there = Optional.of("11.1.3-a");
        assertThat(peer(PairPurpose.LOCKSTEP).version()).isEqualTo("11.1.3");
        assertThat(folders("11.2.0-c").isNeeded("11.1.3-a")).isTrue();

        there = Optional.of("11.2.0-other");
        assertThat(peer(PairPurpose.LOCKSTEP).version())
                .as("the same version, built anew")
                .isEqualTo("11.2.0");

        for (var unknown : List.of("11.1.2-gone", "../../etc", "11.1.3-a/bin")) {
            there = Optional.of(unknown);
            assertThatThrownBy(() -> peer(PairPurpose.LOCKSTEP))
                    .isInstanceOf(HypervisorException.class)
                    .hasMessageContaining("no longer installed")
                    .hasMessageContaining("Stop and start");
        }
    }

    @Test
    void aMigrationUpgradesQemuOnceTheUpdateIsFinal() throws IOException {
        install("11.1.3-a", 1);
        install("11.2.0-c", 3);
        there = Optional.of("11.1.2-gone");
        assertThat(peer(PairPurpose.MIGRATION).version()).isEqualTo("11.2.0");
        there = Optional.of("11.1.3-a");
        assertThat(peer(PairPurpose.MIGRATION).version()).isEqualTo("11.2.0");

        clusterVersion = 3;
        assertThat(peer(PairPurpose.MIGRATION).version()).isEqualTo("11.1.3");
    }

    @Test
    void aMigrationNeverDowngradesQemu() throws IOException {
        install("11.2.0-old", 1);
        install("11.2.0-c", 3);
        everywhere = Set.of("11.2.0-old");
        there = Optional.of("11.2.0-c");
        assertThat(peer(PairPurpose.MIGRATION).settings().system().toString()).contains("11.2.0-c");

        there = Optional.of("11.10.0-d");
        assertThatThrownBy(() -> peer(PairPurpose.MIGRATION)).hasMessageContaining("11.10.0-d");
    }

    @Test
    void aGuestWithTheHostCpuMigratesOnlyToPatchReleases() {
        assertThat(QemuVersions.canMigrate("11.1.3", "11.1.4", "host")).isTrue();
        assertThat(QemuVersions.canMigrate("11.1.3", "11.2.0", "host,pmu=off")).isFalse();
        assertThat(QemuVersions.canMigrate("11.1.3", "11.2.0", "EPYC")).isTrue();
    }

    private Installation peer(PairPurpose purpose) {
        return folders("11.2.0-c").forPeerOf(ELSEWHERE, purpose, VmSpec.of(ELSEWHERE.vm(), 16));
    }

    @Test
    void aQemuFromElsewhereIsTheOnlyOne() throws IOException {
        install("11.1.3-a", 1);
        var own = new Installation(NoQemu.in(dir, Optional.empty()));
        var folders =
                new QemuFolders(own, OtherQemus.NONE, new KnownReplicas(), () -> clusterVersion);

        assertThat(folders.usable()).isEmpty();
        assertThat(folders.forNew()).isSameAs(own);
    }
}
