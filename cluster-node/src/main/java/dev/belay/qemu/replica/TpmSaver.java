package dev.belay.qemu.replica;

import com.fasterxml.jackson.databind.node.ObjectNode;
import dev.belay.os.Waiting;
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
    private static final String EXPORT = "tpm";
    private static final long POLL_MILLIS = 20;
    private static final long RETRY_MILLIS = 500;
    private static final int POLLS_PER_LIVENESS_CHECK = 25;

    /** Fewer failures are normal while a lost mirror is being detached. */
    private static final int FAILURES_WORTH_REPORTING = 10;

    private final Replica replica;
    private final AtomicBoolean started = new AtomicBoolean();

    /** What the disk has, as far as this process knows. Guarded by this. */
    private byte[] saved = new byte[0];

    private String seenVersion = "";
    private int failures;
    private volatile boolean tookOver;
    private boolean emulatorWasGone;
    private volatile Optional<String> trouble = Optional.empty();

    TpmSaver(Replica replica) {
        this.replica = replica;
    }

    boolean hasTpm() {
        return replica.manifest().spec().tpmDisk().isPresent();
    }

    /** Watches the state until the instance ends. Returns immediately. */
    void start() {
        if (hasTpm() && started.compareAndSet(false, true)) {
            Thread.ofVirtual().name("tpm-" + replica.right().vm()).start(this::watch);
        }
    }

    Optional<String> trouble() {
        return trouble;
    }

    /** Call when a secondary's guest runs alone. Its pair may take much longer to end. */
    public void tookOver() {
        tookOver = true;
    }

    /** A secondary or a migration target must not save: its TPM may be a blank one. */
    boolean ownsDisk() {
        return replica.isCertainlyLeading() || (tookOver && replica.isRunning());
    }

    /** Runs a step during which nothing may write to a disk. */
    public synchronized void pauseDuring(Runnable step) {
        step.run();
    }

    private void watch() {
        for (long polls = 0; !replica.isReleased() && !replica.isEnded(); polls++) {
            if (polls % POLLS_PER_LIVENESS_CHECK == 0) {
                checkEmulator();
            }
            if (ownsDisk()) {
                saveIfChanged();
            }
            if (!Waiting.millis(failures == 0 ? POLL_MILLIS : RETRY_MILLIS)) {
                return;
            }
        }
    }

    /** QEMU stops swtpm just before it exits itself, so one check alone proves nothing. */
    private void checkEmulator() {
        boolean isGone =
                !replica.isHolder()
                        && replica.manifest()
                                .tpm()
                                .filter(tpm -> !tpm.program().isAlive())
                                .isPresent();
        if (isGone && emulatorWasGone && replica.isMainAlive()) {
            replica.killBecause("killed because its TPM emulator exited");
        }
        emulatorWasGone = isGone;
    }

    private void saveIfChanged() {
        try {
            // swtpm replaces the file at each change.
            var file = Files.readAttributes(replica.files().tpmState(), BasicFileAttributes.class);
            var version = file.fileKey() + " " + file.lastModifiedTime();
            if (!version.equals(seenVersion)) {
                save();
                seenVersion = version;
            }
            failures = 0;
            trouble = Optional.empty();
        } catch (NoSuchFileException _) {
            // The TPM has no state yet.
        } catch (IOException | RuntimeException e) {
            if (++failures == FAILURES_WORTH_REPORTING) {
                log.warn("{}: cannot save the TPM state; retrying", replica.right(), e);
                trouble =
                        Optional.of(
                                "its TPM state cannot be saved, so a restart would lose recent changes: "
                                        + e.getMessage());
            }
        }
    }

    /** Saves the state even if it is unchanged, so that a new copy of the disk has it. Blocks. */
    public synchronized void saveAgain() throws IOException {
        saved = new byte[0];
        save();
    }

    /** Saves the state if it has changed. Blocks. */
    synchronized void save() throws IOException {
        if (!hasTpm()) {
            return;
        }
        byte[] state;
        try (var in = Files.newInputStream(replica.files().tpmState())) {
            state = in.readNBytes(TpmSlots.MAX_STATE + 1);
        }
        if (state.length == 0 || state.length > TpmSlots.MAX_STATE) {
            throw new IOException("the TPM state is empty or too large");
        }
        if (!Arrays.equals(state, saved)) {
            saved = new byte[0];
            try (var disk = openDisk()) {
                TpmSlots.save(disk, state);
            }
            saved = state;
        }
    }

    /** The export is created on first use, because a secondary's NBD server has another purpose. */
    private NbdClient openDisk() throws IOException {
        var socket = replica.files().tpmExport();
        try {
            return NbdClient.open(socket, EXPORT);
        } catch (IOException _) {
            var server = QmpClient.arguments();
            server.putObject("addr")
                    .put("type", "unix")
                    .putObject("data")
                    .put("path", socket.toString());
            unlessDone("nbd-server-start", server);
            unlessDone(
                    "block-export-add",
                    QmpClient.arguments()
                            .put("type", "nbd")
                            .put("id", EXPORT)
                            .put("name", EXPORT)
                            .put(
                                    "node-name",
                                    QemuCommand.vd(
                                            replica.manifest().spec().tpmDisk().orElseThrow()))
                            .put("writable", true)
                            // Otherwise the export would block a live migration.
                            .put("allow-inactive", true));
            return NbdClient.open(socket, EXPORT);
        }
    }

    private void unlessDone(String command, ObjectNode arguments) throws IOException {
        var qmp = replica.qmp();
        if (qmp == null) {
            throw new IOException("QEMU is not responding");
        }
        try {
            Waiting.reply(qmp.execute(command, arguments, Replica.COMMAND_LIMIT));
        } catch (QmpException e) {
            if (!e.description().contains("already")) {
                throw new IOException(e.getMessage(), e);
            }
        }
    }
}
