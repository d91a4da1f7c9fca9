package dev.belay.qemu.watchdog;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.model.Epoch;
import dev.belay.model.Incarnation;
import dev.belay.model.ReplicaId;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.spec.VmSpec;
import dev.belay.os.Await;
import dev.belay.os.BootClock;
import dev.belay.qemu.QemuHypervisor;
import dev.belay.qemu.host.TestSettings;
import dev.belay.qemu.runtime.Manifest;
import dev.belay.qemu.runtime.ReplicaFiles;
import java.io.BufferedReader;
import java.io.IOException;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.Channels;
import java.nio.channels.ServerSocketChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * A restarted node must forward each lease grant, as a new deadline, to its VMs' watchdogs even
 * before it reattaches to the VMs. Otherwise a watchdog could time out and pause or kill its VM.
 */
@Timeout(120)
class DiscoveredWatchdogsTest {
    private static final ReplicaId REPLICA_ID =
            new ReplicaId(
                    new VmName("web"), new Epoch(9), new ServerName("alpha"), new Incarnation(4));

    private static Manifest startingManifest() throws IOException {
        return Manifest.starting(REPLICA_ID, VmSpec.of(REPLICA_ID.vm(), 64), List.of(), List.of());
    }

    @Test
    void forwardsGrantOnlyIfIncarnationMatches(@TempDir Path dir) throws IOException {
        var files = new ReplicaFiles(dir, REPLICA_ID.vm(), REPLICA_ID.epoch());
        startingManifest().toRunning().write(files.manifest());
        try (var fakeWatchdogSocket = ServerSocketChannel.open(StandardProtocolFamily.UNIX)) {
            fakeWatchdogSocket.bind(
                    UnixDomainSocketAddress.of(files.watchdogSocket(ReplicaFiles.Role.STORAGE)));
            var watchdogs = DiscoveredWatchdogs.of(files).orElseThrow();

            watchdogs.extendDeadline(new Incarnation(5), 2000);
            watchdogs.extendDeadline(REPLICA_ID.incarnation(), 1000);

            assertThat(readFirstCommand(fakeWatchdogSocket)).isEqualTo("extend 1000");
        }
    }

    /**
     * The VM's manifest file lists no process to reattach to, so only {@link DiscoveredWatchdogs}
     * can have sent the grant.
     */
    @Test
    void restartedNodeSendsGrantBeforeReattaching(@TempDir Path dir) throws IOException {
        var settings = TestSettings.builderIn(dir).build();
        var files = ReplicaFiles.of(settings.runDir(), REPLICA_ID.vm(), REPLICA_ID.epoch());
        Files.createDirectories(files.dir());
        startingManifest().toRunning().write(files.manifest());
        long deadline = BootClock.nanos() + TimeUnit.HOURS.toNanos(1);
        try (var hypervisor = new QemuHypervisor(settings);
                var fakeWatchdogSocket = ServerSocketChannel.open(StandardProtocolFamily.UNIX)) {
            fakeWatchdogSocket.bind(
                    UnixDomainSocketAddress.of(files.watchdogSocket(ReplicaFiles.Role.STORAGE)));
            var replicas = hypervisor.interfaces().replicas();

            replicas.extendDeadline(REPLICA_ID.incarnation(), deadline);
            Await.result(replicas.reattach());

            assertThat(readFirstCommand(fakeWatchdogSocket)).isEqualTo("extend " + deadline);
        }
    }

    private static String readFirstCommand(ServerSocketChannel fakeWatchdogSocket)
            throws IOException {
        try (var commands =
                new BufferedReader(Channels.newReader(fakeWatchdogSocket.accept(), US_ASCII))) {
            return commands.readLine();
        }
    }

    @Test
    void ignoresUnfinishedStartAndTruncatedManifest(@TempDir Path dir) throws IOException {
        var files = new ReplicaFiles(dir, REPLICA_ID.vm(), REPLICA_ID.epoch());
        assertThat(DiscoveredWatchdogs.of(files)).isEmpty();
        startingManifest().write(files.manifest());
        assertThat(DiscoveredWatchdogs.of(files)).isEmpty();

        startingManifest().toRunning().write(files.manifest());
        var manifestJson = Files.readString(files.manifest()).strip();
        for (int length = 0; length < manifestJson.length(); length++) {
            Files.writeString(files.manifest(), manifestJson.substring(0, length));
            assertThat(DiscoveredWatchdogs.of(files)).isEmpty();
        }
    }
}
