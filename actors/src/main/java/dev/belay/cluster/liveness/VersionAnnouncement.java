package dev.belay.cluster.liveness;

import dev.belay.cluster.NodeDirectory;
import dev.belay.model.ServerName;
import java.io.IOException;
import java.util.List;

/**
 * Announces an upcoming cluster version so that each node saves it in its data directory before the
 * upgrade. The saved version prevents an older build from starting on that node. Recording the
 * version in the journal is not enough, because an older build would miss the upgrade command.
 */
public final class VersionAnnouncement {
    private static final String REQUEST_PREFIX = LivenessPort.PROTOCOL + " remember ";

    private VersionAnnouncement() {}

    static String formatRequest(int version) {
        return REQUEST_PREFIX + version;
    }

    /**
     * Requests that all other nodes record the version.
     *
     * @return the nodes that did not confirm
     */
    public static List<ServerName> announce(
            NodeDirectory nodeDirectory, int livenessPort, int version) {
        return nodeDirectory.nodes().stream()
                .filter(node -> !node.name().equals(nodeDirectory.self()))
                .filter(node -> !announceTo(node, livenessPort, version))
                .map(NodeDirectory.Node::name)
                .toList();
    }

    private static boolean announceTo(NodeDirectory.Node node, int livenessPort, int version) {
        try {
            return LivenessPortClient.query(node, livenessPort, formatRequest(version))
                    .equals(formatRequest(version));
        } catch (IOException _) {
            return false;
        }
    }
}
