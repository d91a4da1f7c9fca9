package dev.belay.cluster;

import static dev.belay.cluster.Lifeline.ASCII;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;

/** Sends a single request to another node's {@link Lifeline}. */
final class AskingOthers {
    private static final int ANSWER_MILLIS = 500;

    private AskingOthers() {}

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
