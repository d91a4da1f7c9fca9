package dev.belay.bench;

import dev.belay.lab.Lab;
import dev.belay.lab.LabException;
import dev.belay.lab.LabOptions;
import dev.belay.lab.TestVm;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import tools.jackson.databind.JsonNode;

/**
 * A benchmark cluster on this machine, by default with two servers, a witness and one VM. The VM
 * has a disk and a NIC but no operating system, so that it takes no CPU time from the nodes.
 */
final class RestartTestbed implements AutoCloseable {
    static final String VM_NAME = "bench";
    private static final String LAB_NAME = "bench";
    private static final Duration TIMEOUT = Duration.ofSeconds(60);

    /** Gives the adaptive failure detectors time to collect heartbeats. */
    private static final Duration SETTLE_TIME = Duration.ofSeconds(3);

    /**
     * This interval does not limit the precision of the results, because process start times come
     * from the kernel.
     */
    private static final Duration POLL_INTERVAL = Duration.ofMillis(40);

    private static final int MAX_LEADER_ATTEMPTS = 12;

    /**
     * {@code cool-down} lets a server run VMs again right after repeated failures. {@code
     * after-silence} lets a fence agent power off an unresponsive server before that server's lease
     * expires.
     */
    static final String SETTINGS = "belay { calm.cool-down = 1s, fencing.after-silence = 1s }";

    private final Lab lab;
    private final LabOptions.ProgressListener progress;

    private RestartTestbed(Lab lab, LabOptions.ProgressListener progress) {
        this.lab = lab;
        this.progress = progress;
    }

    static LabOptions options() {
        return options(2, 1);
    }

    static LabOptions options(int servers, int witnesses) {
        return LabOptions.of(LAB_NAME, servers, witnesses)
                .withSettings(SETTINGS)
                .boundToThisProcess();
    }

    static RestartTestbed start(LabOptions options, LabOptions.ProgressListener progress) {
        progress.report("starting a lab");
        return new RestartTestbed(Lab.up(options), progress);
    }

    Lab lab() {
        return lab;
    }

    @Override
    public void close() {
        lab.down();
    }

    void createVm() {
        lab.createVm(TestVm.of(VM_NAME).withoutGuest());
        awaitRunning();
    }

    void deleteVm() {
        lab.delete("/api/v1/vms/" + VM_NAME + "?force=true");
        await(
                "the VM to be deleted",
                () -> vmJson().isEmpty() && lab.qemuProcesses(VM_NAME).isEmpty());
    }

    Optional<JsonNode> vmJson() {
        return lab.get("/api/v1/vms/" + VM_NAME);
    }

    long epoch() {
        return vmJson().orElseThrow().path("epoch").asLong();
    }

    private void awaitRunning() {
        await(
                "the VM to run",
                () ->
                        vmJson().filter(vm -> vm.path("state").asString().equals("Running"))
                                        .isPresent()
                                && lab.qemuProcesses(VM_NAME).size() == 1);
    }

    /** Waits until the cluster and the VM have fully recovered. */
    void awaitStable() {
        lab.awaitReady(TIMEOUT);
        awaitRunning();
        sleep(SETTLE_TIME);
        awaitRunning();
    }

    Lab.Qemu qemu() {
        var processes = lab.qemuProcesses(VM_NAME);
        if (processes.size() != 1) {
            throw new LabException("the VM must have exactly one QEMU process, found " + processes);
        }
        return processes.getFirst();
    }

    /** Waits for a new QEMU process, and returns how long after the fault that process started. */
    double millisUntilReplaced(Lab.Qemu oldQemu, Instant faultTime) {
        var startedAt =
                awaitValue(
                        "a new QEMU process",
                        () ->
                                lab.qemuProcesses(VM_NAME).stream()
                                        .filter(qemu -> !qemu.equals(oldQemu))
                                        .map(Lab.Qemu::startedAt)
                                        .findFirst());
        return Duration.between(faultTime, startedAt).toNanos() / 1e6;
    }

    String raftLeader() {
        return lab.get("/api/v1/health/ready").orElseThrow().path("journalLeader").asString();
    }

    /**
     * Restarts the other nodes until the server is both the Raft leader and the oldest cluster
     * member. The oldest member hosts Pekko's shard coordinator.
     */
    void makeLeaderAndOldest(String server) {
        var otherNodes = lab.nodes().stream().filter(node -> !node.equals(server)).toList();
        otherNodes.forEach(this::crashAndAwaitRecovery);
        for (int attempts = 0; !raftLeader().equals(server); attempts++) {
            if (attempts == MAX_LEADER_ATTEMPTS) {
                throw new LabException(server + " did not become the Raft leader");
            }
            crashAndAwaitRecovery(raftLeader());
        }
        progress.report(server + " is now the Raft leader");
    }

    private void crashAndAwaitRecovery(String node) {
        lab.crashNodeProcess(node);
        await("a new node process on " + node, () -> isReady(node));
        awaitStable();
    }

    private boolean isReady(String node) {
        return lab.status().nodes().stream()
                .anyMatch(status ->
                        status.name().equals(node) && status.state().label().equals("ready"));
    }

    List<String> servers() {
        return lab.servers();
    }

    void await(String description, BooleanSupplier condition) {
        awaitValue(
                description, () -> condition.getAsBoolean() ? Optional.of(true) : Optional.empty());
    }

    private static <T> T awaitValue(String description, Supplier<Optional<T>> poll) {
        var deadline = System.nanoTime() + TIMEOUT.toNanos();
        var lastError = "";
        while (System.nanoTime() < deadline) {
            try {
                var value = poll.get();
                if (value.isPresent()) {
                    return value.get();
                }
            } catch (LabException e) {
                // The API is temporarily unavailable, so keep polling.
                lastError = "; last error: " + e.getMessage();
            }
            sleep(POLL_INTERVAL);
        }
        throw new LabException(
                "timed out waiting for "
                        + description
                        + " after "
                        + TIMEOUT.toSeconds()
                        + " s"
                        + lastError);
    }

    static void sleep(Duration duration) {
        try {
            Thread.sleep(duration);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new LabException("interrupted", e);
        }
    }
}
