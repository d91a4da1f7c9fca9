package dev.belay.chaos;

import com.fasterxml.jackson.databind.JsonNode;
import dev.belay.lab.Lab;
import dev.belay.lab.LabException;
import dev.belay.os.Waiting;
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

/**
 * Takes snapshots and backups, and reverts and grows disks. A refusal is a {@link LabException}.
 */
final class DiskActions {
    private static final Duration TIMEOUT = Duration.ofSeconds(45);
    private static final int GROWTH_MIB = 4;

    /** The guest writes for this long what the revert has to discard. */
    private static final long WRITING_MILLIS = 1500;

    private final Lab lab;
    private final Recorder recorder;
    private final AtomicInteger snapshots = new AtomicInteger();
    private final Set<String> reverting = ConcurrentHashMap.newKeySet();

    DiskActions(Lab lab, Recorder recorder) {
        this.lab = lab;
        this.recorder = recorder;
    }

    void snapshot(String vm) {
        finish(vm + "/snapshots?as=s" + snapshots.incrementAndGet());
    }

    void backUp(String vm) {
        finish(vm + "/backup?keep=3&to=" + lab.sharedFolder());
    }

    void grow(String vm) {
        var disk = view(vm).at("/disks/0");
        send(
                "PATCH",
                vm,
                "{\"disks\": [{\"name\": %s, \"sizeMiB\": %d}]}"
                        .formatted(disk.path("name"), disk.path("sizeMiB").asInt() + GROWTH_MIB));
    }

    /** Notes each stage, from which the judge knows which writes may and must be gone. */
    TestedCluster.Mending revert(String vm) {
        if (!reverting.add(vm)) {
            throw new LabException(vm + " is already being reverted");
        }
        var name = "s" + snapshots.incrementAndGet();
        Consumer<String> note =
                stage -> recorder.note("chaos", "revert", "vm", vm, "id", name, "stage", stage);
        return NotDone.attempt(
                () -> {
                    note.accept("saving");
                    finish(vm + "/snapshots?as=" + name);
                    note.accept("saved");
                    boolean _ = Waiting.millis(WRITING_MILLIS);
                    note.accept("requested");
                    finish(vm + "/revert?to=" + name);
                    note.accept("accepted");
                },
                () -> {
                    var now = view(vm);
                    if (!now.path("current").asBoolean()
                            || !now.path("desired").asText().equals("RUNNING")) {
                        throw new LabException(vm + " may still be reverting");
                    }
                    note.accept("over");
                    reverting.remove(vm);
                });
    }

    private JsonNode view(String vm) {
        return lab.get("/api/v1/vms/" + vm).orElseThrow();
    }

    private void finish(String path) {
        var last = send("POST", path, "").lines().reduce("", (_, line) -> line);
        if (!last.contains("\"done\":true")) {
            throw new LabException("it ended with " + last);
        }
    }

    /** Sends it only once, since a second revert would discard more. */
    private String send(String method, String path, String body) {
        var node = lab.get("/api/v1/overview").orElseThrow().path("node").asText();
        var request =
                HttpRequest.newBuilder(lab.api(node).resolve("/api/v1/vms/" + path))
                        .header("Content-Type", "application/json")
                        .method(method, HttpRequest.BodyPublishers.ofString(body));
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
