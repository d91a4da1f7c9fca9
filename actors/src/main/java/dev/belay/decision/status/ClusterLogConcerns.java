package dev.belay.decision.status;

import dev.belay.model.ServerName;
import java.util.Optional;

/** Describes the problems that a voter finds with its own copy of the cluster log. */
public final class ClusterLogConcerns {
    public static final String ID_PREFIX = "cluster-log/";

    /** The log grows by a few MiB a day, but other files share its disk. */
    private static final long SPARE_BYTES = 512L << 20;

    private ClusterLogConcerns() {}

    /** Erasing trimmed events briefly needs a second copy of the log. */
    public static Optional<Concern> lowSpace(ServerName node, String directory, LogSize size) {
        long wantedBytes = SPARE_BYTES + size.bytes();
        return Optional.of(
                        concern(
                                node,
                                "space",
                                "The disk of the cluster log on %s is filling up".formatted(node),
                                "%d MiB are free in %s, where the log takes %d MiB and its archive %d MiB. The node exits when the disk is full."
                                        .formatted(
                                                size.freeBytes() >> 20,
                                                directory,
                                                size.bytes() >> 20,
                                                size.archiveBytes() >> 20),
                                "Free up space there, until more than %d MiB are free."
                                        .formatted(Math.ceilDiv(wantedBytes, 1 << 20))))
                .filter(_ -> size.freeBytes() < wantedBytes);
    }

    public static Concern damage(ServerName node, String description) {
        return concern(
                node,
                "damage",
                "A file of the cluster log on %s was damaged".formatted(node),
                description,
                "Check that node's drive and memory. This notice ends after a day.");
    }

    public static Concern notTrimmed(ServerName node, String reason) {
        return concern(
                node,
                "trim",
                "%s cannot trim or archive the cluster log".formatted(node),
                "It failed with: %s. No state is lost, but the log keeps growing."
                        .formatted(reason),
                "Check that node's disk and its log. Belay retries every ten minutes.");
    }

    private static Concern concern(
            ServerName node, String topic, String title, String explanation, String remedy) {
        return Concern.notice(
                ID_PREFIX + node + "/" + topic, Concern.Kind.COMPONENT, title, explanation, remedy);
    }
}
