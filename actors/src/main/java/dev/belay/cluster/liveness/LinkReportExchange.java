package dev.belay.cluster.liveness;

import dev.belay.cluster.NodeDirectory;
import java.io.IOException;
import java.util.function.Supplier;

/**
 * Carries a node's report about its cluster links over the {@link LivenessPort}, as one line of
 * JSON.
 */
public final class LinkReportExchange {
    private static final String REQUEST = LivenessPort.PROTOCOL + " links";
    private static final int TIMEOUT_MILLIS = 2000;

    private LinkReportExchange() {}

    public static void answerOn(LivenessPort port, Supplier<String> report) {
        port.register(REQUEST, _ -> REQUEST + " " + report.get());
    }

    public static String fetch(NodeDirectory.Node peer, int port) throws IOException {
        var reply = LivenessPortClient.query(peer, port, REQUEST, TIMEOUT_MILLIS);
        if (!reply.startsWith(REQUEST + " ")) {
            throw new IOException(peer.name() + " does not report its links");
        }
        return reply.substring(REQUEST.length());
    }
}
