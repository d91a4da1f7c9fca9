package dev.belay.http;

import dev.belay.admin.ClusterReader;
import dev.belay.admin.EntityRequests;
import dev.belay.admin.NodeInfo;
import dev.belay.admin.Readiness;
import dev.belay.admin.ServerQueries;
import dev.belay.cluster.BackupHistory;
import dev.belay.cluster.JournalFeed;
import dev.belay.cluster.Singletons;
import dev.belay.cluster.UnfinishedRenames;
import dev.belay.cluster.lease.DurationHistogram;
import dev.belay.cluster.liveness.NodeReport;
import dev.belay.cluster.version.BuildVersion;
import dev.belay.cluster.version.ClusterFeature;
import dev.belay.cluster.version.ClusterVersion;
import dev.belay.decision.Component;
import dev.belay.decision.CpuIdentity;
import dev.belay.decision.Decision.Accepted;
import dev.belay.decision.Decision.Ignored;
import dev.belay.decision.Decision.Reason;
import dev.belay.decision.Decision.Rejected;
import dev.belay.decision.Evidence;
import dev.belay.decision.FencingProof;
import dev.belay.decision.QemuInfo;
import dev.belay.decision.SharedDiskReport;
import dev.belay.decision.Singleton;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.access.AccessInput;
import dev.belay.decision.access.Accounts;
import dev.belay.decision.access.AuditRecord;
import dev.belay.decision.backup.BackupParameters;
import dev.belay.decision.backup.BackupPlans;
import dev.belay.decision.backup.RestoreTests;
import dev.belay.decision.cluster.ClusterInput;
import dev.belay.decision.cluster.ClusterState;
import dev.belay.decision.cluster.ClusterStateMachine;
import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.cluster.ClusterView.ServerView;
import dev.belay.decision.cluster.ProgressEstimates;
import dev.belay.decision.cluster.TransferProgress;
import dev.belay.decision.drill.Drill;
import dev.belay.decision.drill.plan.DrillPlanInput;
import dev.belay.decision.image.ImageInput;
import dev.belay.decision.link.LinkReport;
import dev.belay.decision.link.LinkSurvey;
import dev.belay.decision.membership.MemberList;
import dev.belay.decision.membership.MembershipEvent;
import dev.belay.decision.membership.MembershipInput;
import dev.belay.decision.membership.MembershipStateMachine;
import dev.belay.decision.server.FailureHistory;
import dev.belay.decision.server.ServerEvent;
import dev.belay.decision.server.ServerEventApplier;
import dev.belay.decision.server.ServerInput;
import dev.belay.decision.server.ServerState;
import dev.belay.decision.server.ServerStateMachine;
import dev.belay.decision.site.StandbyStatus;
import dev.belay.decision.status.Concern;
import dev.belay.decision.status.FailureForecaster;
import dev.belay.decision.status.LogSize;
import dev.belay.decision.vm.lifecycle.VmDecisionContext;
import dev.belay.decision.vm.lifecycle.VmStateMachine;
import dev.belay.decision.vm.state.OutdatedCopies;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmEventHandler;
import dev.belay.decision.vm.state.VmState;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.entity.Reply;
import dev.belay.feature.access.AccessControl;
import dev.belay.feature.access.AccessFeature;
import dev.belay.feature.access.AccountStore;
import dev.belay.feature.access.TokenSessions;
import dev.belay.feature.activity.ActivityFeature;
import dev.belay.feature.activity.ActivityLog;
import dev.belay.feature.adoption.AdoptionFeature;
import dev.belay.feature.alert.AlertFeature;
import dev.belay.feature.alert.DeliveryResult;
import dev.belay.feature.backup.BackupFeature;
import dev.belay.feature.backup.SnapshotRecorder;
import dev.belay.feature.drill.DrillFeature;
import dev.belay.feature.drill.DrillService;
import dev.belay.feature.encryption.EncryptionFeature;
import dev.belay.feature.image.ImageFeature;
import dev.belay.feature.image.ImageTransfer;
import dev.belay.feature.importing.ImportFeature;
import dev.belay.feature.link.LinkFeature;
import dev.belay.feature.membership.MembershipFeature;
import dev.belay.feature.membership.MembershipResource;
import dev.belay.feature.server.ServerFeature;
import dev.belay.feature.shutdown.ShutdownFeature;
import dev.belay.feature.site.SiteFeature;
import dev.belay.feature.status.ClusterObserver;
import dev.belay.feature.status.EventView;
import dev.belay.feature.status.MetricsResource;
import dev.belay.feature.status.StatusFeature;
import dev.belay.feature.upgrade.LowestVersionGuard;
import dev.belay.feature.upgrade.UpgradeFeature;
import dev.belay.feature.upgrade.UpgradeService;
import dev.belay.feature.upgrade.UpgradeStatus;
import dev.belay.feature.vm.VmFeature;
import dev.belay.importer.disk.ImportStagingArea;
import dev.belay.job.ProgressChannel;
import dev.belay.job.ProgressLine;
import dev.belay.model.BackupOptions;
import dev.belay.model.ClusterImage;
import dev.belay.model.Epoch;
import dev.belay.model.ImageNames;
import dev.belay.model.Incarnation;
import dev.belay.model.PairAddress;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.spec.DiskSpec;
import dev.belay.model.spec.VmSpec;
import dev.belay.node.Projections;
import dev.belay.persistence.raft.codec.Query;
import dev.belay.replica.ConsoleLog;
import dev.belay.replica.DiskCopyStatus;
import dev.belay.replica.DiskFile;
import dev.belay.replica.EligibilityReport;
import dev.belay.replica.GuestEndpoint;
import dev.belay.replica.LoadHistory;
import dev.belay.replica.LockstepStatistics;
import dev.belay.server.RemoteStreams;
import dev.belay.server.ServerQueryHandler;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.apache.pekko.http.javadsl.server.Route;
import org.apache.pekko.stream.javadsl.Flow;
import org.apache.pekko.stream.javadsl.Sink;
import org.apache.pekko.stream.javadsl.Source;
import org.apache.pekko.util.ByteString;

