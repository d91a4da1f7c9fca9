package dev.belay.cluster;

import dev.belay.model.ServerName;
import java.io.IOException;
import java.util.List;

/**
 * Before the cluster gets a version, each node remembers that in its data folder. So no build that
 * does not speak it can start there again: it would miss the very command that says so.
 */
public final class RememberedVersion {
    private static final String ASK = Lifeline.VERSION + " remember ";

    private RememberedVersion() {}

    static String question(int version) {
        return ASK + version;
    }

    /**
     * Has the other nodes remember it, and returns those that did not say that they do.
     *
     * @param port of their lifelines
     */
    public static List<ServerName> notBy(NodeDirectory directory, int port, int version) {
        return directory.nodes().stream()
                .filter(node -> !node.name().equals(directory.self()))
                .filter(node -> !isRememberedBy(node, port, version))
                .map(NodeDirectory.Node::name)
                .toList();
    }

    private static boolean isRememberedBy(NodeDirectory.Node node, int port, int version) {
        try {
            return AskingOthers.answer(node, port, question(version)).equals(question(version));
        } catch (IOException _) {
            return false;
        }
    }
}
