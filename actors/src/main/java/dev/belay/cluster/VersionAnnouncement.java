package dev.belay.cluster;

import dev.belay.model.ServerName;
import java.io.IOException;
import java.util.List;

/**
 * Before the cluster gets a version, each node remembers that in its data folder. So no build that
 * does not speak it can start there again: it would miss the very command that says so.
 */
public final class VersionAnnouncement {
    private static final String REQUEST_PREFIX = LivenessPort.PROTOCOL + " remember ";

    private VersionAnnouncement() {}

    static String formatRequest(int version) {
        return REQUEST_PREFIX + version;
    }

    /**
     * Has the other nodes remember it, and returns those that did not say that they do.
     *
     * @param livenessPort of their lifelines
     */
    public static List<ServerName> announce(NodeDirectory directory, int livenessPort, int version) {
        return directory.nodes().stream()
                .filter(node -> !node.name().equals(directory.self()))
                .filter(node -> !announceTo(node, livenessPort, version))
                .map(NodeDirectory.Node::name)
                .toList();
    }

    private static boolean announceTo(NodeDirectory.Node node, int livenessPort, int version) {
        try {
            return LivenessPortClient.query(node, livenessPort, formatRequest(version)).equals(formatRequest(version));
        } catch (IOException _) {
            return false;
        }
    }
}
