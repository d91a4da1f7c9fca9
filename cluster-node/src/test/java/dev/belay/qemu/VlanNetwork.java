package dev.belay.qemu;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.server.Detour;
import dev.belay.model.ServerName;
import dev.belay.os.Tool;
import dev.belay.qemu.network.TapNames;
import dev.belay.qemu.uplink.KernelUplinks;
import dev.belay.qemu.uplink.NamespaceThreads;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ThreadFactory;

/**
 * A switch behind the uplink of a {@link PairLab}'s bridge, with the test's client on one VLAN, and
 * another server in a network namespace that can lend its uplink.
 */
final class VlanNetwork implements AutoCloseable {
    static final int VLAN = 20;
    private static final ServerName HERE = new ServerName("here");
    private static final ServerName THERE = new ServerName("there");

    private final String bridge;
    private final KernelUplinks here;
    private final KernelUplinks there;
    private final Detour detour;

    VlanNetwork(QemuLab lab, Runnable announce) {
        bridge = lab.bridge;
        ip(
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
        ip(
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
        here =
                uplinks(
                        TapNames.of(lab.settings),
                        HERE,
                        announce,
                        Thread.ofPlatform().daemon().factory());
        there = uplinks(new TapNames("ther"), THERE, () -> {}, new NamespaceThreads("there"));
        detour = new Detour(bridge, HERE, THERE, 1);
    }

    private KernelUplinks uplinks(
            TapNames names, ServerName self, Runnable announce, ThreadFactory threads) {
        return new KernelUplinks(
                new KernelUplinks.Settings(
                        names,
                        self,
                        Map.of(bridge, "up0"),
                        Map.of(),
                        server -> server.equals(HERE) ? "198.51.100.1" : "198.51.100.2",
                        7359,
                        true),
                announce,
                threads);
    }

    void failUplink() {
        assertThat(here.look(bridge).used()).isTrue();
        ip("link set dev port0 down\n");
        QemuLab.get(there.lend(detour));
        QemuLab.get(here.lead(detour));
    }

    void repairUplink() {
        ip("link set dev port0 up\n");
        QemuLab.get(here.leadBack(bridge));
        QemuLab.get(there.endLoan(detour));
    }

    static void ip(String commands, String... options) {
        var command = new ArrayList<>(List.of("ip"));
        command.addAll(List.of(options));
        command.addAll(List.of("-batch", "-"));
        var result = Tool.run(Duration.ofMinutes(1), commands, command);
        assertThat(result.ok()).as("%s: %s", commands, result.output()).isTrue();
    }

    @Override
    public void close() {
        here.close();
        there.close();
        ip("link del switch\nlink del up0\nlink del cluster0\nlink del port1\nnetns del there\n");
    }
}
