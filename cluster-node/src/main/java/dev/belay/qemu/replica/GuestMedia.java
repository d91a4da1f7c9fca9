package dev.belay.qemu.replica;

import com.fasterxml.jackson.databind.node.ObjectNode;
import dev.belay.model.CdromSpec;
import dev.belay.os.Waiting;
import dev.belay.qemu.qmp.QmpClient;
import dev.belay.qemu.qmp.QmpException;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.regex.Pattern;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The media in a guest's CD drives. A medium's block node is named after its file, so QEMU itself
 * tells which one is in a drive, also to a later process of the node.
 */
public final class GuestMedia {
    private static final Logger log = LoggerFactory.getLogger(GuestMedia.class);
    private static final Duration LIMIT = Duration.ofSeconds(5);
    private static final Pattern DRIVE =
            Pattern.compile("(?:.*/)?" + QemuCommand.CD_DRIVE + "(\\d)");

    private final Replica replica;
    private final AtomicBoolean isAtWork = new AtomicBoolean();

    /** What was seen to be in the drives. */
    private volatile List<CdromSpec> known = List.of();

    private volatile Optional<String> trouble = Optional.empty();

    GuestMedia(Replica replica) {
        this.replica = replica;
    }

    /** Why a drive does not have its medium; for people. */
    public Optional<String> trouble() {
        return trouble;
    }

    /** Why another copy of the guest, made now, might read something else; for people. */
    public Optional<String> whyNoCopy() {
        return trouble()
                .or(() ->
                        isAtWork.get()
                                ? Optional.of("An ISO change is in progress")
                                : known.stream()
                                        .flatMap(drive -> drive.image().stream())
                                        .filter(path -> !isOpen(Path.of(path)))
                                        .findFirst()
                                        .map(path ->
                                                "The file %s was replaced while it was in the VM's CD drive. Eject and reinsert it"
                                                        .formatted(path)));
    }

    /** Whether the guest reads what is at that path now. Nobody knows counts as yes. */
    private boolean isOpen(Path medium) {
        var process = replica.manifest().main().map(leashed -> leashed.program().pid());
        if (process.isEmpty()) {
            return true;
        }
        try (var open = Files.list(Path.of("/proc", process.get().toString(), "fd"))) {
            var wanted = Files.readAttributes(medium, BasicFileAttributes.class).fileKey();
            return open.anyMatch(file -> isAt(file, wanted));
        } catch (IOException e) {
            log.debug("Could not list the open files of {}", replica.right(), e);
            return true;
        }
    }

    private static boolean isAt(Path file, Object wanted) {
        try {
            return wanted.equals(Files.readAttributes(file, BasicFileAttributes.class).fileKey());
        } catch (IOException _) {
            // It was closed meanwhile.
            return false;
        }
    }

    /**
     * Puts these media into the drives, unless they are there. Returns at once; whoever wants that
     * says it again and again, and so what failed is tried again.
     */
    public void want(List<CdromSpec> drives) {
        if (!drives.equals(known) && isAtWork.compareAndSet(false, true)) {
            Thread.ofVirtual().name("media-" + replica.right().vm()).start(() -> change(drives));
        }
    }

    private void change(List<CdromSpec> drives) {
        // Until it is through, nobody knows what is in which drive.
        known = List.of();
        try {
            var there = there();
            for (int k = 0; k < drives.size(); k++) {
                change(k, drives.get(k), Optional.ofNullable(there.get(k)));
            }
            known = drives;
            trouble = Optional.empty();
        } catch (QmpException | HypervisorException e) {
            var why = "Could not change the ISO in a CD drive: " + e.getMessage();
            if (!trouble.equals(Optional.of(why))) {
                log.warn("{}: {}", replica.right(), why);
            }
            trouble = Optional.of(why);
        } finally {
            isAtWork.set(false);
        }
    }

    /** The nodes of the media that are in the drives, by the drives' numbers. */
    private Map<Integer, String> there() {
        var found = new HashMap<Integer, String>();
        for (var device : Waiting.reply(client().execute("query-block", LIMIT))) {
            var drive = DRIVE.matcher(device.path("qdev").asText());
            if (drive.matches() && device.has("inserted")) {
                found.put(
                        Integer.parseInt(drive.group(1)),
                        device.path("inserted").path("node-name").asText());
            }
        }
        return found;
    }

    /**
     * The guest is not asked: it may hold its drive shut, and is told that this was opened all the
     * same. A new medium is opened first, so that the old one stays if that cannot be.
     */
    private void change(int k, CdromSpec drive, Optional<String> old) {
        var medium = drive.image().map(path -> QemuCommand.medium(k, path));
        var name = medium.map(node -> node.path("node-name").asText());
        if (name.equals(old)) {
            return;
        }
        replica.files()
                .grants(ReplicaFiles.Role.QEMU)
                .set("medium", drive.image().map(Grant::read).stream().toList());
        medium.ifPresent(node -> {
            // An earlier try may have got so far.
            removeNode(node.path("node-name").asText());
            run("blockdev-add", node);
        });
        run("blockdev-open-tray", drive(k).put("force", true));
        if (old.isPresent()) {
            run("blockdev-remove-medium", drive(k));
            removeNode(old.get());
        }
        name.ifPresent(node -> run("blockdev-insert-medium", drive(k).put("node-name", node)));
        run("blockdev-close-tray", drive(k));
        log.info(
                "{} now has {} in CD drive '{}'",
                replica.right(),
                drive.image().orElse("nothing"),
                drive.name());
    }

    private static ObjectNode drive(int k) {
        return QmpClient.arguments().put("id", QemuCommand.CD_DRIVE + k);
    }

    private void removeNode(String name) {
        try {
            run("blockdev-del", QmpClient.arguments().put("node-name", name));
        } catch (QmpException e) {
            if (e.kind() != QmpException.Kind.REFUSED) {
                throw e;
            }
        }
    }

    private void run(String command, ObjectNode arguments) {
        Waiting.reply(client().execute(command, arguments, LIMIT));
    }

    private QmpClient client() {
        var client = replica.qmp();
        if (client == null) {
            throw QmpException.of(
                    QmpException.Kind.NOT_SENT,
                    "connect",
                    "QEMU for " + replica.right() + " is not responding");
        }
        return client;
    }
}
