package dev.belay.chaos;

import com.fasterxml.jackson.databind.JsonNode;
import dev.belay.lab.LabException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/** Notes what the cluster says of each VM, again and again. */
final class Claims implements AutoCloseable {
    private static final Duration EVERY = Duration.ofMillis(250);

    /**
     * @param since when the cluster began to say so, in ns
     */
    record Said(String state, String protection, long since) {
        boolean isFull() {
            return protection.equals("PROTECTED");
        }
    }

    private final Recorder recorder;
    private final TestedCluster cluster;
    private final List<String> vms;
    private final Map<String, Said> last = new ConcurrentHashMap<>();
    private final Thread thread;

    Claims(Recorder recorder, TestedCluster cluster, List<String> vms) {
        this.recorder = recorder;
        this.cluster = cluster;
        this.vms = List.copyOf(vms);
        thread = Thread.ofPlatform().daemon().name("claims").start(this::run);
    }

    private void run() {
        while (!Thread.currentThread().isInterrupted()) {
            try {
                Thread.sleep(EVERY);
                cluster.get("/api/v1/vms").ifPresent(this::note);
            } catch (LabException e) {
                // No node takes questions now.
                last.clear();
            } catch (InterruptedException e) {
                return;
            }
        }
    }

    private void note(JsonNode all) {
        for (var view : all) {
            var vm = view.path("name").asText();
            if (!vms.contains(vm)) {
                continue;
            }
            if (!view.path("current").asBoolean(true)) {
                // This is only what a node that is cut off last knew.
                last.remove(vm);
                continue;
            }
            var state = view.path("state").asText();
            var protection = view.path("protection").asText();
            recorder.note(
                    "api",
                    "claim",
                    "vm",
                    vm,
                    "level",
                    view.path("level").asText(),
                    "protection",
                    protection,
                    "state",
                    state,
                    "on",
                    view.path("primary").asText());
            last.compute(
                    vm,
                    (_, said) ->
                            said != null
                                            && said.state().equals(state)
                                            && said.protection().equals(protection)
                                    ? said
                                    : new Said(state, protection, System.nanoTime()));
        }
    }

    /** Makes {@link #areFull} depend on later answers only. */
    void forget() {
        last.clear();
    }

    boolean says(String vm, List<String> states) {
        var said = last.get(vm);
        return said != null && states.contains(said.state());
    }

    /** Whether all VMs are protected, and have been for that long. */
    boolean areFull(Duration span) {
        var since = System.nanoTime() - span.toNanos();
        return vms.stream()
                .map(last::get)
                .allMatch(said -> said != null && said.isFull() && said.since() < since);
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
