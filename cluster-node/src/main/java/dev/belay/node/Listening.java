package dev.belay.node;

import dev.belay.config.CannotStart;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;

/** Ports that a node cannot have, with the reason and what to do. */
final class Listening {
    private Listening() {}

    /**
     * Tried before the node takes part in anything. A name is not looked up: that may take long.
     */
    static void mustBePossible(String address, int port, String key) {
        InetAddress at;
        try {
            at = InetAddress.ofLiteral(address);
        } catch (IllegalArgumentException _) {
            return;
        }
        try (var socket = new ServerSocket()) {
            socket.bind(new InetSocketAddress(at, port));
        } catch (IOException e) {
            throw impossible(address, port, key, e);
        }
    }

    static CannotStart impossible(String address, int port, String key, IOException e) {
        var why = String.valueOf(e.getMessage());
        return new CannotStart(
                "Cannot listen on %s:%d (%s): %s%s".formatted(address, port, key, why, remedy(why)),
                e);
    }

    private static String remedy(String why) {
        if (why.contains("in use")) {
            return ". Stop the process using the port (see ss -ltnp), or choose another port";
        }
        return why.contains("assign")
                ? ". No local NIC has that address. Fix the address or belay.node.name in the configuration"
                : "";
    }
}
