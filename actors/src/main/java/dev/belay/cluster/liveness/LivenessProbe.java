package dev.belay.cluster.liveness;

import static dev.belay.cluster.liveness.LivenessPort.ASCII;
import static dev.belay.cluster.liveness.LivenessPort.PROTOCOL;

import dev.belay.cluster.NodeDirectory;
import dev.belay.decision.server.ServerLiveness.ConnectResult;
import dev.belay.os.Await;
import dev.belay.os.TimeMark;
import java.io.BufferedReader;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.SocketTimeoutException;
import java.nio.channels.SocketChannel;
import java.time.Duration;
import java.util.Optional;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps a connection open to one server's {@link LivenessPort} and probes it a few times per
 * second, unless beacons allow a {@link ProbeRest}. The listener receives every result, and is
 * notified immediately when the connection breaks.
 *
 * <p>A server also runs watchdogs, which supervise its VM processes and outlive its node process.
 * If the node process refuses connections or is silent, the watchdogs' port is probed too.
 */
final class LivenessProbe {
    private static final Logger LOG = LoggerFactory.getLogger(LivenessProbe.class);
    private static final int PROBE_INTERVAL_MILLIS = 200;
    private static final int RETRY_INTERVAL_MILLIS = 50;
    private static final int MAX_RETRY_INTERVAL_MILLIS = 1000;
    private static final int REPLY_TIMEOUT_MILLIS = 400;
    private static final int MAX_REPLY_TIMEOUTS = 10;
    private static final int CONNECT_TIMEOUT_MILLIS = 250;

    /** Short enough that the watchdogs have been probed by the time a reply times out. */
    private static final Duration REPLY_OVERDUE_AFTER =
            Duration.ofMillis(PROBE_INTERVAL_MILLIS + REPLY_TIMEOUT_MILLIS / 4);

    /** Receives each probe result on the probe thread. */
    interface Listener {
        /**
         * Handles a probe result.
         *
         * @param watchdogResult {@code NO_RESPONSE} if the watchdogs' port did not respond or was
         *     not probed
         * @param status the status that the node process reported, if it responded
         */
        void onResult(
                ConnectResult nodeResult,
                ConnectResult watchdogResult,
                Optional<LivenessPort.StatusReply> status);

        default void onResult(ConnectResult nodeResult, ConnectResult watchdogResult) {
            onResult(nodeResult, watchdogResult, Optional.empty());
        }
    }

    private final NodeDirectory.Node server;
    private final LivenessPort.Ports ports;
    private final Supplier<Optional<Long>> removedMemberUid;
    private final Listener listener;
    private final ProbeRest rest;
    private final WatchdogProbe watchdogProbe;
    private volatile boolean stopped;

    /** Kept so that an unexpected reply is logged only once. Accessed only by the probe thread. */
    private String lastUnexpectedReply = "";

    private TimeMark lastReplyAt = TimeMark.now();

    private LivenessProbe(
            NodeDirectory.Node server,
            LivenessPort.Ports ports,
            Supplier<Optional<Long>> removedMemberUid,
            ProbeRest rest,
            Listener listener) {
        this.rest = rest;
        this.server = server;
        this.ports = ports;
        this.removedMemberUid = removedMemberUid;
        this.listener = listener;
        this.watchdogProbe = new WatchdogProbe(address(ports.watchdogs()), REPLY_OVERDUE_AFTER);
    }

    /**
     * Starts probing the server.
     *
     * @param removedMemberUid supplies the server's Pekko member UID if the server has been removed
     *     from the cluster
     * @return a callback that stops the probe
     */
    static Runnable start(
            NodeDirectory.Node server,
            LivenessPort.Ports ports,
            Supplier<Optional<Long>> removedMemberUid,
            ProbeRest rest,
            Listener listener) {
        var probe = new LivenessProbe(server, ports, removedMemberUid, rest, listener);
        LivenessPort.startThread("watch-" + server.name(), probe::run);
        LivenessPort.startThread(
                "watchdogs-" + server.name(), () -> probe.watchdogProbe.run(() -> probe.stopped));
        return () -> probe.stopped = true;
    }

    private void run() {
        while (!stopped) {
            try (var connection = SocketChannel.open().socket()) {
                connection.connect(address(ports.node()), CONNECT_TIMEOUT_MILLIS);
                connection.setTcpNoDelay(true);
                probeWhileConnected(connection);
            } catch (SocketTimeoutException e) {
                reportSilence();
            } catch (IOException e) {
                onConnectionError(e);
            }
        }
    }

