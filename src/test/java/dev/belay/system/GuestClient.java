package dev.belay.system;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.util.Optional;

/**
 * The test guest, asked over the client network as its users would.
 *
 * @param timeoutMillis how long it may take to connect, and to answer
 */
record GuestClient(String address, int timeoutMillis) {
    /** Longer than a busy machine lets an emulated guest stand still. */
    private static final int DEFAULT_TIMEOUT_MILLIS = 60_000;

    private static final int SHORT_TIMEOUT_MILLIS = 2000;

    GuestClient(String address) {
        this(address, DEFAULT_TIMEOUT_MILLIS);
    }

    /** For whoever asks again and again, also while nobody is there. */
    GuestClient withShortTimeout() {
        return new GuestClient(address, SHORT_TIMEOUT_MILLIS);
    }

    /** Which boot this is; empty while nothing answers. */
    Optional<String> bootId() {
        return request(9, "").map(line -> line.split(" ")[0]);
    }

    /**
     * Appends a line to the file on its disk, synced before it answers. Returns the line's number,
     * if it was acknowledged.
     */
    Optional<Long> append(String line) {
        return request(8, line).map(Long::parseLong);
    }

    /** How many lines its file has. */
    long lineCount() {
        return request(8, "?").map(line -> Long.parseLong(line.split(" ")[0])).orElse(-1L);
    }

    boolean isReachable() {
        return withShortTimeout().bootId().isPresent();
    }

    /** Nothing comes back from a guest that panics. */
    void panic() {
        withShortTimeout().request(9, "!panic");
    }

    Optional<String> request(int port, String line) {
        try (var socket = new Socket()) {
            socket.connect(new InetSocketAddress(address, port), timeoutMillis);
            socket.setSoTimeout(timeoutMillis);
            var in =
                    new BufferedReader(
                            new InputStreamReader(socket.getInputStream(), StandardCharsets.UTF_8));
            if (port == 9 && !line.isEmpty()) {
                in.readLine();
            }
            // An empty line is sent, too. A checkpoint may cost the last packet of the handshake,
            // and a guest with SYN cookies then learns of the connection only by its first data.
            socket.getOutputStream().write((line + "\n").getBytes(StandardCharsets.UTF_8));
            return Optional.ofNullable(in.readLine());
        } catch (IOException e) {
            return Optional.empty();
        }
    }

    /** Runs a command in a guest with {@code belay.shell=10}. */
    String shell(String command) throws IOException {
        try (var socket = new Socket(address, 10)) {
            socket.setSoTimeout((int) ClusterDriver.TIMEOUT.toMillis());
            socket.getOutputStream()
                    .write(
                            "(%s) 2>/dev/null | xargs\n"
                                    .formatted(command)
                                    .getBytes(StandardCharsets.US_ASCII));
            return new BufferedReader(
                            new InputStreamReader(
                                    socket.getInputStream(), StandardCharsets.US_ASCII))
                    .readLine();
        }
    }
}
