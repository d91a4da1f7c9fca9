package dev.belay.bench.scale;

import dev.belay.backup.LocalBackups;
import dev.belay.cluster.QemuBuilds;
import dev.belay.decision.DiskJob;
import dev.belay.decision.Past;
import dev.belay.decision.Qemu;
import dev.belay.decision.backup.BackupJob;
import dev.belay.decision.cluster.Transfer;
import dev.belay.decision.status.Concern;
import dev.belay.model.CdromSpec;
import dev.belay.model.DiskSpec;
import dev.belay.model.Epoch;
import dev.belay.model.Incarnation;
import dev.belay.model.RunRight;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.VmSpec;
import dev.belay.replica.BackupStore;
import dev.belay.replica.ConsoleLog;
import dev.belay.replica.DiskFile;
import dev.belay.replica.Fitness;
import dev.belay.replica.GuestDoor;
import dev.belay.replica.GuestLine;
import dev.belay.replica.HypervisorException;
import dev.belay.replica.ImageStore;
import dev.belay.replica.LoadHistory;
import dev.belay.replica.LockstepFigures;
import dev.belay.replica.ReplicaEvent;
import dev.belay.replica.ReplicaStatus;
import dev.belay.replica.Replicas;
import dev.belay.replica.ServerLook;
import dev.belay.replica.StopMode;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;

/**
 * Starts nothing, and says that everything runs: so a machine bears thousands of VMs, and what a
 * node costs beside them can be seen. Each replica is a file, and so outlives the node's process as
 * a real one does.
 */
final class SimulatedHypervisor implements Replicas, ServerLook {
    private static final String DETAIL = "simulated: there is no guest";

    private final Path folder;
    private final LoadHistory load = new LoadHistory();
    private final BackupStore backups = new LocalBackups();
    private final Map<VmName, ReplicaStatus> replicas = new ConcurrentHashMap<>();

    SimulatedHypervisor(Path folder) {
        this.folder = folder;
    }

    @Override
    public List<String> problems() {
        return List.of();
    }

    @Override
    public Optional<Qemu> qemu() {
        return Optional.of(
                new Qemu(
                        "simulated",
                        "simulated",
                        "simulated",
                        "simulated",
                        Optional.of("the hypervisor is simulated")));
    }

    @Override
    public CompletionStage<Fitness> fit(VmSpec spec) {
        return CompletableFuture.completedFuture(new Fitness(List.of(), List.of(), Map.of()));
    }

    @Override
    public CompletionStage<List<String>> recheck(VmSpec spec) {
        return CompletableFuture.completedFuture(List.of());
    }

    @Override
    public CompletionStage<List<DiskFile>> diskFiles() {
        return CompletableFuture.completedFuture(List.of());
    }

    @Override
    public CompletionStage<Void> remove(DiskFile file) {
        return CompletableFuture.failedFuture(
                new HypervisorException("A simulated server has no disk files.", false));
    }

    @Override
    public CompletionStage<Optional<ConsoleLog>> console(VmName vm) {
        return CompletableFuture.completedFuture(Optional.empty());
    }

    @Override
    public QemuBuilds qemuBuilds() {
        return QemuBuilds.NONE;
    }

    @Override
    public ImageStore images() {
        return new NoImages();
    }

    @Override
    public CompletionStage<GuestLine> open(VmName vm, GuestDoor door) {
        return CompletableFuture.failedFuture(
                new HypervisorException("A simulated VM has no " + door.word(), false));
    }

    @Override
    public CompletionStage<GuestLine> backUp(BackupJob job) {
        return CompletableFuture.failedFuture(
                new HypervisorException("A simulated VM has no disks", false));
    }

    @Override
    public List<LockstepFigures> lockstep() {
        return List.of();
    }

    @Override
    public Optional<Duration> clockLag(VmName vm) {
        return Optional.empty();
    }

    @Override
    public Map<VmName, Transfer> transfers() {
        return Map.of();
    }

