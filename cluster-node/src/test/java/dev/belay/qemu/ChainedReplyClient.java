package dev.belay.qemu;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.time.Duration;

/** A client that fails if the guest loses state that it has already sent in a reply. */
final class ChainedReplyClient implements AutoCloseable {
    private static final Duration TIMEOUT = Duration.ofMinutes(1);

    /**
     * Replies to each line with two numbers: the timestamp from the previous reply, and a new
     * timestamp. Timestamps differ between the primary and the secondary.
     */
    private static final String CHAINED_REPLY_SCRIPT =
            "old=0; while read l; do { read l; read l; read a b new c; } </proc/timer_list; echo $old $new; old=$new; done";

    private final Socket socket;
    private final BufferedReader replies;
    private String lastTimestamp = "0";

    ChainedReplyClient(String host) throws IOException {
        socket = new Socket(host, 10);
        socket.setSoTimeout((int) TIMEOUT.toMillis());
        replies =
                new BufferedReader(
                        new InputStreamReader(socket.getInputStream(), StandardCharsets.US_ASCII));
        send("echo ready; " + CHAINED_REPLY_SCRIPT);
        assertThat(replies.readLine()).isEqualTo("ready");
    }

    void send(String line) throws IOException {
        socket.getOutputStream().write((line + "\n").getBytes(StandardCharsets.US_ASCII));
    }

    void receive() throws IOException {
        var timestamps = replies.readLine().split(" ", -1);
        assertThat(timestamps[0])
                .as("previous timestamp according to the guest")
                .isEqualTo(lastTimestamp);
        lastTimestamp = timestamps[1];
    }

    void roundTrip() throws IOException {
        send("");
        receive();
    }

    @Override
    public void close() throws IOException {
        socket.close();
    }
}
