package dev.belay.feature.vm;

import dev.belay.decision.vm.state.LateWrites;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmState;
import dev.belay.http.ApiContext;
import dev.belay.http.ProblemException;
import dev.belay.http.TaskRegistry;
import dev.belay.job.ProgressLine;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.replica.SharedDiskCopy;
import dev.belay.server.ServerQueryHandler;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Supplier;
import org.apache.pekko.stream.javadsl.Source;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ObjectNode;

/**
 * Writes a backup's images to new disks on shared storage, before any VM refers to them. The
 * original disks are never touched (safety rule 29).
 */
public final class SharedDiskRestore {
    private final ApiContext api;
    private final ObjectNode spec;
    private final Map<String, String> targets;
    private final boolean acceptsUnsafeMount;
    private final List<String> writtenPaths = new CopyOnWriteArrayList<>();

    /**
     * Plans the restore.
     *
     * @param spec the backup's specification, which {@link #run} changes to name the new disks
     * @param original the VM whose shared disks show where the new ones belong, if it exists
     */
    public SharedDiskRestore(
            ApiContext api, ObjectNode spec, StorageChoice choice, String original) {
        this.api = api;
        this.spec = spec;
        var originalVm =
                api.reader().vms().stream()
                        .filter(vm -> vm.name().value().equals(original))
                        .map(VmState.Present::vm)
                        .findFirst();
        var name = text(spec, "name");
        var names = savedDisks().stream().map(disk -> text(disk, "name")).toList();
        targets = choice.targets(name, names, originalVm.map(Vm::spec), Instant.now());
        var revertedVm = originalVm.filter(_ -> name.equals(original));
        acceptsUnsafeMount = revertedVm.flatMap(LateWrites::hazard).isPresent();
        var level =
                revertedVm
                        .map(vm -> vm.spec().level().name())
                        .orElse(spec.path("level").asString("restart"));
        if (!targets.isEmpty() && !level.equalsIgnoreCase("restart")) {
            throw ProblemException.conflict(
                    "Level %s requires mirrored disks.%s"
                            .formatted(level.toLowerCase(Locale.ROOT), VmResource.NOTHING_CHANGED),
                    "Choose mirrored storage, or use level restart.");
        }
    }

    /** UEFI variables and TPM state stay mirrored. */
    private List<ObjectNode> savedDisks() {
        return spec.path("disks")
                .valueStream()
                .filter(disk -> text(disk, "kind").equalsIgnoreCase("mirrored"))
                .filter(disk -> text(disk, "image").startsWith("/"))
                .filter(disk -> !text(disk, "bus").matches("(?i)flash|tpm"))
                .map(ObjectNode.class::cast)
                .toList();
    }

    private static String text(JsonNode disk, String field) {
        return disk.path(field).asString("");
    }

    public boolean isNeeded() {
        return !targets.isEmpty();
    }

    /**
     * Checks all targets, writes them, and then continues with {@code next}.
     *
     * @param server a server that can read the images
     */
    public Source<ProgressLine, ?> run(ServerName server, Supplier<Source<ProgressLine, ?>> next) {
        var steps = new ArrayList<Supplier<Source<ProgressLine, ?>>>();
        disksToWrite().forEach(disk -> steps.add(() -> write(server, disk)));
        steps.add(next);
        return check(server, () -> inSequence(steps).map(this::nameLeftovers));
    }

    /** Checks all targets without writing, and then continues with {@code next}. */
    public Source<ProgressLine, ?> check(
            ServerName server, Supplier<Source<ProgressLine, ?>> next) {
        var steps = new ArrayList<Supplier<Source<ProgressLine, ?>>>();
        disksToWrite().forEach(disk -> steps.add(() -> send(server, disk, Optional.empty())));
        steps.add(next);
        return inSequence(steps);
    }

    private List<ObjectNode> disksToWrite() {
        return savedDisks().stream()
                .filter(disk -> targets.containsKey(text(disk, "name")))
                .toList();
    }

    /**
     * Like {@link #run}, for a revert. A backup that starts during the copy would make the revert
     * fail, and the copy would have to be repeated.
     */
    public Source<ProgressLine, ?> runBetweenDiskJobs(
            ServerName server, VmName vm, Supplier<Source<ProgressLine, ?>> next) {
        if (!isNeeded()) {
            return next.get();
        }
        var wait =
                Source.tick(
                                Duration.ZERO,
                                Duration.ofSeconds(1),
                                ProgressLine.waiting("the VM's backup to finish"))
                        .takeWhile(_ -> hasDiskJob(vm))
                        .concat(Source.single(ProgressLine.succeeded(Map.of())));
        return run(server, () -> TaskRegistry.chain(wait, _ -> next.get()));
    }

    private boolean hasDiskJob(VmName name) {
        return api.reader().vms().stream()
                .anyMatch(vm -> vm.name().equals(name) && !vm.vm().jobs().isEmpty());
    }

    private static Source<ProgressLine, ?> inSequence(
            List<Supplier<Source<ProgressLine, ?>>> steps) {
        var first = steps.getFirst().get();
        return steps.size() == 1
                ? first
                : TaskRegistry.chain(first, _ -> inSequence(steps.subList(1, steps.size())));
    }

    private Source<ProgressLine, ?> write(ServerName server, ObjectNode disk) {
        return send(server, disk, Optional.of(text(disk, "image")))
                .map(line -> {
                    if (line.done()) {
                        writtenPaths.add(targetOf(disk));
                        disk.remove(List.of("image", "sizeMiB"));
                        disk.put("kind", "shared").put("path", targetOf(disk)).put("format", "raw");
                    }
                    return line;
                });
    }

    private String targetOf(JsonNode disk) {
        return targets.getOrDefault(text(disk, "name"), "");
    }

    private Source<ProgressLine, ?> send(ServerName server, JsonNode disk, Optional<String> image) {
        new SharedDiskSurvey(api.reader(), api.servers())
                .requireUnusedDevice(
                        VmResource.parseName(text(spec, "name")),
                        text(disk, "name"),
                        targetOf(disk));
        var copy =
                new SharedDiskCopy(
                        targetOf(disk),
                        image,
                        text(disk, "format").equals("raw") ? "raw" : "qcow2",
                        disk.path("sizeMiB").asLong(0) << 20,
                        acceptsUnsafeMount);
        return new ServerJobs(api.servers())
                .start(server, replyTo -> new ServerQueryHandler.WriteSharedDisk(copy, replyTo));
    }

    /** They are not deleted, because a request whose outcome is unknown may have used them. */
    private ProgressLine nameLeftovers(ProgressLine line) {
        return line.error()
                .filter(_ -> !writtenPaths.isEmpty())
                .map(error -> ProgressLine.failed(withLeftovers(error, writtenPaths)))
                .orElse(line);
    }

    /** Adds the disks that were written before a failure to its message. */
    public static String withLeftovers(String error, List<String> writtenPaths) {
        return writtenPaths.isEmpty()
                ? error
                : "%s These new disks remain; delete them unless a VM uses them: %s"
                        .formatted(
                                error.replace(VmResource.NOTHING_CHANGED, ""),
                                String.join(", ", writtenPaths));
    }
}
