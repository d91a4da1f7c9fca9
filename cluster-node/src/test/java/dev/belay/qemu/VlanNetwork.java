package dev.belay.qemu;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.server.UplinkFailover;
import dev.belay.model.ServerName;
import dev.belay.os.Tool;
import dev.belay.qemu.network.TapNames;
import dev.belay.qemu.uplink.KernelUplinks;
import dev.belay.qemu.uplink.NamespaceThreadFactory;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ThreadFactory;

/**
 * Connects a test server's bridge to a simulated switch, and puts the test's network client on a
 * VLAN of that switch. If the server's uplink to the switch fails, guest traffic can be rerouted
 * through the uplink of a second server, which runs in a network namespace named "there".
 */
final class VlanNetwork implements AutoCloseable {
    static final int VLAN = 20;
    private static final ServerName LOCAL_SERVER = new ServerName("here");
    private static final ServerName REMOTE_SERVER = new ServerName("there");

    private final String bridge;
    private final KernelUplinks localUplinks;
    private final KernelUplinks remoteUplinks;
    private final UplinkFailover failover;

    VlanNetwork(QemuLab lab, Runnable announceGuests) {
        bridge = lab.bridge;
        runIpBatch(
                """
                netns add there
                link add name switch address 02:00:00:00:00:20 type bridge
                link add name client link switch type vlan id %3$d
                addr del %2$s/24 dev %1$s
                addr add %2$s/24 dev client
                link add name up0 type veth peer name port0
                link add name port1 type veth peer name up0 netns there
                link add name cluster0 type veth peer name cluster0 netns there
                addr add 198.51.100.1/24 dev cluster0
                link set dev up0 master %1$s up
                link set dev port0 master switch up
                link set dev port1 master switch up
                link set dev switch up
                link set dev client up
                link set dev cluster0 up
                """
                        .formatted(bridge, lab.hostAddress(), VLAN));
        runIpBatch(
                """
                link add name %1$s type bridge
                addr add 198.51.100.2/24 dev cluster0
                link set dev up0 master %1$s up
                link set dev %1$s up
                link set dev cluster0 up
                """
                        .formatted(bridge),
                "-n",
                "there");
        localUplinks =
                createUplinks(
                        TapNames.of(lab.settings),
                        LOCAL_SERVER,
                        announceGuests,
                        Thread.ofPlatform().daemon().factory());
        remoteUplinks =
                createUplinks(
                        new TapNames("ther"),
                        REMOTE_SERVER,
                        () -> {},
                        new NamespaceThreadFactory("there"));
        failover = new UplinkFailover(bridge, LOCAL_SERVER, REMOTE_SERVER, 1);
    }

    private KernelUplinks createUplinks(
            TapNames tapNames,
            ServerName serverName,
            Runnable announceGuests,
            ThreadFactory threadFactory) {
        return new KernelUplinks(
                new KernelUplinks.Settings(
                        tapNames,
                        serverName,
                        Map.of(bridge, "up0"),
                        Map.of(),
                        server -> server.equals(LOCAL_SERVER) ? "198.51.100.1" : "198.51.100.2",
                        7359,
                        true),
                announceGuests,
                threadFactory);
    }

    void failUplinkAndReroute() {
        assertThat(localUplinks.inspect(bridge).hasGuests()).isTrue();
        runIpBatch("link set dev port0 down\n");
        QemuLab.awaitResult(remoteUplinks.lendUplink(failover));
        QemuLab.awaitResult(localUplinks.rerouteGuests(failover));
    }

    void repairUplink() {
        runIpBatch("link set dev port0 up\n");
        QemuLab.awaitResult(localUplinks.restoreGuestRoute(bridge));
        QemuLab.awaitResult(remoteUplinks.stopLendingUplink(failover));
    }

    static void runIpBatch(String commands, String... options) {
        var command = new ArrayList<>(List.of("ip"));
        command.addAll(List.of(options));
        command.addAll(List.of("-batch", "-"));
        var result = Tool.run(Duration.ofMinutes(1), commands, command);
        assertThat(result.isSuccess()).as("%s: %s", commands, result.output()).isTrue();
    }

    @Override
    public void close() {
        localUplinks.close();
        remoteUplinks.close();
        runIpBatch(
                "link del switch\nlink del up0\nlink del cluster0\nlink del port1\nnetns del there\n");
    }
}
