package dev.belay.os;

import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;

/** Finds a TCP port for another program, which must retry if it has been taken meanwhile. */
public final class FreePort {
    private FreePort() {}

    /** The probe does not listen, because a child process may inherit it for a moment. */
    public static int on(String host) throws IOException {
        try (var socket = new Socket()) {
            socket.setReuseAddress(true);
            socket.bind(new InetSocketAddress(InetAddress.getByName(host), 0));
            return socket.getLocalPort();
        }
    }
}
