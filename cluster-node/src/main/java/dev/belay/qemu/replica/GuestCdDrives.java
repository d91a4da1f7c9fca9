package dev.belay.qemu.replica;

import dev.belay.model.spec.CdromSpec;
import dev.belay.os.Await;
import dev.belay.os.ProcessFiles;
import dev.belay.qemu.qmp.QmpClient;
import dev.belay.qemu.qmp.QmpException;
import dev.belay.qemu.runtime.AccessGrant;
import dev.belay.qemu.runtime.ReplicaFiles;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.regex.Pattern;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import tools.jackson.databind.node.ObjectNode;

/**
 * Changes the ISOs in a guest's CD drives. Each ISO's block node is named after the ISO file. After
 * a restart, Belay can query these names from QEMU to find out which ISOs are inserted.
 */
public final class GuestCdDrives {
    private static final Logger log = LoggerFactory.getLogger(GuestCdDrives.class);
    private static final Duration COMMAND_TIMEOUT = Duration.ofSeconds(5);
    private static final Pattern DRIVE_PATH =
            Pattern.compile("(?:.*/)?" + QemuCommand.CD_DRIVE_ID_PREFIX + "(\\d)");

    private final Replica replica;
    private final AtomicBoolean changeInProgress = new AtomicBoolean();

    private volatile List<CdromSpec> currentDrives = List.of();

    private volatile Optional<String> lastChangeError = Optional.empty();

    GuestCdDrives(Replica replica) {
        this.replica = replica;
    }

    public Optional<String> lastChangeError() {
        return lastChangeError;
    }

    /**
     * Returns a user-facing reason if the ISOs currently prevent copying the running guest to
     * another server. The other server's QEMU must see the same ISO contents as this server's QEMU.
     */
    public Optional<String> replicationObstacle() {
        return lastChangeError()
                .or(() ->
                        changeInProgress.get()
                                ? Optional.of("An ISO change is in progress")
                                : currentDrives.stream()
                                        .flatMap(drive -> drive.image().stream())
                                        .filter(path -> !isOpenInQemu(Path.of(path)))
                                        .findFirst()
                                        .map(path ->
                                                "The file %s was replaced while it was in the VM's CD drive. Eject and reinsert it"
                                                        .formatted(path)));
    }

    /**
     * Checks that the path still refers to a file that QEMU has opened. Returns true if the check
     * cannot be performed.
     */
    private boolean isOpenInQemu(Path iso) {
        var pid = replica.manifest().mainProcess().map(process -> process.program().pid());
        if (pid.isEmpty()) {
            return true;
        }
        try {
            return ProcessFiles.of(pid.get()).contains(iso);
        } catch (IOException e) {
            log.debug("Could not list the open files of {}", replica.replicaId(), e);
            return true;
        }
    }

    /**
     * Inserts the desired ISOs in the background, unless they are already inserted. This method is
     * called periodically, so a failed change is retried.
     */
    public void reconcile(List<CdromSpec> drives) {
        if (!drives.equals(currentDrives) && changeInProgress.compareAndSet(false, true)) {
            Thread.ofVirtual()
                    .name("media-" + replica.replicaId().vm())
                    .start(() -> changeDrives(drives));
        }
    }

    private void changeDrives(List<CdromSpec> drives) {
        // The drives' contents are unknown until the change completes.
        currentDrives = List.of();
        try {
            var insertedNodes = queryInsertedNodes();
            for (int index = 0; index < drives.size(); index++) {
                changeDrive(
                        index, drives.get(index), Optional.ofNullable(insertedNodes.get(index)));
            }
            currentDrives = drives;
            lastChangeError = Optional.empty();
        } catch (QmpException | HypervisorException e) {
            var message = "Could not change the ISO in a CD drive: " + e.getMessage();
            if (!lastChangeError.equals(Optional.of(message))) {
                log.warn("{}: {}", replica.replicaId(), message);
            }
            lastChangeError = Optional.of(message);
        } finally {
            changeInProgress.set(false);
        }
    }

    /** Returns the block node names of the inserted ISOs, by drive index. */
    private Map<Integer, String> queryInsertedNodes() {
        var nodes = new HashMap<Integer, String>();
        for (var device : Await.result(qmp().execute("query-block", COMMAND_TIMEOUT))) {
            var driveMatcher = DRIVE_PATH.matcher(device.path("qdev").asString(""));
            if (driveMatcher.matches() && device.has("inserted")) {
                nodes.put(
                        Integer.parseInt(driveMatcher.group(1)),
                        device.path("inserted").path("node-name").asString(""));
            }
        }
        return nodes;
    }

    /**
     * Changes one ISO, forcing the tray open even if the guest has locked it. If the new file
     * cannot be opened, the old ISO stays in place.
     */
    private void changeDrive(int index, CdromSpec drive, Optional<String> oldNodeName) {
        var newNodeOptions = drive.image().map(path -> QemuCommand.isoNode(index, path));
        var newNodeName = newNodeOptions.map(node -> node.path("node-name").asString(""));
        if (newNodeName.equals(oldNodeName)) {
            return;
        }
        replica.files()
                .accessGrants(ReplicaFiles.Role.QEMU)
                .set("medium", drive.image().map(AccessGrant::read).stream().toList());
        newNodeOptions.ifPresent(node -> {
            // An earlier attempt may have added the node already.
            tryRemoveNode(node.path("node-name").asString(""));
            runQmp("blockdev-add", node);
        });
        runQmp("blockdev-open-tray", driveArguments(index).put("force", true));
        if (oldNodeName.isPresent()) {
            runQmp("blockdev-remove-medium", driveArguments(index));
            tryRemoveNode(oldNodeName.get());
        }
        newNodeName.ifPresent(node ->
                runQmp("blockdev-insert-medium", driveArguments(index).put("node-name", node)));
        runQmp("blockdev-close-tray", driveArguments(index));
        log.info(
                "{} now has {} in CD drive '{}'",
                replica.replicaId(),
                drive.image().orElse("nothing"),
                drive.name());
    }

    private static ObjectNode driveArguments(int index) {
        return QmpClient.arguments().put("id", QemuCommand.CD_DRIVE_ID_PREFIX + index);
    }

    private void tryRemoveNode(String name) {
        try {
            runQmp("blockdev-del", QmpClient.arguments().put("node-name", name));
        } catch (QmpException e) {
            if (e.kind() != QmpException.Kind.REFUSED) {
                throw e;
            }
        }
    }

    private void runQmp(String command, ObjectNode arguments) {
        Await.result(qmp().execute(command, arguments, COMMAND_TIMEOUT));
    }

    private QmpClient qmp() {
        var client = replica.qmp();
        if (client == null) {
            throw QmpException.of(
                    QmpException.Kind.NOT_SENT,
                    "connect",
                    "QEMU for " + replica.replicaId() + " is not responding");
        }
        return client;
    }
}