    @Override
    public List<Concern> concerns(ServerName self) {
        return List.of();
    }

    @Override
    public Map<VmName, Duration> copies() {
        return Map.of();
    }

    @Override
    public CompletionStage<ReplicaStatus> start(RunRight right, VmSpec spec, Past past) {
        var status = new ReplicaStatus(right, true, DETAIL);
        keep(right);
        replicas.put(right.vm(), status);
        return CompletableFuture.completedFuture(status);
    }

    @Override
    public CompletionStage<Optional<String>> stop(VmName vm, Epoch upTo, StopMode mode) {
        replicas.computeIfPresent(
                vm,
                (_, status) -> {
                    if (status.right().epoch().isAfter(upTo)) {
                        return status;
                    }
                    forget(vm);
                    return null;
                });
        return CompletableFuture.completedFuture(Optional.empty());
    }

    @Override
    public CompletionStage<List<ReplicaStatus>> adopt() {
        try {
            Files.createDirectories(folder);
            try (var files = Files.list(folder)) {
                files.map(SimulatedHypervisor::read)
                        .forEach(right ->
                                replicas.put(right.vm(), new ReplicaStatus(right, true, DETAIL)));
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        return CompletableFuture.completedFuture(running());
    }

    @Override
    public CompletionStage<Void> clean() {
        replicas.keySet().forEach(this::forget);
        replicas.clear();
        return CompletableFuture.completedFuture(null);
    }

    @Override
    public CompletionStage<Void> setDisksAside() {
        return CompletableFuture.completedFuture(null);
    }

    @Override
    public CompletionStage<Void> distrustDisks() {
        return CompletableFuture.completedFuture(null);
    }

    @Override
    public CompletionStage<Void> keepCopies() {
        return CompletableFuture.completedFuture(null);
    }

    @Override
    public List<ReplicaStatus> running() {
        return List.copyOf(replicas.values());
    }

    @Override
    public Optional<String> trouble(RunRight replica) {
        return Optional.empty();
    }

    /** A simulated guest reads nothing. */
    @Override
    public void putIn(RunRight replica, List<CdromSpec> drives) {}

    /** Nothing runs here that could outlive its lease. */
    @Override
    public void extend(Incarnation incarnation, long deadline) {}

    /** A simulated server never stands still. */
    @Override
    public void holdStill() {}

    /** Nothing ever happens to the replicas. */
    @Override
    public void observe(Consumer<ReplicaEvent> observer) {}

    private void keep(RunRight right) {
        try {
            Files.writeString(
                    folder.resolve(right.vm().value()),
                    "%d %s %d"
                            .formatted(
                                    right.epoch().value(),
                                    right.server(),
                                    right.incarnation().value()));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private void forget(VmName vm) {
        try {
            Files.deleteIfExists(folder.resolve(vm.value()));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static RunRight read(Path file) {
        try {
            var words = Files.readString(file).split(" ", -1);
            return new RunRight(
                    new VmName(file.getFileName().toString()),
                    new Epoch(Long.parseLong(words[0])),
                    new ServerName(words[1]),
                    new Incarnation(Long.parseLong(words[2])));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    @Override
    public CompletionStage<GuestLine> verify(RunRight replica, boolean repair) {
        return CompletableFuture.failedFuture(
                new HypervisorException("A simulated VM has no disks", false));
    }

    @Override
    public CompletionStage<Void> grow(RunRight replica, List<DiskSpec> disks) {
        return CompletableFuture.allOf();
    }

    @Override
    public boolean isRunning(DiskJob job) {
        return false;
    }

    @Override
    public void cancelCopy(RunRight right) {}

    @Override
    public BackupStore backups() {
        return backups;
    }

    @Override
    public void sampleLoad() {}

    @Override
    public LoadHistory load() {
        return load;
    }

    @Override
    public CompletionStage<List<String>> bridges() {
        return CompletableFuture.completedFuture(List.of());
    }

    @Override
    public boolean isSaving(VmName vm) {
        return false;
    }
}
