package dev.belay.persistence.raft;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Forwards TCP connections from one address to the same port on another address. While paused, it
 * silently stalls all traffic, like a disconnected cable.
 */
final class PausableTcpProxy implements AutoCloseable {
    private final ServerSocket serverSocket;
    private final InetSocketAddress target;
    private final Set<Socket> sockets = ConcurrentHashMap.newKeySet();
    private volatile CompletableFuture<Boolean> resumed = CompletableFuture.completedFuture(true);

    PausableTcpProxy(String listenHost, String targetHost, int port) throws IOException {
        target = new InetSocketAddress(targetHost, port);
        serverSocket = new ServerSocket();
        serverSocket.setReuseAddress(true);
        serverSocket.bind(new InetSocketAddress(listenHost, port));
        Thread.ofVirtual().start(this::acceptConnections);
    }

    void pause() {
        resumed = new CompletableFuture<>();
    }

    void resume() {
        resumed.complete(true);
    }

    private void acceptConnections() {
        try {
            while (true) {
                var client = serverSocket.accept();
                sockets.add(client);
                Thread.ofVirtual().start(() -> connectAndForward(client));
            }
        } catch (IOException _) {
            // The proxy was closed.
        }
    }

    private void connectAndForward(Socket client) {
        try {
            var upstream = new Socket();
            sockets.add(upstream);
            upstream.connect(target);
            Thread.ofVirtual().start(() -> forward(upstream, client));
            forward(client, upstream);
        } catch (IOException _) {
            closeQuietly(client);
        }
    }

    private void forward(Socket from, Socket to) {
        var buffer = new byte[1 << 16];
        try {
            for (int n = from.getInputStream().read(buffer);
                    n >= 0;
                    n = from.getInputStream().read(buffer)) {
                resumed.join();
                to.getOutputStream().write(buffer, 0, n);
            }
        } catch (IOException _) {
            // One socket has failed, so both are closed below.
        }
        closeQuietly(from);
        closeQuietly(to);
    }

    private void closeQuietly(Socket socket) {
        sockets.remove(socket);
        try {
            socket.close();
        } catch (IOException _) {
            // The socket is unusable either way.
        }
    }

    @Override
    public void close() throws IOException {
        serverSocket.close();
        resume();
        sockets.forEach(this::closeQuietly);
    }
}
