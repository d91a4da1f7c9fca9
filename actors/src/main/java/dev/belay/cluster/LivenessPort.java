package dev.belay.cluster;

import dev.belay.model.Incarnation;
import dev.belay.model.ServerName;
import dev.belay.os.Await;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.IntConsumer;
import java.util.function.LongConsumer;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A node's small port that says: my process lives. It is open before the journal and the cluster
 * are, and on threads of its own, so that it answers while everything else is busy; its end is
 * noticed at once by whoever is connected. Through it a node that has just started has its lease
 * renewed by nodes whose journal is up already. And a node that was cut off hears through it soon
 * that the others have gone on without it: the cluster's own connections wait about as long as the
 * cut lasted before they try again.
 *
 * <p>Each line is answered by one line, in ASCII:
 *
 * <pre>
 *  belay/1 look                            belay/1 here NAME RUN INCARNATION LEASE_MS
 *  belay/1 removed UID                     (the same; UID: of the node as a member of the cluster)
 *  belay/1 renew ID SERVER INCARNATION     belay/1 lease ID GRANTED | DOUBTED | FENCED | UNKNOWN
 *  belay/1 time                            belay/1 time CLOCK_MS DISARMING LEFT_MS
 *  belay/1 endpoint                        belay/1 endpoint OPEN | GUARDED
 *  belay/1 leaving                         belay/1 leaving YES | NO
 *  belay/1 report                          belay/1 report FIELD … (see NodeReport)
 *  belay/1 remember VERSION                (the same; the cluster is about to get that version)
 *  belay/1 qemus                           belay/1 qemus USABLE,… RUNNING,…
 *  belay/1 qemu VM EPOCH                   belay/1 qemu BUILD
 *  belay/1 machine VM EPOCH                belay/1 machine TYPE
 *  (anything else, or no quorum)           belay/1 refused WHY
 * </pre>
 */
