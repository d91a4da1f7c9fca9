package dev.belay.bench;

import com.fasterxml.jackson.databind.JsonNode;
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

/**
 * A lab of two servers and a witness to measure in, with one VM. The VM has a disk and a NIC but
 * nothing to boot, so that its guest takes no time from the nodes: the machine is small.
 */
final class RestartTestbed implements AutoCloseable {
    static final String VM = "bench";
    private static final String LAB_NAME = "bench";
    private static final Duration TIMEOUT = Duration.ofSeconds(60);

    /** The failure detectors learn from what they hear, so they are given something to hear. */
    private static final Duration SETTLE_TIME = Duration.ofSeconds(3);

    /** This is fine enough, as the kernel tells when a process started. */
    private static final Duration POLL_INTERVAL = Duration.ofMillis(40);

    private static final int MAX_LEADER_ATTEMPTS = 12;

    /**
     * Servers that are killed over and over are to be used over and over, without quarantine; and a
     * fence agent, if there is one, does not wait for a lease.
     */
    private static final String SETTINGS =
            "belay { calm.cool-down = 1s, fencing.after-silence = 1s }";

    private final Lab lab;
    private final LabOptions.ProgressListener progress;

    private RestartTestbed(Lab lab, LabOptions.ProgressListener progress) {
        this.lab = lab;
        this.progress = progress;
    }

    static LabOptions options() {
        return LabOptions.of(LAB_NAME, 2, 1).withSettings(SETTINGS).boundToThisProcess();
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

    /** Creates the VM and waits till it runs. */
    void createVm() {
        lab.createVm(TestVm.of(VM).withoutGuest());
        awaitRunning();
    }

    void deleteVm() {
        lab.delete("/api/v1/vms/" + VM + "?force=true");
        await("the VM to be deleted", () -> vm().isEmpty() && lab.qemus(VM).isEmpty());
    }

    Optional<JsonNode> vm() {
        return lab.get("/api/v1/vms/" + VM);
    }

    long epoch() {
        return vm().orElseThrow().path("epoch").asLong();
    }

    private void awaitRunning() {
        await(
                "the VM to run",
                () ->
                        vm().filter(vm -> vm.path("state").asText().equals("Running")).isPresent()
                                && lab.qemus(VM).size() == 1);
    }

    /** Waits till everything is as if nothing had ever happened. */
    void awaitStable() {
        lab.awaitReady(TIMEOUT);
        awaitRunning();
        sleep(SETTLE_TIME);
        awaitRunning();
    }

    /** The VM's only QEMU. */
    Lab.Qemu qemu() {
        var processes = lab.qemus(VM);
        if (processes.size() != 1) {
            throw new LabException("the VM must have exactly one QEMU process, found " + processes);
        }
        return processes.getFirst();
    }

    /** Waits for another QEMU than that one, and says how many ms after the fault it started. */
    double millisUntilReplaced(Lab.Qemu oldQemu, Instant faultTime) {
        var startedAt =
                awaitValue(
                        "a new QEMU process",
                        () ->
                                lab.qemus(VM).stream()
                                        .filter(qemu -> !qemu.equals(oldQemu))
                                        .map(Lab.Qemu::startedAt)
                                        .findFirst());
        return Duration.between(faultTime, startedAt).toNanos() / 1e6;
    }

    String leader() {
        return lab.get("/api/v1/health/ready").orElseThrow().path("journalLeader").asText();
    }

    /**
     * Makes a server the journal's leader and the oldest member of the cluster, which is where the
     * shards' coordinator is: the processes of all others are killed in turn until it is so.
     */
    void makeLeader(String server) {
        var otherNodes = lab.nodes().stream().filter(node -> !node.equals(server)).toList();
        otherNodes.forEach(this::crashAndAwaitRecovery);
        for (int attempts = 0; !leader().equals(server); attempts++) {
            if (attempts == MAX_LEADER_ATTEMPTS) {
                throw new LabException(server + " did not become the Raft leader");
            }
            crashAndAwaitRecovery(leader());
        }
        progress.report(server + " is now the Raft leader");
    }

    private void crashAndAwaitRecovery(String node) {
        lab.crash(node);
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
        awaitValue(description, () -> condition.getAsBoolean() ? Optional.of(true) : Optional.empty());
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
                // No node takes questions at the moment; that is what is waited out.
                lastError = "; last error: " + e.getMessage();
            }
            sleep(POLL_INTERVAL);
        }
        throw new LabException(
                "timed out waiting for " + description + " after " + TIMEOUT.toSeconds() + " s" + lastError);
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
