package dev.belay.chaos;

import dev.belay.chaos.Talk.Manner;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Arrays;

/** What Belay's test guest speaks: a reply for each line, by ports. */
final class PlainLines implements Language {
    static final PlainLines OF_THE_TEST_GUEST = new PlainLines();

    private static final int CONNECT_MILLIS = 2_000;
    private static final Duration READING = Duration.ofSeconds(30);

    private PlainLines() {}

    private static final class Wire implements Exchange {
        private final Socket socket = new Socket();
        private final BufferedReader in;
        private final Manner manner;

        Wire(String address, Manner manner, Duration patience) throws IOException {
            this.manner = manner;
            try {
                socket.connect(new InetSocketAddress(address, manner.port()), CONNECT_MILLIS);
                socket.setSoTimeout((int) patience.toMillis());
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
        public String ask(String text) throws IOException {
            if (manner != Manner.LOOKS) { // Which boot it is the guest says by itself.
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
    public Exchange connect(String address, Manner manner, Duration patience) throws IOException {
        return new Wire(address, manner, patience);
    }

    @Override
    public long length(String address) throws IOException {
        try (var disk = connect(address, Manner.WRITES, READING)) {
            var reply = disk.ask("?");
            if (!reply.matches("[0-9]+ .*")) {
                throw new IOException("unexpected reply from the guest's disk service: " + reply);
            }
            return Long.parseLong(reply.split(" ", 2)[0]);
        }
    }

    @Override
    public void read(String address, Reader reader) throws IOException {
        try (var disk = connect(address, Manner.WRITES, READING)) {
            for (long next = 1; ; ) {
                var lines = disk.ask("@" + next);
                if (lines.isEmpty()) {
                    return;
                }
                for (var line : Arrays.asList(lines.split("\t"))) {
                    if (!reader.take(next, line)) {
                        return;
                    }
                    next++;
                }
            }
        }
    }

    @Override
    public Duration boot() {
        return Duration.ofMinutes(5);
    }
}
