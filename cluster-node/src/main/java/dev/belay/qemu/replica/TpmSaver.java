package dev.belay.qemu.replica;

import com.fasterxml.jackson.databind.node.ObjectNode;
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

/**
 * Copies swtpm's state file to the disk {@code tpm-state} whenever it changes. The write goes
 * through QEMU, so that it reaches the same copies as the guest's writes do.
 */
public final class TpmSaver {
    private static final Logger log = LoggerFactory.getLogger(TpmSaver.class);
    private static final String EXPORT_NAME = "tpm";
    private static final long POLL_MILLIS = 20;
    private static final long RETRY_MILLIS = 500;
    private static final int POLLS_PER_LIVENESS_CHECK = 25;

    /** Fewer failures are normal while a lost mirror is being detached. */
    private static final int FAILURE_REPORT_THRESHOLD = 10;

    private final Replica replica;
    private final AtomicBoolean started = new AtomicBoolean();

    /** What the disk has, as far as this process knows. Guarded by this. */
    private byte[] savedState = new byte[0];

    private String seenVersion = "";
    private int failures;
    private volatile boolean hasTakenOver;
    private boolean emulatorWasDead;
    private volatile Optional<String> problem = Optional.empty();

    TpmSaver(Replica replica) {
        this.replica = replica;
    }

    boolean hasTpm() {
        return replica.manifest().spec().tpmDiskIndex().isPresent();
    }

    /** Watches the state until the instance ends. Returns immediately. */
    void start() {
        if (hasTpm() && started.compareAndSet(false, true)) {
            Thread.ofVirtual().name("tpm-" + replica.runRight().vm()).start(this::watch);
        }
    }

    Optional<String> problem() {
        return problem;
    }

    /** Call when a secondary's guest runs alone. Its pair may take much longer to end. */
    public void onTakeover() {
        hasTakenOver = true;
    }

    /** A secondary or a migration target must not save: its TPM may be a blank one. */
    boolean isSavingAllowed() {
        return replica.hasConfirmedActiveGuest() || (hasTakenOver && replica.isRunning());
    }

    /** Runs a step during which nothing may write to a disk. */
    public synchronized void runWithoutSaving(Runnable step) {
        step.run();
    }

    private void watch() {
        for (long polls = 0; !replica.isDetached() && !replica.hasTerminated(); polls++) {
            if (polls % POLLS_PER_LIVENESS_CHECK == 0) {
                checkEmulator();
            }
            if (isSavingAllowed()) {
                saveIfChanged();
            }
            if (!Await.sleepMillis(failures == 0 ? POLL_MILLIS : RETRY_MILLIS)) {
                return;
            }
        }
    }

    /** QEMU stops swtpm just before it exits itself, so one check alone proves nothing. */
    private void checkEmulator() {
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

    private void saveIfChanged() {
        try {
            // swtpm replaces the file at each change.
            var attributes = Files.readAttributes(replica.files().tpmState(), BasicFileAttributes.class);
            var version = attributes.fileKey() + " " + attributes.lastModifiedTime();
            if (!version.equals(seenVersion)) {
                save();
                seenVersion = version;
            }
            failures = 0;
            problem = Optional.empty();
        } catch (NoSuchFileException _) {
            // The TPM has no state yet.
        } catch (IOException | RuntimeException e) {
            if (++failures == FAILURE_REPORT_THRESHOLD) {
                log.warn("{}: cannot save the TPM state; retrying", replica.runRight(), e);
                problem =
                        Optional.of(
                                "its TPM state cannot be saved, so a restart would lose recent changes: "
                                        + e.getMessage());
            }
        }
    }

    /** Saves the state even if it is unchanged, so that a new copy of the disk has it. Blocks. */
    public synchronized void forceSave() throws IOException {
        savedState = new byte[0];
        save();
    }

    /** Saves the state if it has changed. Blocks. */
    synchronized void save() throws IOException {
        if (!hasTpm()) {
            return;
        }
        byte[] state;
        try (var in = Files.newInputStream(replica.files().tpmState())) {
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

    /** The export is created on first use, because a secondary's NBD server has another purpose. */
    private NbdClient openDisk() throws IOException {
        var socket = replica.files().tpmExportSocket();
        try {
            return NbdClient.open(socket, EXPORT_NAME);
        } catch (IOException _) {
            var server = QmpClient.arguments();
            server.putObject("addr")
                    .put("type", "unix")
                    .putObject("data")
                    .put("path", socket.toString());
            executeIdempotently("nbd-server-start", server);
            executeIdempotently(
                    "block-export-add",
                    QmpClient.arguments()
                            .put("type", "nbd")
                            .put("id", EXPORT_NAME)
                            .put("name", EXPORT_NAME)
                            .put(
                                    "node-name",
                                    QemuCommand.topNodeName(
                                            replica.manifest().spec().tpmDiskIndex().orElseThrow()))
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
