package dev.belay.qemu.lockstep;

import dev.belay.os.TimeMark;
import dev.belay.qemu.qmp.QmpClient;
import dev.belay.qemu.replication.PairQmp;
import dev.belay.qemu.replication.StreamDescription;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.SocketTimeoutException;
import java.time.Duration;
import java.util.List;
import java.util.stream.Stream;

/**
 * Prepares a secondary for the memory copy. The primary's node connects to a port of the
 * secondary's QEMU. The secondary's node then applies its settings and closes the port. Belay 0.4.0
 * expects this exchange in both roles. All methods block.
 */
public final class LockstepHandshake {
    private static final String CHARDEV = "handshake";
    private static final int CONNECT_TIMEOUT_MILLIS = 5_000;
    private static final int ABORT_CHECK_MILLIS = 100;

    private LockstepHandshake() {}

    /** Opens the secondary's port, and returns its number. */
    static int listen(PairQmp qmp, String host) {
        var arguments = QmpClient.arguments().put("id", CHARDEV);
        arguments
                .putObject("backend")
                .put("type", "socket")
                .putObject("data")
                .put("server", true)
                .put("wait", false)
                .putObject("addr")
                .put("type", "inet")
                .putObject("data")
                .put("host", host)
                .put("port", "0");
        qmp.run("chardev-add", arguments);
        return ColoSecondary.parsePort(qmp.chardevs().getOrDefault(CHARDEV, ""));
    }

    /** Returns once the secondary has closed the connection. */
    public static void request(String host, int port, Duration timeout, Runnable throwIfAborted) {
        try (var socket = new Socket()) {
            socket.connect(new InetSocketAddress(host, port), CONNECT_TIMEOUT_MILLIS);
            socket.setSoTimeout(ABORT_CHECK_MILLIS);
            var deadline = TimeMark.after(timeout);
            while (!isClosedByPeer(socket)) {
                throwIfAborted.run();
                if (deadline.hasPassed()) {
                    throw new SocketTimeoutException(
                            "no reply within " + timeout.toSeconds() + " s");
                }
            }
        } catch (IOException e) {
            throw new HypervisorException(
                    "cannot reach the secondary at %s:%d: %s".formatted(host, port, e.getMessage()),
                    true);
        }
    }

    private static boolean isClosedByPeer(Socket socket) throws IOException {
        try {
            return socket.getInputStream().read() < 0;
        } catch (SocketTimeoutException _) {
            return false;
        }
    }

    /** The secondary calls this regularly until the memory copy starts. */
    public static void acceptIfRequested(PairQmp qmp) {
        if (!qmp.chardevs().getOrDefault(CHARDEV, "").contains("<->")) {
            return;
        }
        qmp.runAll(Stream.of(StreamDescription.omit()));
        qmp.removeChardevs(List.of(CHARDEV));
    }

    /** Call this before confirming lockstep, so that the guest can migrate after a takeover. */
    public static void finish(PairQmp qmp) {
        qmp.runAll(Stream.of(StreamDescription.restore()));
        qmp.removeChardevs(List.of(CHARDEV));
    }
}
