package dev.belay.qemu;

import static dev.belay.qemu.QemuLab.awaitResult;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.model.PairPurpose;
import dev.belay.qemu.host.PairSettings;
import dev.belay.qemu.host.QemuSettingsBuilder;
import dev.belay.qemu.host.StorageSettings;
import dev.belay.qemu.host.StorageSettingsBuilder;
import dev.belay.qemu.qmp.QmpClient;
import dev.belay.qemu.replica.RingExports;
import dev.belay.qemu.replica.RingSelfTest;
import dev.belay.qemu.replication.PairQmp;
import dev.belay.qemu.runtime.ReplicaFiles;
import dev.belay.qemu.runtime.ReplicaFiles.Role;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.Collection;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Tests the shared-memory ring between a mirrored guest's QEMU and its storage daemon. */
@Tag("disks")
@Timeout(600)
class RealRingTest {

    private static final int MIB = 1 << 20;

    private static void startMirrored(PairLab lab) throws Exception {
        lab.useDataDisk(PairLab.disk("data").withSizeMiB(64), PairPurpose.MIRROR);
        lab.start(lab.a, 1);
        lab.establishPair(lab.a, 1, lab.b, 2);
        assertThat(routeOfDataDisk(lab)).containsExactly("ownr1.e2");
    }

    private static Collection<String> routeOfDataDisk(PairLab lab) {
        return lab.qmp(lab.a, 1).blockNodes().getOrDefault("own1.e2", Map.of()).values();
    }

    private static void runQemuIo(PairLab lab, String command) {
        lab.qmp(lab.a, 1)
                .run(
                        "human-monitor-command",
                        QmpClient.arguments()
                                .put(
                                        "command-line",
                                        "qemu-io -d /machine/peripheral/vblk1/virtio-backend \"%s\""
                                                .formatted(command)));
    }

    @Test
    void largeForcedAndZeroWritesReachBothCopies() throws Exception {
        try (var lab = new PairLab()) {
            startMirrored(lab);

            // More than all buffers hold, more than one request can zero, and less than a sector.
            runQemuIo(lab, "write -P 1 0 40M");
            runQemuIo(lab, "write -z -u 1M 35M");
            runQemuIo(lab, "write -f -P 2 100 7");
            lab.runInGuest(
                    "head -c 5242880 /dev/urandom >/tmp/data && dd if=/tmp/data of=/dev/vdb bs=5M seek=9 oflag=direct"
                            + " && dd if=/dev/vdb bs=5M skip=9 count=1 iflag=direct | cmp - /tmp/data");

            var expected = new byte[40 * MIB];
            Arrays.fill(expected, 0, MIB, (byte) 1);
            Arrays.fill(expected, 36 * MIB, 40 * MIB, (byte) 1);
            Arrays.fill(expected, 100, 107, (byte) 2);
            var local = PairLab.diskFile(lab.a, "data.raw");
            assertThat(Arrays.mismatch(Files.readAllBytes(local), expected))
                    .isEqualTo(expected.length);
            assertThat(Files.mismatch(local, PairLab.diskFile(lab.b, "data.raw"))).isEqualTo(-1);
            assertThat(routeOfDataDisk(lab)).containsExactly("ownr1.e2");
        }
    }

    @Test
    void restartedNodeMovesGuestOffHungDaemon() throws Exception {
        try (var lab = new PairLab()) {
            startMirrored(lab);
            try (var client = new SequenceCheckingClient(lab.guestAddress(), 8)) {
                client.awaitMoreReplies(20);
                PairLab.sendSignal(lab.replicaProcess(lab.a, 1, Role.STORAGE), "STOP");

                lab.a.simulateNodeRestart();
                awaitResult(lab.a.hypervisor().replicas().reattach());
                await().atMost(Duration.ofMinutes(1))
                        .ignoreExceptions()
                        .untilAsserted(() ->
                                awaitResult(
                                        lab.a
                                                .hypervisor()
                                                .pairs()
                                                .borrowDisks(lab.replicaId(1), lab.replicaId(2))));

                client.awaitMoreReplies(20);
                client.assertNoFailure();
            }
        }
    }

    @Test
    void restartedNodeRemovesRingsThatSilentMirrorKept() throws Exception {
        try (var lab = new PairLab()) {
            startMirrored(lab);
            // This is what the source of a migration leaves behind.
            var files =
                    ReplicaFiles.of(
                            lab.b.settings.runDir(), lab.spec().name(), lab.replicaId(2).epoch());
            var daemonQmp = Objects.requireNonNull(lab.b.hypervisor().storageQmp(lab.replicaId(2)));
            var socket = new RingExports(lab.b.settings, files, daemonQmp).add(1, "ownr1.e1");
            Files.writeString(files.ringMarker(), "");
            var daemon = lab.replicaProcess(lab.b, 2, Role.STORAGE);

            PairLab.sendSignal(daemon, "STOP");
            awaitResult(lab.b.hypervisor().pairs().awaitSync(lab.replicaId(2), lab.replicaId(1)));
            PairLab.sendSignal(daemon, "CONT");
            assertThat(socket).exists();
            lab.b.simulateNodeRestart();
            awaitResult(lab.b.hypervisor().replicas().reattach());

            await().atMost(Duration.ofMinutes(1))
                    .until(() -> Files.notExists(files.unusedRingMarker()));
            assertThat(socket).doesNotExist();
        }
    }

