package dev.belay.lab;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.time.Duration;

/** The file of lines that the test guest has on its disk. */
record GuestLines(String address) {
    private static final int PORT = 8;
    private static final int PATIENCE_MILLIS = (int) Duration.ofSeconds(10).toMillis();

    /**
     * Adds lines, each of which is on the disk when it is acknowledged. Returns how many there are
     * now.
     */
    long append(int lines) {
        return ask("line", lines);
    }

    long count() {
        return ask("?", 1);
    }

    /**
     * Sends a line a number of times, and returns the number at the beginning of the last reply.
     */
    private long ask(String line, int times) {
        try (var socket = new Socket()) {
            socket.connect(new InetSocketAddress(address, PORT), PATIENCE_MILLIS);
            socket.setSoTimeout(PATIENCE_MILLIS);
            var in =
                    new BufferedReader(
                            new InputStreamReader(
                                    socket.getInputStream(), StandardCharsets.US_ASCII));
            var reply = "";
            for (int time = 1; time <= times; time++) {
                socket.getOutputStream().write((line + "\n").getBytes(StandardCharsets.US_ASCII));
                reply = in.readLine();
                if (reply == null) {
                    throw new IOException("the guest closed the connection");
                }
            }
            return Long.parseLong(reply.split(" ", 2)[0]);
        } catch (IOException e) {
            throw new LabException(
                    "the guest's disk service is not responding: " + e.getMessage(), e);
        }
    }
}
