package dev.belay.bench.scale;

import dev.belay.backup.LocalBackupStore;
import dev.belay.cluster.version.QemuBuilds;
import dev.belay.decision.CpuIdentity;
import dev.belay.decision.DiskHistory;
import dev.belay.decision.DiskJob;
import dev.belay.decision.QemuInfo;
import dev.belay.decision.SharedDiskReport;
import dev.belay.decision.StartReport;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.backup.BackupJob;
import dev.belay.decision.cluster.TransferProgress;
import dev.belay.decision.status.Concern;
import dev.belay.model.Epoch;
import dev.belay.model.Incarnation;
import dev.belay.model.ReplicaId;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.spec.CdromSpec;
import dev.belay.model.spec.DiskSpec;
import dev.belay.model.spec.GuestProblem;
import dev.belay.model.spec.NicSpec;
import dev.belay.model.spec.VmSpec;
import dev.belay.replica.BackupStore;
import dev.belay.replica.ComparisonRequest;
import dev.belay.replica.ConsoleLog;
import dev.belay.replica.DataChannel;
import dev.belay.replica.DiskCopyStatus;
import dev.belay.replica.DiskFile;
import dev.belay.replica.EligibilityReport;
import dev.belay.replica.GuestEndpoint;
import dev.belay.replica.HypervisorException;
import dev.belay.replica.ImageStore;
import dev.belay.replica.IsolatedGuests;
import dev.belay.replica.LoadHistory;
import dev.belay.replica.LockstepForecast;
import dev.belay.replica.LockstepStatistics;
import dev.belay.replica.ReplicaEvent;
import dev.belay.replica.ReplicaStatus;
import dev.belay.replica.Replicas;
import dev.belay.replica.ServerInspector;
import dev.belay.replica.SharedDiskCopy;
import dev.belay.replica.SharedDiskProbe;
import dev.belay.replica.SiteOperations;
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
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;

/**
 * A fake hypervisor that reports VMs as running without starting any process. It lets one machine
 * measure a node's overhead for thousands of VMs. Each VM instance (replica) is recorded in a file,
 * so that it survives a node restart as a QEMU process would.
 */
final class SimulatedHypervisor implements Replicas, ServerInspector {
    private static final String STATUS_DETAIL = "simulated: there is no guest";

    private final Path directory;
    private final LoadHistory loadHistory = new LoadHistory();
    private final BackupStore backups = new LocalBackupStore();
    private final Map<VmName, ReplicaStatus> replicas = new ConcurrentHashMap<>();

    SimulatedHypervisor(Path directory) {
        this.directory = directory;
    }

    @Override
    public List<String> installationProblems() {
        return List.of();
    }

    @Override
    public Optional<QemuInfo> qemuInfo() {
        return Optional.of(
                new QemuInfo(
                        "simulated",
                        "simulated",
                        "simulated",
                        CpuIdentity.ofModel("simulated"),
                        Optional.of("the hypervisor is simulated")));
    }

    @Override
    public CompletionStage<EligibilityReport> eligibilityOf(VmSpec spec) {
        return CompletableFuture.completedFuture(
                new EligibilityReport(List.of(), List.of(), Map.of()));
    }

    @Override
    public CompletionStage<StartReport> recheckEligibility(VmSpec spec) {
        return CompletableFuture.completedFuture(StartReport.PASSED);
    }

    @Override
    public CompletionStage<DiskCopyStatus> inspectDiskCopy(VmName vm, DiskHistory history) {
        return CompletableFuture.completedFuture(DiskCopyStatus.MISSING);
    }

    @Override
    public CompletionStage<LockstepForecast> forecastLockstep(LockstepForecast.Request request) {
        return CompletableFuture.failedFuture(new UnsupportedOperationException("no guest"));
    }

    @Override
    public CompletionStage<List<DiskFile>> diskFiles() {
        return CompletableFuture.completedFuture(List.of());
    }

    @Override
    public CompletionStage<Void> deleteDiskFile(DiskFile file) {
        return CompletableFuture.failedFuture(
                new HypervisorException("A simulated server has no disk files.", false));
    }

    @Override
    public CompletionStage<Optional<ConsoleLog>> consoleLog(VmName vm) {
        return CompletableFuture.completedFuture(Optional.empty());
    }

    @Override
    public QemuBuilds qemuBuilds() {
        return QemuBuilds.NONE;
    }

    @Override
    public ImageStore images() {
        return new EmptyImageStore();
    }

    @Override
    public CompletionStage<DataChannel> openGuestEndpoint(VmName vm, GuestEndpoint endpoint) {
        return CompletableFuture.failedFuture(
                new HypervisorException("A simulated VM has no " + endpoint.displayName(), false));
    }

    @Override
    public CompletionStage<SharedDiskReport> inspectSharedDisks(SharedDiskProbe probe) {
        return CompletableFuture.completedFuture(
                new SharedDiskReport(List.of(), List.of(), List.of(), Duration.ZERO, true));
    }

    @Override
    public void publishSharedDisks(List<String> paths) {}

    @Override
    public CompletionStage<DataChannel> writeSharedDisk(SharedDiskCopy copy) {
        return CompletableFuture.failedFuture(
                new HypervisorException("A simulated server has no storage", false));
    }

    @Override
    public CompletionStage<DataChannel> backUp(BackupJob job) {
        return CompletableFuture.failedFuture(
                new HypervisorException("A simulated VM has no disks", false));
    }

    @Override
    public List<LockstepStatistics> lockstepStatistics() {
        return List.of();
    }

