package dev.belay.qemu;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.belay.cluster.liveness.LinkMeter;
import dev.belay.model.Epoch;
import dev.belay.model.Incarnation;
import dev.belay.model.PairAddress;
import dev.belay.model.ReplicaId;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.spec.ProtectionLevel;
import dev.belay.model.spec.VmSpec;
import dev.belay.qemu.disk.DiskCopyFiles;
import dev.belay.qemu.network.PacketFilter;
import dev.belay.qemu.pair.PairMember;
import dev.belay.qemu.replica.Replica;
import dev.belay.qemu.replica.ReplicaCleaner;
import dev.belay.qemu.replication.PairState;
import dev.belay.qemu.runtime.Manifest;
import dev.belay.qemu.runtime.ReplicaFiles;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests when a restarted node rolls back an interrupted sync (the copying of a running VM to a
 * second server). These tests run no QEMU, so an attempted rollback fails with "not responding".
 */
class PairSyncManagerTest {
    private static final VmName WEB = new VmName("web");
    private static final ReplicaId PRIMARY_REPLICA_ID = replicaId(7, "alpha");

    @TempDir
    @SuppressWarnings("NullAway.Init")
    private Path dir;

    private PairRegistry pairs;
    private PairSyncManager syncManager;
    private Replica replica;

    @BeforeEach
    void setUp() throws IOException {
        var settings = SettingsWithoutQemu.create(dir, Optional.empty());
        var packetFilter = new PacketFilter("belay_test", Duration.ofMillis(250));
        var diskCopies = new DiskCopyFiles(settings);
        pairs = new PairRegistry(settings, packetFilter, diskCopies, _ -> {}, new VmWorkQueue());
        syncManager = new PairSyncManager(settings, packetFilter, pairs, LinkMeter.NONE, _ -> 0);
        var files = ReplicaFiles.of(settings.runDir(), WEB, PRIMARY_REPLICA_ID.epoch());
        Files.createDirectories(files.dir());
        // The replica stays in the starting phase, so it is not monitored.
        var manifest = Manifest.starting(PRIMARY_REPLICA_ID, spec(), List.of(), List.of());
        replica =
                new Replica(
                        manifest,
                        files,
                        new ReplicaCleaner(packetFilter, diskCopies, settings),
                        _ -> {});
    }

    @Test
    void attemptsRollbackOfInterruptedSync() throws IOException {
        var interruptedSync = simulateSyncInProgress(8);

        assertThatThrownBy(() -> syncManager.rollBackIfCurrent(interruptedSync))
                .hasMessageContaining("not responding");
    }

    @Test
    void skipsRollbackWhenNewerSyncHasStarted() throws IOException {
        var interruptedSync = simulateSyncInProgress(8);
        var newerSync = simulateSyncInProgress(9);

        syncManager.rollBackIfCurrent(interruptedSync);

        assertThat(PairState.read(replica.files())).contains(newerSync.state());
        assertThatThrownBy(() -> syncManager.rollBackIfCurrent(newerSync))
                .hasMessageContaining("not responding");
    }

    @Test
    void skipsRollbackWhenReplicaHasExited() throws IOException {
        var interruptedSync = simulateSyncInProgress(8);
        pairs.onReplicaExited(PRIMARY_REPLICA_ID);

        syncManager.rollBackIfCurrent(interruptedSync);

        assertThat(PairState.read(replica.files())).contains(interruptedSync.state());
    }

    /** Reattaches the replica in stage {@code SYNCING}. */
    private PairMember simulateSyncInProgress(long secondaryEpoch) throws IOException {
        new PairState(
                        PairState.Stage.SYNCING,
                        replicaId(secondaryEpoch, "beta"),
                        new PairAddress("10.0.0.2", 1, 2, new PairAddress.RelayPorts(List.of(), 3)))
                .write(replica.files());
        return pairs.reattach(replica).orElseThrow();
    }

    private static ReplicaId replicaId(long epoch, String server) {
        return new ReplicaId(WEB, new Epoch(epoch), new ServerName(server), new Incarnation(1));
    }

    private static VmSpec spec() {
        return VmSpec.of(WEB, 64).withLevel(ProtectionLevel.SYSTEM).withPriority(0);
    }
}