    /**
     * Probes repeatedly until the connection breaks or a reply times out. The request "look" only
     * asks for the status; "removed" also notifies the server that the cluster has removed it.
     */
    private void probeWhileConnected(Socket connection) throws IOException {
        var in = LivenessPort.reader(connection);
        while (!stopped) {
            connection.setSoTimeout(REPLY_TIMEOUT_MILLIS);
            var request = removedMemberUid.get().map(uid -> "removed " + uid).orElse("look");
            connection.getOutputStream().write((PROTOCOL + " " + request + "\n").getBytes(ASCII));
            var line = readReply(in);
            if (line == null) {
                throw new IOException("closed");
            }
            watchdogProbe.onNodeReplied();
            lastReplyAt = TimeMark.now();
            var status = parseStatus(line);
            listener.onResult(
                    status.isPresent() ? ConnectResult.RESPONDED : ConnectResult.NO_RESPONSE,
                    ConnectResult.NO_RESPONSE,
                    status);
            boolean isOpen =
                    status.isPresent() && rest.isPossible()
                            ? rest(connection, status.get())
                            : awaitNextProbe(connection, in);
            if (!isOpen) {
                return;
            }
        }
    }

    /** Waits longer while beacons show that the process is only slow. */
    private @Nullable String readReply(BufferedReader in) throws IOException {
        in.mark(LivenessPort.MAX_LINE_LENGTH + 1);
        for (int attempt = 1; ; attempt++) {
            try {
                return LivenessPort.readLine(in);
            } catch (SocketTimeoutException e) {
                if (!rest.isPossible() || attempt == MAX_REPLY_TIMEOUTS) {
                    throw e;
                }
                in.reset(); // Keeps the part of the line that has arrived.
            }
        }
    }

    private boolean rest(Socket connection, LivenessPort.StatusReply status) throws IOException {
        watchdogProbe.setResting(true);
        try {
            boolean isOpen = rest.await(connection.getChannel(), status);
            if (isOpen && rest.isServerOverdue()) {
                // The beacons have gone unanswered for as long as a probe would wait.
                reportSilence();
            } else {
                watchdogProbe.onNodeReplied();
            }
            return isOpen;
        } finally {
            lastReplyAt = TimeMark.now();
            watchdogProbe.setResting(false);
        }
    }

    private void backOff() {
        Await.sleepMillis(
                Math.clamp(
                        lastReplyAt.elapsed().toMillis() / 60,
                        RETRY_INTERVAL_MILLIS,
                        MAX_RETRY_INTERVAL_MILLIS));
    }

    private Optional<LivenessPort.StatusReply> parseStatus(String line) {
        var status = LivenessPort.StatusReply.parse(line);
        if (status == null || !status.name().equals(server.name())) {
            if (!line.equals(lastUnexpectedReply)) {
                lastUnexpectedReply = line;
                LOG.warn(
                        "liveness port {}:{} should belong to {}, but replied: {}",
                        server.address(),
                        ports.node(),
                        server.name(),
                        line);
            }
            return Optional.empty();
        }
        return Optional.of(status);
    }

    /**
     * Waits until the next probe is due or the connection closes, and returns whether the
     * connection is still open.
     */
    private static boolean awaitNextProbe(Socket connection, BufferedReader in) throws IOException {
        connection.setSoTimeout(PROBE_INTERVAL_MILLIS);
        try {
            return in.read() >= 0;
        } catch (SocketTimeoutException e) {
            return true;
        }
    }

    private void reportSilence() {
        listener.onResult(ConnectResult.NO_RESPONSE, watchdogProbe.result());
    }

    private void onConnectionError(IOException error) {
        // If the node process has died, a new connection is refused.
        if (ConnectErrors.isRefused(error) || tryConnect(ports.node()) == ConnectResult.REFUSED) {
            onConnectionRefused();
        } else {
            reportSilence();
            backOff();
        }
    }

    /**
     * Handles a refused connection to the liveness port. The node process is reported as dead only
     * if its Pekko port, {@code server.port()}, also refuses connections. Otherwise a firewall may
     * be blocking just the liveness port.
     */
    private void onConnectionRefused() {
        if (tryConnect(server.port()) == ConnectResult.REFUSED) {
            listener.onResult(ConnectResult.REFUSED, tryConnect(ports.watchdogs()));
        } else {
            reportSilence();
        }
        backOff();
    }

    private ConnectResult tryConnect(int port) {
        try (var socket = new Socket()) {
            socket.connect(address(port), CONNECT_TIMEOUT_MILLIS);
            return ConnectResult.RESPONDED;
        } catch (IOException e) {
            return ConnectErrors.isRefused(e) ? ConnectResult.REFUSED : ConnectResult.NO_RESPONSE;
        }
    }

    private InetSocketAddress address(int port) {
        return new InetSocketAddress(server.address(), port);
    }
}