    @Override
    public Optional<Duration> clockLag(VmName vm) {
        return Optional.empty();
    }

    @Override
    public Map<VmName, TransferProgress> transfers() {
        return Map.of();
    }

    @Override
    public List<Concern> concerns(ServerName server) {
        return List.of();
    }

    @Override
    public Map<VmName, Duration> remainingSyncTimes() {
        return Map.of();
    }

    @Override
    public CompletionStage<ReplicaStatus> start(
            ReplicaId replicaId, VmSpec spec, DiskHistory diskHistory) {
        var status = new ReplicaStatus(replicaId, true, STATUS_DETAIL);
        writeReplicaFile(replicaId);
        replicas.put(replicaId.vm(), status);
        return CompletableFuture.completedFuture(status);
    }

    @Override
    public CompletionStage<Optional<String>> stop(VmName vm, Epoch maxEpoch, StopMode mode) {
        replicas.computeIfPresent(
                vm,
                (_, status) -> {
                    if (status.replicaId().epoch().isAfter(maxEpoch)) {
                        return status;
                    }
                    deleteReplicaFile(vm);
                    return null;
                });
        return CompletableFuture.completedFuture(Optional.empty());
    }

    @Override
    public CompletionStage<List<ReplicaStatus>> reattach() {
        try {
            Files.createDirectories(directory);
            try (var files = Files.list(directory)) {
                files.map(SimulatedHypervisor::readReplicaFile)
                        .forEach(replicaId ->
                                replicas.put(
                                        replicaId.vm(),
                                        new ReplicaStatus(replicaId, true, STATUS_DETAIL)));
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        return CompletableFuture.completedFuture(runningReplicas());
    }

    @Override
    public CompletionStage<Void> killAll() {
        replicas.keySet().forEach(this::deleteReplicaFile);
        replicas.clear();
        return CompletableFuture.completedFuture(null);
    }

    @Override
    public CompletionStage<Void> archivePreviousClusterDisks() {
        return CompletableFuture.completedFuture(null);
    }

    @Override
    public CompletionStage<Void> invalidateDisks() {
        return CompletableFuture.completedFuture(null);
    }

    @Override
    public CompletionStage<Void> flushDiskCopies() {
        return CompletableFuture.completedFuture(null);
    }

    @Override
    public List<ReplicaStatus> runningReplicas() {
        return List.copyOf(replicas.values());
    }

    @Override
    public Optional<GuestProblem> guestProblem(ReplicaId replicaId) {
        return Optional.empty();
    }

    @Override
    public void insertIsos(ReplicaId replicaId, List<CdromSpec> drives) {}

    @Override
    public void reconnectNics(ReplicaId replicaId, List<NicSpec> nics) {}

    @Override
    public void extendDeadline(Incarnation incarnation, long deadline) {}

    @Override
    public void exemptFromLease(ReplicaId replica, Epoch lastEndedPeer) {}

    @Override
    public void pauseAll() {}

    /** Does nothing, because simulated replicas never fail. */
    @Override
    public void setListener(Consumer<ReplicaEvent> listener) {}

    private void writeReplicaFile(ReplicaId replicaId) {
        try {
            Files.writeString(
                    directory.resolve(replicaId.vm().value()),
                    "%d %s %d"
                            .formatted(
                                    replicaId.epoch().value(),
                                    replicaId.server(),
                                    replicaId.incarnation().value()));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private void deleteReplicaFile(VmName vm) {
        try {
            Files.deleteIfExists(directory.resolve(vm.value()));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static ReplicaId readReplicaFile(Path file) {
        try {
            var fields = Files.readString(file).split(" ", -1);
            return new ReplicaId(
                    new VmName(file.getFileName().toString()),
                    new Epoch(Long.parseLong(fields[0])),
                    new ServerName(fields[1]),
                    new Incarnation(Long.parseLong(fields[2])));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    @Override
    public void enableCopyChecks() {}

    @Override
    public CompletionStage<DataChannel> verifyDiskCopies(
            ReplicaId replicaId, boolean repair, Optional<ComparisonRequest> request) {
        return CompletableFuture.failedFuture(
                new HypervisorException("A simulated VM has no disks", false));
    }

    @Override
    public CompletionStage<VmInput.DevicesPlugged> plugDevices(VmAction.PlugDevices request) {
        return CompletableFuture.failedFuture(new UnsupportedOperationException());
    }

    @Override
    public CompletionStage<Void> growDisks(ReplicaId replicaId, List<DiskSpec> disks) {
        return CompletableFuture.allOf();
    }

    @Override
    public boolean isDiskJobRunning(DiskJob job) {
        return false;
    }

    @Override
    public void cancelDiskCopy(ReplicaId replicaId) {}

    @Override
    public IsolatedGuests isolatedGuests() {
        throw new UnsupportedOperationException("A simulated server boots no backups");
    }

    @Override
    public SiteOperations sites() {
        throw new UnsupportedOperationException("A simulated server has no disks to replicate");
    }

    @Override
    public BackupStore backups() {
        return backups;
    }

    @Override
    public void sampleLoad() {}

    @Override
    public LoadHistory loadHistory() {
        return loadHistory;
    }

    @Override
    public CompletionStage<List<String>> bridges() {
        return CompletableFuture.completedFuture(List.of());
    }

    @Override
    public boolean hasRunningDiskJob(VmName vm) {
        return false;
    }

    @Override
    public void probeGuestHealth(
            VmSpec spec, BooleanSupplier isExcused, Consumer<VmInput.GuestCheckSeen> onResult) {
        // A simulated VM has no guest.
    }
}
