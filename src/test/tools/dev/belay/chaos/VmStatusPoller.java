package dev.belay.chaos;

import dev.belay.lab.LabException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import tools.jackson.databind.JsonNode;

/**
 * Polls the API and records each VM's reported status as a {@code claim} entry in the history of
 * the chaos run.
 */
final class VmStatusPoller implements AutoCloseable {
    private static final Duration POLL_INTERVAL = Duration.ofMillis(250);

    record Status(String state, String protection, long firstSeenNanos) {
        boolean isProtected() {
            return protection.equals("PROTECTED");
        }
    }

    private final HistoryRecorder recorder;
    private final TargetCluster cluster;
    private final List<String> vms;
    private final Map<String, Status> latestByVm = new ConcurrentHashMap<>();
    private final Thread thread;

    VmStatusPoller(HistoryRecorder recorder, TargetCluster cluster, List<String> vms) {
        this.recorder = recorder;
        this.cluster = cluster;
        this.vms = List.copyOf(vms);
        thread = Thread.ofPlatform().daemon().name("claims").start(this::run);
    }

    private void run() {
        while (!Thread.currentThread().isInterrupted()) {
            try {
                Thread.sleep(POLL_INTERVAL);
                cluster.get("/api/v1/vms").ifPresent(this::recordStatuses);
            } catch (LabException e) {
                // No node is responding.
                latestByVm.clear();
            } catch (InterruptedException e) {
                return;
            }
        }
    }

    private void recordStatuses(JsonNode vmsJson) {
        for (var vmJson : vmsJson) {
            var vm = vmJson.path("name").asString();
            if (!vms.contains(vm)) {
                continue;
            }
            if (!vmJson.path("current").asBoolean(true)) {
                // The responding node is isolated, so its status is stale.
                latestByVm.remove(vm);
                continue;
            }
            var state = vmJson.path("state").asString();
            var protection = vmJson.path("protection").asString();
            recorder.record(
                    "api",
                    "claim",
                    "vm",
                    vm,
                    "level",
                    vmJson.path("level").asString(),
                    "protection",
                    protection,
                    "state",
                    state,
                    "on",
                    vmJson.path("primary").asString(),
                    "fast",
                    vmJson.findValues("fastPath").stream().anyMatch(JsonNode::asBoolean));
            latestByVm.compute(
                    vm,
                    (_, status) ->
                            status != null
                                            && status.state().equals(state)
                                            && status.protection().equals(protection)
                                    ? status
                                    : new Status(state, protection, System.nanoTime()));
        }
    }

    /** Discards the known statuses, so that only later polls count. */
    void reset() {
        latestByVm.clear();
    }

    boolean isInState(String vm, List<String> states) {
        var status = latestByVm.get(vm);
        return status != null && states.contains(status.state());
    }

    boolean haveAllVmsBeenProtectedFor(Duration duration) {
        var cutoffNanos = System.nanoTime() - duration.toNanos();
        return vms.stream()
                .map(latestByVm::get)
                .allMatch(status ->
                        status != null
                                && status.isProtected()
                                && status.firstSeenNanos() < cutoffNanos);
    }

    @Override
    public void close() {
        thread.interrupt();
        try {
            thread.join();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }
}
