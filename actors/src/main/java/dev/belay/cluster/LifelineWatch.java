package dev.belay.cluster;

import static dev.belay.cluster.Lifeline.ASCII;
import static dev.belay.cluster.Lifeline.VERSION;

import dev.belay.decision.server.Presence.ConnectResult;
import dev.belay.os.Waiting;
import java.io.BufferedReader;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.SocketTimeoutException;
import java.util.Optional;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps a connection open to one server's liveness port and reports every probe: immediately when
 * the connection breaks, otherwise a few times per second. While the node process refuses
 * connections, it also probes the port of the VM watchdogs.
 */
final class LifelineWatch {
    private static final Logger LOG = LoggerFactory.getLogger(LifelineWatch.class);
    private static final int BETWEEN_LOOKS = 200;
    private static final int BETWEEN_REFUSALS = 50;
    private static final int ANSWER = 400;
    private static final int CONNECT = 250;

    /** Receives each probe result on the watch thread. */
    interface Seen {
        /**
         * @param here the status that the node process reported, if it responded
         */
        void look(ConnectResult node, ConnectResult replicas, Optional<Lifeline.Here> here);

        default void look(ConnectResult node, ConnectResult replicas) {
            look(node, replicas, Optional.empty());
        }
    }

    private final NodeDirectory.Node server;
    private final Lifeline.Ports ports;
    private final Supplier<Optional<Long>> removed;
    private final Seen seen;
    private volatile boolean over;

    /** The last unexpected reply, kept so it is logged once. Only the watch thread uses this. */
    private String stranger = "";

    private LifelineWatch(
            NodeDirectory.Node server,
            Lifeline.Ports ports,
            Supplier<Optional<Long>> removed,
            Seen seen) {
        this.server = server;
        this.ports = ports;
        this.removed = removed;
        this.seen = seen;
    }

    /**
     * @param removed the server's member UID, if the cluster has removed it
     * @return a callback that stops the watch
     */
    static Runnable start(
            NodeDirectory.Node server,
            Lifeline.Ports ports,
            Supplier<Optional<Long>> removed,
            Seen seen) {
        var watch = new LifelineWatch(server, ports, removed, seen);
        Lifeline.thread("watch-" + server.name(), watch::run);
        return () -> watch.over = true;
    }

    private void run() {
        while (!over) {
            try (var connection = new Socket()) {
                connection.connect(address(ports.node()), CONNECT);
                connection.setTcpNoDelay(true);
                hold(connection);
            } catch (SocketTimeoutException e) {
                seen.look(ConnectResult.SILENT, ConnectResult.SILENT);
            } catch (IOException e) {
                lookAround(e);
            }
        }
    }

    /** Probes repeatedly until the connection breaks or a reply times out. */
    private void hold(Socket connection) throws IOException {
        var in = Lifeline.reader(connection);
        while (!over) {
            connection.setSoTimeout(ANSWER);
            var request = removed.get().map(uid -> "removed " + uid).orElse("look");
            connection.getOutputStream().write((VERSION + " " + request + "\n").getBytes(ASCII));
            var line = Lifeline.readLine(in);
            if (line == null) {
                throw new IOException("closed");
            }
            var here = theirs(line);
            seen.look(
                    here.isPresent() ? ConnectResult.ANSWERED : ConnectResult.SILENT,
                    ConnectResult.SILENT,
                    here);
            if (!staysOpen(connection, in)) {
                return;
            }
        }
    }

    private Optional<Lifeline.Here> theirs(String line) {
        var here = Lifeline.Here.of(line);
        if (here == null || !here.name().equals(server.name())) {
            if (!line.equals(stranger)) {
                stranger = line;
                LOG.warn(
                        "liveness port {}:{} should belong to {}, but replied: {}",
                        server.address(),
                        ports.node(),
                        server.name(),
                        line);
            }
            return Optional.empty();
        }
        return Optional.of(here);
    }

    /** Waits until the next probe is due or the connection breaks. */
    private static boolean staysOpen(Socket connection, BufferedReader in) throws IOException {
        connection.setSoTimeout(BETWEEN_LOOKS);
        try {
            return in.read() >= 0;
        } catch (SocketTimeoutException e) {
            return true;
        }
    }

    private void lookAround(IOException broken) {
        // One more attempt distinguishes a broken connection from an unreachable server.
        if (Refusal.is(broken) || connect(ports.node()) == ConnectResult.REFUSED) {
            refused();
        } else {
            seen.look(ConnectResult.SILENT, ConnectResult.SILENT);
            Waiting.millis(BETWEEN_REFUSALS);
        }
    }

    /**
     * Reports a dead process only if the node's cluster port also refuses connections, because a
     * firewall may be blocking just the liveness port.
     */
    private void refused() {
        if (connect(server.port()) == ConnectResult.REFUSED) {
            seen.look(ConnectResult.REFUSED, connect(ports.replicas()));
        } else {
            seen.look(ConnectResult.SILENT, ConnectResult.SILENT);
        }
        Waiting.millis(BETWEEN_REFUSALS);
    }

    private ConnectResult connect(int port) {
        try (var socket = new Socket()) {
            socket.connect(address(port), CONNECT);
            return ConnectResult.ANSWERED;
        } catch (IOException e) {
            return Refusal.is(e) ? ConnectResult.REFUSED : ConnectResult.SILENT;
        }
    }

    private InetSocketAddress address(int port) {
        return new InetSocketAddress(server.address(), port);
    }
}
