package dev.belay.lab;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import java.io.IOException;
import java.io.OutputStream;
import java.net.DatagramPacket;
import java.net.DatagramSocket;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.concurrent.Executors;
import java.util.regex.Pattern;

/**
 * A fake node process that reads a node's configuration, passes the readiness check and keeps a
 * connection to every other node.
 */
final class FakeLabNode {
    private static final int PEER_PORT = 7355;
    private static final Pattern NODE_NAME_PATTERN = Pattern.compile("name = \"(\\w+)\"");
    private static final Pattern PEER_PATTERN =
            Pattern.compile("\\{ name = \"(\\w+)\", address = \"([0-9.]+)\"");
    private static final Pattern HTTP_ADDRESS_PATTERN =
            Pattern.compile("http \\{ address = \"([0-9.]+)\", port = (\\d+)");

    private FakeLabNode() {}

    public static void main(String[] args) throws IOException {
        var config = Files.readString(Path.of(args[0]));
        var nameMatcher = NODE_NAME_PATTERN.matcher(config);
        var httpMatcher = HTTP_ADDRESS_PATTERN.matcher(config);
        if (!nameMatcher.find() || !httpMatcher.find()) {
            throw new IllegalArgumentException("not a node's configuration: " + args[0]);
        }
        var name = nameMatcher.group(1);
        var peerMatcher = PEER_PATTERN.matcher(config);
        while (peerMatcher.find()) {
            var peer = peerMatcher.group(1);
            var address = peerMatcher.group(2);
            if (peer.equals(name)) {
                acceptPeerConnections(address);
                logDatagrams(address);
            } else {
                Thread.ofVirtual().start(() -> stayConnected(address));
            }
        }
        serveHttp(httpMatcher.group(1), Integer.parseInt(httpMatcher.group(2)));
        System.out.println(name + " is ready");
    }

    private static void serveHttp(String address, int port) throws IOException {
        var server =
                HttpServer.create(new InetSocketAddress(InetAddress.getByName(address), port), 0);
        server.createContext(
                "/api/v1/health/ready", exchange -> respond(exchange, "{\"ready\":true}"));
        server.createContext(
                "/clock",
                exchange ->
                        respond(
                                exchange,
                                "{\"wall\":%d,\"monotonic\":%d}"
                                        .formatted(System.currentTimeMillis(), System.nanoTime())));
        server.setExecutor(Executors.newCachedThreadPool());
        server.start();
    }

    private static void respond(HttpExchange exchange, String json) throws IOException {
        var body = json.getBytes(StandardCharsets.UTF_8);
        exchange.sendResponseHeaders(200, body.length);
        try (var out = exchange.getResponseBody()) {
            out.write(body);
        }
    }

    private static void acceptPeerConnections(String address) throws IOException {
        var listener = new ServerSocket(PEER_PORT, 50, InetAddress.getByName(address));
        var connections = new ArrayList<Socket>();
        Thread.ofPlatform()
                .start(() -> {
                    while (true) {
                        try {
                            var connection = listener.accept();
                            connections.add(connection);
                            Thread.ofVirtual().start(() -> discardInput(connection));
                        } catch (IOException e) {
                            return;
                        }
                    }
                });
    }

    private static void discardInput(Socket connection) {
        try {
            connection.getInputStream().transferTo(OutputStream.nullOutputStream());
        } catch (IOException _) {
            // The peer is gone.
        }
    }

    /**
     * Prints each received datagram, so that tests can check which traffic a network fault blocks.
     */
    private static void logDatagrams(String address) throws IOException {
        var socket = new DatagramSocket(PEER_PORT, InetAddress.getByName(address));
        Thread.ofPlatform()
                .start(() -> {
                    var packet = new DatagramPacket(new byte[100], 100);
                    while (true) {
                        try {
                            socket.receive(packet);
                        } catch (IOException e) {
                            return;
                        }
                        var text =
                                new String(
                                        packet.getData(),
                                        0,
                                        packet.getLength(),
                                        StandardCharsets.UTF_8);
                        System.out.println("received " + text.strip());
                    }
                });
    }

    private static void stayConnected(String address) {
        while (true) {
            try (var socket = new Socket(InetAddress.getByName(address), PEER_PORT)) {
                // Peers never write, so this returns only when the connection is closed.
                var nextByte = socket.getInputStream().read();
                System.out.println("connection to " + address + " ended: " + nextByte);
            } catch (IOException e) {
                Shell.sleep(100);
            }
        }
    }
}
