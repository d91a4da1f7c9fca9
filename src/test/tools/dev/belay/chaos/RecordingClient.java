package dev.belay.chaos;

import dev.belay.chaos.GuestProtocol.Connection;
import dev.belay.chaos.TargetCluster.Guest;
import java.io.IOException;
import java.time.Duration;
import java.util.Optional;
import java.util.function.BooleanSupplier;

/**
 * A test client that sends requests to a guest, and records each request and its outcome in the
 * chaos run's history. It reconnects after a failure, but never resends a request.
 */
final class RecordingClient implements AutoCloseable {
    private static final long JOIN_TIMEOUT_MILLIS = 2_000;
    private static final Duration PROBE_TIMEOUT = Duration.ofSeconds(2);

    private static final long RECONNECT_DELAY_MILLIS = 200;

    /** The request pattern of a client. */
    enum Workload {
        ECHO_ON_ONE_CONNECTION("holds", 7, false, Duration.ofMillis(50)),
        ECHO_ON_NEW_CONNECTIONS("comes", 7, true, Duration.ofMillis(250)),
        WRITE_TO_DISK("writes", 8, false, Duration.ofMillis(100)),
        READ_BOOT_ID("looks", 9, true, Duration.ofMillis(500));

        /**
         * A fixed word that identifies the workload in client names, and thus in recorded
         * histories.
         */
        private final String label;

        private final int port;
        private final boolean connectsPerRequest;
        private final Duration interval;

        Workload(String label, int port, boolean connectsPerRequest, Duration interval) {
            this.label = label;
            this.port = port;
            this.connectsPerRequest = connectsPerRequest;
            this.interval = interval;
        }

        /**
         * Returns the service's port on the test guest. The port also identifies the service in the
         * history.
         */
        int port() {
            return port;
        }

        @Override
        public String toString() {
            return label;
        }
    }

    private final HistoryRecorder recorder;
    private final String name;
    private final Guest guest;
    private final String location;
    private final Workload workload;
    private final Duration timeout;
    private final BooleanSupplier enterNetwork;
    private final Thread thread;
    private volatile boolean closed;
    private volatile Optional<Connection> currentConnection = Optional.empty();
    private long requestCount;
    private long connectionCount;

    /**
     * Starts a client on its own thread.
     *
     * @param name a unique name
     * @param location {@code outside}, or the server from whose network the client connects
     * @param timeout how long to wait for each reply
     * @param enterNetwork enters the network of {@code location}, and returns false if it is
     *     unavailable
     */
    RecordingClient(
            HistoryRecorder recorder,
            String name,
            Guest guest,
            String location,
            Workload workload,
            Duration timeout,
            BooleanSupplier enterNetwork) {
        this.recorder = recorder;
        this.name = name;
        this.guest = guest;
        this.location = location;
        this.workload = workload;
        this.timeout = timeout;
        this.enterNetwork = enterNetwork;
        thread = Thread.ofPlatform().daemon().name(name).start(this::run);
    }

    /**
     * Returns whether Belay's test guest runs at the address. That guest replies with its boot ID,
     * uptime and reply count.
     */
    static boolean isTestGuest(String address) {
        try (var connection =
                TestGuestProtocol.INSTANCE.connect(address, Workload.READ_BOOT_ID, PROBE_TIMEOUT)) {
            return connection.request("").matches("[0-9a-f-]{36} [0-9.]+ [0-9]+");
        } catch (IOException e) {
            return false;
        }
    }

    private void run() {
        while (!closed) {
            try {
                if (enterNetwork.getAsBoolean()) {
                    runConnection();
                }
                Thread.sleep(
                        workload.connectsPerRequest
                                ? workload.interval.toMillis()
                                : RECONNECT_DELAY_MILLIS);
            } catch (InterruptedException e) {
                return;
            }
        }
    }

    private void runConnection() throws InterruptedException {
        long connectNanos = System.nanoTime();
        try (var connection = guest.protocol().connect(guest.address(), workload, timeout)) {
            currentConnection = Optional.of(connection);
            connectionCount++;
            if (workload == Workload.READ_BOOT_ID) {
                // For a boot ID request, the guest replies as soon as it accepts the connection, so
                // the request's timestamp is taken before connecting.
                sendRequest(connectNanos, "?", connection);
                return;
            }
            do {
                sendRequest(System.nanoTime(), name + "-" + (requestCount + 1), connection);
                if (!workload.connectsPerRequest) {
                    Thread.sleep(workload.interval);
                }
            } while (!workload.connectsPerRequest && !closed);
        } catch (IOException e) {
            // The connection failed. Any pending request is already recorded.
        }
    }

    /**
     * Records the request as "ask", and its outcome as "got" (a reply) or "lost" (a broken
     * connection).
     */
    private void sendRequest(long startNanos, String text, Connection connection)
            throws IOException {
        long id = ++requestCount;
        recorder.record(
                startNanos,
                name,
                "ask",
                "id",
                id,
                "vm",
                guest.name(),
                "conn",
                connectionCount,
                "port",
                workload.port,
                "from",
                location,
                "text",
                text);
        try {
            recorder.record(name, "got", "id", id, "text", connection.request(text));
        } catch (IOException e) {
            if (!closed) {
                recorder.record(name, "lost", "id", id, "text", String.valueOf(e.getMessage()));
            }
            throw e;
        }
    }

    @Override
    public void close() {
        closed = true;
        try {
            if (currentConnection.isPresent()) {
                currentConnection.get().close();
            }
            thread.interrupt();
            thread.join(JOIN_TIMEOUT_MILLIS);
        } catch (IOException e) {
            // The connection was closed already.
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }
}
