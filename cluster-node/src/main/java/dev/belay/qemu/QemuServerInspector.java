package dev.belay.qemu;

import dev.belay.cluster.version.QemuBuilds;
import dev.belay.decision.DiskHistory;
import dev.belay.decision.QemuInfo;
import dev.belay.decision.SharedDiskReport;
import dev.belay.decision.StartReport;
import dev.belay.decision.VmInput;
import dev.belay.decision.backup.BackupJob;
import dev.belay.decision.cluster.TransferProgress;
import dev.belay.decision.status.Concern;
import dev.belay.job.ProgressChannel;
import dev.belay.model.ReplicaId;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.spec.AdoptedDomain;
import dev.belay.model.spec.VmSpec;
import dev.belay.os.Await;
import dev.belay.qemu.disk.CopyCounters;
import dev.belay.qemu.disk.DiskCopyInspection;
import dev.belay.qemu.disk.DiskCopyInventory;
import dev.belay.qemu.libvirt.DomainCheck;
import dev.belay.qemu.libvirt.DomainClaim;
import dev.belay.qemu.libvirt.TrialStart;
import dev.belay.qemu.lockstep.LockstepRepairs;
import dev.belay.qemu.network.Taps;
import dev.belay.qemu.pair.LockstepForecaster;
import dev.belay.qemu.replica.Replica;
import dev.belay.qemu.runtime.ConsoleLogs;
import dev.belay.qemu.storage.CheckedDisks;
import dev.belay.qemu.storage.SharedDiskInspector;
import dev.belay.qemu.storage.SharedDiskWriter;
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
import dev.belay.replica.ServerInspector;
import dev.belay.replica.SharedDiskCopy;
import dev.belay.replica.SharedDiskProbe;
import dev.belay.replica.SiteOperations;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Answers queries about a server that runs QEMU, such as whether it can run a given VM, which disk
 * copies it holds and how busy it is. It also opens guest consoles and starts backups and disk
 * verifications.
 */
final class QemuServerInspector implements ServerInspector {
    private static final Logger log = LoggerFactory.getLogger(QemuServerInspector.class);
    private static final Duration TRIAL_START_TIMEOUT = Duration.ofSeconds(5);
    private static final long TRIAL_POLL_MILLIS = 100;

    private final HypervisorContext context;
    private final QemuProber prober;
    private final SpecCheckCache specCheckCache;
    private final DiskCopyInventory inventory;
    private final SharedDiskInspector sharedDiskInspector;
    private final PairRegistry pairs;
    private final PairSyncManager syncManager;
    private final ReplicaLauncher replicaLauncher;
    private final CompletableFuture<List<String>> initialInstallationProblems =
            new CompletableFuture<>();

    private final BackupLauncher backupLauncher;
    private final DiskVerificationRunner verificationRunner;

    private final LoadHistory loadHistory = new LoadHistory();
    private final AtomicBoolean installationCheckStarted = new AtomicBoolean();

    QemuServerInspector(
            HypervisorContext context,
            QemuProber prober,
            PairRegistry pairs,
            PairSyncManager syncManager,
            ReplicaLauncher replicaLauncher) {
        this.replicaLauncher = replicaLauncher;
        this.context = context;
        this.prober = prober;
        this.specCheckCache = new SpecCheckCache(context.specCheck()::problems, System::nanoTime);
        this.inventory = new DiskCopyInventory(context.settings());
        this.sharedDiskInspector = new SharedDiskInspector(context.settings());
        this.pairs = pairs;
        this.backupLauncher = new BackupLauncher(context, pairs);
        this.syncManager = syncManager;
        this.verificationRunner = new DiskVerificationRunner(context, pairs);
    }

    /**
     * Returns the problems found by checking this server's QEMU installation. The first call starts
     * the check and blocks until it is done.
     *
     * <p>The check is slow, because it launches QEMU several times. Running it at startup would
     * delay reattaching to the running VMs, and their lease could expire in the meantime.
     */
    @Override
    public List<String> installationProblems() {
        if (installationCheckStarted.compareAndSet(false, true)) {
            context.isolatedGuests().removeLeftovers();
            // Test now whether QEMU can run with reduced privileges, so that the first failover is
            // not delayed.
            VmWorkQueue.runInBackground("test confinement", context.confinement()::shouldConfine);
            VmWorkQueue.runInBackground(
                            "check the installation",
                            context.configuredInstallation()::prerequisiteMessages)
                    .whenComplete((problems, failure) -> {
                        if (failure == null) {
                            initialInstallationProblems.complete(problems);
                        } else {
                            initialInstallationProblems.completeExceptionally(failure);
                        }
                    });
        }
        return Await.result(initialInstallationProblems);
    }

    /**
     * Returns empty until {@link #installationProblems} has been called, so that probing QEMU
     * cannot delay node startup.
     */
    @Override
    public Optional<QemuInfo> qemuInfo() {
        return installationCheckStarted.get()
                ? prober.currentInfo().map(this::withSecureBootIfOffered)
                : Optional.empty();
    }

