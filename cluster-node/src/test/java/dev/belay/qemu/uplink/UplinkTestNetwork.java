package dev.belay.qemu.uplink;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.model.ServerName;
import dev.belay.os.KernelSocket;
import dev.belay.os.Tool;
import dev.belay.qemu.network.TapNames;
import java.net.NetworkInterface;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.time.Duration;
import java.util.HexFormat;
import java.util.List;

/**
 * Builds a test network from network namespaces. Each of three servers has an uplink to the client
 * switch and a link to the cluster network (MTU 1500). A guest is attached to the first server.
 *
 * <p>A {@code host} parameter selects a namespace: a server's name, "guest", or "lan" for the
 * switches.
 */
final class UplinkTestNetwork implements AutoCloseable {
    static final List<ServerName> SERVERS =
            List.of(new ServerName("alpha"), new ServerName("bravo"), new ServerName("charlie"));
    static final String GUEST_ADDRESS = "192.0.2.50";
    private static final String GUEST_MAC = "02:00:00:00:00:50";
    private static final Duration TIMEOUT = Duration.ofSeconds(20);

    private static final int AF_PACKET = 17;
    private static final short ETHERTYPE_RARP = (short) 0x8035;

    private final String namespacePrefix = "blyup" + ProcessHandle.current().pid();

    UplinkTestNetwork() {
        ip("netns add " + namespaceOf("lan"));
        ip("netns add " + namespaceOf("guest"));
        ipBatch(
                "lan",
                """
                link add name clients address 02:00:00:00:00:01 type bridge stp_state 0 forward_delay 0
                addr add 192.0.2.1/24 dev clients
                link set dev clients up
                link add name cluster type bridge stp_state 0 forward_delay 0
                link set dev cluster up
                """);
        for (int i = 0; i < SERVERS.size(); i++) {
            addServer(SERVERS.get(i), i + 1);
        }
        ipBatch(
                "alpha",
                """
                link add name %1$s type veth peer name eth0 address %3$s netns %2$s
                link set dev %1$s master br0 up
                """
                        .formatted(guestTap(), namespaceOf("guest"), GUEST_MAC));
        ipBatch(
                "guest",
                "addr add %s/24 dev eth0\nlink set dev lo up\nlink set dev eth0 up\n"
                        .formatted(GUEST_ADDRESS));
    }

    private void addServer(ServerName server, int number) {
        ip("netns add " + namespaceOf(server.value()));
        ipBatch(
                "lan",
                """
                link add name l%1$d type veth peer name up0 netns %2$s
                link set dev l%1$d master clients up
                link add name c%1$d type veth peer name cl0 netns %2$s
                link set dev c%1$d master cluster up
                """
                        .formatted(number, namespaceOf(server.value())));
        ipBatch(
                server.value(),
                """
                link set dev lo up
                addr add %s/24 dev cl0
                link set dev cl0 up
                link add name br0 type bridge stp_state 0 forward_delay 0
                link set dev up0 master br0 up
                link set dev br0 up
                """
                        .formatted(clusterAddress(server)));
    }

    static String clusterAddress(ServerName server) {
        return "198.51.100." + (SERVERS.indexOf(server) + 1);
    }

    static TapNames tapNames(ServerName server) {
        return new TapNames("te" + server.value().substring(0, 2));
    }

    static String guestTap() {
        return tapNames(SERVERS.getFirst()).prefix() + "abcdef.0";
    }

    private String namespaceOf(String host) {
        return namespacePrefix + host;
    }

    NamespaceThreadFactory threadFactory(String host) {
        return new NamespaceThreadFactory(namespaceOf(host));
    }

    /**
     * Broadcasts a RARP frame from the guest, as QEMU does, so that switches learn the guest's
     * location.
     */
    void announceGuest() {
        var mac = HexFormat.ofDelimiter(":").parseHex(GUEST_MAC);
        var frame =
                ByteBuffer.allocate(60)
                        .putShort((short) 0xffff)
                        .putInt(0xffffffff)
                        .put(mac)
                        .putShort(ETHERTYPE_RARP)
                        .putShort((short) 1)
                        .putShort((short) 0x800)
                        .putInt(0x06040003)
                        .put(mac)
                        .putInt(0)
                        .put(mac)
                        .clear();
        threadFactory("guest")
                .callInNamespace(() -> {
                    try (var socket = KernelSocket.open(AF_PACKET, 0)) {
                        var nicIndex = NetworkInterface.getByName("eth0").getIndex();
                        socket.send(
                                frame,
                                0,
                                ByteBuffer.allocate(20)
                                        .order(ByteOrder.nativeOrder())
                                        .putShort((short) AF_PACKET)
                                        .putShort((short) 0)
                                        .putInt(nicIndex)
                                        .clear());
                    }
                    return true;
                });
    }

    /** Simulates connecting or disconnecting the server's uplink cable. */
    void setCarrier(ServerName server, boolean isUp) {
        ipBatch(
                "lan",
                "link set dev l%d %s\n"
                        .formatted(SERVERS.indexOf(server) + 1, isUp ? "up" : "down"));
    }

    void ipBatch(String host, String commands) {
        run(commands, List.of("ip", "-n", namespaceOf(host), "-batch", "-"));
    }

    String ipOutput(String host, String args) {
        return run("", List.of("bash", "-c", "ip -n " + namespaceOf(host) + " " + args));
    }

    private static void ip(String args) {
        run(args + "\n", List.of("ip", "-batch", "-"));
    }

    private static String run(String input, List<String> command) {
        var result = Tool.run(TIMEOUT, input, command);
        assertThat(result.isSuccess()).as("%s %s: %s", command, input, result.output()).isTrue();
        return result.output();
    }

    @Override
    public void close() {
        for (var host : List.of("guest", "alpha", "bravo", "charlie", "lan")) {
            Tool.run(TIMEOUT, List.of("ip", "netns", "del", namespaceOf(host)));
        }
    }
}
