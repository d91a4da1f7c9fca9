package dev.belay.bench;

import dev.belay.input.Mappers;
import dev.belay.lab.Lab;
import dev.belay.lab.LabException;
import dev.belay.os.Await;
import java.nio.file.Path;
import java.time.Duration;
import java.util.function.Predicate;
import tools.jackson.databind.JsonNode;

/**
 * Creates and monitors VMs for the mirroring benchmarks. Each VM has one mirrored disk and no
 * operating system, so that disk copying is the only load on the machine.
 */
record IdleVms(Lab lab) {
    private static final Duration TIMEOUT = Duration.ofMinutes(30);
    private static final long POLL_MILLIS = 250;

    void create(String name, long diskMib) {
        var spec = Mappers.PLAIN.createObjectNode().put("name", name).put("memoryMiB", 32);
        spec.putObject("placement").putArray("prefer").add(lab.servers().getFirst());
        spec.putArray("disks")
                .addObject()
                .put("name", "data")
                .put("kind", "mirrored")
                .put("sizeMiB", diskMib);
        lab.createVm(name, _ -> spec);
    }

    /** A server keeps its disk copies in the directory {@code legs}. */
    Path diskFile(String server, String vm) {
        return lab.disksDirectory(server).resolve("legs").resolve(vm).resolve("data.raw");
    }

    void awaitProtected(int vmCount) {
        awaitVms(
                vmCount,
                "be protected",
                vm -> vm.path("protection").asString().equals("PROTECTED"));
    }

    void awaitUnmirroredOn(String server, int vmCount) {
        awaitVms(
                vmCount,
                "run alone on " + server,
                vm ->
                        vm.path("state").asString().equals("Running")
                                && vm.path("primary").asString().equals(server)
                                && vm.path("secondary").isNull());
    }

    private void awaitVms(int vmCount, String description, Predicate<JsonNode> condition) {
        if (!Await.until(TIMEOUT, POLL_MILLIS, () -> countMatching(condition) == vmCount)) {
            throw new LabException(
                    "timed out waiting for %d VMs to %s".formatted(vmCount, description));
        }
    }

    private long countMatching(Predicate<JsonNode> condition) {
        return lab.get("/api/v1/vms").orElseThrow().valueStream().filter(condition).count();
    }
}
