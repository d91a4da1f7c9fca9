package dev.belay.chaos;

import dev.belay.chaos.RecordingClient.Workload;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Arrays;

/**
 * The line-based protocol of Belay's test guest, which has one TCP port per service. The disk
 * service answers {@code ?} with its line count, and {@code @N} with a tab-separated batch of lines
 * that starts at line N.
 */
final class TestGuestProtocol implements GuestProtocol {
    static final TestGuestProtocol INSTANCE = new TestGuestProtocol();

    private static final int CONNECT_TIMEOUT_MILLIS = 2_000;
    private static final Duration DISK_READ_TIMEOUT = Duration.ofSeconds(30);

    private TestGuestProtocol() {}

    private static final class SocketConnection implements Connection {
        private final Socket socket = new Socket();
        private final BufferedReader in;
        private final Workload workload;

        SocketConnection(String address, Workload workload, Duration timeout) throws IOException {
            this.workload = workload;
            try {
                socket.connect(
                        new InetSocketAddress(address, workload.port()), CONNECT_TIMEOUT_MILLIS);
                socket.setSoTimeout((int) timeout.toMillis());
                socket.setTcpNoDelay(true);
                in =
                        new BufferedReader(
                                new InputStreamReader(
                                        socket.getInputStream(), StandardCharsets.US_ASCII));
            } catch (IOException e) {
                socket.close();
                throw e;
            }
        }

        @Override
        public String request(String text) throws IOException {
            // The boot ID service needs no request: it replies as soon as a client connects.
            if (workload != Workload.READ_BOOT_ID) {
                socket.getOutputStream().write((text + "\n").getBytes(StandardCharsets.US_ASCII));
            }
            var reply = in.readLine();
            if (reply == null) {
                throw new IOException("the guest closed the connection");
            }
            return reply;
        }

        @Override
        public void close() throws IOException {
            socket.close();
        }
    }

    @Override
    public Connection connect(String address, Workload workload, Duration timeout)
            throws IOException {
        return new SocketConnection(address, workload, timeout);
    }

    @Override
    public long storedLineCount(String address) throws IOException {
        try (var diskService = connect(address, Workload.WRITE_TO_DISK, DISK_READ_TIMEOUT)) {
            var reply = diskService.request("?");
            if (!reply.matches("[0-9]+ .*")) {
                throw new IOException("unexpected reply from the guest's disk service: " + reply);
            }
            return Long.parseLong(reply.split(" ", 2)[0]);
        }
    }

    @Override
    public void readLines(String address, LineConsumer consumer) throws IOException {
        try (var diskService = connect(address, Workload.WRITE_TO_DISK, DISK_READ_TIMEOUT)) {
            for (long lineNumber = 1; ; ) {
                var batch = diskService.request("@" + lineNumber);
                if (batch.isEmpty()) {
                    return;
                }
                for (var line : Arrays.asList(batch.split("\t"))) {
                    if (!consumer.accept(lineNumber, line)) {
                        return;
                    }
                    lineNumber++;
                }
            }
        }
    }

    @Override
    public Duration bootTimeout() {
        return Duration.ofMinutes(5);
    }
}
