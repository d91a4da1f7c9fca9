package dev.belay.qemu.replica;

import dev.belay.os.Await;
import dev.belay.qemu.qmp.QmpClient;
import dev.belay.qemu.qmp.QmpException;
import dev.belay.qemu.qmp.QmpListener;
import dev.belay.qemu.qmp.QmpRecorder;
import dev.belay.qemu.runtime.ReplicaFiles.Role;
import dev.belay.replica.HypervisorException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import tools.jackson.databind.JsonNode;

/**
 * Opens a {@link Replica}'s QMP connections to QEMU and the storage daemon, and handles lost
 * connections. A replica's main process is normally QEMU. A mirror is a replica that only stores
 * disk copies, and its main process is the storage daemon.
 */
public final class ReplicaQmp {
    private static final Logger log = LoggerFactory.getLogger(Replica.class);
    private static final Duration RECONNECT_TIMEOUT = Duration.ofSeconds(5);
    private static final long RECONNECT_DELAY_MILLIS = 1_000;
    private static final long QEMU_EXIT_GRACE_MILLIS = 100;

    private final Replica replica;
    private final ReplicaExitMonitor exitMonitor;
    private final GuestEventHandler guestEvents;
    private final GuestClock guestClock;

    private volatile boolean detached;

    private volatile @Nullable QmpClient qemuQmp;
    private volatile @Nullable QmpClient storageQmp;

    ReplicaQmp(
            Replica replica,
            ReplicaExitMonitor exitMonitor,
            GuestEventHandler guestEvents,
            GuestClock guestClock) {
        this.replica = replica;
        this.exitMonitor = exitMonitor;
        this.guestEvents = guestEvents;
        this.guestClock = guestClock;
    }

    @Nullable QmpClient qemuQmp() {
        return qemuQmp;
    }

    QmpClient storageQmp() {
        var client = storageQmp;
        if (client == null || !client.isOpen()) {
            throw new HypervisorException(
                    "The storage daemon for " + replica.replicaId() + " is not responding.", true);
        }
        return client;
    }

    /** Connects to QEMU and starts watching for its exit. */
    public QmpClient connectQemu(Duration timeout) {
        replica.watchMainProcess();
        var client =
                Await.result(
                        QmpClient.connect(
                                replica.files().qmpSocket(Role.QEMU),
                                timeout,
                                new QemuListener(),
                                QmpRecorder.fromEnvironment(recordingName())));
        qemuQmp = client;
        guestClock.start();
        replica.tpmSaver().start();
        return client;
    }

    /** Connects to the storage daemon. Losing this connection counts as a failure of all disks. */
    public QmpClient connectStorage(Duration timeout) {
        var client =
                Await.result(
                        QmpClient.connect(
                                replica.files().qmpSocket(Role.STORAGE),
                                timeout,
                                new StorageListener(),
                                QmpRecorder.fromEnvironment(recordingName() + "-disks")));
        storageQmp = client;
        return client;
    }

    private String recordingName() {
        return replica.replicaId().vm() + "-" + replica.replicaId().epoch();
    }

    void closeStorage() {
        var client = storageQmp;
        if (client != null) {
            storageQmp = null;
            client.close();
        }
    }

    /**
     * Returns the path of the disk's file, as reported by the process that has it open. This method
     * blocks.
     */
    Optional<Path> diskFile(int diskIndex) {
        var client =
                DiskNodes.isOpenOnlyInQemu(replica.spec().disks().get(diskIndex))
                        ? qemuQmp
                        : storageQmp;
        if (client == null || !client.isOpen()) {
            return Optional.empty();
        }
        try {
            return Await.result(client.execute("query-named-block-nodes", Replica.COMMAND_TIMEOUT))
                    .valueStream()
                    .filter(node -> node.path("node-name").asString("").equals("file" + diskIndex))
                    .map(node -> Path.of(node.path("file").asString("")))
                    .findFirst();
        } catch (QmpException e) {
            log.debug("{} did not report the path of disk {}", replica.replicaId(), diskIndex, e);
            return Optional.empty();
        }
    }

    private boolean hasStorageExited() {
        return replica.manifest()
                .storage()
                .filter(process -> !process.program().isAlive())
                .isPresent();
    }

