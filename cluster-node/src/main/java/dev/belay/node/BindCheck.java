package dev.belay.node;

import dev.belay.config.NodeStartupException;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;

/** Checks that the node can bind a port, and turns a failure into an error that suggests a fix. */
final class BindCheck {
    private BindCheck() {}

    /**
     * Throws if the port cannot be bound. Does nothing if the address is a host name, because
     * resolving it may be slow.
     */
    static void requireBindable(String address, int port, String settingKey) {
        InetAddress ip;
        try {
            ip = InetAddress.ofLiteral(address);
        } catch (IllegalArgumentException _) {
            return;
        }
        // It must not listen: a child process may inherit it for a moment, and block the real bind.
        try (var socket = new Socket()) {
            socket.setReuseAddress(true);
            socket.bind(new InetSocketAddress(ip, port));
        } catch (IOException e) {
            throw bindFailure(address, port, settingKey, e);
        }
    }

    static NodeStartupException bindFailure(
            String address, int port, String settingKey, IOException e) {
        var reason = String.valueOf(e.getMessage());
        return new NodeStartupException(
                "Cannot listen on %s:%d (%s): %s%s"
                        .formatted(address, port, settingKey, reason, remedy(reason, settingKey)),
                e);
    }

    /** Suggests a fix for "Address already in use" and "Cannot assign requested address". */
    private static String remedy(String reason, String settingKey) {
        if (reason.contains("in use")) {
            return ". Stop the process using the port (see ss -ltnp), or choose another port";
        }
        if (reason.contains("assign") && settingKey.startsWith("belay.cluster.")) {
            return ". No local NIC has that address. If it has changed, stop the node and run: belay cluster set-address <node>=<address>. With a static node list, fix the address or belay.node.name in the configuration";
        }
        return reason.contains("assign")
                ? ". No local NIC has that address. Fix the address or belay.node.name in the configuration"
                : "";
    }
}