    /**
     * A guest that was started without the repair would give up its mirror for a secondary that it
     * cannot use. The cluster cannot tell such a guest from others, so none is offered lockstep.
     */
    private QemuInfo withSecureBootIfOffered(QemuInfo info) {
        boolean isOffered =
                prober.supportsSecureBootInLockstep()
                        && context.replicas().all().stream()
                                .filter(Replica::hasActiveGuest)
                                .noneMatch(LockstepRepairs::lacksFlashRepair);
        return isOffered ? info.withSecureBootInLockstep() : info;
    }

    @Override
    public QemuBuilds qemuBuilds() {
        return context.installations();
    }

    @Override
    public ImageStore images() {
        return context.images();
    }

    /** Visible for testing. */
    boolean hasStartedInstallationCheck() {
        return installationCheckStarted.get();
    }

    @Override
    public CompletionStage<EligibilityReport> eligibilityOf(VmSpec requestedSpec) {
        var spec = context.images().paths().resolve(requestedSpec);
        return VmWorkQueue.runInBackground("check " + spec.name(), () -> checkEligibility(spec))
                .thenCombine(
                        VmWorkQueue.runInBackground(
                                "inspect the images of " + spec.name(),
                                () -> context.specCheck().detectFormats(spec)),
                        (result, formats) ->
                                new EligibilityReport(
                                        result.problems(), result.warnings(), formats));
    }

    private EligibilityReport checkEligibility(VmSpec spec) {
        var installationProblems = currentInstallationProblems();
        if (!installationProblems.isEmpty()) {
            return new EligibilityReport(installationProblems, List.of(), Map.of());
        }
        var result = context.specCheck().checkNewOrChanged(spec);
        var warnings = new ArrayList<>(result.warnings());
        try {
            warnings.addAll(inventory.previousClusterWarnings(spec));
        } catch (IOException e) {
            log.warn(
                    "Could not check whether a previous cluster left disks for {}", spec.name(), e);
        }
        return new EligibilityReport(
                result.problems(),
                warnings,
                result.formats(),
                result.problems().contains(DomainCheck.RUNNING_OUTSIDE_BELAY));
    }

    @Override
    public CompletionStage<StartReport> recheckEligibility(VmSpec requestedSpec) {
        var spec = context.images().paths().resolve(requestedSpec);
        return VmWorkQueue.runInBackground(
                "check " + spec.name() + " again",
                () -> {
                    var installationProblems = currentInstallationProblems();
                    if (!installationProblems.isEmpty()) {
                        return StartReport.of(installationProblems);
                    }
                    // A UEFI VM needs an additional lockstep self-test. Trigger that test now, so
                    // that its result is ready when the VM needs a secondary.
                    prober.vmSpecificLockstepProblem(spec);
                    var problems =
                            specCheckCache.problems(
                                    context.diskCopies().withoutUnneededImages(spec));
                    return problems.isEmpty()
                            ? spec.adopted().map(this::trialStartReport).orElse(StartReport.PASSED)
                            : StartReport.of(problems);
                });
    }

    /**
     * Returns why a libvirt VM that Belay protects failed its trial start on this server. If the
     * trial passed, returns any warning that the VM's definition was edited outside Belay.
     *
     * <p>Waits briefly for a pending trial, because the next chance to report its result is much
     * later.
     */
    private StartReport trialStartReport(AdoptedDomain domain) {
        Await.until(
                TRIAL_START_TIMEOUT,
                TRIAL_POLL_MILLIS,
                () -> TrialStart.lastResult(domain).isPresent());
        var problem = TrialStart.lastResult(domain);
        if (problem.isEmpty()) {
            return StartReport.TRIAL_START_PENDING;
        }
        return problem.get().isEmpty()
                ? DomainClaim.read(domain.uuid())
                        .flatMap(
                                claim -> claim.externalEditWarning(context.settings().serverName()))
                        .map(StartReport::passedWithNotice)
                        .orElse(StartReport.PASSED)
                : StartReport.blockedBy(problem.get());
    }

    /**
     * Repeats the installation check if the first check found problems or an executable is missing
     * now. Packages may have been installed or removed in the meantime.
     */
    private List<String> currentInstallationProblems() {
        return installationProblems().isEmpty()
                        && context.configuredInstallation().hasAllExecutables()
                ? List.of()
                : context.configuredInstallation().prerequisiteMessages();
    }

    @Override
    public CompletionStage<SharedDiskReport> inspectSharedDisks(SharedDiskProbe probe) {
        return sharedDiskInspector.inspect(probe);
    }

