package dev.belay.qemu;

import static dev.belay.qemu.QemuLab.awaitResult;
import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.cluster.version.PeerQemuBuilds;
import dev.belay.decision.DiskHistory;
import dev.belay.model.Epoch;
import dev.belay.model.Incarnation;
import dev.belay.model.PairPurpose;
import dev.belay.model.ReplicaId;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.spec.DiskKind;
import dev.belay.model.spec.DiskSpec;
import dev.belay.model.spec.ProtectionLevel;
import dev.belay.model.spec.VmSpec;
import dev.belay.os.BootClock;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.host.QemuSettingsBuilder;
import dev.belay.replica.PairRole;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests which QEMU build is chosen when a VM starts, gains a secondary instance, or migrates. Both
 * servers have an old and a new build, in the directory layout of Belay's packages. The guests have
 * no operating system.
 */
@Tag("update")
@Timeout(120)
class QemuBuildSelectionTest {
    private static final Incarnation INCARNATION = new Incarnation(1);
    private static final ServerName ALPHA = new ServerName("alpha");
    private static final ServerName BRAVO = new ServerName("bravo");
    private static final String OLD_MACHINE_TYPE = "pc-i440fx-10.0";

    @TempDir private Path dir = Path.of("");

    private String oldBuild = "";
    private String newBuild = "";
    private boolean allServersHaveNewBuild;
    private Optional<QemuHypervisor> alpha = Optional.empty();
    private Optional<QemuHypervisor> bravo = Optional.empty();

    @BeforeEach
    void setUp() throws IOException {
        for (var serverDir : List.of("a", "b")) {
            Files.createDirectories(dir.resolve(serverDir));
        }
        var realSettings = QemuLab.settings(dir.resolve("a"), "alpha", "BELAY_QEMU");
        var version = new QemuInstallation(realSettings).version();
        oldBuild = version + "-old";
        // A server parses its peer's QEMU version from the build name. Appending a digit makes that
        // version higher.
        newBuild = version + "9-new";
        for (var serverDir : List.of("a", "b")) {
            installBuild(realSettings, serverDir, oldBuild, 1);
            installBuild(realSettings, serverDir, newBuild, 2);
        }
        alpha = Optional.of(createHypervisor("a", ALPHA, OLD_MACHINE_TYPE, () -> bravo));
        bravo = Optional.of(createHypervisor("b", BRAVO, "pc", () -> alpha));
    }

    private void installBuild(
            QemuSettings realSettings, String serverDir, String build, int modifiedSeconds)
            throws IOException {
        var directory = dir.resolve(serverDir).resolve("qemu-" + build);
        Files.createDirectories(directory.resolve("bin"));
        for (var program :
                List.of(
                        realSettings.qemuBinary(),
                        realSettings.storageDaemon(),
                        realSettings.qemuImg())) {
            var script = directory.resolve("bin").resolve(program.getFileName());
            Files.writeString(script, "#!/bin/sh\nexec '%s' \"$@\"\n".formatted(program));
            assertThat(script.toFile().setExecutable(true)).isTrue();
        }
        Files.writeString(directory.resolve("build"), build);
        Files.setLastModifiedTime(
                directory.resolve("build"), FileTime.fromMillis(modifiedSeconds * 1000L));
    }

    private interface PeerSupplier {
        Optional<QemuHypervisor> hypervisor();
    }

    private QemuHypervisor createHypervisor(
            String serverDir, ServerName name, String machineType, PeerSupplier peer)
            throws IOException {
        var settings = QemuLab.settings(dir.resolve(serverDir), name.value(), "BELAY_QEMU");
        var hypervisor =
                new QemuHypervisor(
                        QemuSettingsBuilder.builder(settings)
                                .machine(machineType)
                                .build()
                                .withProgramsIn(
                                        dir.resolve(serverDir)
                                                .resolve("qemu-" + newBuild + "/bin")),
                        new PeerQemuBuilds() {
                            @Override
                            public boolean isUsableOnAllPeers(String build) {
                                return allServersHaveNewBuild || !build.equals(newBuild);
                            }

                            @Override
                            public boolean isRunningOnAnyPeer(String build) {
                                return false;
                            }

                            @Override
                            public Optional<String> buildOf(ReplicaId replica) {
                                return peer.hypervisor()
                                        .flatMap(host -> qemuBuildOf(host, replica));
                            }

                            @Override
                            public Optional<String> machineType(ReplicaId replica) {
                                return peer.hypervisor()
                                        .flatMap(host -> machineTypeOf(host, replica));
                            }
                        });
        hypervisor
                .replicas()
                .extendDeadline(INCARNATION, BootClock.nanos() + Duration.ofSeconds(100).toNanos());
        return hypervisor;
    }

