package dev.belay.qemu.replica;

import com.fasterxml.jackson.core.JsonFactory;
import dev.belay.model.Incarnation;
import java.io.IOException;
import java.nio.file.Files;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The watchdogs of an instance that a restarted node has not reattached to yet. Binding whole
 * manifests is slow in a new JVM, and a VM with a shared disk is killed if its grant comes late.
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

    /** Returns them if the manifest says that the instance is running. */
    public static Optional<DiscoveredWatchdogs> of(ReplicaFiles files) {
        var incarnation = Incarnation.NONE;
        boolean isRunning = false;
        try (var parser = JSON.createParser(files.manifest().toFile())) {
            while (parser.nextValue() != null) {
                switch (parser.getParsingContext().pathAsPointer().toString()) {
                    case "/right/incarnation/value" ->
                            incarnation = new Incarnation(parser.getLongValue());
                    case "/phase" ->
                            isRunning = Manifest.Phase.RUNNING.name().equals(parser.getText());
                    case "/spec" -> parser.skipChildren();
                    default -> {}
                }
            }
        } catch (IOException | IllegalArgumentException e) {
            log.debug("Cannot scan the manifest in {}", files.dir(), e);
            return Optional.empty();
        }
        return isRunning ? Optional.of(new DiscoveredWatchdogs(files, incarnation)) : Optional.empty();
    }

    public Incarnation incarnation() {
        return incarnation;
    }

    /**
     * Passes on a grant for this incarnation (safety.md 9). Resumes nothing, and does not block.
     */
    public void extend(Incarnation grantedIncarnation, long deadline) {
        if (grantedIncarnation.equals(incarnation)) {
            for (var watchdog : watchdogs) {
                watchdog.extend(deadline);
            }
        }
    }
}
