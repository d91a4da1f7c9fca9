package dev.belay.system;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.input.Mappers;
import dev.belay.lab.Lab;
import java.io.IOException;
import tools.jackson.databind.JsonNode;

/**
 * The QEMU process that a failover leaves behind on a paused server. The test resumes QEMU, but not
 * the watchdog process that would kill it. Only the kernel's packet filter then keeps the guest's
 * output from reaching clients.
 */
record StaleQemu(Lab lab, String vm, String server) {
    /**
     * The number of packets to wait for in each direction. It exceeds the number that queue up
     * while the server is paused.
     */
    private static final int MIN_PACKETS = 100;

    /** Resumes QEMU, and waits until its guest has received client requests and replied to them. */
    void resumeAndAwaitTraffic() {
        // With MAC learning disabled, the bridge floods each request to every instance of the VM.
        run("ip -n " + lab.namespace(server) + " link set br0 type bridge ageing_time 0");
        long initialCount = tapPacketCount();
        run("kill -CONT " + pid());
        await().atMost(ClusterDriver.TIMEOUT)
                .until(() -> tapPacketCount() > initialCount + MIN_PACKETS);
        run("ip -n " + lab.namespace(server) + " link set br0 type bridge ageing_time 30000");
    }

    private long pid() {
        return lab.qemuProcesses(vm).stream()
                .filter(qemu -> qemu.node().equals(server))
                .findFirst()
                .orElseThrow()
                .pid();
    }

    /**
     * Counts the packets of the server's guests, including those that the packet filter dropped.
     * For each tap, only the direction with fewer packets counts.
     */
    private long tapPacketCount() {
        var links = run("ip -n " + lab.namespace(server) + " -s -j link show type tun");
        return Mappers.PLAIN
                .readTree(links)
                .valueStream()
                .map(tap -> tap.path("stats64"))
                .mapToLong(stats -> Math.min(packets(stats, "rx"), packets(stats, "tx")))
                .sum();
    }

    private static long packets(JsonNode stats, String direction) {
        return stats.path(direction).path("packets").asLong();
    }

    private static String run(String command) {
        try {
            var process = new ProcessBuilder(command.split(" ")).redirectErrorStream(true).start();
            var output = new String(process.getInputStream().readAllBytes(), UTF_8);
            assertThat(process.waitFor()).as("%s: %s", command, output).isZero();
            return output;
        } catch (IOException | InterruptedException e) {
            throw new AssertionError(command, e);
        }
    }
}
