package dev.belay.qemu;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.belay.cluster.version.PeerQemuBuilds;
import dev.belay.decision.QemuVersions;
import dev.belay.model.Epoch;
import dev.belay.model.Incarnation;
import dev.belay.model.PairPurpose;
import dev.belay.model.ReplicaId;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.spec.VmSpec;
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

/**
 * Tests how a server chooses among its installed QEMU builds. Shell scripts serve as fake builds.
 */
class QemuInstallationsTest {
    private static final ReplicaId REMOTE_PRIMARY =
            new ReplicaId(
                    new VmName("web"), new Epoch(1), new ServerName("bravo"), new Incarnation(1));

    @TempDir
    @SuppressWarnings("NullAway.Init")
    private Path dir;

    private Set<String> buildsOnAllServers = Set.of("11.1.3-a", "11.1.4-b", "11.2.0-c");
    private Optional<String> primaryBuild = Optional.empty();

    private void install(String build, int installedAtSeconds) throws IOException {
        var directory = dir.resolve("qemu-" + build);
        Files.createDirectories(directory.resolve("bin"));
        var script = directory.resolve("bin/qemu");
        Files.writeString(
                script,
                "#!/bin/sh\necho 'QEMU emulator version %s'\n".formatted(build.split("-")[0]));
        assertThat(script.toFile().setExecutable(true)).isTrue();
        Files.writeString(directory.resolve("build"), build);
        Files.setLastModifiedTime(
                directory.resolve("build"), FileTime.fromMillis(installedAtSeconds * 1000L));
    }

    private QemuInstallations installationsConfiguredWith(String configuredBuild) {
        return new QemuInstallations(
                new QemuInstallation(
                        SettingsWithoutQemu.create(dir, Optional.empty())
                                .withProgramsIn(
                                        dir.resolve("qemu-" + configuredBuild).resolve("bin"))),
                new PeerQemuBuilds() {
                    @Override
                    public boolean isUsableOnAllPeers(String build) {
                        return buildsOnAllServers.contains(build);
                    }

                    @Override
                    public boolean isRunningOnAnyPeer(String build) {
                        return primaryBuild.equals(Optional.of(build));
                    }

                    @Override
                    public Optional<String> buildOf(ReplicaId replica) {
                        return primaryBuild;
                    }

                    @Override
                    public Optional<String> machineType(ReplicaId replica) {
                        return Optional.of("pc-i440fx-11.1");
                    }
                },
                new ReplicaRegistry());
    }

    @Test
    void newVmUsesNewestBuildThatAllServersHave() throws IOException {
        install("11.1.3-a", 1);
        install("11.2.0-c", 3);
        install("11.1.4-b", 2);
        assertThat(installationsConfiguredWith("11.2.0-c").usableBuilds())
                .containsExactly("11.2.0-c", "11.1.4-b", "11.1.3-a");
        assertThat(installationsConfiguredWith("11.2.0-c").forNewVm().version())
                .isEqualTo("11.2.0");

        buildsOnAllServers = Set.of("11.1.3-a", "11.1.4-b");
        assertThat(installationsConfiguredWith("11.2.0-c").forNewVm().version())
                .isEqualTo("11.1.4");

        buildsOnAllServers = Set.of();
        assertThat(installationsConfiguredWith("11.2.0-c").forNewVm().version())
                .as("falls back to the configured build")
                .isEqualTo("11.2.0");
    }

    @Test
    void ignoresBuildsNewerThanConfiguredBuild() throws IOException {
        install("11.1.3-a", 1);
        install("11.2.0-c", 3);

        assertThat(installationsConfiguredWith("11.1.3-a").usableBuilds())
                .containsExactly("11.1.3-a");
    }

    @Test
    void secondaryRequiresSameQemuVersionAsPrimary() throws IOException {
        install("11.1.3-a", 1);
        install("11.2.0-c", 3);
        assertThat(chooseInstallationFor(PairPurpose.LOCKSTEP).version())
                .as("the primary's build is unknown")
                .isEqualTo("11.2.0");

        primaryBuild = Optional.of("11.1.3-a");
        assertThat(chooseInstallationFor(PairPurpose.LOCKSTEP).version()).isEqualTo("11.1.3");
        assertThat(installationsConfiguredWith("11.2.0-c").isNeeded("11.1.3-a")).isTrue();

        primaryBuild = Optional.of("11.2.0-other");
        assertThat(chooseInstallationFor(PairPurpose.LOCKSTEP).version())
                .as("another build of the same version")
                .isEqualTo("11.2.0");

        for (var missingBuild : List.of("11.1.2-gone", "../../etc", "11.1.3-a/bin")) {
            primaryBuild = Optional.of(missingBuild);
            assertThatThrownBy(() -> chooseInstallationFor(PairPurpose.LOCKSTEP))
                    .isInstanceOf(HypervisorException.class)
                    .hasMessageContaining("no longer installed")
                    .hasMessageContaining("Stop and start");
        }
    }

    @Test
    void migrationUpgradesQemu() throws IOException {
        install("11.1.3-a", 1);
        install("11.2.0-c", 3);
        primaryBuild = Optional.of("11.1.2-gone");
        assertThat(chooseInstallationFor(PairPurpose.MIGRATION).version()).isEqualTo("11.2.0");
        primaryBuild = Optional.of("11.1.3-a");
        assertThat(chooseInstallationFor(PairPurpose.MIGRATION).version()).isEqualTo("11.2.0");
    }

    @Test
    void migrationNeverDowngradesQemu() throws IOException {
        install("11.2.0-old", 1);
        install("11.2.0-c", 3);
        buildsOnAllServers = Set.of("11.2.0-old");
        primaryBuild = Optional.of("11.2.0-c");
        assertThat(chooseInstallationFor(PairPurpose.MIGRATION).settings().qemuBinary().toString())
                .contains("11.2.0-c");

        primaryBuild = Optional.of("11.10.0-d");
        assertThatThrownBy(() -> chooseInstallationFor(PairPurpose.MIGRATION))
                .hasMessageContaining("11.10.0-d");
    }

    @Test
    void hostCpuModelAllowsMigrationOnlyWithinMinorVersion() {
        assertThat(QemuVersions.canMigrate("11.1.3", "11.1.4", "host")).isTrue();
        assertThat(QemuVersions.canMigrate("11.1.3", "11.2.0", "host,pmu=off")).isFalse();
        assertThat(QemuVersions.canMigrate("11.1.3", "11.2.0", "EPYC")).isTrue();
    }

    private QemuInstallation chooseInstallationFor(PairPurpose purpose) {
        return installationsConfiguredWith("11.2.0-c")
                .forPeerOf(REMOTE_PRIMARY, purpose, VmSpec.of(REMOTE_PRIMARY.vm(), 16));
    }

    @Test
    void ignoresBundledBuildsWhenExternalQemuIsConfigured() throws IOException {
        install("11.1.3-a", 1);
        var configured = new QemuInstallation(SettingsWithoutQemu.create(dir, Optional.empty()));
        var installations =
                new QemuInstallations(configured, PeerQemuBuilds.NONE, new ReplicaRegistry());

        assertThat(installations.usableBuilds()).isEmpty();
        assertThat(installations.forNewVm()).isSameAs(configured);
    }
}
