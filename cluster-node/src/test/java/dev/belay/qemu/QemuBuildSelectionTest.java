package dev.belay.qemu;

import static dev.belay.qemu.QemuLab.awaitResult;
import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.cluster.version.ClusterVersion;
import dev.belay.cluster.version.PeerQemuBuilds;
import dev.belay.decision.DiskHistory;
import dev.belay.model.Epoch;
import dev.belay.model.Incarnation;
import dev.belay.model.PairPurpose;
import dev.belay.model.RunRight;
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
    private boolean allHaveNewBuild;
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
        // The appended digit makes this look like a newer version, because a server parses its
        // peer's QEMU version from the build name.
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
                            public boolean isUsableOnAll(String build) {
                                return allHaveNewBuild || !build.equals(newBuild);
                            }

                            @Override
                            public boolean isRunningOnAny(String build) {
                                return false;
                            }

                            @Override
                            public Optional<String> buildOf(RunRight replica) {
                                return peer.hypervisor()
                                        .flatMap(host -> qemuBuildOf(host, replica));
                            }

                            @Override
                            public Optional<String> machineType(RunRight replica) {
                                return peer.hypervisor()
                                        .flatMap(host -> machineTypeOf(host, replica));
                            }
                        },
                        () -> ClusterVersion.NEWEST);
        hypervisor
                .replicas()
                .extendDeadline(INCARNATION, BootClock.nanos() + Duration.ofSeconds(100).toNanos());
        return hypervisor;
    }

    private static Optional<String> qemuBuildOf(QemuHypervisor host, RunRight replica) {
        return host.inspector().qemuBuilds().buildOf(replica.vm(), replica.epoch());
    }

    private static Optional<String> machineTypeOf(QemuHypervisor host, RunRight replica) {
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
    void secondaryUsesPrimaryBuildWhileNewVmsUseNewerBuild() throws IOException {
        var primaryHost = alpha.orElseThrow();
        var secondaryHost = bravo.orElseThrow();
        var primaryRunRight = new RunRight(new VmName("web"), new Epoch(1), ALPHA, INCARNATION);
        var secondaryRunRight = new RunRight(new VmName("web"), new Epoch(2), BRAVO, INCARNATION);
        awaitResult(primaryHost.replicas().start(primaryRunRight, spec("web"), DiskHistory.NONE));
        assertThat(qemuBuildOf(primaryHost, primaryRunRight))
                .as("the newest build that all servers have")
                .contains(oldBuild);

        allHaveNewBuild = true;
        var newVmRunRight = new RunRight(new VmName("late"), new Epoch(1), ALPHA, INCARNATION);
        awaitResult(primaryHost.replicas().start(newVmRunRight, spec("late"), DiskHistory.NONE));
        assertThat(qemuBuildOf(primaryHost, newVmRunRight)).contains(newBuild);
        var address =
                awaitResult(
                        secondaryHost
                                .pairs()
                                .prepareSecondary(
                                        secondaryRunRight,
                                        primaryRunRight,
                                        PairPurpose.LOCKSTEP,
                                        spec("web"),
                                        DiskHistory.HAS_RUN));
        assertThat(qemuBuildOf(secondaryHost, secondaryRunRight)).contains(oldBuild);
        awaitResult(
                primaryHost
                        .pairs()
                        .sync(primaryRunRight, secondaryRunRight, address, (_, _) -> {}));
        awaitResult(secondaryHost.pairs().awaitLockstep(secondaryRunRight, primaryRunRight));
        assertThat(primaryHost.replicas().runningReplicas())
                .filteredOn(status -> status.runRight().equals(primaryRunRight))
                .allSatisfy(status ->
                        assertThat(status.pairRole()).isInstanceOf(PairRole.Primary.class))
                .hasSize(1);
        assertThat(primaryHost.inspector().qemuBuilds().runningBuilds())
                .containsExactlyInAnyOrder(oldBuild, newBuild);
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void migrationUpgradesBuildAndKeepsMachineType(boolean viaMirror) {
        var source = alpha.orElseThrow();
        var target = bravo.orElseThrow();
        var spec = spec("web").withLevel(ProtectionLevel.COMPONENT);
        var primaryRunRight = new RunRight(spec.name(), new Epoch(1), ALPHA, INCARNATION);
        var secondaryRunRight = new RunRight(spec.name(), new Epoch(2), BRAVO, INCARNATION);
        awaitResult(source.replicas().start(primaryRunRight, spec, DiskHistory.NONE));
        assertThat(qemuBuildOf(source, primaryRunRight)).contains(oldBuild);
        if (viaMirror) {
            sync(primaryRunRight, secondaryRunRight, PairPurpose.MIRROR, spec);
            awaitResult(source.pairs().borrowDisks(primaryRunRight, secondaryRunRight));
        }

        allHaveNewBuild = true;
        sync(primaryRunRight, secondaryRunRight, PairPurpose.MIGRATION, spec);
        awaitResult(target.pairs().goSolo(secondaryRunRight, primaryRunRight));

        assertThat(qemuBuildOf(target, secondaryRunRight)).contains(newBuild);
        assertThat(machineTypeOf(target, secondaryRunRight)).contains(OLD_MACHINE_TYPE);
    }

    private void sync(
            RunRight primaryRunRight,
            RunRight secondaryRunRight,
            PairPurpose purpose,
            VmSpec spec) {
        var target = bravo.orElseThrow().pairs();
        var address =
                awaitResult(
                        target.prepareSecondary(
                                secondaryRunRight,
                                primaryRunRight,
                                purpose,
                                spec,
                                DiskHistory.HAS_RUN));
        awaitResult(
                alpha.orElseThrow()
                        .pairs()
                        .sync(primaryRunRight, secondaryRunRight, address, (_, _) -> {}));
        awaitResult(target.awaitLockstep(secondaryRunRight, primaryRunRight));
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
