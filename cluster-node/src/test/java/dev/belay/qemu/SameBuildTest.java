package dev.belay.qemu;

import static dev.belay.qemu.QemuLab.get;
import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.cluster.ClusterVersion;
import dev.belay.cluster.OtherQemus;
import dev.belay.decision.Past;
import dev.belay.model.DiskKind;
import dev.belay.model.DiskSpec;
import dev.belay.model.Epoch;
import dev.belay.model.Incarnation;
import dev.belay.model.Level;
import dev.belay.model.PairPurpose;
import dev.belay.model.RunRight;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.VmSpec;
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
 * Two servers with two builds of QEMU in folders, as Belay's packages leave them. Guests without a
 * system run in them.
 */
@Tag("update")
@Timeout(120)
class SameBuildTest {
    private static final Incarnation LIFE = new Incarnation(1);
    private static final ServerName ALPHA = new ServerName("alpha");
    private static final ServerName BRAVO = new ServerName("bravo");
    private static final String OLD_MACHINE = "pc-i440fx-10.0";

    @TempDir private Path dir = Path.of("");

    private String old = "";
    private String fresh = "";
    private boolean allHaveFresh;
    private Optional<QemuHypervisor> alpha = Optional.empty();
    private Optional<QemuHypervisor> bravo = Optional.empty();

    @BeforeEach
    void install() throws IOException {
        for (var server : List.of("a", "b")) {
            Files.createDirectories(dir.resolve(server));
        }
        var real = QemuLab.settings(dir.resolve("a"), "alpha", "BELAY_QEMU");
        var version = new Installation(real).version();
        old = version + "-old";
        // The source takes the target's version from this name.
        fresh = version + "9-new";
        for (var server : List.of("a", "b")) {
            install(real, server, old, 1);
            install(real, server, fresh, 2);
        }
        alpha = Optional.of(open("a", ALPHA, OLD_MACHINE, () -> bravo));
        bravo = Optional.of(open("b", BRAVO, "pc", () -> alpha));
    }

    private void install(QemuSettings real, String server, String build, int second)
            throws IOException {
        var folder = dir.resolve(server).resolve("qemu-" + build);
        Files.createDirectories(folder.resolve("bin"));
        for (var program : List.of(real.system(), real.storageDaemon(), real.img())) {
            var script = folder.resolve("bin").resolve(program.getFileName());
            Files.writeString(script, "#!/bin/sh\nexec '%s' \"$@\"\n".formatted(program));
            assertThat(script.toFile().setExecutable(true)).isTrue();
        }
        Files.writeString(folder.resolve("build"), build);
        Files.setLastModifiedTime(folder.resolve("build"), FileTime.fromMillis(second * 1000L));
    }

    private interface Other {
        Optional<QemuHypervisor> server();
    }

    private QemuHypervisor open(String server, ServerName name, String machine, Other other)
            throws IOException {
        var settings = QemuLab.settings(dir.resolve(server), name.value(), "BELAY_QEMU");
        var hypervisor =
                new QemuHypervisor(
                        QemuSettingsBuilder.builder(settings)
                                .machine(machine)
                                .build()
                                .withProgramsIn(
                                        dir.resolve(server).resolve("qemu-" + fresh + "/bin")),
                        new OtherQemus() {
                            @Override
                            public boolean areEverywhere(String build) {
                                return allHaveFresh || !build.equals(fresh);
                            }

                            @Override
                            public boolean areRunning(String build) {
                                return false;
                            }

                            @Override
                            public Optional<String> of(RunRight replica) {
                                return other.server().flatMap(one -> build(one, replica));
                            }

                            @Override
                            public Optional<String> machineType(RunRight replica) {
                                return other.server().flatMap(one -> machine(one, replica));
                            }
                        },
                        () -> ClusterVersion.NEWEST);
        hypervisor.replicas().extend(LIFE, BootClock.nanos() + Duration.ofSeconds(100).toNanos());
        return hypervisor;
    }

    private static Optional<String> build(QemuHypervisor on, RunRight replica) {
        return on.look().qemuBuilds().of(replica.vm(), replica.epoch());
    }

    private static Optional<String> machine(QemuHypervisor on, RunRight replica) {
        return on.look().qemuBuilds().machineType(replica.vm(), replica.epoch());
    }

    @AfterEach
    void close() {
        for (var server : List.of(alpha, bravo)) {
            server.ifPresent(one -> {
                get(one.replicas().clean());
                one.close();
            });
        }
    }

    @Test
    void aSecondCopyStartsInTheBuildOfItsFirstThoughNewVmsGetAnotherOne() throws IOException {
        var one = alpha.orElseThrow();
        var other = bravo.orElseThrow();
        var first = new RunRight(new VmName("web"), new Epoch(1), ALPHA, LIFE);
        var second = new RunRight(new VmName("web"), new Epoch(2), BRAVO, LIFE);
        get(one.replicas().start(first, spec("web"), Past.NONE));
        assertThat(build(one, first)).as("what all servers have").contains(old);

        allHaveFresh = true;
        var late = new RunRight(new VmName("late"), new Epoch(1), ALPHA, LIFE);
        get(one.replicas().start(late, spec("late"), Past.NONE));
        assertThat(build(one, late)).contains(fresh);
        var at =
                get(
                        other.pairs()
                                .prepareSecondary(
                                        second,
                                        first,
                                        PairPurpose.LOCKSTEP,
                                        spec("web"),
                                        Past.RAN));
        assertThat(build(other, second)).contains(old);
        get(one.pairs().raise(first, second, at, (_, _) -> {}));
        get(other.pairs().inLockstep(second, first));
        assertThat(one.replicas().running())
                .filteredOn(status -> status.right().equals(first))
                .allSatisfy(status ->
                        assertThat(status.pairRole()).isInstanceOf(PairRole.Primary.class))
                .hasSize(1);
        assertThat(one.look().qemuBuilds().running()).containsExactlyInAnyOrder(old, fresh);
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void aMigrationMovesAVmToTheNewerBuildAndKeepsItsMachineType(boolean overMirror) {
        var source = alpha.orElseThrow();
        var target = bravo.orElseThrow();
        var spec = spec("web").withLevel(Level.COMPONENT);
        var first = new RunRight(spec.name(), new Epoch(1), ALPHA, LIFE);
        var second = new RunRight(spec.name(), new Epoch(2), BRAVO, LIFE);
        get(source.replicas().start(first, spec, Past.NONE));
        assertThat(build(source, first)).contains(old);
        if (overMirror) {
            sync(first, second, PairPurpose.MIRROR, spec);
            get(source.pairs().borrowDisks(first, second));
        }

        allHaveFresh = true;
        sync(first, second, PairPurpose.MIGRATION, spec);
        get(target.pairs().goSolo(second, first));

        assertThat(build(target, second)).contains(fresh);
        assertThat(machine(target, second)).contains(OLD_MACHINE);
    }

    private void sync(RunRight first, RunRight second, PairPurpose purpose, VmSpec spec) {
        var target = bravo.orElseThrow().pairs();
        var address = get(target.prepareSecondary(second, first, purpose, spec, Past.RAN));
        get(alpha.orElseThrow().pairs().raise(first, second, address, (_, _) -> {}));
        get(target.inLockstep(second, first));
    }

    private static VmSpec spec(String name) {
        return VmSpec.of(new VmName(name), 16)
                .withDisks(
                        List.of(
                                new DiskSpec(
                                        "root", DiskKind.MIRRORED, Optional.empty(), "raw", 1)))
                .withLevel(Level.SYSTEM);
    }
}