/**
 * An in-memory cluster for API tests, with the servers alpha and beta and the witness gamma. It
 * runs the real state machines and simulates the servers' replies. Tests control its behavior
 * through the public fields.
 */
public final class FakeCluster
        implements ClusterReader,
                EntityRequests,
                ServerQueries,
                AccountStore,
                DrillService,
                UpgradeService {
    /**
     * Must be set before the API is created. If empty, the node refuses imports, as a witness does.
     */
    public Optional<ImportStagingArea> importStagingArea = Optional.empty();

    public Optional<ImageTransfer> imageTransfer = Optional.empty();
    public volatile ServerQueryHandler.StorageStatusResponse storageStatus =
            new ServerQueryHandler.StorageStatusResponse(false, Optional.empty());
    public volatile boolean respondsToStorageQueries = true;
    public final LoadHistory loadHistory = new LoadHistory();
    public final TaskRegistry tasks = new TaskRegistry(ALPHA);

    /** Receives the file path of each added image. */
    public volatile Consumer<String> onImageAdded = _ -> {};

    public static final ServerName ALPHA = new ServerName("alpha");
    public static final ServerName BETA = new ServerName("beta");
    static final QemuInfo QEMU =
            new QemuInfo(
                    "11.1.3",
                    "pc-i440fx-11.1",
                    "kvm",
                    CpuIdentity.ofModel("default"),
                    Optional.empty());
    public static final Instant START_TIME = Instant.parse("2026-11-01T12:00:00Z");

    private final Map<String, VmState> vms = new TreeMap<>();
    public volatile boolean storesAuditRecords;

    /** How many of the next eligibility checks get no response. */
    public final AtomicInteger eligibilityTimeouts = new AtomicInteger();

    public final FakeFeed feed = new FakeFeed();
    public final List<VmInput.Request> vmRequests = new CopyOnWriteArrayList<>();

    /** Maps each reachable server to the reasons why it cannot run a VM. */
    public volatile Map<ServerName, List<String>> eligibilityProblems =
            Map.of(ALPHA, List.of(), BETA, List.of());

    /**
     * The disk formats that each server detects. By default, formats are derived from file names.
     */
    public volatile Map<ServerName, Map<String, String>> detectedFormats = Map.of();

    /** All requests for the VM with this name are rejected. */
    public volatile String rejectedVm = "";

    public volatile List<String> eligibilityWarnings = List.of();

    /** An eligibility check with a shorter timeout gets no reply. */
    public volatile Duration eligibilityCheckTime = Duration.ZERO;

    volatile Optional<RuntimeException> vmRequestFailure = Optional.empty();
    public volatile boolean isUnresponsive;

    /** The number of upcoming VM requests that are executed but get no reply. */
    public final AtomicInteger repliesToDrop = new AtomicInteger();

    public volatile int clusterVersion = ClusterVersion.OLDEST;

    /** The newest cluster version of the build that the servers run. */
    public volatile int supportedVersion = ClusterVersion.NEWEST;

    /** Makes every value count as too new for the cluster version. */
    public volatile Optional<String> unsupportedReason = Optional.empty();

    public volatile Optional<Concern> exclusion = Optional.empty();

    public volatile boolean betaRunsOldRelease;
    volatile boolean shouldFailLookups;
    public volatile boolean isPartitioned;
    public volatile Readiness readiness = new Readiness(true, "", ALPHA, Optional.of("alpha"));
    public volatile boolean shouldExecuteActions = true;
    public volatile List<ServerName> alphaUnreachablePeers = List.of();
    public volatile boolean isAlphaReachable = true;
    public volatile boolean isAlphaRemoved;
    public volatile boolean isBetaReachable;
    public volatile String betaStatus = "absent";

    public volatile ProgressEstimates progressEstimates = ProgressEstimates.NONE;
    public volatile Map<VmName, TransferProgress> vmTransfers = Map.of();

    public volatile Optional<String> consoleOutput = Optional.empty();

    public volatile Optional<Duration> clockLag = Optional.empty();

    public volatile Optional<Duration> witnessClockOffset = Optional.empty();
    public volatile Optional<Boolean> witnessApiUnauthenticated = Optional.empty();
    volatile ClusterState clusterState = ClusterState.INITIAL;
    private int staleReadsLeft;
    private Optional<ServerState> staleAlphaState = Optional.empty();
    public volatile ServerState alphaState =
            new ServerState.Live(
                    new ServerState.Server(
                            ALPHA, new Incarnation(1), "boot", 1024, Optional.empty()),
                    Map.of(
                            new VmName("web"),
                            new ServerState.Reservation(new dev.belay.model.Epoch(1), 128)),
                    FailureHistory.NONE,
                    Optional.empty(),
                    Optional.empty(),
                    Optional.of(QEMU),
                    List.of());
    private QemuInfo betaQemu = QEMU;
    private Instant now = START_TIME;
    public final BackupHistory backupHistory = new BackupHistory();
    private final UnfinishedRenames renames = new UnfinishedRenames();
    private final Singletons singletons = new Singletons();

    /** Initializes dynamic membership, with alpha as the first member. */
    public void enableDynamicMembership() {
        var founder = new MemberList.Member(ALPHA, false, "10.0.0.11", "alpha");
        singletons.apply(new MembershipEvent.ClusterFounded(START_TIME, founder));
    }

    @Override
    public synchronized <I, S> CompletionStage<Reply<S>> request(
            Singleton<I, ?, S> singleton, I input, Optional<AuditRecord> audit) {
        if (input instanceof MembershipInput && !state(Singletons.MEMBERS).isFounded()) {
            return CompletableFuture.completedFuture(
                    new Reply.Refused<>(
                            Reason.UNSUPPORTED, MembershipStateMachine.STATIC_MEMBERSHIP_MESSAGE));
        }
        if (input instanceof ImageInput) {
            audit.ifPresent(auditRecords::add);
        }
        if (input instanceof ImageInput.RemoveImage) {
            beforeImageRemoval.run();
        }
        boolean isAccessRequest = input instanceof AccessInput;
        var time =
                isAccessRequest
                        ? Instant.now()
                        : input instanceof DrillPlanInput ? drillRequestTime : START_TIME;
        var decision = singleton.rules().decide(singletons.state(singleton), time, input);
        if (decision instanceof Rejected<?, ?>(var reason, var message)) {
            return CompletableFuture.completedFuture(new Reply.Refused<>(reason, message));
        }
        if (decision instanceof Accepted<?, ?>(var events, _)) {
            events.forEach(singletons::apply);
            events.forEach(event ->
                    backupHistory.apply(
                            new JournalFeed.Entry(0, singleton.persistenceId(), 0, event)));
            if (isAccessRequest || storesAuditRecords) {
                Stream.concat(audit.stream(), events.stream())
                        .forEach(event -> feed.append(singleton.persistenceId(), event));
            }
        }
        return CompletableFuture.completedFuture(new Reply.Done<>(singletons.state(singleton)));
    }

    @Override
    @SuppressWarnings("unchecked")
    public <S> S state(Singleton<?, ?, S> singleton) {
        var stalePlans = backupPlansOverride.filter(_ -> singleton.equals(Singletons.BACKUP_PLANS));
        return stalePlans.isPresent() ? (S) stalePlans.get() : singletons.state(singleton);
    }

    /** The audit records of VM and image requests. Other requests are not recorded here. */
    public final List<AuditRecord> auditRecords = new CopyOnWriteArrayList<>();

    @Override
    public CompletionStage<Reply<Accounts>> request(AccessInput request, AuditRecord audit) {
        return request(Singletons.ACCOUNTS, request, Optional.of(audit));
    }

    @Override
    public Accounts accounts() {
        return accountsOverride.orElse(state(Singletons.ACCOUNTS));
    }

    /** Set this before the API is created. */
    public TokenSessions tokenSessions =
            new TokenSessions(this, this, InstantSource.system(), Optional.empty());

    @Override
    public TokenSessions tokenSessions() {
        return tokenSessions;
    }

    public volatile boolean accountsLoaded = true;

    public volatile boolean isCatchingUp;

    @Override
    public boolean isCatchingUp() {
        return isCatchingUp;
    }

    public volatile Optional<Accounts> accountsOverride = Optional.empty();

    @Override
    public boolean isLoaded() {
        return accountsLoaded;
    }

    public volatile Instant drillRequestTime = START_TIME;

    /** Simulates a concurrent change just before an image removal is committed. */
    public volatile Runnable beforeImageRemoval = () -> {};

    /**
     * For each responding server, maps each image reference to a problem description, or to "" if
     * the image is complete.
     */
    public volatile Map<ServerName, Map<String, String>> imageProblemsByServer =
            Map.of(ALPHA, Map.of(), BETA, Map.of());

    /**
     * Adds an image without reading the file. Rejects ".txt" files, and treats a name that contains
     * "iso" as an ISO.
     */
    private CompletionStage<Reply<Source<ProgressLine, ?>>> addImage(
            String name, String file, AuditRecord audit) {
        onImageAdded.accept(file);
        if (file.endsWith(".txt")) {
            return CompletableFuture.completedFuture(
                    Reply.conflict("The file %s is not an image".formatted(file)));
        }
        var image = new ClusterImage(name, "5".repeat(64), name.contains("iso"), 1000, 64);
        request(Singletons.IMAGES, new ImageInput.AddImage(image), Optional.of(audit));
        imageProblemsByServer = Map.of(ALPHA, Map.of(image.reference(), ""), BETA, Map.of());
        var done = ProgressLine.succeeded(Map.of("server", "alpha", "name", name));
        return CompletableFuture.completedFuture(new Reply.Done<>(Source.single(done)));
    }

    @Override
    public synchronized CompletionStage<Reply<VmState>> request(
            VmName vm, VmInput.Request request, AuditRecord audit) {
        vmRequests.add(request);
        auditRecords.add(audit);
        if (isUnresponsive) {
            return new CompletableFuture<>();
        }
        if (vmRequestFailure.isPresent()) {
            return CompletableFuture.failedFuture(vmRequestFailure.get());
        }
        if (vm.value().equals(rejectedVm)) {
            return CompletableFuture.completedFuture(Reply.conflict("The request was rejected"));
        }
        if (storesAuditRecords
                && VmStateMachine.decide(
                                state(vm),
                                new VmDecisionContext(now, "gamma", view())
                                        .pluggingDevices(
                                                ClusterFeature.HOTPLUG.isAvailableAt(
                                                        clusterVersion)),
                                request)
                        instanceof Accepted<?, ?>(var events, _)
                && !events.isEmpty()) {
            feed.append("vm|" + vm, audit);
        }
        var reply = deliver(vm, request);
        return repliesToDrop.getAndUpdate(remaining -> Math.max(0, remaining - 1)) > 0
                ? new CompletableFuture<>()
                : CompletableFuture.completedFuture(reply);
    }

    public void quarantineAlpha() {
        alphaState =
                ((ServerState.Live) alphaState)
                        .withFailures(new FailureHistory(3, List.of(1L, 2L, 3L), true));
    }

    /** Marks alpha's uplink as failed and the health of its memory as unknown. */
    public void failAlphaUplink() {
        alphaState =
                ServerEventApplier.apply(
                        alphaState,
                        new ServerEvent.ComponentsChanged(
                                START_TIME,
                                List.of(
                                        new Component(
                                                Component.Kind.UPLINK,
                                                "br0",
                                                Component.Health.FAILED,
                                                "eth0 has no carrier"),
                                        new Component(
                                                Component.Kind.MEMORY,
                                                "",
                                                Component.Health.UNKNOWN,
                                                "no EDAC"))));
    }

    /** Prevents live migration from alpha to beta. */
    public void downgradeBetaQemu() {
        betaQemu =
                new QemuInfo(
                        "11.1.2",
                        "pc-i440fx-11.1",
                        "kvm",
                        CpuIdentity.ofModel("default"),
                        Optional.empty());
    }

    public void clearAlphaReservations() {
        var live = (ServerState.Live) alphaState;
        alphaState =
                new ServerState.Live(
                        live.server(), Map.of(), live.failures(), live.fencingSuspension());
    }

    /**
     * Simulates a lagging node: the next {@code count} calls of {@link #nodes()} report the state
     * that alpha has now. After the last of these calls, each VM gets a tick so that it reacts to
     * any changes.
     */
    public synchronized void serveStaleReads(int count) {
        staleReadsLeft = count;
        staleAlphaState = Optional.of(alphaState);
    }

    /** Advances the clock and passes the input to the VM's state machine. */
    public synchronized Reply<VmState> deliver(VmName vm, VmInput input) {
        now = now.plusMillis(100);
        var decision =
                VmStateMachine.decide(
                        state(vm),
                        new VmDecisionContext(now, "gamma", view())
                                .pluggingDevices(
                                        ClusterFeature.HOTPLUG.isAvailableAt(clusterVersion)),
                        input);
        return switch (decision) {
            case Ignored<?, ?> _ -> new Reply.Done<>(state(vm));
            case Rejected(var reason, var message) -> new Reply.Refused<>(reason, message);
            case Accepted(var events, var actions) -> {
                for (var event : events) {
                    var previousState = state(vm);
                    vms.put(vm.value(), VmEventHandler.apply(previousState, event));
                    backupHistory.apply(new JournalFeed.Entry(0, "vm|" + vm, 0, event));
                    backupHistory.applyVmTransition(previousState, event, state(vm));
                    renames.apply(vm, event);
                    renames.applyCompletion(event);
                    feed.append("vm|" + vm, event);
                }
                if (shouldExecuteActions) {
                    actions.forEach(action -> execute(vm, action));
                }
                yield new Reply.Done<>(state(vm));
            }
        };
    }

    private void execute(VmName vm, VmAction action) {
        switch (action) {
            case VmAction.Reserve(var server, var epoch, _) ->
                    deliver(vm, new VmInput.Reserved(server, new Incarnation(1), epoch));
            case VmAction.StartReplica(var replicaId, _, _) ->
                    deliver(
                            vm,
                            new VmInput.ReplicaStarted(
                                    replicaId,
                                    "",
                                    List.of(new VmInput.Timing("QEMU started", 42))));
            case VmAction.StopReplica(var replicaId, _) ->
                    deliver(
                            vm,
                            new VmInput.ReplicaGone(
                                    replicaId, VmInput.Cause.STOPPED, "stop requested"));
            case VmAction.PrepareSecondary(var secondary, _, _, _, _) ->
                    deliver(
                            vm,
                            new VmInput.SecondaryReady(
                                    secondary,
                                    new PairAddress(
                                            "192.0.2.1",
                                            1,
                                            2,
                                            new PairAddress.RelayPorts(List.of(), 3))));
            case VmAction.StartSync(var primary, var secondary, _) ->
                    deliver(vm, new VmInput.SyncCompleted(primary, secondary, List.of()));
            case VmAction.AwaitSync(var secondary, var primary) ->
                    deliver(vm, new VmInput.SyncConfirmed(primary, secondary));
            case VmAction.ForceCheckpoint(var primary, var secondary, var userRequested) ->
                    deliver(vm, new VmInput.SwitchoverReady(primary, secondary, userRequested));
            case VmAction.HoldCheckpoints(var replicaId) ->
                    deliver(vm, new VmInput.CheckpointsHeld(replicaId));
            case VmAction.GoSolo(var winner, var loser) ->
                    deliver(vm, new VmInput.SoloStarted(winner, loser, List.of()));
            case VmAction.BorrowDisks _,
                    VmAction.ConversionCommand _,
                    VmAction.SetIsos _,
                    VmAction.ReconnectNics _,
                    VmAction.GrowDisks _,
                    VmAction.PlugDevices _,
                    VmAction.CheckDiskJob _,
                    VmAction.Release _,
                    VmAction.CheckIncarnation _,
                    VmAction.CheckRunning _,
                    VmAction.CheckRunningAsOnlyCopy _,
                    VmAction.CheckGuestHealth _,
                    VmAction.CheckRunningInLockstep _,
                    VmAction.ScheduleDeadlineExtensionExpiry _,
                    VmAction.ScheduleBackOffEnd _,
                    VmAction.SchedulePriorityTimeout _,
                    VmAction.ScheduleSyncTimeout _,
                    VmAction.ScheduleHandOver _,
                    VmAction.ScheduleFailureCountReset _ -> {}
        }
    }

    public void failOverFromAlpha(VmName vm) {
        var incarnation = new Incarnation(1);
        var evidence = new Evidence(START_TIME, "beta", "no heartbeat from alpha");
        deliver(vm, new VmInput.ServerLost(ALPHA, incarnation, List.of(evidence)));
        deliver(
                vm,
                new VmInput.FenceProved(
                        ALPHA,
                        incarnation,
                        new FencingProof(FencingProof.Kind.LEASE, "", START_TIME)));
    }

    synchronized VmState state(VmName vm) {
        return vms.getOrDefault(vm.value(), VmEventHandler.INITIAL_STATE);
    }

    /**
     * The content of every stream that this fake opens, such as a guest's console, its screen or a
     * backup's progress. If empty, opening a stream fails.
     */
    public volatile Optional<String> streamOutput = Optional.empty();

    public final List<String> guestInput = new CopyOnWriteArrayList<>();

    private CompletionStage<Reply<RemoteStreams>> openGuestEndpoint(GuestEndpoint endpoint) {
        return CompletableFuture.completedFuture(
                streamOutput
                        .<Reply<RemoteStreams>>map(output ->
                                new Reply.Done<>(
                                        new RemoteStreams(
                                                Source.single(ByteString.fromString(output))
                                                        .concat(
                                                                endpoint == GuestEndpoint.SCREENSHOT
                                                                        ? Source.empty()
                                                                        : Source.never()),
                                                Flow.of(ByteString.class)
                                                        .to(
                                                                Sink.foreach(bytes ->
                                                                        guestInput.add(
                                                                                bytes
                                                                                        .utf8String()))))))
                        .orElseGet(
                                () -> Reply.conflict("The VM has no " + endpoint.displayName())));
    }

    /** The disk files on alpha. Beta does not respond to disk listings. */
    public final List<DiskFile> diskFiles = new CopyOnWriteArrayList<>();

    public volatile List<DeliveryResult> testAlertResults = List.of();

    private volatile String alphaStatus = "up";
    private volatile Optional<Drill> drill = Optional.empty();

    /**
     * Starts a drill (a failover test) that fences alpha immediately. Alpha is up again on the
     * second call of {@link #lastDrill}.
     */
    @Override
    public synchronized CompletionStage<Reply<Drill>> beginDrill(
            ServerName server, boolean allowPowerOff) {
        var snapshot = ClusterObserver.observe(this);
        var node =
                snapshot.nodes().stream()
                        .filter(candidate -> candidate.name().equals(server))
                        .findFirst()
                        .orElseThrow();
        var forecast = FailureForecaster.forecast(node, snapshot, START_TIME);
        var refusal = Drill.refusalReason(node, snapshot, forecast);
        if (refusal.isPresent()) {
            return CompletableFuture.completedFuture(Reply.conflict(refusal.get()));
        }
        var newDrill = Drill.start(forecast, snapshot.vms(), START_TIME);
        drill = Optional.of(newDrill);
        alphaStatus = "fenced";
        List.copyOf(vms.keySet()).forEach(vm -> failOverFromAlpha(new VmName(vm)));
        return CompletableFuture.completedFuture(new Reply.Done<>(newDrill));
    }

    @Override
    public synchronized Optional<Drill> lastDrill(ServerName server) {
        boolean wasIsolationDetected = drill.filter(Drill::wasIsolationDetected).isPresent();
        if (wasIsolationDetected) {
            alphaStatus = "up";
        }
        var snapshot = ClusterObserver.observe(this);
        drill =
                drill.map(
                        currentDrill -> currentDrill.update(snapshot, wasIsolationDetected, false));
        return drill;
    }

    public volatile Optional<BackupParameters> lastBackupParameters = Optional.empty();

    /** Simulates the stale reads of a lagging node. */
    public volatile Optional<BackupPlans> backupPlansOverride = Optional.empty();

    /**
     * Records the parameters, and replays {@link #streamOutput} as the progress stream. The
     * screenshot endpoint is used because its stream is finite.
     */
    public CompletionStage<Reply<Source<ProgressLine, ?>>> backUp(
            VmState.Present vm, BackupParameters parameters, BackupOptions options) {
        lastBackupParameters = Optional.of(parameters);
        return openGuestEndpoint(GuestEndpoint.SCREENSHOT)
                .thenApply(opened -> opened.map(ProgressChannel::decode));
    }

    private static Map<String, String> formatsFromFileNames(VmSpec spec) {
        var formatsByDisk = new HashMap<String, String>();
        for (var disk : spec.disks()) {
            disk.path()
                    .ifPresent(path ->
                            formatsByDisk.put(
                                    disk.name(), ImageNames.inferFormat(path).orElse("raw")));
        }
        return formatsByDisk;
    }

    @Override
    public synchronized CompletionStage<VmLookup> lookUp(VmName vm) {
        if (shouldFailLookups) {
            throw new IllegalStateException("secret internal details");
        }
        return isUnresponsive
                ? new CompletableFuture<>()
                : CompletableFuture.completedFuture(new VmLookup(state(vm), !isPartitioned));
    }

    @Override
    public synchronized List<Present> vms() {
        return vms.values().stream()
                .flatMap(state ->
                        state instanceof Present present
                                ? java.util.stream.Stream.of(present)
                                : java.util.stream.Stream.empty())
                .toList();
    }

    @Override
    public synchronized CompletionStage<Reply<NodeInfo>> request(
            ServerName server, ServerInput.Request request, AuditRecord audit) {
        if (isUnresponsive) {
            return new CompletableFuture<>();
        }
        var previousState = server.equals(ALPHA) ? alphaState : ServerEventApplier.INITIAL_STATE;
        return CompletableFuture.completedFuture(
                switch (ServerStateMachine.decide(server, previousState, now, request)) {
                    case Ignored<?, ?> _ -> new Reply.Done<>(node(server));
                    case Rejected(var reason, var message) -> new Reply.Refused<>(reason, message);
                    case Accepted(var events, _) -> {
                        for (var event : events) {
                            alphaState = ServerEventApplier.apply(alphaState, event);
                        }
                        yield new Reply.Done<>(node(server));
                    }
                });
    }

    @Override
    public synchronized CompletionStage<Reply<ClusterState>> request(
            ClusterInput.Request request, AuditRecord audit) {
        if (isUnresponsive) {
            return new CompletableFuture<>();
        }
        return CompletableFuture.completedFuture(
                switch (ClusterStateMachine.decide(clusterState, now, request)) {
                    case Ignored<?, ?> _ -> new Reply.Done<>(clusterState);
                    case Rejected(var reason, var message) -> new Reply.Refused<>(reason, message);
                    case Accepted(var events, _) -> {
                        for (var event : events) {
                            clusterState = ClusterStateMachine.apply(clusterState, event);
                            feed.append("cluster|cluster", event);
                        }
                        yield new Reply.Done<>(clusterState);
                    }
                });
    }

    /**
     * Readmits a node that has lost its data. A reachable node is refused, because this fake
     * assumes that such a node still has its data.
     */
    private CompletionStage<Reply<NodeInfo>> readmit(ServerName name) {
        var node = node(name);
        return CompletableFuture.completedFuture(
                node.reachable()
                        ? new Reply.Refused<>(
                                dev.belay.decision.Decision.Reason.CONFLICT,
                                name + " has not lost its data")
                        : new Reply.Done<>(node));
    }

    private static LockstepStatistics lockstepStatistics(VmName vm) {
        return new LockstepStatistics(
                vm,
                120,
                7,
                2400,
                Optional.of(48_000_000L),
                2.5,
                20,
                45,
                Optional.empty(),
                400,
                100);
    }

    private Optional<DurationHistogram.Snapshot> leaseRenewals() {
        var histogram = new DurationHistogram();
        histogram.add(Duration.ofMillis(4));
        histogram.add(Duration.ofMillis(7));
        return Optional.of(histogram.snapshot());
    }

    @Override
    public UpgradeStatus upgradeStatus() {
        boolean isNewest = clusterVersion == ClusterVersion.NEWEST;
        return new UpgradeStatus(
                clusterVersion,
                isNewest ? Optional.empty() : Optional.of(clusterVersion + 1),
                isNewest || betaRunsOldRelease ? Optional.empty() : Optional.of(START_TIME),
                Duration.ofMinutes(10),
                List.of(
                        new UpgradeStatus.Node(
                                ALPHA, Optional.of(new BuildVersion("0.5", supportedVersion))),
                        new UpgradeStatus.Node(
                                BETA,
                                Optional.of(
                                        BuildVersion.parse(
                                                betaRunsOldRelease
                                                        ? "0.0.0"
                                                        : supportedVersion + "-0_5"))),
                        new UpgradeStatus.Node(new ServerName("witness"), Optional.empty())));
    }

    @Override
    public CompletionStage<Reply<UpgradeStatus>> finishUpgrade(Set<ServerName> confirmedOff) {
        if (exclusion.isPresent() && confirmedOff.isEmpty()) {
            return CompletableFuture.completedFuture(Reply.conflict("a node is in the way"));
        }
        if (betaRunsOldRelease) {
            return CompletableFuture.completedFuture(Reply.conflict("beta runs an older version"));
        }
        clusterVersion = ClusterVersion.NEWEST;
        return CompletableFuture.completedFuture(new Reply.Done<>(upgradeStatus()));
    }

    @Override
    public ClusterState cluster() {
        return clusterState;
    }

    private NodeInfo node(ServerName name) {
        return nodes(alphaState).stream()
                .filter(node -> node.name().equals(name))
                .findFirst()
                .orElseThrow();
    }

    @Override
    public synchronized List<NodeInfo> nodes() {
        if (staleReadsLeft == 0) {
            return nodes(alphaState).stream()
                    .filter(node -> !(isAlphaRemoved && node.name().equals(ALPHA)))
                    .toList();
        }
        var staleNodes = nodes(staleAlphaState.orElse(alphaState));
        staleReadsLeft--;
        if (staleReadsLeft == 0) {
            List.copyOf(vms.keySet()).forEach(vm -> deliver(new VmName(vm), new VmInput.Tick()));
        }
        return staleNodes;
    }

    @Override
    public synchronized List<NodeInfo> awaitedFormerServers() {
        return isAlphaRemoved ? List.of(node(ALPHA)) : List.of();
    }

    private List<NodeInfo> nodes(ServerState stateOfAlpha) {
        return List.of(
                new NodeInfo(
                        new ServerName("gamma"),
                        "witness",
                        "127.0.0.1:7352",
                        "http://127.0.0.1:7352",
                        true,
                        true,
                        "up",
                        Optional.empty(),
                        List.of(),
                        witnessClockOffset,
                        witnessApiUnauthenticated,
                        List.of(),
                        Optional.empty()),
                new NodeInfo(
                        ALPHA,
                        "server",
                        "127.0.0.1:7350",
                        "http://127.0.0.1:7350",
                        true,
                        isAlphaReachable,
                        alphaStatus,
                        Optional.of(stateOfAlpha),
                        List.of(new VmName("web")),
                        Optional.empty(),
                        Optional.of(false),
                        alphaUnreachablePeers,
                        Optional.empty()),
                new NodeInfo(
                        BETA,
                        "server",
                        "127.0.0.1:7351",
                        "http://127.0.0.1:7351",
                        true,
                        isBetaReachable,
                        betaStatus,
                        Optional.empty(),
                        List.of(),
                        Optional.empty(),
                        Optional.empty(),
                        List.of(),
                        Optional.empty()));
    }

    @Override
    public ClusterView view() {
        var incarnation = new Incarnation(1);
        boolean isAlphaUp = alphaStatus.equals("up");
        return new ClusterView(
                List.of(
                        new ServerView(
                                ALPHA,
                                incarnation,
                                isAlphaUp,
                                isAlphaUp,
                                false,
                                false,
                                false,
                                alphaState instanceof ServerState.Live live ? live.freeMiB() : 0,
                                1024,
                                alphaState instanceof ServerState.Registered registered
                                        ? registered.maintenance()
                                        : Optional.empty(),
                                Optional.of(QEMU)),
                        new ServerView(
                                BETA,
                                incarnation,
                                true,
                                true,
                                false,
                                false,
                                false,
                                512,
                                512,
                                Optional.empty(),
                                Optional.of(betaQemu))),
                clusterState.disarmPeriod(),
                List.of());
    }

    @Override
    public boolean isCaughtUp() {
        return !isPartitioned;
    }

    @Override
    public long changeCount() {
        return feed.newestOffset();
    }

    @Override
    public Readiness readiness() {
        return readiness;
    }

    public volatile Optional<LogSize> logSize = Optional.empty();

    public static final class FakeFeed implements JournalFeed {
        private static final int ARCHIVE_FILE_EVENTS = 2;

        private final List<Entry> entries = new ArrayList<>();
        public final List<Runnable> listeners = new CopyOnWriteArrayList<>();

        public void append(String persistenceId, Object event) {
            synchronized (this) {
                entries.add(
                        new Entry(entries.size() + 1, persistenceId, entries.size() + 1, event));
            }
            listeners.forEach(Runnable::run);
        }

        @Override
        public synchronized CompletionStage<List<Entry>> read(long from, int max) {
            if (from <= trimmedTo) {
                return CompletableFuture.failedFuture(new TrimmedException(trimmedTo));
            }
            return CompletableFuture.completedFuture(
                    List.copyOf(
                            entries.stream().filter(e -> e.offset() >= from).limit(max).toList()));
        }

        /** The events above {@code expiredTo} and up to {@code trimmedTo} are in the archive. */
        public volatile long trimmedTo;

        public volatile long expiredTo;

        @Override
        public synchronized Optional<Checkpoint> loadCheckpoint(String projection, long minOffset) {
            var state = Objects.requireNonNull(Projections.ALL.get(projection)).get();
            entries.stream().limit(trimmedTo).forEach(state::apply);
            return Optional.of(new Checkpoint(trimmedTo, state.save()));
        }

        @Override
        public synchronized ArchivePage readArchive(long from, Optional<Instant> since, long end) {
            long first = Math.max(from, expiredTo + 1);
            return new ArchivePage(
                    from,
                    first,
                    entries.stream()
                            .limit(end)
                            .skip(first - 1)
                            .limit(ARCHIVE_FILE_EVENTS)
                            .map(EventView::toLine)
                            .toList());
        }

        @Override
        public synchronized long newestOffset() {
            return entries.size();
        }

        @Override
        public Runnable addAppendListener(Runnable listener) {
            listeners.add(listener);
            return () -> listeners.remove(listener);
        }
    }

    public final Map<ServerName, NodeReport> nodeReports = new ConcurrentHashMap<>();

    @Override
    public Optional<NodeReport> latestReportOf(ServerName node) {
        return Optional.ofNullable(nodeReports.get(node));
    }

    @Override
    public synchronized Map<VmName, VmState> statesByName() {
        var states = new HashMap<VmName, VmState>();
        vms.forEach((name, state) -> states.put(new VmName(name), state));
        return states;
    }

    @Override
    public Map<VmName, VmEvent.VmRenamed> unfinishedRenames() {
        return renames.byOldName();
    }

    @Override
    public List<DiskSpec> replacedDisks(VmName vm) {
        return backupHistory.replacedDisks(vm);
    }

    @Override
    public Optional<Vm> vmBeforeRevert(VmName vm) {
        return backupHistory.vmBeforeRevert(vm);
    }

    @Override
    public OutdatedCopies outdatedCopies(VmName vm) {
        return OutdatedCopies.NONE;
    }

    @Override
    public List<Concern> localNotices() {
        return List.of();
    }

    @Override
    public Optional<String> unsupportedReason(Object value) {
        return unsupportedReason;
    }

    @Override
    public Optional<Concern> exclusion() {
        return exclusion;
    }

    @Override
    public boolean supports(ClusterFeature feature) {
        return feature.isAvailableAt(clusterVersion);
    }

    public ApiContext context(ApiLimits limits, Endpoint endpoint) {
        return new ApiContext(this, this, this, limits, endpoint, tasks);
    }

    public MembershipResource membershipResource() {
        return new MembershipResource(
                context(
                        ApiLimits.DEFAULT,
                        new Endpoint(
                                "127.0.0.1",
                                0,
                                new SharedTokenAuth(Optional.empty()),
                                Optional.empty())),
                membershipContext());
    }

    private MembershipResource.MembershipContext membershipContext() {
        return new MembershipResource.MembershipContext(
                true,
                node -> node.equals(ALPHA) ? Optional.of("alpha may run VMs") : Optional.empty(),
                Optional.empty());
    }

    /** Returns the real routes of all features, backed by this cluster. */
    public Route api(ApiLimits limits, Endpoint endpoint) {
        var api = context(limits, endpoint);
        var localMetrics =
                new MetricsResource.LocalMetrics(
                        () -> List.of(lockstepStatistics(new VmName("web"))),
                        this::leaseRenewals,
                        () -> DurationHistogram.Snapshot.EMPTY,
                        () -> logSize,
                        loadHistory::latestSamples,
                        _ -> RestoreTests.NONE,
                        own -> StandbyStatus.unknown(own.id(), ""));
        var resources =
                Stream.of(
                        VmFeature.resources(api),
                        ServerFeature.resources(api, this::readmit),
                        StatusFeature.resources(api, feed, localMetrics),
                        ActivityFeature.resources(api, new ActivityLog(feed)),
                        AccessFeature.resources(api, this),
                        BackupFeature.resources(
                                api,
                                this::backUp,
                                backupHistory,
                                new SnapshotRecorder(this, this, backupHistory.owners(), ALPHA)),
                        DrillFeature.resources(api, this),
                        EncryptionFeature.resources(api),
                        SiteFeature.resources(api, 7362, Duration.ofMinutes(2)),
                        ShutdownFeature.resources(api, _ -> {}),
                        LinkFeature.resources(api, this::surveyLinks),
                        UpgradeFeature.resources(api, this, () -> Optional.of("a")),
                        ImageFeature.resources(api, this::addImage, imageTransfer),
                        ImportFeature.resources(api, importStagingArea),
                        AdoptionFeature.resources(api, importStagingArea),
                        MembershipFeature.resources(api, membershipContext()),
                        AlertFeature.resources(api, () -> testAlertResults));
        return HttpApi.create(
                resources.flatMap(List::stream).toList(),
                new LowestVersionGuard(new AccessControl(api, this), this::exclusion));
    }

    @Override
    public List<ServerName> reachableServers() {
        return List.copyOf(eligibilityProblems.keySet());
    }

    /**
     * Replies directly. No actor is involved, so the query gets a null reply address. Unsupported
     * queries time out.
     */
    @Override
    @SuppressWarnings({"unchecked", "NullAway"})
    public <A> CompletionStage<A> ask(ServerName server, Query<A> query, Duration timeout) {
        boolean isAlpha = server.equals(ALPHA);
        Object reply =
                switch (query.apply(null)) {
                    case ServerQueryHandler.CheckEligibility(var spec, _)
                            when timeout.compareTo(eligibilityCheckTime) >= 0
                                    && eligibilityTimeouts.getAndUpdate(
                                                    count -> Math.max(0, count - 1))
                                            == 0 ->
                            new EligibilityReport(
                                    eligibilityProblems.get(server),
                                    eligibilityWarnings,
                                    detectedFormats.getOrDefault(
                                            server, formatsFromFileNames(spec)));
                    case ServerQueryHandler.InspectSharedDisks _ ->
                            new ServerQueryHandler.SharedDisksInspected(
                                    new SharedDiskReport(
                                            List.of(), List.of(), List.of(), Duration.ZERO, true));
                    case ServerQueryHandler.CheckBackupTarget(var directory, _) ->
                            new ServerQueryHandler.BackupTargetChecked(
                                    Optional.of(directory + " does not exist")
                                            .filter(_ -> directory.contains("missing")));
                    case ServerQueryHandler.InspectDiskCopy _ ->
                            new ServerQueryHandler.DiskCopyInspected(DiskCopyStatus.MISSING);
                    case ServerQueryHandler.ListDisks _ when isAlpha ->
                            new ServerQueryHandler.DisksListed(List.copyOf(diskFiles));
                    case ServerQueryHandler.RemoveDisk(var file, _) ->
                            new ServerQueryHandler.RemovalResult(
                                    diskFiles.remove(file)
                                            ? Optional.empty()
                                            : Optional.of("the disk is in use"));
                    case ServerQueryHandler.GetLockstepStatistics(var vm, _) ->
                            new ServerQueryHandler.LockstepStatisticsResponse(
                                    Optional.of(lockstepStatistics(vm)));
                    case ServerQueryHandler.GetLoad(var vm, var wholeDay, _) when isAlpha ->
                            new ServerQueryHandler.LoadResponse(loadHistory.samples(vm, wholeDay));
                    case ServerQueryHandler.GetStorageStatus _ when respondsToStorageQueries ->
                            storageStatus;
                    case ServerQueryHandler.GetClockLag _ ->
                            new ServerQueryHandler.ClockLagResponse(clockLag);
                    case ServerQueryHandler.ListTransfers _ ->
                            new ServerQueryHandler.TransfersListed(vmTransfers);
                    case ServerQueryHandler.GetProgressEstimates _ ->
                            new ServerQueryHandler.ProgressEstimatesResponse(progressEstimates);
                    case ServerQueryHandler.ReadConsole _ when isAlpha ->
                            new ServerQueryHandler.ConsoleRead(
                                    consoleOutput.map(text -> new ConsoleLog(new Epoch(1), text)));
                    case ServerQueryHandler.ListImages _
                            when imageProblemsByServer.containsKey(server) ->
                            new ServerQueryHandler.ImagesListed(imageProblemsByServer.get(server));
                    default -> null;
                };
        return reply == null
                ? CompletableFuture.failedFuture(new TimeoutException())
                : CompletableFuture.completedFuture((A) reply);
    }

    @Override
    @SuppressWarnings("NullAway")
    public CompletionStage<Reply<RemoteStreams>> openStream(
            ServerName server, Query<ServerQueryHandler.ChannelOpened> query) {
        return openGuestEndpoint(
                ((ServerQueryHandler.OpenGuestEndpoint) query.apply(null)).endpoint());
    }

    /** Each node has an address in 10.0.0.0/24, which is the main link, and one in 10.1.0.0/24. */
    private LinkSurvey surveyLinks() {
        var names = nodes().stream().map(NodeInfo::name).toList();
        var reports = new ArrayList<LinkReport>();
        for (var name : names) {
            int host = reports.size() + 1;
            reports.add(
                    new LinkReport(
                            name.value(),
                            "10.0.0." + host,
                            List.of(
                                    new LinkReport.NicAddress("eth0", "10.0.0." + host, 24, 1500),
                                    new LinkReport.NicAddress("eth1", "10.1.0." + host, 24, 1500)),
                            List.of(),
                            ""));
        }
        return new LinkSurvey(state(Singletons.LINKS), names, reports);
    }
}
