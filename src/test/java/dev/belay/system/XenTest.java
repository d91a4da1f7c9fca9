package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.lab.LabOptions;
import dev.belay.os.Tool;
import java.io.IOException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import tools.jackson.databind.JsonNode;

/**
 * Tests failover in a cluster of two emulated Xen hosts and a witness. The shared storage has no
 * file locks, so the disk is safe only if Belay stops the old guest before it starts the new guest.
 */
@Tag("xen")
@Timeout(value = 60, unit = TimeUnit.MINUTES)
class XenTest {
    private static final Duration TIMEOUT = Duration.ofMinutes(10);
    private static final List<String> NODES = List.of("witness", "alpha", "bravo");
    private static final List<String> SERVERS = NODES.subList(1, 3);

    /** Added to {@code emulated-servers.conf}. */
    private static final String CONFIG =
            """
            belay {
              node { name = %1$s, data-dir = "%2$s/data", run-dir = "%2$s/run" }
              http.address = "10.97.0.%3$d"
              qemu.confine = false
              storage.file-locks = trust
            }
            """;

    private static final String DOMAIN_XML =
            """
            <domain type='xen'><name>web</name><memory unit='MiB'>200</memory>
              <os><type>linux</type><kernel>%1$s/vmlinux</kernel><initrd>%1$s/guest.initrd</initrd>
                <cmdline>quiet mitigations=off cryptomgr.notests belay.disk=/dev/xvda belay.ip=10.97.1.7/24</cmdline></os>
              <devices>
                <disk type='file'><driver name='phy' type='raw'/><source file='%2$s/web.raw'/><target dev='xvda'/></disk>
                <interface type='bridge'><source bridge='br0'/></interface>
              </devices>
            </domain>
            """;

    private final Map<String, Process> nodeProcesses = new HashMap<>();
    private final GuestClient guest = new GuestClient("10.97.1.7");

    @TempDir private Path sharedDirectory;

    @AfterEach
    void cleanUpNodesAndLinks() {
        nodeProcesses.values().forEach(node -> node.destroyForcibly().onExit().join());
        Tool.run(
                TIMEOUT,
                List.of(
                        "bash",
                        "-c",
                        "for link in xen{,alpha,bravo}{0,1}; do ip link delete $link; done"));
    }

    @Test
    void guestFailsOverAndNeverRunsOnBothHosts() throws IOException {
        cleanUpNodesAndLinks();
        startCluster();
        await().atMost(TIMEOUT)
                .pollInterval(Duration.ofSeconds(2))
                .ignoreExceptions()
                .until(() ->
                        SERVERS.stream()
                                .allMatch(server ->
                                        getJson(server, "servers/" + server)
                                                .path("state")
                                                .asString()
                                                .equals("up")));
        Script.run("../../belay", "vm", "adopt", "web", "--api", "http://10.97.0.2:7350");
        Script.run("../../belay", "vm", "start", "web", "--api", "http://10.97.0.1:7350");
        awaitVmField("protection", "PROTECTED");
        var firstServer = getJson("witness", "vms/web").path("primary").asString();
        var secondServer = SERVERS.get(1 - SERVERS.indexOf(firstServer));
        var bootId = awaitBootId();
        assertThat(guest.appendLineToDisk("first")).contains(1L);

        // Disconnect the host from the cluster network only. It can still reach the clients and the
        // storage.
        Script.run("ip", "link", "set", "xen" + firstServer + "0", "nomaster");
        assertThat(guest.appendLineToDisk("while isolated")).contains(2L);
        awaitVmField("primary", secondServer);
        assertThat(awaitBootId())
                .as("first boot ID seen after the VM is reassigned")
                .isNotEqualTo(bootId);
        assertThat(guest.appendLineToDisk("second")).contains(3L);

        Script.run("ip", "link", "set", "xen" + firstServer + "0", "master", "xen0");
        awaitVmField("protection", "PROTECTED");
        Objects.requireNonNull(nodeProcesses.get(secondServer)).destroyForcibly();
        awaitVmField("primary", firstServer);
        awaitBootId();
        assertThat(guest.appendLineToDisk("third")).contains(4L);
    }

    private String awaitBootId() {
        return await().atMost(TIMEOUT)
                .until(guest.withShortTimeout()::bootId, Optional::isPresent)
                .orElseThrow();
    }

    private static void awaitVmField(String field, String value) {
        await().atMost(TIMEOUT)
                .pollInterval(Duration.ofMillis(500))
                .ignoreExceptions()
                .untilAsserted(() -> {
                    var vm = getJson("witness", "vms/web");
                    assertThat(vm.path(field).asString()).as("%s", vm).isEqualTo(value);
                });
    }

    private static JsonNode getJson(String node, String path) {
        return RawApi.call(
                        URI.create("http://10.97.0." + (NODES.indexOf(node) + 1) + ":7350"),
                        "GET",
                        "/api/v1/" + path,
                        "")
                .body();
    }

    private void startCluster() throws IOException {
        Files.write(sharedDirectory.resolve("web.raw"), new byte[16 << 20]);
        Files.writeString(
                sharedDirectory.resolve("web.xml"),
                DOMAIN_XML.formatted(System.getenv("BELAY_XEN"), sharedDirectory));
        Script.run(
                "sh",
                "-ec",
                """
                for n in 0 1; do
                  ip link add xen$n address 02:00:00:97:00:0$n up type bridge
                  ip address add 10.97.$n.1/24 dev xen$n
                  for host in alpha bravo; do ip tuntap add xen$host$n mode tap; ip link set xen$host$n up master xen$n; done
                done
                """);
        for (var node : NODES) {
            nodeProcesses.put(node, startNode(node, NODES.indexOf(node) + 1));
        }
    }

    private Process startNode(String node, int lastOctet) throws IOException {
        boolean isServer = SERVERS.contains(node);
        var config =
                Files.writeString(
                        sharedDirectory.resolve(node + ".conf"),
                        Files.readString(Path.of("resources/emulated-servers.conf"))
                                + CONFIG.formatted(
                                        node,
                                        isServer ? "/var/lib/belay" : sharedDirectory,
                                        lastOctet));
        var nodeCommand =
                LabOptions.defaultNodeCommand().stream()
                        .map(Tool::shellQuote)
                        .collect(Collectors.joining(" ", "", " " + config));
        var dom0Script =
                """
                ip address add 10.97.0.%d/24 dev eth0; ip link set eth0 up
                ip link add br0 up type bridge; ip link set eth1 up master br0
                [ %s != alpha ] || virsh -c xen:///system define %s/web.xml
                "$BELAY_QEMU" --version # loads it into the page cache
                # Cached machine code would be for this machine's CPU.
                export JAVA_TOOL_OPTIONS='-XX:+UnlockDiagnosticVMOptions -XX:-AOTAdapterCaching'
                # Context switches and garbage collections are expensive here.
                export _JAVA_OPTIONS='-Xms160m -Xmn64m'
                while :; do chrt --batch 0 %s; done
                """
                        .formatted(lastOctet, node, sharedDirectory, nodeCommand);
        var builder =
                isServer
                        ? new ProcessBuilder(
                                "resources/xen-host.sh",
                                sharedDirectory.toString(),
                                "sh",
                                "-c",
                                dom0Script)
                        : new ProcessBuilder("sh", "-c", "exec " + nodeCommand);
        builder.environment()
                .putAll(Map.of("TAPS", "xen%1$s0 xen%1$s1".formatted(node), "CLASSPATH", ""));
        return builder.redirectErrorStream(true)
                .redirectOutput(sharedDirectory.resolve(node + ".log").toFile())
                .start();
    }
}