    /**
     * Retries until the replica's main process responds or exits. Waiting is safe: even without
     * QMP, the process's watchdog stops it when this server's lease expires.
     */
    void reconnect() {
        while (!detached && !exitMonitor.isExitDetected() && replica.isMainProcessAlive()) {
            if (isOpen(replica.isMirror() ? storageQmp : qemuQmp)
                    && (isOpen(storageQmp) || replica.manifest().storage().isEmpty())) {
                return;
            }
            log.warn("{} is running but not responding on QMP; reconnecting", replica.replicaId());
            try {
                connectMissing(RECONNECT_TIMEOUT);
                if (!isOpen(storageQmp) && hasStorageExited() && !replica.isMirror()) {
                    // The exit has been reported.
                    return;
                }
            } catch (QmpException e) {
                log.error("{} is not responding on QMP: {}", replica.replicaId(), e.getMessage());
            }
            if (!Await.sleepMillis(RECONNECT_DELAY_MILLIS)) {
                return;
            }
        }
        if (!replica.isMainProcessAlive()) {
            exitMonitor.checkExitAsync();
        }
    }

    /**
     * A hung disk can block the daemon's main loop. QEMU is connected all the same, because the
     * guest can leave that disk only through it.
     */
    private void connectMissing(Duration timeout) {
        try {
            if (!isOpen(storageQmp)) {
                reconnectStorage(timeout);
            }
        } finally {
            if (!replica.manifest().isMirror() && !isOpen(qemuQmp)) {
                replica.reconcileGuestState(connectQemu(timeout));
            }
        }
    }

    private static boolean isOpen(@Nullable QmpClient client) {
        return client != null && client.isOpen();
    }

    /** Connects to a replica that kept running while Belay restarted. */
    public void reattach(Duration timeout) {
        try {
            connectMissing(timeout);
            if (replica.manifest().isMirror()) {
                replica.watchMainProcess();
            }
        } catch (QmpException e) {
            log.error(
                    "{} is still running but not responding: {}",
                    replica.replicaId(),
                    e.getMessage());
            replica.watchMainProcess();
            Thread.ofVirtual().name("reconnect-" + replica.replicaId().vm()).start(this::reconnect);
        }
    }

    private void reconnectStorage(Duration timeout) {
        if (!replica.manifest().isMirror() && hasStorageExited()) {
            guestEvents.reportAllDisksFailed("the storage daemon has exited");
        } else if (replica.manifest().storage().isPresent()) {
            connectStorage(timeout);
        }
    }

    /**
     * Disconnects and stops monitoring. The replica keeps running, so Belay can {@link #reattach}
     * after a restart.
     */
    public void detach() {
        detached = true;
        for (var client : new QmpClient[] {qemuQmp, storageQmp}) {
            if (client != null) {
                client.close();
            }
        }
    }

    boolean isDetached() {
        return detached;
    }

    private final class QemuListener implements QmpListener {
        @Override
        public void onEvent(String name, JsonNode data) {
            replica.onQemuEvent(name, data);
        }

        @Override
        public void onClose(String reason) {
            exitMonitor.checkExitAsync();
        }
    }

    /**
     * Detects the exit of the storage daemon. With an idle guest, that exit might cause no I/O
     * error for a long time.
     */
    private final class StorageListener implements QmpListener {
        @Override
        public void onEvent(String name, JsonNode data) {
            log.debug("{} disks: {} {}", replica.replicaId(), name, data);
        }

        @Override
        public void onClose(String reason) {
            if (!replica.isMirror() && replica.manifest().storage().isPresent()) {
                Thread.ofVirtual().start(() -> onStorageLost(reason));
            } else if (replica.isMirror() && replica.isRunning()) {
                Thread.ofVirtual().start(this::reconnectUnlessExiting);
            }
        }

        /**
         * A mirror's exit is detected elsewhere, and follows shortly after its connection closes.
         */
        private void reconnectUnlessExiting() {
            if (Await.sleepMillis(RECONNECT_DELAY_MILLIS) && replica.isMainProcessAlive()) {
                reconnect();
            }
        }

        private void onStorageLost(String reason) {
            replica.pauseGuestIfUnpaired();
            // Wait briefly, so that only QEMU's exit is reported if all processes exit together.
            if (!Await.sleepMillis(QEMU_EXIT_GRACE_MILLIS)
                    || detached
                    || !replica.isMainProcessAlive()
                    || exitMonitor.isExitDetected()) {
                return;
            }
            guestEvents.reportAllDisksFailed("the storage daemon has exited (" + reason + ")");
        }
    }
}
