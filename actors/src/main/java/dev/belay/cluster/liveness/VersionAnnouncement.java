package dev.belay.cluster.liveness;

import dev.belay.cluster.NodeDirectory;
import dev.belay.model.ServerName;
import java.io.IOException;
import java.util.List;

/**
 * Announces an upcoming cluster version, which each node saves in its data directory before the
 * upgrade. A build that does not support the saved version refuses to start on that node.
 *
 * <p>The upgrade is also recorded in the journal. That record alone is not enough, because a node
 * with an older build would miss it.
 */
public final class VersionAnnouncement {
    private static final String REQUEST_PREFIX = LivenessPort.PROTOCOL + " remember ";

    private static final String PROBE_PREFIX = LivenessPort.PROTOCOL + " supports ";

    /** What a node can be expected to do with an announcement. */
    public enum Readiness {
        READY,
        /** The node does not support the version, or runs 0.4.0 or older and cannot tell. */
        UNKNOWN,
        SILENT
    }

    private VersionAnnouncement() {}

    static String formatProbe(int version) {
        return PROBE_PREFIX + version;
    }

    /** Asks whether the node would save the version, without making it do so. */
    public static Readiness probe(NodeDirectory.Node node, int livenessPort, int version) {
        try {
            return LivenessPortClient.query(node, livenessPort, formatProbe(version))
                            .equals(formatProbe(version))
                    ? Readiness.READY
                    : Readiness.UNKNOWN;
        } catch (IOException _) {
            return Readiness.SILENT;
        }
    }

    static String formatRequest(int version) {
        return REQUEST_PREFIX + version;
    }

    /** Asks all other nodes to save the version, and returns those that did not confirm. */
    public static List<ServerName> announce(
            NodeDirectory nodeDirectory, int livenessPort, int version) {
        return nodeDirectory.nodes().stream()
                .filter(node -> !node.name().equals(nodeDirectory.self()))
                .filter(node -> !announceTo(node, livenessPort, version))
                .map(NodeDirectory.Node::name)
                .toList();
    }

    /** Returns whether the node confirmed by echoing the request. */
    public static boolean announceTo(NodeDirectory.Node node, int livenessPort, int version) {
        try {
            return LivenessPortClient.query(node, livenessPort, formatRequest(version))
                    .equals(formatRequest(version));
        } catch (IOException _) {
            return false;
        }
    }
}
