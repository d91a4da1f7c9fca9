package dev.belay.cluster;

import static dev.belay.cluster.Lifeline.ASCII;

import dev.belay.os.PeriodicTask;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.time.Duration;
import java.util.function.Consumer;

/** Asks the other nodes every few seconds, over their {@link Lifeline}. */
final class AskingOthers {
    private static final Duration PAUSE = Duration.ofSeconds(5);
    private static final int ANSWER_MILLIS = 500;

    private AskingOthers() {}

    /** Returns a task that asks one node after the other. */
    static PeriodicTask task(
            String name, NodeDirectory directory, Consumer<NodeDirectory.Node> ask) {
        return new PeriodicTask(
                name,
                "query the other nodes",
                Duration.ZERO,
                () -> PAUSE,
                () ->
                        directory.nodes().stream()
                                .filter(node -> !node.name().equals(directory.self()))
                                .forEach(ask));
    }

    /**
     * Asks one question, and returns the line that the other node answers, or "null" if it hangs
     * up.
     */
    static String answer(NodeDirectory.Node other, int port, String question) throws IOException {
        try (var connection = new Socket()) {
            connection.connect(new InetSocketAddress(other.address(), port), ANSWER_MILLIS);
            connection.setTcpNoDelay(true);
            connection.setSoTimeout(ANSWER_MILLIS);
            connection.getOutputStream().write((question + "\n").getBytes(ASCII));
            return String.valueOf(
                    Lifeline.readLine(Lifeline.reader(connection), NodeReport.MAX_LENGTH));
        }
    }
}