public final class LivenessPort implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(LivenessPort.class);
    private static final int MAX_CONNECTIONS = 64;
    private static final int MAX_LINE_LENGTH = 200;
    private static final Duration IDLE_TIMEOUT = Duration.ofSeconds(10);
    private static final Duration QUORUM_TIMEOUT = Duration.ofSeconds(2);

    static final String PROTOCOL = "belay/1";
    static final String TIME_REQUEST = PROTOCOL + " time";
    static final String API_ACCESS_REQUEST = PROTOCOL + " endpoint";
    static final String API_OPEN_REPLY = API_ACCESS_REQUEST + " OPEN";
    static final String API_PROTECTED_REPLY = API_ACCESS_REQUEST + " GUARDED";
    static final String SHUTDOWN_STATUS_REQUEST = PROTOCOL + " leaving";
    static final String SHUTTING_DOWN_REPLY = SHUTDOWN_STATUS_REQUEST + " YES";
    private static final String USAGE =
            PROTOCOL
                    + " refused expected 'look', 'removed UID', 'renew ID SERVER INCARNATION', 'time', 'endpoint', 'leaving', 'remember VERSION' or, of a server, 'qemus'";

    /**
     * Where nodes listen for this, each on its cluster address.
     *
     * @param node the node's own process
     * @param replicas the leashes of what it runs
     */
    public record Ports(int node, int replicas) {}

    /**
     * What a node's process says of itself.
     *
     * @param runId tells one process of the node from the next
     * @param leaseMillis how long its lease is still live; 0: it is not
     */
    public record StatusReply(ServerName name, String runId, Incarnation incarnation, long leaseMillis) {
        String toLine() {
            // Joined without a formatter, which is slow: this is asked for several times a second.
            return PROTOCOL
                    + " here "
                    + name
                    + " "
                    + runId
                    + " "
                    + incarnation.value()
                    + " "
                    + leaseMillis;
        }

        /** Reads what {@link #toLine} wrote; null when the line is something else. */
        static @Nullable StatusReply parse(String line) {
            var tokens = line.split(" ");
            try {
                return tokens.length == 6 && tokens[0].equals(PROTOCOL) && tokens[1].equals("here")
                        ? new StatusReply(
                                new ServerName(tokens[2]),
                                tokens[3],
                                new Incarnation(Long.parseLong(tokens[4])),
                                Long.parseLong(tokens[5]))
                        : null;
            } catch (IllegalArgumentException e) {
                return null;
            }
        }
    }

    /**
     * @param clockMillis since 1970
     */
    record TimeReply(long clockMillis, DisarmCountdown.Remaining disarmRemaining) {
        String toLine() {
            return "%s %d %d %d"
                    .formatted(TIME_REQUEST, clockMillis, disarmRemaining.number(), disarmRemaining.duration().toMillis());
        }

        /** Reads what {@link #toLine} wrote; empty when the line is something else. */
        static Optional<TimeReply> parse(String line) {
            var tokens = line.split(" ");
            try {
                return tokens.length == 5 && line.startsWith(TIME_REQUEST + " ")
                        ? Optional.of(
                                new TimeReply(
                                        Long.parseLong(tokens[2]),
                                        new DisarmCountdown.Remaining(
                                                Long.parseLong(tokens[3]),
                                                Duration.ofMillis(Long.parseLong(tokens[4])))))
                        : Optional.empty();
            } catch (NumberFormatException _) {
                return Optional.empty();
            }
        }
    }

    private final ServerSocket serverSocket;
    private final Supplier<StatusReply> statusSupplier;
    private final Semaphore connectionPermits = new Semaphore(MAX_CONNECTIONS);
    private final Map<String, UnaryOperator<String>> handlers = new ConcurrentHashMap<>();
    private volatile @Nullable LeaseAuthority leaseAuthority;

    private LivenessPort(ServerSocket serverSocket, Supplier<StatusReply> statusSupplier, DisarmCountdown disarmCountdown) {
        this.serverSocket = serverSocket;
        this.statusSupplier = statusSupplier;
        register(PROTOCOL + " look", _ -> statusSupplier.get().toLine());
        register(PROTOCOL + " renew ", line -> onRenewRequest(line.split(" ")));
        register(TIME_REQUEST, _ -> new TimeReply(System.currentTimeMillis(), disarmCountdown.remaining()).toLine());
        // Defaults, which the node replaces later.
        register(SHUTDOWN_STATUS_REQUEST, _ -> SHUTDOWN_STATUS_REQUEST + " NO");
        register(NodeReport.REQUEST, _ -> NodeReport.REQUEST + " UNKNOWN");
        setApiOpenToAll(false);
        setRemovalListener(_ -> {});
        setVersionUpgradeListener(_ -> {});
    }

    /**
     * Sets or replaces the handler that maps a request to its reply. Handlers run concurrently.
     *
     * @param request a whole line, or {@code "belay/1 COMMAND "} to match any arguments
     */
    void register(String request, UnaryOperator<String> handler) {
        handlers.put(request, handler);
    }

    /**
     * @throws IOException the address is not ours, or the port is taken
     */
    public static LivenessPort open(
            String address, int port, Supplier<StatusReply> statusSupplier, DisarmCountdown disarmCountdown)
            throws IOException {
        var serverSocket = new ServerSocket();
        try {
            serverSocket.setReuseAddress(true);
            serverSocket.bind(
                    new InetSocketAddress(InetAddress.getByName(address), port), MAX_CONNECTIONS);
        } catch (IOException e) {
            serverSocket.close();
            throw e;
        }
        var livenessPort = new LivenessPort(serverSocket, statusSupplier, disarmCountdown);
        startThread("lifeline", livenessPort::acceptConnections);
        return livenessPort;
    }

    /**
     * From now on this node renews leases for others, each by a read that begins after its request.
     */
    public void setLeaseAuthority(LeaseAuthority authority) {
        leaseAuthority = authority;
    }

    /**
     * @param listener told, again and again, the UID of a member that other nodes have removed from
     *     the cluster
     */
    public void setRemovalListener(LongConsumer listener) {
        register(PROTOCOL + " removed ", line -> onRemovalNotice(line.split(" "), listener));
    }

    /**
     * @param open whether this node's API answers anybody who reaches it
     */
    public void setApiOpenToAll(boolean open) {
        register(API_ACCESS_REQUEST, _ -> open ? API_OPEN_REPLY : API_PROTECTED_REPLY);
    }

    /**
     * @param listener notes on the disk that the cluster is about to get a version. Another node
     *     asks for that, and waits until it returns
     */
    public void setVersionUpgradeListener(IntConsumer listener) {
        // Versions that this build does not know have no handler, and are refused.
        for (int i = ClusterVersion.FIRST + 1; i <= ClusterVersion.NEWEST; i++) {
            int version = i;
            register(VersionAnnouncement.formatRequest(i), line -> onVersionAnnouncement(line, version, listener));
        }
    }

    /** From now on other nodes hear in which QEMUs this server's VMs run. */
    public void setQemuBuilds(QemuBuilds builds) {
        PeerQemuBuildsPoller.registerHandlers(this, builds);
    }

    /** From now on this node says that its machine is being shut down. */
    public void markShuttingDown() {
        register(SHUTDOWN_STATUS_REQUEST, _ -> SHUTTING_DOWN_REPLY);
    }

    public void setReportSupplier(Supplier<NodeReport> supplier) {
        register(NodeReport.REQUEST, _ -> supplier.get().toLine());
    }

    public int port() {
        return serverSocket.getLocalPort();
    }

    /**
     * Starts a platform thread: virtual ones share few carriers with everything else, and this must
     * answer.
     */
    static void startThread(String name, Runnable task) {
        Thread.ofPlatform().name(name).daemon().priority(Thread.MAX_PRIORITY).start(task);
    }

    private void acceptConnections() {
        while (!serverSocket.isClosed()) {
            try {
                var connection = serverSocket.accept();
                if (connectionPermits.tryAcquire()) {
                    startThread("lifeline-" + connection.getInetAddress(), () -> serve(connection));
                } else {
                    connection.close();
                }
            } catch (IOException e) {
                if (!serverSocket.isClosed()) {
                    LOG.warn("liveness port could not accept a connection: {}", e.getMessage());
                    Await.sleepMillis(100);
                }
            }
        }
    }

    private void serve(Socket connection) {
        try (connection) {
            connection.setTcpNoDelay(true);
            connection.setSoTimeout((int) IDLE_TIMEOUT.toMillis());
            var in = reader(connection);
            String line;
            while ((line = readLine(in)) != null) {
                connection.getOutputStream().write((onRequest(line) + "\n").getBytes(ASCII));
            }
        } catch (IOException e) {
            LOG.debug("liveness connection closed: {}", e.getMessage());
        } finally {
            connectionPermits.release();
        }
    }

    private String onRequest(String line) {
        var command = line.substring(0, line.indexOf(' ', PROTOCOL.length() + 1) + 1);
        var handler = handlers.get(handlers.containsKey(line) ? line : command);
        return handler == null ? USAGE : handler.apply(line);
    }

    private static String onVersionAnnouncement(String line, int version, IntConsumer listener) {
        try {
            listener.accept(version);
            return line;
        } catch (RuntimeException e) {
            LOG.error("could not save the next cluster version", e);
            return PROTOCOL + " refused its disk cannot be written";
        }
    }

    private String onRemovalNotice(String[] tokens, LongConsumer listener) {
        if (tokens.length != 3) {
            return USAGE;
        }
        try {
            listener.accept(Long.parseLong(tokens[2]));
            return statusSupplier.get().toLine();
        } catch (NumberFormatException e) {
            return PROTOCOL + " refused not a UID: " + tokens[2];
        }
    }

    private String onRenewRequest(String[] tokens) {
        if (tokens.length != 5) {
            return USAGE;
        }
        var authority = leaseAuthority;
        if (authority == null) {
            return PROTOCOL + " refused the journal is not up here yet";
        }
        try {
            var verdict =
                    authority
                            .renew(
                                    new ServerName(tokens[3]),
                                    new Incarnation(Long.parseLong(tokens[4])))
                            .toCompletableFuture()
                            .get(QUORUM_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS);
            return "%s lease %s %s".formatted(PROTOCOL, tokens[2], verdict);
        } catch (ExecutionException | TimeoutException | IllegalArgumentException e) {
            return PROTOCOL + " refused no quorum answered, or not a server";
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return PROTOCOL + " refused this node ends";
        }
    }

    static final java.nio.charset.Charset ASCII = StandardCharsets.US_ASCII;

    static BufferedReader reader(Socket connection) throws IOException {
        return new BufferedReader(
                new InputStreamReader(connection.getInputStream(), ASCII), MAX_LINE_LENGTH);
    }

    /** Null at the end; a line that is too long is an error, so that nobody fills our memory. */
    static @Nullable String readLine(BufferedReader in) throws IOException {
        return readLine(in, MAX_LINE_LENGTH);
    }

    static @Nullable String readLine(BufferedReader in, int maxLength) throws IOException {
        var line = new StringBuilder();
        int nextChar;
        while ((nextChar = in.read()) != '\n') {
            if (nextChar < 0) {
                return null;
            }
            if (line.length() == maxLength) {
                throw new IOException("line exceeds " + maxLength + " characters");
            }
            line.append((char) nextChar);
        }
        return line.toString();
    }

    @Override
    public void close() {
        try {
            serverSocket.close();
        } catch (IOException e) {
            LOG.debug("could not close the liveness port", e);
        }
    }
}
