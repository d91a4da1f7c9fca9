package dev.belay.cluster.liveness;

import static java.nio.charset.StandardCharsets.US_ASCII;

import dev.belay.cluster.DisarmCountdown;
import dev.belay.cluster.lease.LeaseAuthority;
import dev.belay.cluster.version.ClusterVersion;
import dev.belay.cluster.version.QemuBuilds;
import dev.belay.model.Incarnation;
import dev.belay.model.ServerName;
import dev.belay.model.WireNames;
import dev.belay.os.Await;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.charset.Charset;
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
 * A small TCP server that shows other nodes that this node's process is alive. It starts before the
 * journal and the Pekko cluster, and uses dedicated threads so that it replies even under load.
 * Connected peers notice immediately when the process exits.
 *
 * <p>A node that has just started renews its lease through the liveness ports of other nodes until
 * its own journal is up. After a partition, peers also use a node's port to notify it that it was
 * removed from the cluster. Pekko's connections are too slow for that, because their retry delay is
 * about as long as the partition was.
 *
 * <p>Each request (left) and each reply (right) is one line of ASCII:
 *
 * <pre>
 *  belay/1 look (status request)         belay/1 here NAME RUN_ID INCARNATION LEASE_MS
 *  belay/1 removed MEMBER_UID            (same reply as for "look")
 *  belay/1 renew ID SERVER INCARNATION   belay/1 lease ID VERDICT (see LeaseAuthority)
 *  belay/1 time                          belay/1 time FIELD … (see TimeReply)
 *  belay/1 echo TEXT                     (echoes the request)
 *  belay/1 endpoint                      belay/1 endpoint OPEN | GUARDED (API requires a token)
 *  belay/1 leaving                       belay/1 leaving YES (machine is shutting down) | NO
 *  belay/1 report                        belay/1 report FIELD … (see NodeReport)
 *  belay/1 links                         belay/1 links JSON (see LinkReportExchange)
 *  belay/1 running                       belay/1 running VM:EPOCH … (see RunningReplicaCheck)
 *  belay/1 remember NEXT_VERSION         (echoes the request once the version is saved)
 *  belay/1 supports VERSION              (echoes the request if this build supports it)
 *  belay/1 member                        belay/1 member GENERATION (see MemberFinder)
 *  belay/1 discard                       (echoes the request; see BandwidthProbe)
 *  belay/1 qemus                         belay/1 qemus USABLE_BUILD,… RUNNING_BUILD,…
 *  belay/1 qemu VM EPOCH                 belay/1 qemu BUILD
 *  belay/1 machine VM EPOCH              belay/1 machine QEMU_MACHINE_TYPE
 *  (anything else, or no quorum)         belay/1 refused REASON
 * </pre>
 */
