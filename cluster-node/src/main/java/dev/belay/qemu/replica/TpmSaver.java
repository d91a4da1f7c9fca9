package dev.belay.qemu.replica;

import dev.belay.os.Await;
import dev.belay.qemu.disk.NbdClient;
import dev.belay.qemu.disk.TpmSlots;
import dev.belay.qemu.qmp.QmpClient;
import dev.belay.qemu.qmp.QmpException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.Arrays;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicBoolean;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import tools.jackson.databind.node.ObjectNode;

/**
 * Saves the state of a VM's TPM emulator (swtpm) whenever the state changes. The state is stored on
 * a small internal disk of the VM. It is written through QEMU, so it is replicated like the guest's
 * own writes.
 *
 * <p>Only the server that runs the active guest saves the state. A secondary (standby) server
 * starts saving when it takes over.
 */
public final class TpmSaver {
    private static final Logger log = LoggerFactory.getLogger(TpmSaver.class);
    private static final String EXPORT_NAME = "tpm";
    private static final long POLL_MILLIS = 20;
    private static final long RETRY_MILLIS = 500;
    private static final int POLLS_PER_LIVENESS_CHECK = 25;

    /** A few failures are normal while QEMU disconnects from a failed remote disk copy. */
    private static final int FAILURE_REPORT_THRESHOLD = 10;

    private final Replica replica;
    private final AtomicBoolean started = new AtomicBoolean();

    /**
     * The state that was last written to the TPM disk, or an empty array if that is unknown.
     * Guarded by this.
     */
    private byte[] savedState = new byte[0];

    private String savedFileVersion = "";
    private int consecutiveFailures;
    private volatile boolean hasTakenOver;
    private boolean emulatorWasDead;
    private volatile Optional<String> problem = Optional.empty();

    TpmSaver(Replica replica) {
        this.replica = replica;
    }

    boolean hasTpm() {
        return replica.spec().tpmDiskIndex().isPresent();
    }

    /** Watches the state file in the background until the replica terminates. */
    void start() {
        if (hasTpm() && started.compareAndSet(false, true)) {
            Thread.ofVirtual().name("tpm-" + replica.replicaId().vm()).start(this::watch);
        }
    }

    Optional<String> problem() {
        return problem;
    }

    /**
     * Enables saving as soon as a secondary has taken over. The replica's recorded role may change
     * only much later.
     */
    public void onTakeover() {
        hasTakenOver = true;
    }

    void onGuestLeft() {
        hasTakenOver = false;
    }

    /** A secondary or a migration target must not save, because its TPM may be blank. */
    boolean isSavingAllowed() {
        return replica.hasConfirmedActiveGuest() || (hasTakenOver && replica.isRunning());
    }

    /** Runs a step during which nothing may write to the VM's disks. */
    public synchronized void runWithSavingPaused(Runnable step) {
        step.run();
    }

    private void watch() {
        for (long polls = 0; !replica.isDetached() && !replica.hasTerminated(); polls++) {
            if (polls % POLLS_PER_LIVENESS_CHECK == 0) {
                killReplicaIfEmulatorDied();
            }
            if (isSavingAllowed()) {
                pollStateFile();
            }
            if (!Await.sleepMillis(consecutiveFailures == 0 ? POLL_MILLIS : RETRY_MILLIS)) {
                return;
            }
        }
    }

    /**
     * Kills the replica if two consecutive checks find swtpm dead. One check is not enough, because
     * in a normal shutdown swtpm exits just before QEMU does.
     */
    private void killReplicaIfEmulatorDied() {
        boolean isDead =
                !replica.isMirror()
                        && replica.manifest()
                                .tpm()
                                .filter(tpm -> !tpm.program().isAlive())
                                .isPresent();
        if (isDead && emulatorWasDead && replica.isMainProcessAlive()) {
            replica.killWithReason("killed because its TPM emulator exited");
        }
        emulatorWasDead = isDead;
    }

    private void pollStateFile() {
        try {
            // swtpm replaces the file at each change, so the inode and modification time identify a
            // version.
            var attributes =
                    Files.readAttributes(replica.files().tpmStateFile(), BasicFileAttributes.class);
            var version = attributes.fileKey() + " " + attributes.lastModifiedTime();
            if (!version.equals(savedFileVersion)) {
                save();
                savedFileVersion = version;
            }
            consecutiveFailures = 0;
            problem = Optional.empty();
        } catch (NoSuchFileException _) {
            // The TPM has no state yet.
        } catch (IOException | RuntimeException e) {
            if (++consecutiveFailures == FAILURE_REPORT_THRESHOLD) {
                log.warn("{}: cannot save the TPM state; retrying", replica.replicaId(), e);
                problem =
                        Optional.of(
                                "its TPM state cannot be saved, so a restart would lose recent changes: "
                                        + e.getMessage());
            }
        }
    }

    /**
     * Saves the state even if it is unchanged, to make sure that it reaches a newly added disk
     * copy. This method blocks.
     */
    public synchronized void forceSave() throws IOException {
        savedState = new byte[0];
        save();
    }

    /** Saves the state if it has changed. This method blocks. */
    synchronized void save() throws IOException {
        if (!hasTpm()) {
            return;
        }
        byte[] state;
        try (var in = Files.newInputStream(replica.files().tpmStateFile())) {
            state = in.readNBytes(TpmSlots.MAX_STATE_BYTES + 1);
        }
        if (state.length == 0 || state.length > TpmSlots.MAX_STATE_BYTES) {
            throw new IOException("the TPM state is empty or too large");
        }
        if (!Arrays.equals(state, savedState)) {
            savedState = new byte[0];
            try (var disk = openDisk()) {
                TpmSlots.save(disk, state);
            }
            savedState = state;
        }
    }

    /**
     * Connects to the TPM disk, exporting it over NBD on first use. Exporting it at startup would
     * occupy QEMU's only NBD server, which a secondary needs for replication.
     */
    private NbdClient openDisk() throws IOException {
        var socket = replica.files().tpmExportSocket();
        try {
            return NbdClient.open(socket, EXPORT_NAME);
        } catch (IOException _) {
            var serverArguments = QmpClient.arguments();
            serverArguments
                    .putObject("addr")
                    .put("type", "unix")
                    .putObject("data")
                    .put("path", socket.toString());
            executeIdempotently("nbd-server-start", serverArguments);
            executeIdempotently(
                    "block-export-add",
                    QmpClient.arguments()
                            .put("type", "nbd")
                            .put("id", EXPORT_NAME)
                            .put("name", EXPORT_NAME)
                            .put(
                                    "node-name",
                                    QemuCommand.topNodeName(
                                            replica.spec().tpmDiskIndex().orElseThrow()))
                            .put("writable", true)
                            // Otherwise the export would block a live migration.
                            .put("allow-inactive", true));
            return NbdClient.open(socket, EXPORT_NAME);
        }
    }

    private void executeIdempotently(String command, ObjectNode arguments) throws IOException {
        var qmp = replica.qmp();
        if (qmp == null) {
            throw new IOException("QEMU is not responding");
        }
        try {
            Await.result(qmp.execute(command, arguments, Replica.COMMAND_TIMEOUT));
        } catch (QmpException e) {
            if (!e.description().contains("already")) {
                throw new IOException(e.getMessage(), e);
            }
        }
    }
}
