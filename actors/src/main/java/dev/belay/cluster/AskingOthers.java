package dev.belay.cluster;

import static dev.belay.cluster.Lifeline.ASCII;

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

    /** Starts a thread that asks one node after the other until the process ends. */
    static void start(String name, NodeDirectory directory, Consumer<NodeDirectory.Node> ask) {
        Thread.ofVirtual()
                .name(name)
                .start(() -> {
                    try {
                        while (true) {
                            directory.nodes().stream()
                                    .filter(node -> !node.name().equals(directory.self()))
                                    .forEach(ask);
                            Thread.sleep(PAUSE);
                        }
                    } catch (InterruptedException _) {
                        Thread.currentThread().interrupt();
                    }
                });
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
