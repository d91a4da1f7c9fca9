package dev.belay.http;

import dev.belay.admin.ClusterReader;
import dev.belay.admin.EntityRequests;
import dev.belay.admin.NodeInfo;
import dev.belay.admin.Readiness;
import dev.belay.admin.ServerQueries;
import dev.belay.cluster.BackupHistory;
import dev.belay.cluster.Build;
import dev.belay.cluster.ClusterVersion;
import dev.belay.cluster.DurationTally;
import dev.belay.cluster.JournalFeed;
import dev.belay.cluster.NodeReport;
import dev.belay.cluster.Singletons;
import dev.belay.decision.Component;
import dev.belay.decision.Decision.Accepted;
import dev.belay.decision.Decision.Ignored;
import dev.belay.decision.Decision.Reason;
import dev.belay.decision.Decision.Rejected;
import dev.belay.decision.Evidence;
import dev.belay.decision.Proof;
import dev.belay.decision.Qemu;
import dev.belay.decision.Singleton;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.access.AccessInput;
import dev.belay.decision.access.Accounts;
import dev.belay.decision.access.Asked;
import dev.belay.decision.backup.BackupOrder;
import dev.belay.decision.backup.BackupPlans;
import dev.belay.decision.cluster.ClusterInput;
import dev.belay.decision.cluster.ClusterLife;
import dev.belay.decision.cluster.ClusterState;
import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.cluster.ClusterView.ServerView;
import dev.belay.decision.cluster.Outlook;
import dev.belay.decision.cluster.Transfer;
import dev.belay.decision.drill.Drill;
import dev.belay.decision.drill.plan.DrillPlanInput;
import dev.belay.decision.image.ImageInput;
import dev.belay.decision.membership.MemberList;
import dev.belay.decision.membership.MembershipEvent;
import dev.belay.decision.membership.MembershipInput;
import dev.belay.decision.membership.MembershipLife;
import dev.belay.decision.server.Losses;
import dev.belay.decision.server.ServerEvent;
import dev.belay.decision.server.ServerHistory;
import dev.belay.decision.server.ServerInput;
import dev.belay.decision.server.ServerLife;
import dev.belay.decision.server.ServerState;
import dev.belay.decision.status.Concern;
import dev.belay.decision.status.WhatIf;
import dev.belay.decision.vm.life.Context;
import dev.belay.decision.vm.life.VmLife;
import dev.belay.decision.vm.state.VmHistory;
import dev.belay.decision.vm.state.VmState;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.entity.Reply;
import dev.belay.feature.access.AccessControl;
import dev.belay.feature.access.AccessFeature;
import dev.belay.feature.access.AccountStore;
import dev.belay.feature.access.TokenSessions;
import dev.belay.feature.adoption.AdoptionFeature;
import dev.belay.feature.alert.AlertFeature;
import dev.belay.feature.alert.Delivery;
import dev.belay.feature.backup.BackupFeature;
import dev.belay.feature.backup.SnapshotRecorder;
import dev.belay.feature.drill.DrillFeature;
import dev.belay.feature.drill.Drills;
import dev.belay.feature.encryption.EncryptionFeature;
import dev.belay.feature.image.ImageFeature;
import dev.belay.feature.image.ImageTransfer;
import dev.belay.feature.importing.ImportFeature;
import dev.belay.feature.membership.MembershipFeature;
import dev.belay.feature.membership.MembershipResource;
import dev.belay.feature.server.ServerFeature;
import dev.belay.feature.status.ClusterObserver;
import dev.belay.feature.status.MetricsResource;
import dev.belay.feature.status.StatusFeature;
import dev.belay.feature.upgrade.Upgrade;
import dev.belay.feature.upgrade.UpgradeFeature;
import dev.belay.feature.upgrade.Versions;
import dev.belay.feature.vm.VmFeature;
import dev.belay.foreign.disk.Staging;
import dev.belay.job.Progress;
import dev.belay.job.ProgressLines;
import dev.belay.model.BackupOptions;
import dev.belay.model.ClusterImage;
import dev.belay.model.Epoch;
import dev.belay.model.ImageNames;
import dev.belay.model.Incarnation;
import dev.belay.model.PairAddress;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.VmSpec;
import dev.belay.replica.ConsoleLog;
import dev.belay.replica.DiskFile;
import dev.belay.replica.Fitness;
import dev.belay.replica.GuestDoor;
import dev.belay.replica.LoadHistory;
import dev.belay.replica.LockstepFigures;
import dev.belay.server.GuestStreams;
import dev.belay.server.ServerDesk;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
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
 * A cluster in a few maps: the real decisions, and servers that do at once what they are told, or
 * nothing.
 */