    @Test
    void buildThatIgnoresLibraryFailsSelfTest(@TempDir Path directory) {
        var settings = QemuLab.settings(directory, "alpha", "BELAY_QEMU");
        var otherBuild =
                TestProgram.writeScript(
                        directory.resolve("qemu"),
                        "#!/bin/sh\nLD_PRELOAD= exec '%s' \"$@\"\n"
                                .formatted(settings.qemuBinary()));

        assertThat(RingSelfTest.findProblem(settings)).isEmpty();
        assertThat(
                        RingSelfTest.findProblem(
                                QemuSettingsBuilder.builder(settings)
                                        .qemuBinary(otherBuild)
                                        .build()))
                .get()
                .asString()
                .contains("virtio-blk-vhost-user");
    }

    @Test
    void guestStaysOnNbdIfRingCannotBeAdded() throws Exception {
        try (var lab = new PairLab()) {
            lab.useDataDisk(PairLab.disk("data").withSizeMiB(64), PairPurpose.MIRROR);
            lab.start(lab.a, 1);
            var files =
                    ReplicaFiles.of(
                            lab.a.settings.runDir(), lab.spec().name(), lab.replicaId(1).epoch());
            Files.createDirectories(files.dir().resolve("ownr1.e2/obstacle"));

            lab.establishPair(lab.a, 1, lab.b, 2);

            assertThat(routeOfDataDisk(lab)).containsExactly("ownn1.e2");
            lab.runInGuest("dd if=/dev/urandom of=/dev/vdb bs=1M count=2 oflag=direct");
        }
    }

    @Test
    void guestStaysOnNbdIfRingIsOff() throws Exception {
        var storage = StorageSettingsBuilder.builder(StorageSettings.DEFAULT).usesRing(false);
        try (var lab = new PairLab(PairSettings.DEFAULT, storage.build())) {
            startMirroredOnPlainNbd(lab);
        }
    }

    /** The last release could not take over a guest that is on the ring. */
    @Test
    void ringIsUsedOnlyByPairsThatBeginAfterTheUpdateIsFinal() throws Exception {
        var isFinal = new AtomicBoolean();
        var storage =
                StorageSettingsBuilder.builder(StorageSettings.DEFAULT).isUpdateFinal(isFinal::get);
        try (var lab = new PairLab(PairSettings.DEFAULT, storage.build())) {
            startMirroredOnPlainNbd(lab);

            isFinal.set(true);
            awaitResult(lab.a.hypervisor().pairs().goSolo(lab.replicaId(1), lab.replicaId(2)));
            lab.kill(lab.b, 2);
            lab.establishPair(lab.a, 1, lab.b, 3);

            assertThat(lab.qmp(lab.a, 1).blockNodes().get("own1.e3")).containsValue("ownr1.e3");
        }
    }

    private static void startMirroredOnPlainNbd(PairLab lab) throws Exception {
        lab.useDataDisk(PairLab.disk("data").withSizeMiB(64), PairPurpose.MIRROR);
        lab.start(lab.a, 1);
        lab.establishPair(lab.a, 1, lab.b, 2);
        assertThat(lab.qmp(lab.a, 1).blockNodes())
                .containsKey("own1.e2")
                .doesNotContainKeys("ownn1.e2", "ownr1.e2");
        lab.runInGuest("dd if=/dev/urandom of=/dev/vdb bs=1M count=2 oflag=direct");
    }

    /** A backup changes the graph like this. In an I/O thread, the daemon would soon hang. */
    @Test
    void daemonSurvivesGraphChangesUnderLoad() throws Exception {
        try (var lab = new PairLab()) {
            startMirrored(lab);
            lab.startWriters(256);
            lab.awaitWrites(lab.a, 1, 100);

            var reopen =
                    PairQmp.reopenCommand(
                            QmpClient.arguments()
                                    .put("driver", "raw")
                                    .put("node-name", "leg1")
                                    .put("file", "lock1")
                                    .put("discard", "unmap"));
            lab.storageQmp(lab.a, 1).runAll(Stream.generate(() -> reopen).limit(3000));

            lab.awaitWrites(lab.a, 1, 100);
            assertThat(routeOfDataDisk(lab)).containsExactly("ownr1.e2");
        }
    }
}
