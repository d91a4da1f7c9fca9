package dev.belay.cluster;

import dev.belay.model.Incarnation;
import dev.belay.model.ServerName;
import dev.belay.os.Waiting;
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
public final class Lifeline implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(Lifeline.class);
    private static final int MOST_CONNECTIONS = 64;
    private static final int LONGEST_LINE = 200;
    private static final Duration IDLE = Duration.ofSeconds(10);
    private static final Duration QUORUM = Duration.ofSeconds(2);

    static final String VERSION = "belay/1";
    static final String ASK_TIME = VERSION + " time";
    static final String ASK_ENDPOINT = VERSION + " endpoint";
    static final String OPEN = ASK_ENDPOINT + " OPEN";
    static final String GUARDED = ASK_ENDPOINT + " GUARDED";
    static final String ASK_LEAVING = VERSION + " leaving";
    static final String LEAVING = ASK_LEAVING + " YES";
    private static final String USAGE =
            VERSION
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
     * @param run tells one process of the node from the next
     * @param leaseMillis how long its lease is still live; 0: it is not
     */
    public record Here(ServerName name, String run, Incarnation incarnation, long leaseMillis) {
        String line() {
            // Joined without a formatter, which is slow: this is asked for several times a second.
            return VERSION
                    + " here "
                    + name
                    + " "
                    + run
                    + " "
                    + incarnation.value()
                    + " "
                    + leaseMillis;
        }

        /** Reads what {@link #line} wrote; null when the line is something else. */
        static @Nullable Here of(String line) {
            var words = line.split(" ");
            try {
                return words.length == 6 && words[0].equals(VERSION) && words[1].equals("here")
                        ? new Here(
                                new ServerName(words[2]),
                                words[3],
                                new Incarnation(Long.parseLong(words[4])),
                                Long.parseLong(words[5]))
                        : null;
            } catch (IllegalArgumentException e) {
                return null;
            }
        }
    }

    /**
     * @param clockMillis since 1970
     */
    record Time(long clockMillis, DisarmCountdown.Rest disarm) {
        String line() {
            return "%s %d %d %d"
                    .formatted(ASK_TIME, clockMillis, disarm.number(), disarm.left().toMillis());
        }

        /** Reads what {@link #line} wrote; empty when the line is something else. */
        static Optional<Time> of(String line) {
            var words = line.split(" ");
            try {
                return words.length == 5 && line.startsWith(ASK_TIME + " ")
                        ? Optional.of(
                                new Time(
                                        Long.parseLong(words[2]),
                                        new DisarmCountdown.Rest(
                                                Long.parseLong(words[3]),
                                                Duration.ofMillis(Long.parseLong(words[4])))))
                        : Optional.empty();
            } catch (NumberFormatException _) {
                return Optional.empty();
            }
        }
    }

    private final ServerSocket socket;
    private final Supplier<Here> here;
    private final Semaphore connections = new Semaphore(MOST_CONNECTIONS);
    private final Map<String, UnaryOperator<String>> handlers = new ConcurrentHashMap<>();
    private volatile @Nullable LeaseAuthority journal;

    private Lifeline(ServerSocket socket, Supplier<Here> here, DisarmCountdown disarm) {
        this.socket = socket;
        this.here = here;
        register(VERSION + " look", _ -> here.get().line());
        register(VERSION + " renew ", line -> renew(line.split(" ")));
        register(ASK_TIME, _ -> new Time(System.currentTimeMillis(), disarm.rest()).line());
        // Defaults, which the node replaces later.
        register(ASK_LEAVING, _ -> ASK_LEAVING + " NO");
        register(NodeReport.ASK, _ -> NodeReport.ASK + " UNKNOWN");
        endpointIs(false);
        onRemoved(_ -> {});
        onRise(_ -> {});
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
    public static Lifeline open(
            String address, int port, Supplier<Here> here, DisarmCountdown disarm)
            throws IOException {
        var socket = new ServerSocket();
        try {
            socket.setReuseAddress(true);
            socket.bind(
                    new InetSocketAddress(InetAddress.getByName(address), port), MOST_CONNECTIONS);
        } catch (IOException e) {
            socket.close();
            throw e;
        }
        var lifeline = new Lifeline(socket, here, disarm);
        thread("lifeline", lifeline::accept);
        return lifeline;
    }

    /**
     * From now on this node renews leases for others, each by a read that begins after its request.
     */
    public void grantBy(LeaseAuthority authority) {
        journal = authority;
    }

    /**
     * @param heard told, again and again, the UID of a member that other nodes have removed from
     *     the cluster
     */
    public void onRemoved(LongConsumer heard) {
        register(VERSION + " removed ", line -> removed(line.split(" "), heard));
    }

    /**
     * @param open whether this node's API answers anybody who reaches it
     */
    public void endpointIs(boolean open) {
        register(ASK_ENDPOINT, _ -> open ? OPEN : GUARDED);
    }

    /**
     * @param remember notes on the disk that the cluster is about to get a version. Another node
     *     asks for that, and waits until it returns
     */
    public void onRise(IntConsumer remember) {
        // Versions that this build does not know have no handler, and are refused.
        for (int i = ClusterVersion.FIRST + 1; i <= ClusterVersion.NEWEST; i++) {
            int version = i;
            register(RememberedVersion.question(i), line -> remembered(line, version, remember));
        }
    }

    /** From now on other nodes hear in which QEMUs this server's VMs run. */
    public void qemusAre(QemuBuilds builds) {
        QemusOfOthers.registerHandlers(this, builds);
    }

    /** From now on this node says that its machine is being shut down. */
    public void leaves() {
        register(ASK_LEAVING, _ -> LEAVING);
    }

    public void reportIs(Supplier<NodeReport> own) {
        register(NodeReport.ASK, _ -> own.get().line());
    }

    public int port() {
        return socket.getLocalPort();
    }

    /**
     * Starts a platform thread: virtual ones share few carriers with everything else, and this must
     * answer.
     */
    static void thread(String name, Runnable work) {
        Thread.ofPlatform().name(name).daemon().priority(Thread.MAX_PRIORITY).start(work);
    }

    private void accept() {
        while (!socket.isClosed()) {
            try {
                var connection = socket.accept();
                if (connections.tryAcquire()) {
                    thread("lifeline-" + connection.getInetAddress(), () -> serve(connection));
                } else {
                    connection.close();
                }
            } catch (IOException e) {
                if (!socket.isClosed()) {
                    LOG.warn("liveness port could not accept a connection: {}", e.getMessage());
                    Waiting.millis(100);
                }
            }
        }
    }

    private void serve(Socket connection) {
        try (connection) {
            connection.setTcpNoDelay(true);
            connection.setSoTimeout((int) IDLE.toMillis());
            var in = reader(connection);
            String line;
            while ((line = readLine(in)) != null) {
                connection.getOutputStream().write((answer(line) + "\n").getBytes(ASCII));
            }
        } catch (IOException e) {
            LOG.debug("liveness connection closed: {}", e.getMessage());
        } finally {
            connections.release();
        }
    }

    private String answer(String line) {
        var command = line.substring(0, line.indexOf(' ', VERSION.length() + 1) + 1);
        var handler = handlers.get(handlers.containsKey(line) ? line : command);
        return handler == null ? USAGE : handler.apply(line);
    }

    private static String remembered(String line, int version, IntConsumer rise) {
        try {
            rise.accept(version);
            return line;
        } catch (RuntimeException e) {
            LOG.error("could not save the next cluster version", e);
            return VERSION + " refused its disk cannot be written";
        }
    }

    private String removed(String[] tokens, LongConsumer listener) {
        if (tokens.length != 3) {
            return USAGE;
        }
        try {
            listener.accept(Long.parseLong(tokens[2]));
            return here.get().line();
        } catch (NumberFormatException e) {
            return VERSION + " refused not a UID: " + tokens[2];
        }
    }

    private String renew(String[] words) {
        if (words.length != 5) {
            return USAGE;
        }
        var authority = journal;
        if (authority == null) {
            return VERSION + " refused the journal is not up here yet";
        }
        try {
            var verdict =
                    authority
                            .renew(
                                    new ServerName(words[3]),
                                    new Incarnation(Long.parseLong(words[4])))
                            .toCompletableFuture()
                            .get(QUORUM.toMillis(), TimeUnit.MILLISECONDS);
            return "%s lease %s %s".formatted(VERSION, words[2], verdict);
        } catch (ExecutionException | TimeoutException | IllegalArgumentException e) {
            return VERSION + " refused no quorum answered, or not a server";
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return VERSION + " refused this node ends";
        }
    }

    static final java.nio.charset.Charset ASCII = StandardCharsets.US_ASCII;

    static BufferedReader reader(Socket connection) throws IOException {
        return new BufferedReader(
                new InputStreamReader(connection.getInputStream(), ASCII), LONGEST_LINE);
    }

    /** Null at the end; a line that is too long is an error, so that nobody fills our memory. */
    static @Nullable String readLine(BufferedReader in) throws IOException {
        return readLine(in, LONGEST_LINE);
    }

    static @Nullable String readLine(BufferedReader in, int limit) throws IOException {
        var line = new StringBuilder();
        int next;
        while ((next = in.read()) != '\n') {
            if (next < 0) {
                return null;
            }
            if (line.length() == limit) {
                throw new IOException("line exceeds " + limit + " characters");
            }
            line.append((char) next);
        }
        return line.toString();
    }

    @Override
    public void close() {
        try {
            socket.close();
        } catch (IOException e) {
            LOG.debug("could not close the liveness port", e);
        }
    }
}
