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

/** A server with several VMs is lost, and the other one starts one at a time. */
@Tag("failover")
class StartQueueTest {
    private static final int VMS = 8;

    @RegisterExtension
    static final LabExtension LAB = new LabExtension("queue", Map.of("BELAY_STARTS_AT_ONCE", "1"));

    private final Cluster cluster = new Cluster(LAB.lab());

    /** The higher the number, the more important. */
    private static String name(int priority) {
        return "vm-" + priority;
    }

    /** Without a guest: what counts is in which order their QEMUs start. */
    private void create(int priority, String server) {
        var spec =
                """
                {"name": "%s", "memoryMiB": 32, "priority": %d, "placement": {"prefer": ["%s"]},
                 "disks": [{"name": "data", "kind": "ephemeral", "sizeMiB": 16}]}
                """
                        .formatted(name(priority), priority, server);
        var answer = Api.call(cluster.lab(), "POST", "/api/v1/vms", spec);
        assertThat(answer.status()).as("%s", answer).isEqualTo(201);
    }

    @Test
    void theMostImportantVmsAreBackFirstAndTheOthersTellTheirTurn() {
        var lost = cluster.lab().servers().getFirst();
        var other = cluster.other(lost);
        var priorities = IntStream.rangeClosed(1, VMS).boxed().toList();
        priorities.forEach(priority -> create(priority, lost));
        for (int priority : priorities) {
            cluster.awaitRunning(name(priority));
            assertThat(cluster.server(name(priority))).isEqualTo(lost);
        }

        cluster.lab().kill(lost);
        var turns = new TreeSet<Integer>();
        await().atMost(Cluster.PATIENCE)
                .pollInterval(Duration.ofMillis(50))
                .ignoreExceptions()
                .until(() -> {
                    var vms = cluster.lab().get("/api/v1/vms").orElseThrow();
                    vms.valueStream()
                            .filter(vm -> vm.path("turn").isInt())
                            .peek(vm ->
                                    assertThat(vm.path("explanation").asText())
                                            .contains("position " + vm.path("turn").asInt()))
                            .forEach(vm -> turns.add(vm.path("turn").asInt()));
                    return vms.valueStream()
                            .allMatch(vm ->
                                    vm.path("primary").asText().equals(other)
                                            && vm.path("state").asText().equals("Running"));
                });

        assertThat(turns).as("places in the queue that were told").contains(1, 2);
        var order =
                priorities.stream()
                        .sorted(Comparator.comparing(priority -> began(name(priority), other)))
                        .toList();
        // One may have begun before the others were heard of, and a second one beside it.
        assertThat(order.indexOf(VMS)).as("%s", order).isLessThanOrEqualTo(2);
        assertThat(order.subList(2, VMS))
                .as("%s", order)
                .isSortedAccordingTo(Comparator.reverseOrder());
    }

    /** The process table's word. */
    private long began(String vm, String server) {
        List<Lab.Qemu> qemus = cluster.lab().runningQemus(vm);
        return qemus.stream()
                .filter(qemu -> qemu.node().equals(server))
                .findFirst()
                .orElseThrow()
                .startedTicks();
    }
}