public final class FakeAdmin
        implements ClusterReader, EntityRequests, ServerQueries, AccountStore, Drills, Upgrade {
    /** Set this before the API is created. Empty: the node is a witness. */
    public Optional<Staging> staging = Optional.empty();

    public Optional<ImageTransfer> transfers = Optional.empty();
    public volatile ServerDesk.StorageTold storage =
            new ServerDesk.StorageTold(false, Optional.empty());
    public volatile boolean answersAboutStorage = true;
    public final LoadHistory load = new LoadHistory();
    private final Tasks tasks = new Tasks();

    /** Gets the file of each image that is added. */
    public volatile Consumer<String> adding = _ -> {};

    public static final ServerName ALPHA = new ServerName("alpha");
    public static final ServerName BETA = new ServerName("beta");
    static final Qemu QEMU =
            new Qemu("11.1.3", "pc-i440fx-11.1", "kvm", "default", Optional.empty());
    public static final Instant START = Instant.parse("2026-11-01T12:00:00Z");

    private final Map<String, VmState> vms = new TreeMap<>();
    public final FakeFeed feed = new FakeFeed();
    public final List<VmInput.Request> requests = new CopyOnWriteArrayList<>();
    public volatile Map<ServerName, List<String>> obstacles =
            Map.of(ALPHA, List.of(), BETA, List.of());

    /** What each server finds in the files of disks; otherwise what their names tell. */
    public volatile Map<ServerName, Map<String, String>> formats = Map.of();

    /** The VM that is refused whatever is asked for. */
    public volatile String refused = "";

    public volatile List<String> warnings = List.of();
    volatile Optional<RuntimeException> failure = Optional.empty();
    public volatile boolean silent;

    /** So many requests are carried out, and their answers lost. */
    public final AtomicInteger lost = new AtomicInteger();

    public volatile int version = ClusterVersion.FIRST;

    /** Whether features of later versions are refused. */
    public volatile boolean isUpdating;

    public volatile boolean betaIsOld;
    volatile boolean broken;
    public volatile boolean cutOff;
    public volatile Readiness readiness = new Readiness(true, "", ALPHA, Optional.of("alpha"));
    public volatile boolean serversObey = true;
    public volatile List<ServerName> alphaCutOff = List.of();
    public volatile boolean alphaAnswers = true;
    public volatile boolean betaAnswers;
    public volatile String betaState = "absent";

    public volatile Outlook outlook = Outlook.NONE;
    public volatile Map<VmName, Transfer> vmTransfers = Map.of();

    /** What every guest wrote. */
    public volatile Optional<String> console = Optional.empty();

    public volatile Optional<Duration> clockLag = Optional.empty();

    public volatile Optional<Duration> witnessAhead = Optional.empty();
    public volatile Optional<Boolean> witnessOpen = Optional.empty();
    volatile ClusterState cluster = ClusterState.NEW;
    private int behind;
    private Optional<ServerState> earlier = Optional.empty();
    public volatile ServerState alpha =
            new ServerState.Live(
                    new ServerState.Server(
                            ALPHA, new Incarnation(1), "boot", 1024, Optional.empty()),
                    Map.of(
                            new VmName("web"),
                            new ServerState.Reservation(new dev.belay.model.Epoch(1), 128)),
                    Losses.NONE,
                    Optional.empty(),
                    Optional.empty(),
                    Optional.of(QEMU),
                    List.of());
    private Qemu ofBeta = QEMU;
    private Instant now = START;
    public final BackupHistory history = new BackupHistory();
    private final Singletons singletons = new Singletons();

    /** Alpha is the first node of a cluster that was founded without a list. */
    public void found() {
        var founder = new MemberList.Member(ALPHA, false, "10.0.0.11", "alpha");
        singletons.apply(new MembershipEvent.ClusterFounded(START, founder));
    }

    @Override
    public synchronized <I, S> CompletionStage<Reply<S>> request(
            Singleton<I, ?, S> singleton, I input, Optional<Asked> by) {
        if (input instanceof MembershipInput && !state(Singletons.MEMBERS).isFounded()) {
            return CompletableFuture.completedFuture(
                    new Reply.Refused<>(Reason.UNSUPPORTED, MembershipLife.IN_CONFIGURATION));
        }
        if (input instanceof ImageInput) {
            by.ifPresent(asked::add);
        }
        if (input instanceof ImageInput.RemoveImage) {
            meanwhile.run();
        }
        boolean isAccess = input instanceof AccessInput;
        var at = isAccess ? Instant.now() : input instanceof DrillPlanInput ? drillsAt : START;
        var decision = singleton.rules().decide(singletons.state(singleton), at, input);
        if (decision instanceof Rejected<?, ?>(var reason, var message)) {
            return CompletableFuture.completedFuture(new Reply.Refused<>(reason, message));
        }
        if (decision instanceof Accepted<?, ?>(var events, _)) {
            events.forEach(singletons::apply);
            events.forEach(event ->
                    history.apply(new JournalFeed.Entry(0, singleton.persistenceId(), 0, event)));
            if (isAccess) {
                Stream.concat(by.stream(), events.stream())
                        .forEach(event -> feed.append(singleton.persistenceId(), event));
            }
        }
        return CompletableFuture.completedFuture(new Reply.Done<>(singletons.state(singleton)));
    }

    @Override
    @SuppressWarnings("unchecked")
    public <S> S state(Singleton<?, ?, S> singleton) {
        var read = backupPlansRead.filter(_ -> singleton.equals(Singletons.BACKUPS));
        return read.isPresent() ? (S) read.get() : singletons.state(singleton);
    }

    /** Who made the requests to VMs. */
    public final List<Asked> asked = new CopyOnWriteArrayList<>();

    @Override
    public CompletionStage<Reply<Accounts>> request(AccessInput request, Asked by) {
        return request(Singletons.ACCOUNTS, request, Optional.of(by));
    }

    @Override
    public Accounts accounts() {
        return accountsRead.orElse(state(Singletons.ACCOUNTS));
    }

    /** Set this before the API is created. */
    public TokenSessions tokenSessions =
            new TokenSessions(this, this, InstantSource.system(), Optional.empty());

    @Override
    public TokenSessions tokenSessions() {
        return tokenSessions;
    }

    public volatile boolean knowsAccounts = true;

    /** While this is present, the node knows these accounts instead of the stored ones. */
    public volatile Optional<Accounts> accountsRead = Optional.empty();

    @Override
    public boolean knowsAccounts() {
        return knowsAccounts;
    }

    /** When somebody speaks of drills. */
    public volatile Instant drillsAt = START;

    /** What others do before the removal of an image is stored. */
    public volatile Runnable meanwhile = () -> {};

    /** What each server lacks of the images; both answer, and beta has none. */
    public volatile Map<ServerName, Map<String, String>> copies =
            Map.of(ALPHA, Map.of(), BETA, Map.of());

    /** Makes one at once, whatever the file is. A name with "iso" is that of a medium. */
    private CompletionStage<Reply<Source<Progress, ?>>> addImage(
            String name, String file, Asked by) {
        adding.accept(file);
        if (file.endsWith(".txt")) {
            return CompletableFuture.completedFuture(
                    Reply.conflict("The file %s is no image".formatted(file)));
        }
        var image = new ClusterImage(name, "5".repeat(64), name.contains("iso"), 1000, 64);
        request(Singletons.IMAGES, new ImageInput.AddImage(image), Optional.of(by));
        copies = Map.of(ALPHA, Map.of(image.reference(), ""), BETA, Map.of());
        var done = Progress.succeeded(Map.of("server", "alpha", "name", name));
        return CompletableFuture.completedFuture(new Reply.Done<>(Source.single(done)));
    }

    @Override
    public synchronized CompletionStage<Reply<VmState>> request(
            VmName vm, VmInput.Request request, Asked by) {
        requests.add(request);
        asked.add(by);
        if (silent) {
            return new CompletableFuture<>();
        }
        if (failure.isPresent()) {
            return CompletableFuture.failedFuture(failure.get());
        }
        if (vm.value().equals(refused)) {
            return CompletableFuture.completedFuture(Reply.conflict("It is refused"));
        }
        var outcome = tell(vm, request);
        return lost.getAndUpdate(more -> Math.max(0, more - 1)) > 0
                ? new CompletableFuture<>()
                : CompletableFuture.completedFuture(outcome);
    }

    /** Lost so often that it is in quarantine. */
    public void quarantineAlpha() {
        alpha = ((ServerState.Live) alpha).with(new Losses(3, List.of(1L, 2L, 3L), true));
    }

    /** Its uplink has no carrier, and nobody sees its memory. */
    public void sickenAlpha() {
        alpha =
                ServerHistory.apply(
                        alpha,
                        new ServerEvent.ComponentsChanged(
                                START,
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

    /** No VM that runs on alpha could go on there from then on. */
    public void giveBetaAnOlderQemu() {
        ofBeta = new Qemu("11.1.2", "pc-i440fx-11.1", "kvm", "default", Optional.empty());
    }

    /** No VM has any memory there. */
    public void emptyAlpha() {
        var live = (ServerState.Live) alpha;
        alpha = new ServerState.Live(live.server(), Map.of(), live.losses(), live.freeze());
    }

    /** So many looks at the servers show what was before the next request; then VMs follow it. */
    public synchronized void lag(int looks) {
        behind = looks;
        earlier = Optional.of(alpha);
    }

    /** Lets time pass, decides and stores; what servers are told is carried out when they obey. */
    public synchronized Reply<VmState> tell(VmName vm, VmInput input) {
        now = now.plusMillis(100);
        var decision = VmLife.decide(state(vm), new Context(now, "gamma", view()), input);
        return switch (decision) {
            case Ignored<?, ?> _ -> new Reply.Done<>(state(vm));
            case Rejected(var reason, var message) -> new Reply.Refused<>(reason, message);
            case Accepted(var events, var actions) -> {
                for (var event : events) {
                    var before = state(vm);
                    vms.put(vm.value(), VmHistory.apply(before, event));
                    history.apply(new JournalFeed.Entry(0, "vm|" + vm, 0, event));
                    history.apply(before, event, state(vm));
                    feed.append("vm|" + vm, event);
                }
                if (serversObey) {
                    actions.forEach(action -> obey(vm, action));
                }
                yield new Reply.Done<>(state(vm));
            }
        };
    }

    private void obey(VmName vm, VmAction action) {
        switch (action) {
            case VmAction.Reserve(var server, var epoch, _) ->
                    tell(vm, new VmInput.Reserved(server, new Incarnation(1), epoch));
            case VmAction.StartReplica(var right, _, _) ->
                    tell(
                            vm,
                            new VmInput.ReplicaStarted(
                                    right, "", List.of(new VmInput.Timing("QEMU started", 42))));
            case VmAction.StopReplica(var right, _) ->
                    tell(vm, new VmInput.ReplicaGone(right, VmInput.Cause.STOPPED, "as ordered"));
            case VmAction.PrepareSecondary(var secondary, _, _, _, _) ->
                    tell(
                            vm,
                            new VmInput.SecondaryReady(
                                    secondary, new PairAddress("192.0.2.1", 1, 2, List.of())));
            case VmAction.RaisePair(var primary, var secondary, _) ->
                    tell(vm, new VmInput.PairRaised(primary, secondary, List.of()));
            case VmAction.AwaitLockstep(var secondary, var primary) ->
                    tell(vm, new VmInput.LockstepSeen(primary, secondary));
            case VmAction.PassCheckpoint(var primary, var secondary, var asked) ->
                    tell(vm, new VmInput.HandOver(primary, secondary, asked));
            case VmAction.GoSolo(var winner, var loser) ->
                    tell(vm, new VmInput.SoloDone(winner, loser, List.of()));
            case VmAction.BorrowDisks _,
                    VmAction.SetMedia _,
                    VmAction.GrowDisks _,
                    VmAction.CheckDiskJob _,
                    VmAction.Release _,
                    VmAction.AskStanding _,
                    VmAction.Confirm _,
                    VmAction.AskTrouble _,
                    VmAction.ConfirmLockstep _,
                    VmAction.OutliveAfter _,
                    VmAction.WakeAfter _,
                    VmAction.InsistAfter _,
                    VmAction.OverdueAfter _,
                    VmAction.HandOverAfter _,
                    VmAction.SettleAfter _ -> {}
        }
    }

    /** A whole failover away from server alpha. */
    public void loseAlpha(VmName vm) {
        var first = new Incarnation(1);
        var seen = new Evidence(START, "beta", "no heartbeat from alpha");
        tell(vm, new VmInput.ServerLost(ALPHA, first, List.of(seen)));
        tell(vm, new VmInput.FenceProved(ALPHA, first, new Proof(Proof.Kind.LEASE, "", START)));
    }

    synchronized VmState state(VmName vm) {
        return vms.getOrDefault(vm.value(), VmHistory.NEW);
    }

    /** What every guest sends and shows; empty: none can be reached. */
    public volatile Optional<String> says = Optional.empty();

    /** What people typed. */
    public final List<String> typed = new CopyOnWriteArrayList<>();

    private CompletionStage<Reply<GuestStreams>> open(GuestDoor door) {
        return CompletableFuture.completedFuture(
                says.<Reply<GuestStreams>>map(words ->
                                new Reply.Done<>(
                                        new GuestStreams(
                                                Source.single(ByteString.fromString(words))
                                                        .concat(
                                                                door == GuestDoor.PICTURE
                                                                        ? Source.empty()
                                                                        : Source.never()),
                                                Flow.of(ByteString.class)
                                                        .to(
                                                                Sink.foreach(bytes ->
                                                                        typed.add(
                                                                                bytes
                                                                                        .utf8String()))))))
                        .orElseGet(() -> Reply.conflict("It has no " + door.word())));
    }

    /** On alpha; beta does not answer. */
    public final List<DiskFile> files = new CopyOnWriteArrayList<>();

    /** What becomes of a test. */
    public volatile List<Delivery> deliveries = List.of();

    private volatile String alphaState = "up";
    private volatile Optional<Drill> drill = Optional.empty();

    /** Alpha is missed at once, and back when somebody has looked twice. */
    @Override
    public synchronized CompletionStage<Reply<Drill>> beginDrill(
            ServerName server, boolean mayBeOff) {
        var seen = ClusterObserver.by(this);
        var node =
                seen.nodes().stream()
                        .filter(one -> one.name().equals(server))
                        .findFirst()
                        .orElseThrow();
        var forecast = WhatIf.dies(node, seen, START);
        var refusal = Drill.refusal(node, seen, forecast);
        if (refusal.isPresent()) {
            return CompletableFuture.completedFuture(Reply.conflict(refusal.get()));
        }
        var begun = Drill.begin(forecast, seen.vms(), START);
        drill = Optional.of(begun);
        alphaState = "fenced";
        List.copyOf(vms.keySet()).forEach(vm -> loseAlpha(new VmName(vm)));
        return CompletableFuture.completedFuture(new Reply.Done<>(begun));
    }

    @Override
    public synchronized Optional<Drill> lastDrill(ServerName server) {
        boolean isSeen = drill.filter(Drill::isMissed).isPresent();
        if (isSeen) {
            alphaState = "up";
        }
        var seen = ClusterObserver.by(this);
        drill = drill.map(known -> known.look(seen, isSeen, false));
        return drill;
    }

    /** Where the last backup went. */
    public volatile Optional<BackupOrder> backup = Optional.empty();

    /** While this is present the node has read no further, whatever the journal stores. */
    public volatile Optional<BackupPlans> backupPlansRead = Optional.empty();

    public CompletionStage<Reply<Source<Progress, ?>>> backUp(
            VmState.Present vm, BackupOrder order, BackupOptions options) {
        backup = Optional.of(order);
        return open(GuestDoor.PICTURE).thenApply(opened -> opened.map(ProgressLines::decode));
    }

    private static Map<String, String> byName(VmSpec spec) {
        var found = new HashMap<String, String>();
        for (var disk : spec.disks()) {
            disk.path()
                    .ifPresent(
                            path -> found.put(disk.name(), ImageNames.format(path).orElse("raw")));
        }
        return found;
    }

    @Override
    public synchronized CompletionStage<Shown> show(VmName vm) {
        if (broken) {
            throw new IllegalStateException("secret innards");
        }
        return silent
                ? new CompletableFuture<>()
                : CompletableFuture.completedFuture(new Shown(state(vm), !cutOff));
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
            ServerName server, ServerInput.Request request, Asked by) {
        if (silent) {
            return new CompletableFuture<>();
        }
        var before = server.equals(ALPHA) ? alpha : ServerHistory.NEW;
        return CompletableFuture.completedFuture(
                switch (ServerLife.decide(server, before, now, request)) {
                    case Ignored<?, ?> _ -> new Reply.Done<>(node(server));
                    case Rejected(var reason, var message) -> new Reply.Refused<>(reason, message);
                    case Accepted(var events, _) -> {
                        for (var event : events) {
                            alpha = ServerHistory.apply(alpha, event);
                        }
                        yield new Reply.Done<>(node(server));
                    }
                });
    }

    @Override
    public synchronized CompletionStage<Reply<ClusterState>> request(
            ClusterInput.Request request, Asked by) {
        if (silent) {
            return new CompletableFuture<>();
        }
        return CompletableFuture.completedFuture(
                switch (ClusterLife.decide(cluster, now, request)) {
                    case Ignored<?, ?> _ -> new Reply.Done<>(cluster);
                    case Rejected(var reason, var message) -> new Reply.Refused<>(reason, message);
                    case Accepted(var events, _) -> {
                        for (var event : events) {
                            cluster = ClusterLife.apply(cluster, event);
                            feed.append("cluster|cluster", event);
                        }
                        yield new Reply.Done<>(cluster);
                    }
                });
    }

    /** The one that answers has its data. */
    private CompletionStage<Reply<NodeInfo>> readmit(ServerName name) {
        var node = node(name);
        return CompletableFuture.completedFuture(
                node.reachable()
                        ? new Reply.Refused<>(
                                dev.belay.decision.Decision.Reason.CONFLICT, name + " lost nothing")
                        : new Reply.Done<>(node));
    }

    private static LockstepFigures figures(VmName vm) {
        return new LockstepFigures(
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

    private Optional<DurationTally.Counted> leaseRenewals() {
        var tally = new DurationTally();
        tally.add(Duration.ofMillis(4));
        tally.add(Duration.ofMillis(7));
        return Optional.of(tally.counted());
    }

    @Override
    public Versions versions() {
        boolean isNew = version == ClusterVersion.NEWEST;
        return new Versions(
                version,
                isNew ? Optional.empty() : Optional.of(version + 1),
                isNew || betaIsOld ? Optional.empty() : Optional.of(START),
                Duration.ofMinutes(10),
                List.of(
                        new Versions.Node(ALPHA, Optional.of(new Build("0.3", 2))),
                        new Versions.Node(
                                BETA, Optional.of(Build.of(betaIsOld ? "0.0.0" : "2-0_3"))),
                        new Versions.Node(new ServerName("witness"), Optional.empty())));
    }

    @Override
    public CompletionStage<Reply<Versions>> finish() {
        if (betaIsOld) {
            return CompletableFuture.completedFuture(Reply.conflict("beta has an older one"));
        }
        version = ClusterVersion.NEWEST;
        return CompletableFuture.completedFuture(new Reply.Done<>(versions()));
    }

    @Override
    public ClusterState cluster() {
        return cluster;
    }

    private NodeInfo node(ServerName name) {
        return nodes(alpha).stream()
                .filter(node -> node.name().equals(name))
                .findFirst()
                .orElseThrow();
    }

    @Override
    public synchronized List<NodeInfo> nodes() {
        if (behind == 0) {
            return nodes(alpha);
        }
        var shown = nodes(earlier.orElse(alpha));
        behind--;
        if (behind == 0) {
            List.copyOf(vms.keySet()).forEach(vm -> tell(new VmName(vm), new VmInput.Tick()));
        }
        return shown;
    }

    private List<NodeInfo> nodes(ServerState first) {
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
                        witnessAhead,
                        witnessOpen,
                        List.of(),
                        Optional.empty()),
                new NodeInfo(
                        ALPHA,
                        "server",
                        "127.0.0.1:7350",
                        "http://127.0.0.1:7350",
                        true,
                        alphaAnswers,
                        alphaState,
                        Optional.of(first),
                        List.of(new VmName("web")),
                        Optional.empty(),
                        Optional.of(false),
                        alphaCutOff,
                        Optional.empty()),
                new NodeInfo(
                        BETA,
                        "server",
                        "127.0.0.1:7351",
                        "http://127.0.0.1:7351",
                        true,
                        betaAnswers,
                        betaState,
                        Optional.empty(),
                        List.of(),
                        Optional.empty(),
                        Optional.empty(),
                        List.of(),
                        Optional.empty()));
    }

    @Override
    public ClusterView view() {
        var first = new Incarnation(1);
        boolean isAlphaUp = alphaState.equals("up");
        return new ClusterView(
                List.of(
                        new ServerView(
                                ALPHA,
                                first,
                                isAlphaUp,
                                isAlphaUp,
                                false,
                                false,
                                false,
                                alpha instanceof ServerState.Live live ? live.freeMiB() : 0,
                                1024,
                                alpha instanceof ServerState.Known known
                                        ? known.maintenance()
                                        : Optional.empty(),
                                Optional.of(QEMU)),
                        new ServerView(
                                BETA,
                                first,
                                true,
                                true,
                                false,
                                false,
                                false,
                                512,
                                512,
                                Optional.empty(),
                                Optional.of(ofBeta))),
                cluster.disarming(),
                List.of());
    }

    @Override
    public boolean isCurrent() {
        return !cutOff;
    }

    @Override
    public long changes() {
        return feed.newestOffset();
    }

    @Override
    public Readiness readiness() {
        return readiness;
    }

    /** A journal in a list. */
    public static final class FakeFeed implements JournalFeed {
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
            return CompletableFuture.completedFuture(
                    List.copyOf(
                            entries.stream().filter(e -> e.offset() >= from).limit(max).toList()));
        }

        @Override
        public synchronized long newestOffset() {
            return entries.size();
        }

        @Override
        public Runnable onAppend(Runnable listener) {
            listeners.add(listener);
            return () -> listeners.remove(listener);
        }
    }

    public final Map<ServerName, NodeReport> reports = new ConcurrentHashMap<>();

    @Override
    public Optional<NodeReport> report(ServerName node) {
        return Optional.ofNullable(reports.get(node));
    }

    @Override
    public List<Concern> notices() {
        return List.of();
    }

    @Override
    public int version() {
        return version;
    }

    @Override
    public Optional<String> versionRefusal(int needed) {
        return Optional.of("beta has an older release").filter(_ -> isUpdating && needed > version);
    }

    public ApiContext context(Limits limits, Endpoint endpoint) {
        return new ApiContext(this, this, this, limits, endpoint, tasks);
    }

    public MembershipResource joining() {
        return new MembershipResource(
                context(
                        Limits.DEFAULT,
                        new Endpoint("127.0.0.1", 0, new Gate(Optional.empty()), Optional.empty())),
                members());
    }

    private MembershipResource.Members members() {
        return new MembershipResource.Members(
                true,
                node -> node.equals(ALPHA) ? Optional.of("alpha may run VMs") : Optional.empty());
    }

    /** The real handlers of all features, in front of this cluster. */
    public Route api(Limits limits, Endpoint endpoint) {
        var api = context(limits, endpoint);
        var local =
                new MetricsResource.Local(
                        () -> List.of(figures(new VmName("web"))),
                        this::leaseRenewals,
                        () -> DurationTally.Counted.NOTHING,
                        load::latest);
        var resources =
                Stream.of(
                        VmFeature.resources(api),
                        ServerFeature.resources(api, this::readmit),
                        StatusFeature.resources(api, feed, local),
                        AccessFeature.resources(api, this),
                        BackupFeature.resources(
                                api,
                                this::backUp,
                                history,
                                new SnapshotRecorder(this, this, history.owners(), ALPHA)),
                        DrillFeature.resources(api, this),
                        EncryptionFeature.resources(api),
                        UpgradeFeature.resources(api, this, () -> Optional.of("a")),
                        ImageFeature.resources(api, this::addImage, transfers),
                        ImportFeature.resources(api, staging),
                        AdoptionFeature.resources(api, staging),
                        MembershipFeature.resources(api, members()),
                        AlertFeature.resources(() -> deliveries));
        return HttpApi.create(
                resources.flatMap(List::stream).toList(), new AccessControl(api, this));
    }

    @Override
    public List<ServerName> reachable() {
        return List.copyOf(obstacles.keySet());
    }

    /** Only alpha answers questions about disks. The answer is returned, so it needs no address. */
    @Override
    @SuppressWarnings({"unchecked", "NullAway"})
    public <A> CompletionStage<A> ask(ServerName server, Question<A> question, Duration timeout) {
        boolean isAlpha = server.equals(ALPHA);
        Object answer =
                switch (question.apply(null)) {
                    case ServerDesk.Check(var spec, _) ->
                            new Fitness(
                                    obstacles.get(server),
                                    warnings,
                                    formats.getOrDefault(server, byName(spec)));
                    case ServerDesk.ListDisks _ when isAlpha ->
                            new ServerDesk.DisksListed(List.copyOf(files));
                    case ServerDesk.RemoveDisk(var file, _) ->
                            new ServerDesk.DiskRemoved(
                                    files.remove(file)
                                            ? Optional.empty()
                                            : Optional.of("it is in use"));
                    case ServerDesk.Measure(var vm, _) ->
                            new ServerDesk.Measured(Optional.of(figures(vm)));
                    case ServerDesk.AskLoad(var vm, var day, _) when isAlpha ->
                            new ServerDesk.LoadTold(load.of(vm, day));
                    case ServerDesk.AskStorage _ when answersAboutStorage -> storage;
                    case ServerDesk.AskClock _ -> new ServerDesk.ClockTold(clockLag);
                    case ServerDesk.ListTransfers _ -> new ServerDesk.TransfersListed(vmTransfers);
                    case ServerDesk.AskOutlook _ -> new ServerDesk.OutlookTold(outlook);
                    case ServerDesk.ReadConsole _ when isAlpha ->
                            new ServerDesk.ConsoleRead(
                                    console.map(text -> new ConsoleLog(new Epoch(1), text)));
                    case ServerDesk.ListImages _ when copies.containsKey(server) ->
                            new ServerDesk.ImagesListed(copies.get(server));
                    default -> null;
                };
        return answer == null
                ? CompletableFuture.failedFuture(new TimeoutException())
                : CompletableFuture.completedFuture((A) answer);
    }

    @Override
    @SuppressWarnings("NullAway")
    public CompletionStage<Reply<GuestStreams>> open(
            ServerName server, Question<ServerDesk.GuestOpened> question) {
        return open(((ServerDesk.OpenGuest) question.apply(null)).door());
    }
}