    @Override
    public void publishSharedDisks(List<String> paths) {
        try {
            new CheckedDisks(context.settings()).save(paths);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    @Override
    public CompletionStage<DataChannel> writeSharedDisk(SharedDiskCopy copy) {
        return CompletableFuture.completedFuture(
                new ProgressChannel(
                        SharedDiskWriter.createJob(context.settings(), context.bulkQueue(), copy)));
    }

    @Override
    public CompletionStage<DiskCopyStatus> inspectDiskCopy(VmName vm, DiskHistory history) {
        return VmWorkQueue.runInBackground(
                "inspect the disks of " + vm,
                () -> DiskCopyInspection.inspect(context.settings(), vm, history));
    }

    @Override
    public CompletionStage<List<DiskFile>> diskFiles() {
        return VmWorkQueue.runInBackground("list the local disks", inventory::listAll);
    }

    @Override
    public CompletionStage<Void> deleteDiskFile(DiskFile file) {
        return context.workQueue()
                .submitVoid(
                        "remove " + file.path(),
                        file.vm(),
                        () -> {
                            if (!file.movedAside() && isInUse(file)) {
                                throw new HypervisorException(
                                        file.path() + " is in use. Nothing was removed.", false);
                            }
                            inventory.remove(file);
                        });
    }

    private boolean isInUse(DiskFile file) {
        return context.replicas().all().stream()
                .filter(Replica::isConsideredRunning)
                .filter(replica -> replica.replicaId().vm().equals(file.vm()))
                .flatMap(replica -> replica.spec().disks().stream())
                .anyMatch(disk -> disk.name().equals(file.disk()));
    }

    @Override
    public CompletionStage<Optional<ConsoleLog>> consoleLog(VmName vm) {
        return VmWorkQueue.runInBackground(
                "read the serial console of " + vm,
                () -> ConsoleLogs.readLatest(context.settings().runDir(), vm));
    }

    @Override
    public CompletionStage<DataChannel> openGuestEndpoint(VmName vm, GuestEndpoint endpoint) {
        return VmWorkQueue.runInBackground(
                "open the %s of %s".formatted(endpoint.displayName(), vm),
                () ->
                        findActiveReplica(vm)
                                .orElseThrow(() ->
                                        new HypervisorException(
                                                "VM '%s' is not running yet".formatted(vm), false))
                                .channels()
                                .open(endpoint));
    }

    private Optional<Replica> findActiveReplica(VmName vm) {
        return context.replicas().all().stream()
                .filter(replica -> replica.replicaId().vm().equals(vm))
                .filter(Replica::hasActiveGuest)
                .findFirst();
    }

    @Override
    public Optional<Duration> clockLag(VmName vm) {
        return findActiveReplica(vm).flatMap(Replica::clockLag);
    }

    @Override
    public CompletionStage<DataChannel> backUp(BackupJob job) {
        return backupLauncher.start(job);
    }

    @Override
    public List<LockstepStatistics> lockstepStatistics() {
        return pairs.statistics();
    }

    @Override
    public CompletionStage<LockstepForecast> forecastLockstep(LockstepForecast.Request request) {
        return VmWorkQueue.runInBackground(
                "forecast lockstep for " + request.vm(),
                () ->
                        LockstepForecaster.measure(
                                        context.settings().pairs(),
                                        findActiveReplica(request.vm()).orElseThrow(),
                                        syncManager.linkMeter(),
                                        request)
                                .forecast());
    }

    @Override
    public Map<VmName, Duration> remainingSyncTimes() {
        return syncManager.remainingTimes();
    }

    @Override
    public Map<VmName, TransferProgress> transfers() {
        var transfers = new HashMap<>(replicaLauncher.transfers());
        transfers.putAll(syncManager.transfers());
        return transfers;
    }

    @Override
    public List<Concern> concerns(ServerName self) {
        var concerns = new ArrayList<>(verificationRunner.diskMismatchConcerns());
        loadHistory.lowDiskSpaceWarning(self).ifPresent(concerns::add);
        concerns.addAll(pairs.stallConcerns());
        return concerns;
    }

    @Override
    public CompletionStage<DataChannel> verifyDiskCopies(
            ReplicaId replicaId, boolean repair, Optional<ComparisonRequest> request) {
        return context.workQueue()
                .submit(
                        "verify " + replicaId,
                        replicaId.vm(),
                        () -> verificationRunner.start(replicaId, repair, request));
    }

    @Override
    public void enableCopyChecks() {
        try {
            new CopyCounters(context.settings()).enable();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    @Override
    public SiteOperations sites() {
        return new QemuSiteOperations(context, backupLauncher);
    }

    @Override
    public IsolatedGuests isolatedGuests() {
        return context.isolatedGuests();
    }

    @Override
    public BackupStore backups() {
        return context.backups();
    }

    @Override
    public void sampleLoad() {
        try {
            loadHistory.add(new LoadSampler(context.settings(), context.replicas()).read());
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    @Override
    public LoadHistory loadHistory() {
        return loadHistory;
    }

    @Override
    public CompletionStage<List<String>> bridges() {
        return VmWorkQueue.runInBackground("list the bridges", Taps::bridgesForVms);
    }

    @Override
    public boolean hasRunningDiskJob(VmName vm) {
        return backupLauncher.isBusy(vm);
    }

    @Override
    public void probeGuestHealth(
            VmSpec spec, BooleanSupplier isExcused, Consumer<VmInput.GuestCheckSeen> onResult) {
        findActiveReplica(spec.name())
                .ifPresent(replica -> replica.health().probeAsync(spec, isExcused, onResult));
    }
}