public final class LivenessPort implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(LivenessPort.class);
    private static final int MAX_CONNECTIONS = 256;
    static final int MAX_LINE_LENGTH = 200;
    private static final Duration IDLE_TIMEOUT = Duration.ofSeconds(40);
    private static final Duration QUORUM_TIMEOUT = Duration.ofSeconds(2);

    static final String PROTOCOL = "belay/1";
    static final String TIME_REQUEST = PROTOCOL + " time";
    static final String API_ACCESS_REQUEST = PROTOCOL + " endpoint";
    static final String API_OPEN_REPLY = API_ACCESS_REQUEST + " OPEN";
    static final String API_PROTECTED_REPLY = API_ACCESS_REQUEST + " GUARDED";
    static final String SHUTDOWN_STATUS_REQUEST = PROTOCOL + " leaving";
    static final String SHUTTING_DOWN_REPLY = SHUTDOWN_STATUS_REQUEST + " YES";
    private static final String USAGE_REPLY =
            PROTOCOL
                    + " refused expected 'look', 'removed UID', 'renew ID SERVER INCARNATION', 'time', 'endpoint', 'leaving', 'remember VERSION' or 'qemus' (servers only)";

    /**
     * The liveness ports on each node's cluster address.
     *
     * @param node the port on which the node process listens
     * @param watchdogs the port on which the watchdogs of the VM processes listen
     */
    public record Ports(int node, int watchdogs) {}

    /**
     * The reply to a status request ({@code look}).
     *
     * @param runId distinguishes successive processes of the same node
     * @param remainingLeaseMillis the remaining lease time, or 0 if the node has no valid lease
     */
    public record StatusReply(
            ServerName name, String runId, Incarnation incarnation, long remainingLeaseMillis) {
        String toLine() {
            // String.format is too slow for a reply that is sent several times per second.
            return PROTOCOL
                    + " here "
                    + name
                    + " "
                    + runId
                    + " "
                    + incarnation.value()
                    + " "
                    + remainingLeaseMillis;
        }

        /** Parses the output of {@link #toLine}, and returns null for any other input. */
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
     * The reply to a {@code time} request.
     *
     * @param clockMillis the wall clock in milliseconds since 1970
     * @param disarmRemaining how much longer automatic failover stays disabled
     */
    record TimeReply(long clockMillis, DisarmCountdown.Remaining disarmRemaining) {
        String toLine() {
            return "%s %d %d %d"
                    .formatted(
                            TIME_REQUEST,
                            clockMillis,
                            disarmRemaining.periodNumber(),
                            disarmRemaining.duration().toMillis());
        }

        /** Parses the output of {@link #toLine}, and returns empty for any other input. */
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
    private final ReplyRevision revision = new ReplyRevision();

    private LivenessPort(
            ServerSocket serverSocket,
            Supplier<StatusReply> statusSupplier,
            DisarmCountdown disarmCountdown) {
        this.serverSocket = serverSocket;
        this.statusSupplier = statusSupplier;
        register(PROTOCOL + " look", _ -> statusSupplier.get().toLine());
        register(LinkExerciser.REQUEST, line -> line);
        register(PROTOCOL + " renew ", line -> onRenewRequest(line.split(" ")));
        revision.track("disarm", () -> disarmCountdown.remaining().periodNumber());
        register(
                TIME_REQUEST,
                _ ->
                        new TimeReply(System.currentTimeMillis(), disarmCountdown.remaining())
                                .toLine());
        for (int version = ClusterVersion.OLDEST; version <= ClusterVersion.NEWEST; version++) {
            register(VersionAnnouncement.formatProbe(version), line -> line);
        }
        // These defaults apply until the corresponding setters are called.
        register(SHUTDOWN_STATUS_REQUEST, _ -> SHUTDOWN_STATUS_REQUEST + " NO");
        register(NodeReport.REQUEST, _ -> NodeReport.REQUEST + " UNKNOWN");
        setApiOpenToAll(false);
        setRemovalListener(_ -> {});
    }

    /**
     * Sets or replaces the handler that maps a request to its reply. Handlers run concurrently.
     *
     * @param request a whole line, or {@code "belay/1 COMMAND "} to match any arguments
     */
    void register(String request, UnaryOperator<String> handler) {
        handlers.put(request, handler);
    }

    /** Registers a reply that other nodes fetch again only when the {@link #revision} changes. */
    void registerCached(String request, Supplier<String> reply) {
        var tracked = revision.track(request, reply);
        register(request, _ -> tracked.get());
    }

    public ReplyRevision revision() {
        return revision;
    }

    /**
     * Binds the port and starts serving requests.
     *
     * @throws IOException if the address is not local or the port is in use
     */
    public static LivenessPort open(
            String address,
            int port,
            Supplier<StatusReply> statusSupplier,
            DisarmCountdown disarmCountdown)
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
     * Enables lease renewals on behalf of other nodes. Each renewal uses a quorum read that begins
     * after the request arrives.
     */
    public void setLeaseAuthority(LeaseAuthority authority) {
        leaseAuthority = authority;
    }

    /**
     * Sets the listener that is called when a peer reports that this node was removed from the
     * cluster. The listener receives the removed Pekko member's UID, possibly more than once.
     */
    public void setRemovalListener(LongConsumer listener) {
        register(PROTOCOL + " removed ", line -> onRemovalNotice(line.split(" "), listener));
    }

    /** Sets whether this node reports that its API accepts unauthenticated requests. */
    public void setApiOpenToAll(boolean isOpenToAll) {
        registerCached(
                API_ACCESS_REQUEST, () -> isOpenToAll ? API_OPEN_REPLY : API_PROTECTED_REPLY);
    }

    /**
     * Sets the listener that records an upcoming cluster version on disk. The requesting node waits
     * until the listener returns. Without a listener, the request is refused.
     */
    public void setVersionUpgradeListener(IntConsumer listener) {
        // Versions that this build does not support have no handler and are refused.
        for (int i = ClusterVersion.FIRST + 1; i <= ClusterVersion.NEWEST; i++) {
            int version = i;
            register(
                    VersionAnnouncement.formatRequest(i),
                    line -> onVersionAnnouncement(line, version, listener));
        }
    }

    public void setQemuBuilds(QemuBuilds builds) {
        PeerQemuBuildsPoller.registerHandlers(this, builds);
    }

    public void markShuttingDown() {
        register(SHUTDOWN_STATUS_REQUEST, _ -> SHUTTING_DOWN_REPLY);
    }

    public void setReportSupplier(Supplier<NodeReport> supplier) {
        registerCached(NodeReport.REQUEST, () -> supplier.get().toLine());
    }

    public int port() {
        return serverSocket.getLocalPort();
    }

    /**
     * Starts a platform thread. Virtual threads share a few carriers with all other work and could
     * be starved.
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
                if (line.equals(BandwidthProbe.REQUEST)) {
                    BandwidthProbe.serve(connection);
                    return;
                }
                connection.getOutputStream().write((onRequest(line) + "\n").getBytes(ASCII));
            }
        } catch (IOException e) {
            LOG.debug("liveness connection closed: {}", e.getMessage());
        } finally {
            connectionPermits.release();
        }
    }

    private String onRequest(String line) {
        var commandPrefix = line.substring(0, line.indexOf(' ', PROTOCOL.length() + 1) + 1);
        var handler = handlers.get(handlers.containsKey(line) ? line : commandPrefix);
        return handler == null ? USAGE_REPLY : handler.apply(line);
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
            return USAGE_REPLY;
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
            return USAGE_REPLY;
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
            return "%s lease %s %s".formatted(PROTOCOL, tokens[2], WireNames.of(verdict));
        } catch (ExecutionException | TimeoutException | IllegalArgumentException e) {
            return PROTOCOL + " refused no quorum, or invalid server name or incarnation";
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return PROTOCOL + " refused this node is stopping";
        }
    }

    static final Charset ASCII = US_ASCII;

    static BufferedReader reader(Socket connection) throws IOException {
        return new BufferedReader(
                new InputStreamReader(connection.getInputStream(), ASCII), MAX_LINE_LENGTH);
    }

    /**
     * Reads a line, or returns null at the end of the stream. An overlong line is rejected to bound
     * memory use.
     */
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
