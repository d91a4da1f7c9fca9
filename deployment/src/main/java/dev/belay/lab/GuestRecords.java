package dev.belay.lab;

import static java.nio.charset.StandardCharsets.US_ASCII;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.time.Duration;

/**
 * A client of the test guest's disk service, which appends records to a file on the guest's disk.
 */
record GuestRecords(String address) {
    private static final int PORT = 8;
    private static final int TIMEOUT_MILLIS = (int) Duration.ofSeconds(10).toMillis();

    /**
     * Appends records and returns the new total. The guest makes each record durable before it
     * replies.
     */
    long append(int count) {
        return send("line", count);
    }

    long count() {
        return send("?", 1);
    }

    /**
     * Sends a line repeatedly, and returns the record count from the last reply. The guest stores
     * each line as a record, except for "?", which only queries the count.
     */
    private long send(String line, int times) {
        try (var socket = new Socket()) {
            socket.connect(new InetSocketAddress(address, PORT), TIMEOUT_MILLIS);
            socket.setSoTimeout(TIMEOUT_MILLIS);
            var in = new BufferedReader(new InputStreamReader(socket.getInputStream(), US_ASCII));
            var reply = "";
            for (int i = 1; i <= times; i++) {
                socket.getOutputStream().write((line + "\n").getBytes(US_ASCII));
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
