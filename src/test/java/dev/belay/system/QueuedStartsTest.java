package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.lab.Lab;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.TreeSet;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/**
 * Cuts the power of a server that runs several VMs. The other server must restart them one at a
 * time, in priority order.
 */
@Tag("failover")
class QueuedStartsTest {
    private static final int VM_COUNT = 8;

    @RegisterExtension
    static final LabExtension LAB = new LabExtension("queue", Map.of("BELAY_STARTS_AT_ONCE", "1"));

    private final ClusterDriver cluster = new ClusterDriver(LAB.lab());

    private static String vmName(int priority) {
        return "vm-" + priority;
    }

    /**
     * Creates a VM without a guest OS, because only the start order matters. Higher priorities
     * start first.
     */
    private void createVm(int priority, String server) {
        var spec =
                """
                {"name": "%s", "memoryMiB": 32, "priority": %d, "placement": {"prefer": ["%s"]},
                 "disks": [{"name": "data", "kind": "ephemeral", "sizeMiB": 16}]}
                """
                        .formatted(vmName(priority), priority, server);
        var response = RawApi.call(cluster.lab(), "POST", "/api/v1/vms", spec);
        assertThat(response.status()).as("%s", response).isEqualTo(201);
    }

    /** The JSON field "turn" is a VM's position in the start queue. */
    @Test
    void restartsVmsByPriorityAndReportsQueuePositions() {
        var failedServer = cluster.lab().servers().getFirst();
        var survivor = cluster.otherServer(failedServer);
        var priorities = IntStream.rangeClosed(1, VM_COUNT).boxed().toList();
        priorities.forEach(priority -> createVm(priority, failedServer));
        for (int priority : priorities) {
            cluster.awaitRunning(vmName(priority));
            assertThat(cluster.serverOf(vmName(priority))).isEqualTo(failedServer);
        }

        cluster.lab().cutPower(failedServer);
        var queuePositions = new TreeSet<Integer>();
        await().atMost(ClusterDriver.TIMEOUT)
                .pollInterval(Duration.ofMillis(50))
                .ignoreExceptions()
                .until(() -> {
                    var vms = cluster.lab().get("/api/v1/vms").orElseThrow();
                    vms.valueStream()
                            .filter(vm -> vm.path("turn").isInt())
                            .peek(vm ->
                                    assertThat(vm.path("explanation").asString())
                                            .contains("position " + vm.path("turn").asInt()))
                            .forEach(vm -> queuePositions.add(vm.path("turn").asInt()));
                    return vms.valueStream()
                            .allMatch(vm ->
                                    vm.path("primary").asString().equals(survivor)
                                            && vm.path("state").asString().equals("Running"));
                });

        assertThat(queuePositions).as("reported queue positions").contains(1, 2);
        var prioritiesInStartOrder =
                priorities.stream()
                        .sorted(
                                Comparator.comparing(
                                        priority -> qemuStartTicks(vmName(priority), survivor)))
                        .toList();
        // The server can sort only the start commands that it has received, so the first two VMs
        // may start out of order.
        assertThat(prioritiesInStartOrder.indexOf(VM_COUNT))
                .as("%s", prioritiesInStartOrder)
                .isLessThanOrEqualTo(2);
        assertThat(prioritiesInStartOrder.subList(2, VM_COUNT))
                .as("%s", prioritiesInStartOrder)
                .isSortedAccordingTo(Comparator.reverseOrder());
    }

    private long qemuStartTicks(String vm, String server) {
        List<Lab.Qemu> qemus = cluster.lab().unpausedQemuProcesses(vm);
        return qemus.stream()
                .filter(qemu -> qemu.node().equals(server))
                .findFirst()
                .orElseThrow()
                .startTimeTicks();
    }
}
