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
 * Checks that MTU-sized packets reach the other nodes. If a switch drops such packets, the nodes
 * appear healthy to each other, but disk replication fails.
 *
 * <p>The check sends packets to a closed UDP port. An ICMP "port unreachable" reply proves that a
 * packet arrived.
 *
 * @param port the destination port. The nodes use it only for TCP, so it is closed for UDP.
 */
record MtuCheck(List<Node> otherNodes, int port) implements Check {
    private static final String SUBJECT = "packets";
    private static final int REPLY_TIMEOUT_MILLIS = 400;
    private static final int MAX_ATTEMPTS = 3;

    /** The largest common jumbo frame. Only the loopback interface has a larger MTU. */
    private static final int MAX_PACKET_BYTES = 9216;

    private static final int IPV4_UDP_HEADER_BYTES = 28;
    private static final int IPV6_UDP_HEADER_BYTES = 48;

    /**
     * The result of probing a node.
     *
     * @param smallDelivered whether small packets arrived. If large packets are lost, small packets
     *     are tried again to confirm that the node is still reachable.
     * @param mtu the size of the large packets in bytes
     */
    record ProbeResult(boolean smallDelivered, boolean largeDelivered, int mtu) {}

    @Override
    public String subject() {
        return SUBJECT;
    }

    @Override
    public List<Finding> run() {
        try (var executor = Executors.newVirtualThreadPerTaskExecutor()) {
            var futures =
                    otherNodes.stream()
                            .map(node ->
                                    CompletableFuture.supplyAsync(
                                            () -> evaluate(node, probe(node)), executor))
                            .toList();
            return futures.stream().flatMap(future -> future.join().stream()).toList();
        }
    }

    private ProbeResult probe(Node node) {
        var target = new InetSocketAddress(node.address(), port);
        try (var socket = new DatagramSocket()) {
            socket.connect(target);
            socket.setSoTimeout(REPLY_TIMEOUT_MILLIS);
            var nic = NetworkInterface.getByInetAddress(socket.getLocalAddress());
            int mtu = nic == null ? 0 : Math.min(nic.getMTU(), MAX_PACKET_BYTES);
            int headerBytes =
                    target.getAddress() instanceof Inet4Address
                            ? IPV4_UDP_HEADER_BYTES
                            : IPV6_UDP_HEADER_BYTES;
            if (mtu <= headerBytes || !isDelivered(socket, 1)) {
                return new ProbeResult(false, false, mtu);
            }
            boolean largeDelivered = isDelivered(socket, mtu - headerBytes);
            return new ProbeResult(largeDelivered || isDelivered(socket, 1), largeDelivered, mtu);
        } catch (IOException | IllegalArgumentException _) {
            return new ProbeResult(false, false, 0);
        }
    }

    /** Probes several times, because the remote kernel may rate-limit its ICMP replies. */
    private static boolean isDelivered(DatagramSocket socket, int payloadBytes) throws IOException {
        for (int i = 0; i < MAX_ATTEMPTS; i++) {
            try {
                socket.send(new DatagramPacket(new byte[payloadBytes], payloadBytes));
                socket.receive(new DatagramPacket(new byte[1], 1));
                return true;
            } catch (PortUnreachableException _) {
                return true;
            } catch (SocketTimeoutException _) {
                // The packet or its reply was lost, so try again.
            }
        }
        return false;
    }

    static Optional<Finding> evaluate(Node node, ProbeResult result) {
        return result.smallDelivered() && !result.largeDelivered()
                ? Optional.of(
                        Finding.bad(
                                "node " + node.name(),
                                "Small packets reach %s, but packets of %d bytes (this machine's MTU) are dropped. Disk and memory replication will fail."
                                        .formatted(node.address(), result.mtu()),
                                "Check that the MTU matches on the NICs of both machines (ip link) and on the switch between them."))
                : Optional.empty();
    }
}
