package dev.belay.qemu.replica;

import com.fasterxml.jackson.databind.JsonNode;
import dev.belay.os.Waiting;
import dev.belay.qemu.qmp.QmpClient;
import dev.belay.qemu.qmp.QmpException;
import dev.belay.qemu.qmp.QmpListener;
import dev.belay.qemu.qmp.QmpTap;
import dev.belay.qemu.replica.ReplicaFiles.Role;
import dev.belay.replica.HypervisorException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A replica's QMP connections to QEMU and the storage daemon: opens them and handles their loss.
 */
public final class ReplicaQmp {
    private static final Logger log = LoggerFactory.getLogger(Replica.class);
    private static final Duration RECONNECT_LIMIT = Duration.ofSeconds(5);
    private static final long RECONNECT_PAUSE_MILLIS = 1_000;
    private static final long TOGETHER_MILLIS = 100;

    private final Replica replica;
    private final ReplicaEnd end;
    private final GuestNews news;
    private final GuestClock clock;

    /** This process has let go of it: it lives on, and this object hears no more of it. */
    private volatile boolean released;

    private volatile @Nullable QmpClient qmp;
    private volatile @Nullable QmpClient storageQmp;

    ReplicaQmp(Replica replica, ReplicaEnd end, GuestNews news, GuestClock clock) {
        this.replica = replica;
        this.end = end;
        this.news = news;
        this.clock = clock;
    }

    @Nullable QmpClient qmp() {
        return qmp;
    }

    /** Fails when its storage daemon does not answer. */
    QmpClient storageQmp() {
        var client = storageQmp;
        if (client == null || !client.isOpen()) {
            throw new HypervisorException(
                    "The storage daemon for " + replica.right() + " is not responding.", true);
        }
        return client;
    }

    /** Connects to QEMU and notices its end from here on. */
    public QmpClient connectQemu(Duration patience) {
        replica.watchMain();
        var client =
                Waiting.reply(
                        QmpClient.connect(
                                replica.files().qmp(Role.QEMU),
                                patience,
                                new QemuListener(),
                                QmpTap.fromEnvironment(name())));
        qmp = client;
        clock.keep();
        replica.tpm().start();
        return client;
    }

    /** Connects to the storage daemon; when it is lost, all disks are. */
    public QmpClient connectStorage(Duration patience) {
        var client =
                Waiting.reply(
                        QmpClient.connect(
                                replica.files().qmp(Role.STORAGE),
                                patience,
                                new StorageListener(),
                                QmpTap.fromEnvironment(name() + "-disks")));
        storageQmp = client;
        return client;
    }

    private String name() {
        return replica.right().vm() + "-" + replica.right().epoch();
    }

    void closeStorage() {
        var client = storageQmp;
        if (client != null) {
            storageQmp = null;
            client.close();
        }
    }

    /** The file of a disk as this server has it open. Blocks. */
    Optional<Path> fileOf(int disk) {
        var client =
                DiskNodes.isHandedOver(replica.manifest().spec().disks().get(disk))
                        ? qmp
                        : storageQmp;
        if (client == null || !client.isOpen()) {
            return Optional.empty();
        }
        try {
            return Waiting.reply(client.execute("query-named-block-nodes", Replica.COMMAND_LIMIT))
                    .valueStream()
                    .filter(node -> node.path("node-name").asText().equals("file" + disk))
                    .map(node -> Path.of(node.path("file").asText()))
                    .findFirst();
        } catch (QmpException e) {
            log.debug("{} did not report the path of disk {}", replica.right(), disk, e);
            return Optional.empty();
        }
    }

    private boolean isStorageGone() {
        return replica.manifest()
                .storage()
                .filter(leashed -> !leashed.program().isAlive())
                .isPresent();
    }

    /** Tries to connect until QEMU answers or is gone. Its leash holds it meanwhile. */
    void reconnect() {
        while (!released && !end.isBegun() && replica.isMainAlive()) {
            var client = replica.isHolder() ? storageQmp : qmp;
            if (client != null && client.isOpen()) {
                return;
            }
            log.warn("{} is running but not responding on QMP; reconnecting", replica.right());
            try {
                // One that stood when this process of the node came up was never connected to.
                if (storageQmp == null) {
                    meetStorage(RECONNECT_LIMIT);
                }
                if (!replica.manifest().isHolder()) {
                    replica.catchUp(connectQemu(RECONNECT_LIMIT));
                }
            } catch (QmpException e) {
                log.error("{} is not responding on QMP: {}", replica.right(), e.getMessage());
            }
            if (!Waiting.millis(RECONNECT_PAUSE_MILLIS)) {
                return;
            }
        }
        if (!replica.isMainAlive()) {
            end.soon();
        }
    }

    /** Takes over a replica that a new process of the node has found alive. */
    public void adopt(Duration patience) {
        try {
            meetStorage(patience);
            if (replica.manifest().isHolder()) {
                replica.watchMain();
            } else {
                replica.catchUp(connectQemu(patience));
            }
        } catch (QmpException e) {
            log.error(
                    "{} is still running but not responding: {}", replica.right(), e.getMessage());
            replica.watchMain();
            Thread.ofVirtual().name("reconnect-" + replica.right().vm()).start(this::reconnect);
        }
    }

    private void meetStorage(Duration patience) {
        if (!replica.manifest().isHolder() && isStorageGone()) {
            news.allDisksFailed("the storage daemon has exited");
        } else if (replica.manifest().storage().isPresent()) {
            connectStorage(patience);
        }
    }

    /**
     * Lets go of the replica as it is: it lives on, and a later process of the node may adopt it.
     */
    public void release() {
        released = true;
        for (var client : new QmpClient[] {qmp, storageQmp}) {
            if (client != null) {
                client.close();
            }
        }
    }

    boolean isReleased() {
        return released;
    }

    private final class QemuListener implements QmpListener {
        @Override
        public void onEvent(String name, JsonNode data) {
            replica.onQemuEvent(name, data);
        }

        @Override
        public void onClose(String why) {
            end.soon();
        }
    }

    /** Notices the end of the storage daemon: an idle guest would not miss its disks for long. */
    private final class StorageListener implements QmpListener {
        @Override
        public void onEvent(String name, JsonNode data) {
            log.debug("{} disks: {} {}", replica.right(), name, data);
        }

        @Override
        public void onClose(String why) {
            if (!replica.isHolder() && replica.manifest().storage().isPresent()) {
                Thread.ofVirtual().start(() -> lost(why));
            }
        }

        private void lost(String why) {
            replica.holdGuest();
            // When all end together, the end of QEMU is the news.
            if (!Waiting.millis(TOGETHER_MILLIS)
                    || released
                    || !replica.isMainAlive()
                    || end.isBegun()) {
                return;
            }
            news.allDisksFailed("the storage daemon has exited (" + why + ")");
        }
    }
}