    private static Optional<String> qemuBuildOf(QemuHypervisor host, ReplicaId replica) {
        return host.inspector().qemuBuilds().buildOf(replica.vm(), replica.epoch());
    }

    private static Optional<String> machineTypeOf(QemuHypervisor host, ReplicaId replica) {
        return host.inspector().qemuBuilds().machineType(replica.vm(), replica.epoch());
    }

    @AfterEach
    void close() {
        for (var hypervisor : List.of(alpha, bravo)) {
            hypervisor.ifPresent(host -> {
                awaitResult(host.replicas().killAll());
                host.close();
            });
        }
    }

    @Test
    void secondaryMatchesBuildOfPrimaryButNewVmUsesNewBuild() throws IOException {
        var primaryHost = alpha.orElseThrow();
        var secondaryHost = bravo.orElseThrow();
        var primary = new ReplicaId(new VmName("web"), new Epoch(1), ALPHA, INCARNATION);
        var secondary = new ReplicaId(new VmName("web"), new Epoch(2), BRAVO, INCARNATION);
        awaitResult(primaryHost.replicas().start(primary, spec("web"), DiskHistory.NONE));
        assertThat(qemuBuildOf(primaryHost, primary))
                .as("the newest build that all servers have")
                .contains(oldBuild);

        allServersHaveNewBuild = true;
        var newVmReplicaId = new ReplicaId(new VmName("late"), new Epoch(1), ALPHA, INCARNATION);
        awaitResult(primaryHost.replicas().start(newVmReplicaId, spec("late"), DiskHistory.NONE));
        assertThat(qemuBuildOf(primaryHost, newVmReplicaId)).contains(newBuild);
        var address =
                awaitResult(
                        secondaryHost
                                .pairs()
                                .prepareSecondary(
                                        secondary,
                                        primary,
                                        PairPurpose.LOCKSTEP,
                                        spec("web"),
                                        DiskHistory.HAS_RUN));
        assertThat(qemuBuildOf(secondaryHost, secondary)).contains(oldBuild);
        awaitResult(primaryHost.pairs().sync(primary, secondary, address, (_, _) -> {}));
        awaitResult(secondaryHost.pairs().awaitSync(secondary, primary));
        assertThat(primaryHost.replicas().runningReplicas())
                .filteredOn(status -> status.replicaId().equals(primary))
                .allSatisfy(status ->
                        assertThat(status.pairRole()).isInstanceOf(PairRole.Primary.class))
                .hasSize(1);
        assertThat(primaryHost.inspector().qemuBuilds().runningBuilds())
                .containsExactlyInAnyOrder(oldBuild, newBuild);
    }

    /**
     * {@code borrowDisks} switches the guest to its mirror's disks, as after a disk failure. {@code
     * goSolo} completes the migration by letting the target run the guest alone.
     */
    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void migrationUpgradesBuildAndKeepsMachineType(boolean runsOnMirrorDisks) {
        var source = alpha.orElseThrow();
        var target = bravo.orElseThrow();
        var spec = spec("web").withLevel(ProtectionLevel.COMPONENT);
        var primary = new ReplicaId(spec.name(), new Epoch(1), ALPHA, INCARNATION);
        var secondary = new ReplicaId(spec.name(), new Epoch(2), BRAVO, INCARNATION);
        awaitResult(source.replicas().start(primary, spec, DiskHistory.NONE));
        assertThat(qemuBuildOf(source, primary)).contains(oldBuild);
        if (runsOnMirrorDisks) {
            sync(primary, secondary, PairPurpose.MIRROR, spec);
            awaitResult(source.pairs().borrowDisks(primary, secondary));
        }

        allServersHaveNewBuild = true;
        sync(primary, secondary, PairPurpose.MIGRATION, spec);
        awaitResult(target.pairs().goSolo(secondary, primary));

        assertThat(qemuBuildOf(target, secondary)).contains(newBuild);
        assertThat(machineTypeOf(target, secondary)).contains(OLD_MACHINE_TYPE);
    }

    private void sync(ReplicaId primary, ReplicaId secondary, PairPurpose purpose, VmSpec spec) {
        var target = bravo.orElseThrow().pairs();
        var address =
                awaitResult(
                        target.prepareSecondary(
                                secondary, primary, purpose, spec, DiskHistory.HAS_RUN));
        awaitResult(alpha.orElseThrow().pairs().sync(primary, secondary, address, (_, _) -> {}));
        awaitResult(target.awaitSync(secondary, primary));
    }

    private static VmSpec spec(String name) {
        return VmSpec.of(new VmName(name), 16)
                .withDisks(
                        List.of(
                                new DiskSpec(
                                        "root", DiskKind.MIRRORED, Optional.empty(), "raw", 1)))
                .withLevel(ProtectionLevel.SYSTEM);
    }
}
