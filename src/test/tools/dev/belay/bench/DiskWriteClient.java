package dev.belay.bench;

import dev.belay.lab.LabException;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.time.Duration;
import java.util.HexFormat;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Detects lost or duplicated disk writes during faults. This client appends lines to a file in the
 * guest, one at a time over a single connection. It must be the file's only writer.
 *
 * <p>The guest acknowledges each line with its line number. A lost or duplicated line shows up as a
 * shift in all later numbers. To detect the loss of the final line too, {@link #verify} checks the
 * whole file. Restart the guest before calling {@link #verify}, so that the file is read from disk.
 */
final class DiskWriteClient implements AutoCloseable {
    private static final int PORT = 8;
    private static final int TIMEOUT_MILLIS = 60_000;
    private static final Duration WRITE_INTERVAL = Duration.ofMillis(50);
    private static final Duration CLOSE_TIMEOUT = Duration.ofSeconds(5);

    record LineCounts(long acknowledged, long lost, long duplicated) {
        static final LineCounts NONE = new LineCounts(0, 0, 0);

        LineCounts plus(LineCounts other) {
            return new LineCounts(
                    acknowledged + other.acknowledged,
                    lost + other.lost,
                    duplicated + other.duplicated);
        }
    }

    private final String address;
    private final Socket socket;
    private final Thread thread;
    private final Ledger ledger = new Ledger();
    private final AtomicLong maxLatencyNanos = new AtomicLong();

    private final List<Double> latenciesMillis = new CopyOnWriteArrayList<>();

    private volatile boolean closed;
    private volatile Optional<String> failure = Optional.empty();

    DiskWriteClient(String address) {
        this.address = address;
        socket = connect(address);
        thread = Thread.ofPlatform().daemon().name("disk lines").start(this::run);
    }

    private static Socket connect(String address) {
        var socket = new Socket();
        try {
            socket.connect(new InetSocketAddress(address, PORT), TIMEOUT_MILLIS);
            socket.setSoTimeout(TIMEOUT_MILLIS);
            socket.setTcpNoDelay(true);
            return socket;
        } catch (IOException e) {
            throw new LabException(
                    "cannot connect to the guest's disk service at " + address + ": " + e, e);
        }
    }

    private void run() {
        try {
            while (!closed) {
                var line = ledger.nextLine();
                var sentAtNanos = System.nanoTime();
                ledger.acknowledge(line, Long.parseLong(request(socket, line)));
                var latencyNanos = System.nanoTime() - sentAtNanos;
                maxLatencyNanos.accumulateAndGet(latencyNanos, Math::max);
                latenciesMillis.add(latencyNanos / 1e6);
                Thread.sleep(WRITE_INTERVAL);
            }
        } catch (IOException | InterruptedException | NumberFormatException e) {
            failure = closed ? Optional.empty() : Optional.of(e.toString());
        }
    }

    private static String request(Socket socket, String line) throws IOException {
        socket.getOutputStream().write((line + "\n").getBytes(StandardCharsets.US_ASCII));
        // Discarding the reader's buffer is safe, because at most one reply is in flight.
        var in =
                new BufferedReader(
                        new InputStreamReader(socket.getInputStream(), StandardCharsets.US_ASCII));
        var reply = in.readLine();
        if (reply == null) {
            throw new IOException("the guest closed the connection");
        }
        return reply;
    }

    @Override
    public void close() {
        closed = true;
        try {
            var _ = thread.join(CLOSE_TIMEOUT);
            socket.close();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        } catch (IOException e) {
            throw new LabException("cannot close the connection to the guest's disk service", e);
        }
    }

    double maxLatencyMillis() {
        return maxLatencyNanos.get() / 1e6;
    }

    List<Double> latenciesMillis() {
        return List.copyOf(latenciesMillis);
    }

    void resetMaxLatency() {
        maxLatencyNanos.set(0);
    }

    Optional<String> failure() {
        return failure;
    }

    long acknowledgedCount() {
        return ledger.lineCounts().acknowledged();
    }

    /**
     * Compares the acknowledged lines with the guest's file. The guest replies to "?" with the
     * file's line count and checksum.
     *
     * @throws LabException if the guest cannot be queried
     */
    LineCounts verify() {
        try (var connection = connect(address)) {
            var fields = request(connection, "?").split(" ", 2);
            return ledger.compareWithFile(Long.parseLong(fields[0]), fields[1]);
        } catch (IOException | NumberFormatException e) {
            throw new LabException("cannot query the guest's disk contents: " + e, e);
        }
    }

    /** Tracks sent and acknowledged lines to derive the expected file contents. */
    static final class Ledger {
        private final MessageDigest fileDigest = sha256();
        private String pendingLine = "";
        private long linesInFile;
        private LineCounts lineCounts = LineCounts.NONE;

        synchronized String nextLine() {
            pendingLine = "line " + (lineCounts.acknowledged() + 1);
            return pendingLine;
        }

        synchronized void acknowledge(String line, long lineNumber) {
            var excessLines = lineNumber - (linesInFile + 1);
            addToCounts(1, excessLines);
            linesInFile = lineNumber;
            fileDigest.update(toBytes(line));
            pendingLine = "";
        }

        /**
         * Counts a positive {@code excessLines} as duplicated lines, and a negative value as lost
         * lines.
         */
        private void addToCounts(long acknowledged, long excessLines) {
            lineCounts =
                    lineCounts.plus(
                            new LineCounts(
                                    acknowledged,
                                    Math.max(0, -excessLines),
                                    Math.max(0, excessLines)));
        }

        synchronized LineCounts lineCounts() {
            return lineCounts;
        }

        /**
         * Compares the ledger with the actual file. An unacknowledged line may or may not be
         * present.
         */
        synchronized LineCounts compareWithFile(long lineCount, String checksum) {
            var wasIntact = lineCounts.lost() + lineCounts.duplicated() == 0;
            var includesPendingLine = !pendingLine.isEmpty() && lineCount == linesInFile + 1;
            addToCounts(0, includesPendingLine ? 0 : lineCount - linesInFile);
            if (wasIntact
                    && lineCounts.lost() + lineCounts.duplicated() == 0
                    && !matchesChecksum(checksum, includesPendingLine)) {
                // The line count matches but the contents differ, which counts as one lost line.
                addToCounts(0, -1);
            }
            return lineCounts;
        }

        private boolean matchesChecksum(String checksum, boolean includesPendingLine) {
            var expected = copy(fileDigest);
            if (includesPendingLine) {
                expected.update(toBytes(pendingLine));
            }
            return HexFormat.of().formatHex(expected.digest()).equals(checksum);
        }

        private static byte[] toBytes(String line) {
            return (line + "\n").getBytes(StandardCharsets.US_ASCII);
        }

        private static MessageDigest copy(MessageDigest digest) {
            try {
                return (MessageDigest) digest.clone();
            } catch (CloneNotSupportedException e) {
                throw new IllegalStateException(e);
            }
        }

        private static MessageDigest sha256() {
            try {
                return MessageDigest.getInstance("SHA-256");
            } catch (NoSuchAlgorithmException e) {
                throw new IllegalStateException(e);
            }
        }
    }
}
