package dev.belay.cli.update;

import dev.belay.cli.client.CliException;
import dev.belay.cluster.version.ClusterVersion;
import dev.belay.config.Manual;
import java.util.Optional;
import tools.jackson.databind.JsonNode;

/** Refuses an update that would skip a release, because only successive releases work together. */
final class UpdateOrder {
    private static final String GONE_FOR_GOOD =
            "If a node is gone for good, see 'The lowest cluster version' in "
                    + Manual.pagePath("update.md");

    private UpdateOrder() {}

    /** A node that is ready below the lowest version runs an older release, which lacks --off. */
    static void requireSupportForNodesOff(JsonNode versions, boolean isNodeReady) {
        if (isNodeReady && versions.path("version").asInt(0) < ClusterVersion.OLDEST) {
            throw new CliException(
                    "Nothing was changed: this node's release can finish an update only with all nodes.",
                    GONE_FOR_GOOD);
        }
    }

    /**
     * Throws unless the update to the previous release is final.
     *
     * @param versions the response of {@code GET /cluster/version}, which the releases of the first
     *     cluster version lack
     */
    static void requirePreviousUpdateIsFinal(Optional<JsonNode> versions) {
        int version =
                versions.map(body -> body.path("version").asInt(0)).orElse(ClusterVersion.FIRST);
        if (version >= ClusterVersion.OLDEST) {
            return;
        }
        // A node that is down lists no version.
        int commonVersion =
                versions.stream()
                        .flatMap(body -> body.path("nodes").valueStream())
                        .flatMapToInt(node ->
                                node
                                        .path("speaks")
                                        .valueStream()
                                        .mapToInt(JsonNode::asInt)
                                        .max()
                                        .stream())
                        .min()
                        .orElse(version);
        var required = ClusterVersion.releaseOf(ClusterVersion.OLDEST);
        var reason =
                "Nothing was changed: Belay %s can only follow %s, and this cluster has not finished that update."
                        .formatted(ClusterVersion.releaseOf(ClusterVersion.NEWEST), required);
        if (commonVersion > version) {
            throw new CliException(
                    reason,
                    "First finish the update to %s: start all nodes, and run belay update --finish on one of them. %s"
                            .formatted(
                                    ClusterVersion.releaseOf(
                                            Math.min(commonVersion, ClusterVersion.OLDEST)),
                                    GONE_FOR_GOOD));
        }
        throw new CliException(
                reason,
                "First update to %1$s: on each node in turn, install %1$s and run belay update. Then run: belay update --finish"
                        .formatted(ClusterVersion.releaseOf(version + 1)));
    }
}
