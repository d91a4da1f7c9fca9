package dev.belay.qemu.watchdog;

import dev.belay.model.Incarnation;
import dev.belay.qemu.runtime.Manifest;
import dev.belay.qemu.runtime.ReplicaFiles;
import java.nio.file.Files;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import tools.jackson.core.JacksonException;
import tools.jackson.core.ObjectReadContext;
import tools.jackson.core.json.JsonFactory;

/**
 * Keeps a running VM alive between a node restart and the moment when Belay reattaches to the VM.
 *
 * <p>Each of the VM's processes has a watchdog, whose deadline must be extended whenever the
 * server's lease is renewed. If an extension is late, the watchdog pauses the VM, or kills it if
 * the VM cannot pause. Deserializing the whole {@link Manifest} could take too long in a new JVM,
 * so this class reads only two of its fields.
 */
public final class DiscoveredWatchdogs {
    private static final Logger log = LoggerFactory.getLogger(DiscoveredWatchdogs.class);
    private static final JsonFactory JSON = new JsonFactory();

    private final Incarnation incarnation;
    private final List<Watchdog> watchdogs = new ArrayList<>();

    private DiscoveredWatchdogs(ReplicaFiles files, Incarnation incarnation) {
        this.incarnation = incarnation;
        for (var role : ReplicaFiles.Role.values()) {
            if (Files.exists(files.watchdogSocket(role))) {
                watchdogs.add(new Watchdog(files.watchdogSocket(role)));
            }
        }
    }

    /**
     * Returns empty unless the manifest shows the VM as running. The manifest's field "right" holds
     * the replica ID.
     */
    public static Optional<DiscoveredWatchdogs> of(ReplicaFiles files) {
        var incarnation = Incarnation.NONE;
        boolean isRunning = false;
        try (var parser = JSON.createParser(ObjectReadContext.empty(), files.manifest())) {
            while (parser.nextValue() != null) {
                switch (parser.streamReadContext().pathAsPointer().toString()) {
                    case "/right/incarnation/value" ->
                            incarnation = new Incarnation(parser.getLongValue());
                    case "/phase" ->
                            isRunning = Manifest.Phase.RUNNING.name().equals(parser.getString());
                    case "/spec" -> parser.skipChildren();
                    default -> {}
                }
            }
        } catch (JacksonException | IllegalArgumentException e) {
            log.debug("Cannot scan the manifest in {}", files.dir(), e);
            return Optional.empty();
        }
        return isRunning
                ? Optional.of(new DiscoveredWatchdogs(files, incarnation))
                : Optional.empty();
    }

    public Incarnation incarnation() {
        return incarnation;
    }

    /**
     * Extends the deadlines, unless this server's incarnation (generation number) has changed since
     * it started the VM (safety rule 9). This method does not block, and does not resume paused
     * processes.
     */
    public void extendDeadline(Incarnation grantedIncarnation, long deadline) {
        if (grantedIncarnation.equals(incarnation)) {
            for (var watchdog : watchdogs) {
                watchdog.extendDeadline(deadline);
            }
        }
    }
}
