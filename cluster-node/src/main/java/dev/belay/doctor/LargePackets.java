package dev.belay.doctor;

import dev.belay.cluster.NodeDirectory.Node;
import java.io.IOException;
import java.net.DatagramPacket;
import java.net.DatagramSocket;
import java.net.Inet4Address;
import java.net.InetSocketAddress;
import java.net.NetworkInterface;
import java.net.PortUnreachableException;
import java.net.SocketTimeoutException;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executors;

/**
 * Whether packets as large as this machine sends them reach the other nodes. Where a switch between
 * them takes only smaller ones, nodes see each other, and no copy of a disk gets through.
 *
 * <p>It sends to a UDP port where nobody listens: that machine's kernel says so, if it got the
 * packet.
 *
 * @param port where nodes listen for TCP, so that UDP is free there
 */
record LargePackets(List<Node> others, int port) implements Check {
    private static final String ABOUT = "packets";
    private static final int PATIENCE_MILLIS = 400;
    private static final int TRIES = 3;

    /** Larger ones have no network, only the loopback. */
    private static final int LARGEST = 9216;

    private static final int HEADERS = 28;
    private static final int HEADERS_6 = 48;

    /**
     * What came back from a node.
     *
     * @param small whether it answered to small packets, before and after the large ones
     * @param bytes the size of a large packet
     */
    record Answers(boolean small, boolean large, int bytes) {}

    @Override
    public String about() {
        return ABOUT;
    }

    @Override
    public List<Finding> look() {
        try (var threads = Executors.newVirtualThreadPerTaskExecutor()) {
            var asked =
                    others.stream()
                            .map(node ->
                                    CompletableFuture.supplyAsync(
                                            () -> judge(node, ask(node)), threads))
                            .toList();
            return asked.stream().flatMap(answer -> answer.join().stream()).toList();
        }
    }

    private Answers ask(Node node) {
        var to = new InetSocketAddress(node.address(), port);
        try (var socket = new DatagramSocket()) {
            socket.connect(to);
            socket.setSoTimeout(PATIENCE_MILLIS);
            var card = NetworkInterface.getByInetAddress(socket.getLocalAddress());
            int bytes = card == null ? 0 : Math.min(card.getMTU(), LARGEST);
            int headers = to.getAddress() instanceof Inet4Address ? HEADERS : HEADERS_6;
            if (bytes <= headers || !isAnswered(socket, 1)) {
                return new Answers(false, false, bytes);
            }
            boolean large = isAnswered(socket, bytes - headers);
            return new Answers(large || isAnswered(socket, 1), large, bytes);
        } catch (IOException | IllegalArgumentException _) {
            return new Answers(false, false, 0);
        }
    }

    /** Several times: its kernel need not say each time that nobody listens. */
    private static boolean isAnswered(DatagramSocket socket, int bytes) throws IOException {
        for (int i = 0; i < TRIES; i++) {
            try {
                socket.send(new DatagramPacket(new byte[bytes], bytes));
                socket.receive(new DatagramPacket(new byte[1], 1));
                return true;
            } catch (PortUnreachableException _) {
                return true;
            } catch (SocketTimeoutException _) {
                // The packet is lost, or its answer.
            }
        }
        return false;
    }

    static Optional<Finding> judge(Node node, Answers answers) {
        return answers.small() && !answers.large()
                ? Optional.of(
                        Finding.bad(
                                "node " + node.name(),
                                "Small packets reach %s, but packets of %d bytes (this machine's MTU) are dropped. Disk and memory replication will fail."
                                        .formatted(node.address(), answers.bytes()),
                                "Check that the MTU matches on the NICs of both machines (ip link) and on the switch between them."))
                : Optional.empty();
    }
}
