package dev.belay.system;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.util.Optional;

/**
 * Connects to the test guest over the client network, as the users of a VM would. The guest serves
 * its data file on port 8, and its boot ID and control commands on port 9.
 *
 * @param timeoutMillis the connect and read timeout
 */
record GuestClient(String address, int timeoutMillis) {
    /** Exceeds the longest stall of an emulated guest on a busy machine. */
    private static final int DEFAULT_TIMEOUT_MILLIS = 60_000;

    private static final int SHORT_TIMEOUT_MILLIS = 2000;

    GuestClient(String address) {
        this(address, DEFAULT_TIMEOUT_MILLIS);
    }

    /** Returns a client for polling a guest that may be down. */
    GuestClient withShortTimeout() {
        return new GuestClient(address, SHORT_TIMEOUT_MILLIS);
    }

    /** Returns the ID of the current boot, or empty if the guest does not respond. */
    Optional<String> bootId() {
        return request(9, "").map(line -> line.split(" ")[0]);
    }

    /**
     * Appends a line to the guest's data file, which the guest syncs to disk before it replies.
     * Returns the line number if the write was acknowledged.
     */
    Optional<Long> appendLineToDisk(String line) {
        return request(8, line).map(Long::parseLong);
    }

    /**
     * Returns the number of lines in the guest's data file, or -1 if the guest does not respond.
     */
    long diskLineCount() {
        return request(8, "?").map(line -> Long.parseLong(line.split(" ")[0])).orElse(-1L);
    }

    boolean isReachable() {
        return withShortTimeout().bootId().isPresent();
    }

    /** Triggers a kernel panic. The guest sends no reply. */
    void panic() {
        withShortTimeout().request(9, "!panic");
    }

    /**
     * Sends a line and returns the reply, or empty if the guest does not respond. On port 9, the
     * guest first sends its boot ID. That ID is the result if {@code line} is empty, and is
     * discarded otherwise.
     */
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
            socket.getOutputStream().write((line + "\n").getBytes(StandardCharsets.UTF_8));
            return Optional.ofNullable(in.readLine());
        } catch (IOException e) {
            return Optional.empty();
        }
    }

    /**
     * Runs a shell command in the guest. The guest must have been booted with {@code
     * belay.shell=10}, which opens a shell on port 10.
     */
    String runShell(String command) throws IOException {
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
