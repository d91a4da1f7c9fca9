package dev.belay.chaos;

import dev.belay.input.Mappers;
import dev.belay.lab.Lab;
import dev.belay.lab.LabException;
import dev.belay.os.Await;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.time.Duration;
import java.util.Set;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import tools.jackson.databind.JsonNode;

/**
 * The disk operations of a chaos run: snapshot, backup, revert, resize, hotplug, verification and
 * damage. Each throws {@link LabException} if its request is rejected.
 */
final class DiskActions {
    private static final Duration TIMEOUT = Duration.ofSeconds(45);
    private static final int GROWTH_MIB = 4;
    private static final int MAX_DISKS = 8;
    private static final int MAX_NICS = 3;

    /** How long the guest writes between the snapshot and the revert. */
    private static final long REVERT_DELAY_MILLIS = 1500;

    private final Lab lab;
    private final HistoryRecorder recorder;
    private final AtomicInteger snapshotCount = new AtomicInteger();
    private final Set<String> revertingVms = ConcurrentHashMap.newKeySet();

    DiskActions(Lab lab, HistoryRecorder recorder) {
        this.lab = lab;
        this.recorder = recorder;
    }

    void snapshot(String vm) {
        postAndAwait(vm + "/snapshots?as=s" + snapshotCount.incrementAndGet());
    }

    void backUp(String vm) {
        postAndAwait(vm + "/backup?keep=3&to=" + lab.sharedDirectory());
        startRestoreTest(vm);
        var backup =
                lab.get("/api/v1/vms/" + vm + "/backups").orElseThrow().at("/0/name").asString();
        // The rescue guest then stays through the next faults.
        var _ = send("GET", vm + "/backups/" + backup + "/files", "");
    }

    /**
     * The test runs on through the next faults. If it fails, so does the run, because its alert is
     * never resolved. The health check is there only until the test has taken it over.
     */
    private void startRestoreTest(String vm) {
        send(
                "PATCH",
                vm,
                "{\"healthCheck\": {\"type\": \"tcp\", \"port\": 9, \"restart\": false}}");
        try {
            send("POST", vm + "/restore-tests", "", "Prefer", "respond-async");
        } finally {
            send("PATCH", vm, "{\"removeHealthCheck\": true}");
        }
    }

    void growDisk(String vm) {
        var disk = fetchVm(vm).at("/disks/0");
        send(
                "PATCH",
                vm,
                "{\"disks\": [{\"name\": %s, \"sizeMiB\": %d}]}"
                        .formatted(disk.path("name"), disk.path("sizeMiB").asInt() + GROWTH_MIB));
    }

    void addDevices(String vm) {
        var spec = fetchVm(vm);
        var patch = Mappers.PLAIN.createObjectNode();
        int disks = spec.path("disks").size();
        int nics = spec.path("nics").size();
        if (disks < MAX_DISKS && spec.at("/disks/0/kind").asString().equals("MIRRORED")) {
            patch.putArray("disks")
                    .addObject()
                    .put("name", "added" + disks)
                    .put("sizeMiB", GROWTH_MIB)
                    .put("add", true);
        }
        if (nics < MAX_NICS) {
            patch.putArray("nics")
                    .addObject()
                    .put("number", nics + 1)
                    .put("bridge", spec.at("/nics/0/bridge").asString());
        }
        if (patch.isEmpty()) {
            throw new LabException(vm + " has enough devices");
        }
        send("PATCH", vm, patch.toString());
    }

    /**
     * Takes a snapshot, lets the guest write, and reverts to the snapshot. Each stage is recorded,
     * so that the check for lost writes can ignore the writes that the revert discards.
     *
     * @return an action that records the last stage ("over"), or throws if the revert may still be
     *     in progress
     */
    TargetCluster.Action snapshotAndRevert(String vm) {
        if (!revertingVms.add(vm)) {
            throw new LabException(vm + " is already being reverted");
        }
        var snapshotName = "s" + snapshotCount.incrementAndGet();
        Consumer<String> recordStage =
                stage ->
                        recorder.record(
                                "chaos", "revert", "vm", vm, "id", snapshotName, "stage", stage);
        return InjectionFailedException.attemptWithUndo(
                () -> {
                    recordStage.accept("saving");
                    postAndAwait(vm + "/snapshots?as=" + snapshotName);
                    recordStage.accept("saved");
                    boolean _ = Await.sleepMillis(REVERT_DELAY_MILLIS);
                    recordStage.accept("requested");
                    postAndAwait(vm + "/revert?to=" + snapshotName);
                    recordStage.accept("accepted");
                },
                () -> {
                    var status = fetchVm(vm);
                    if (!status.path("current").asBoolean()
                            || !status.path("desired").asString().equals("RUNNING")) {
                        throw new LabException(vm + " may still be reverting");
                    }
                    recordStage.accept("over");
                    revertingVms.remove(vm);
                });
    }

    /**
     * Damages the server's copy of the guest's disk, and returns the action that ends the fault.
     */
    TargetCluster.Action damageCopy(FaultKind kind, TargetCluster.Guest guest, String server) {
        return new CopyDamageFault(lab, this, recorder, kind, guest, server).inject();
    }

    void verify(String vm, String query) {
        postAndAwait(vm + "/verify" + query);
    }

    void replaceSpec(String vm, JsonNode spec) {
        send("PUT", vm, spec.toString());
    }

    private JsonNode fetchVm(String vm) {
        return lab.get("/api/v1/vms/" + vm).orElseThrow();
    }

    private void postAndAwait(String vmPath) {
        var lastLine = send("POST", vmPath, "").lines().reduce("", (_, line) -> line);
        if (!lastLine.contains("\"done\":true")) {
            throw new LabException(
                    "the operation did not complete; its last progress line was: " + lastLine);
        }
    }

    /** Sends a request without retrying, because a repeated revert would discard more writes. */
    private String send(String method, String vmPath, String body, String... headers) {
        var node = lab.get("/api/v1/overview").orElseThrow().path("node").asString();
        var request =
                HttpRequest.newBuilder(lab.apiUri(node).resolve("/api/v1/vms/" + vmPath))
                        .header("Content-Type", "application/json")
                        .method(method, HttpRequest.BodyPublishers.ofString(body));
        if (headers.length > 0) {
            request.headers(headers);
        }
        var client = HttpClient.newHttpClient();
        try {
            var response =
                    client.sendAsync(request.build(), HttpResponse.BodyHandlers.ofString())
                            .orTimeout(TIMEOUT.toSeconds(), TimeUnit.SECONDS)
                            .join();
            if (response.statusCode() >= 300) {
                throw new LabException(response.body().strip());
            }
            return response.body();
        } catch (CompletionException e) {
            throw new LabException("no answer: " + e.getMessage(), e);
        } finally {
            client.shutdownNow();
        }
    }
}
