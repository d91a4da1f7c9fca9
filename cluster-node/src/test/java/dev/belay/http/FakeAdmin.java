package dev.belay.http;

import dev.belay.admin.Admin;
import dev.belay.cluster.Build;
import dev.belay.cluster.ClusterVersion;
import dev.belay.cluster.DurationTally;
import dev.belay.cluster.JournalFeed;
import dev.belay.cluster.NodeReport;
import dev.belay.decision.Component;
import dev.belay.decision.Decision.Accepted;
import dev.belay.decision.Decision.Ignored;
import dev.belay.decision.Decision.Reason;
import dev.belay.decision.Decision.Rejected;
import dev.belay.decision.Evidence;
import dev.belay.decision.Proof;
import dev.belay.decision.Qemu;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.access.AccessEvent;
import dev.belay.decision.access.AccessInput;
import dev.belay.decision.access.AccessLife;
import dev.belay.decision.access.Accounts;
import dev.belay.decision.access.Asked;
import dev.belay.decision.backup.BackupOrder;
import dev.belay.decision.backup.BackupPlanEvent;
import dev.belay.decision.backup.BackupPlanInput;
import dev.belay.decision.backup.BackupPlanLife;
import dev.belay.decision.backup.BackupPlans;
import dev.belay.decision.cluster.ClusterInput;
import dev.belay.decision.cluster.ClusterLife;
import dev.belay.decision.cluster.ClusterState;
import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.cluster.ClusterView.ServerView;
import dev.belay.decision.cluster.Outlook;
import dev.belay.decision.drill.Drill;
import dev.belay.decision.drill.plan.DrillPlan;
import dev.belay.decision.drill.plan.DrillPlanEvent;
import dev.belay.decision.drill.plan.DrillPlanInput;
import dev.belay.decision.drill.plan.DrillPlanLife;
import dev.belay.decision.encryption.Encryption;
import dev.belay.decision.encryption.EncryptionEvent;
import dev.belay.decision.encryption.EncryptionInput;
import dev.belay.decision.encryption.EncryptionLife;
import dev.belay.decision.image.ImageEvent;
import dev.belay.decision.image.ImageInput;
import dev.belay.decision.image.ImageLife;
import dev.belay.decision.image.Images;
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
import dev.belay.feature.alert.Delivery;
import dev.belay.feature.status.ClusterObserver;
import dev.belay.feature.upgrade.Versions;
import dev.belay.model.BackupOptions;
import dev.belay.model.ClusterImage;
import dev.belay.model.ImageNames;
import dev.belay.model.Incarnation;
import dev.belay.model.PairAddress;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.VmSpec;
import dev.belay.replica.DiskFile;
import dev.belay.replica.Fitness;
import dev.belay.replica.GuestDoor;
import dev.belay.replica.LockstepFigures;
import dev.belay.server.GuestStreams;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.pekko.stream.javadsl.Flow;
import org.apache.pekko.stream.javadsl.Sink;
import org.apache.pekko.stream.javadsl.Source;
import org.apache.pekko.util.ByteString;

/**
 * A cluster in a few maps: the real decisions, and servers that do at once what they are told, or
 * nothing.
 */
public final class FakeAdmin implements Admin {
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

    volatile int version = ClusterVersion.FIRST;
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

    /** The list of nodes, if the journal has it. */
    public volatile MemberList roster = MemberList.NEW;

    private volatile Encryption encryption = Encryption.NEW;

    /** Alpha is the first node of a cluster that was founded without a list. */
    public void found() {
        var founder = new MemberList.Member(ALPHA, false, "10.0.0.11", "alpha");
        roster = MembershipLife.apply(roster, new MembershipEvent.ClusterFounded(START, founder));
    }

    @Override
    public synchronized CompletionStage<Outcome<MemberList>> request(
            MembershipInput request, Optional<Asked> by) {
        if (!roster.isFounded()) {
            return CompletableFuture.completedFuture(
                    new Outcome.Refused<>(Reason.UNSUPPORTED, MembershipLife.IN_CONFIGURATION));
        }
        return CompletableFuture.completedFuture(
                switch (MembershipLife.decide(roster, START, request)) {
                    case Accepted<MembershipEvent, Void>(var events, _) -> {
                        events.forEach(event -> roster = MembershipLife.apply(roster, event));
                        yield new Outcome.Done<>(roster);
                    }
                    case Ignored<MembershipEvent, Void> _ -> new Outcome.Done<>(roster);
                    case Rejected<MembershipEvent, Void>(var reason, var message) ->
                            new Outcome.Refused<>(reason, message);
                });
    }

    public volatile Accounts accounts = Accounts.NEW;

    /** Who made the requests to VMs. */
    public final List<Asked> asked = new CopyOnWriteArrayList<>();

    @Override
    public synchronized CompletionStage<Outcome<Accounts>> request(AccessInput request, Asked by) {
        return CompletableFuture.completedFuture(
                switch (AccessLife.decide(accounts, Instant.now(), request)) {
                    case Accepted<AccessEvent, Void>(var events, _) -> {
                        feed.append("cluster|accounts", by);
                        for (var event : events) {
                            accounts = AccessLife.apply(accounts, event);
                            feed.append("cluster|accounts", event);
                        }
                        yield new Outcome.Done<>(accounts);
                    }
                    case Ignored<AccessEvent, Void> _ -> new Outcome.Done<>(accounts);
                    case Rejected<AccessEvent, Void>(var reason, var message) ->
                            new Outcome.Refused<>(reason, message);
                });
    }

    @Override
    public Accounts accounts() {
        return accounts;
    }

    public volatile boolean knowsAccounts = true;

    @Override
    public boolean knowsAccounts() {
        return knowsAccounts;
    }

    @Override
    public synchronized CompletionStage<Outcome<Encryption>> request(
            EncryptionInput request, Optional<Asked> by) {
        return CompletableFuture.completedFuture(
                switch (EncryptionLife.decide(encryption, START, request)) {
                    case Accepted<EncryptionEvent, Void>(var events, _) -> {
                        events.forEach(
                                event -> encryption = EncryptionLife.apply(encryption, event));
                        yield new Outcome.Done<>(encryption);
                    }
                    case Ignored<EncryptionEvent, Void> _ -> new Outcome.Done<>(encryption);
                    case Rejected<EncryptionEvent, Void>(var reason, var message) ->
                            new Outcome.Refused<>(reason, message);
                });
    }

    private volatile DrillPlan drillPlan = DrillPlan.NEW;

    /** When somebody speaks of drills. */
    public volatile Instant drillsAt = START;

    @Override
    public synchronized CompletionStage<Outcome<DrillPlan>> request(
            DrillPlanInput request, Optional<Asked> by) {
        return CompletableFuture.completedFuture(
                switch (DrillPlanLife.decide(drillPlan, drillsAt, request)) {
                    case Accepted<DrillPlanEvent, Void>(var events, _) -> {
                        events.forEach(event -> drillPlan = DrillPlanLife.apply(drillPlan, event));
                        yield new Outcome.Done<>(drillPlan);
                    }
                    case Ignored<DrillPlanEvent, Void> _ -> new Outcome.Done<>(drillPlan);
                    case Rejected<DrillPlanEvent, Void>(var reason, var why) ->
                            new Outcome.Refused<>(reason, why);
                });
    }

    @Override
    public DrillPlan drillPlan() {
        return drillPlan;
    }

    @Override
    public Encryption encryption() {
        return encryption;
    }

    private volatile Images images = Images.NEW;

    /** What others do before the removal of an image is stored. */
    public volatile Runnable meanwhile = () -> {};

    /** What each server lacks of the images; both answer, and beta has none. */
    public volatile Map<ServerName, Map<String, String>> copies =
            Map.of(ALPHA, Map.of(), BETA, Map.of());

    @Override
    public synchronized CompletionStage<Outcome<Images>> request(ImageInput request, Asked by) {
        asked.add(by);
        if (request instanceof ImageInput.RemoveImage) {
            meanwhile.run();
        }
        return CompletableFuture.completedFuture(
                switch (ImageLife.decide(images, START, request)) {
                    case Accepted<ImageEvent, Void>(var events, _) -> {
                        events.forEach(event -> images = ImageLife.apply(images, event));
                        yield new Outcome.Done<>(images);
                    }
                    case Ignored<ImageEvent, Void> _ -> new Outcome.Done<>(images);
                    case Rejected<ImageEvent, Void>(var reason, var message) ->
                            new Outcome.Refused<>(reason, message);
                });
    }

    @Override
    public Images images() {
        return images;
    }

    /** Makes one at once, whatever the file is. A name with "iso" is that of a medium. */
    @Override
    public CompletionStage<Outcome<GuestStreams>> addImage(String name, String file, Asked by) {
        if (file.endsWith(".txt")) {
            return CompletableFuture.completedFuture(
                    new Outcome.Refused<>(
                            Reason.CONFLICT, "The file %s is no image".formatted(file)));
        }
        var image = new ClusterImage(name, "5".repeat(64), name.contains("iso"), 1000, 64);
        request(new ImageInput.AddImage(image), by);
        copies = Map.of(ALPHA, Map.of(image.reference(), ""), BETA, Map.of());
        return CompletableFuture.completedFuture(
                new Outcome.Done<>(
                        new GuestStreams(
                                Source.single(
                                        ByteString.fromString(
                                                "{\"done\":true,\"server\":\"alpha\",\"name\":\"%s\"}\n"
                                                        .formatted(name))),
                                Flow.of(ByteString.class).to(Sink.ignore()))));
    }

    @Override
    public CompletionStage<Map<ServerName, Map<String, String>>> imageCopies() {
        return CompletableFuture.completedFuture(copies);
    }

    @Override
    public Optional<String> staysFor(ServerName node) {
        return node.equals(ALPHA) ? Optional.of("alpha may run VMs") : Optional.empty();
    }

    @Override
    public synchronized CompletionStage<Outcome<VmState>> request(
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
            return CompletableFuture.completedFuture(
                    new Outcome.Refused<>(Reason.CONFLICT, "It is refused"));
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
    public void upgradeBeta() {
        ofBeta = new Qemu("11.2.0", "pc-i440fx-11.2", "kvm", "default", Optional.empty());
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
    public synchronized Outcome<VmState> tell(VmName vm, VmInput input) {
        now = now.plusMillis(100);
        var decision = VmLife.decide(state(vm), new Context(now, "gamma", view()), input);
        return switch (decision) {
            case Ignored<?, ?> _ -> new Outcome.Done<>(state(vm));
            case Rejected(var reason, var message) -> new Outcome.Refused<>(reason, message);
            case Accepted(var events, var actions) -> {
                for (var event : events) {
                    vms.put(vm.value(), VmHistory.apply(state(vm), event));
                    feed.append("vm|" + vm, event);
                }
                if (serversObey) {
                    actions.forEach(action -> obey(vm, action));
                }
                yield new Outcome.Done<>(state(vm));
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

    @Override
    public CompletionStage<Outcome<GuestStreams>> open(VmState.Present vm, GuestDoor door) {
        return CompletableFuture.completedFuture(
                says.<Outcome<GuestStreams>>map(words ->
                                new Outcome.Done<>(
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
                        .orElseGet(() ->
                                new Outcome.Refused<>(
                                        Reason.CONFLICT, "It has no " + door.word())));
    }

    @Override
    public CompletionStage<Map<ServerName, Fitness>> check(VmSpec spec) {
        var answers = new HashMap<ServerName, Fitness>();
        obstacles.forEach((server, why) ->
                answers.put(
                        server,
                        new Fitness(why, warnings, formats.getOrDefault(server, byName(spec)))));
        return CompletableFuture.completedFuture(answers);
    }

    /** On alpha; beta does not answer. */
    public final List<DiskFile> files = new CopyOnWriteArrayList<>();

    @Override
    public CompletionStage<Map<ServerName, List<DiskFile>>> diskFiles() {
        return CompletableFuture.completedFuture(Map.of(ALPHA, List.copyOf(files)));
    }

    @Override
    public CompletionStage<Optional<String>> remove(ServerName server, DiskFile file) {
        return CompletableFuture.completedFuture(
                files.remove(file) ? Optional.empty() : Optional.of("it is in use"));
    }

    /** What becomes of a test. */
    public volatile List<Delivery> deliveries = List.of();

    @Override
    public CompletionStage<List<Delivery>> testAlerts() {
        return CompletableFuture.completedFuture(deliveries);
    }

    private volatile String alphaState = "up";
    private volatile Optional<Drill> drill = Optional.empty();

    /** Alpha is missed at once, and back when somebody has looked twice. */
    @Override
    public synchronized CompletionStage<Outcome<Drill>> beginDrill(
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
            return CompletableFuture.completedFuture(
                    new Outcome.Refused<>(Reason.CONFLICT, refusal.get()));
        }
        var begun = Drill.begin(forecast, seen.vms(), START);
        drill = Optional.of(begun);
        alphaState = "fenced";
        List.copyOf(vms.keySet()).forEach(vm -> loseAlpha(new VmName(vm)));
        return CompletableFuture.completedFuture(new Outcome.Done<>(begun));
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

    private volatile BackupPlans backupPlans = BackupPlans.NEW;

    /** While this is present the node has read no further, whatever the journal stores. */
    public volatile Optional<BackupPlans> backupPlansRead = Optional.empty();

    @Override
    public synchronized CompletionStage<Outcome<BackupPlans>> request(
            BackupPlanInput request, Optional<Asked> by) {
        return CompletableFuture.completedFuture(
                switch (BackupPlanLife.decide(backupPlans, START, request)) {
                    case Accepted<BackupPlanEvent, Void>(var events, _) -> {
                        events.forEach(
                                event -> backupPlans = BackupPlanLife.apply(backupPlans, event));
                        yield new Outcome.Done<>(backupPlans);
                    }
                    case Ignored<BackupPlanEvent, Void> _ -> new Outcome.Done<>(backupPlans);
                    case Rejected<BackupPlanEvent, Void>(var reason, var why) ->
                            new Outcome.Refused<>(reason, why);
                });
    }

    @Override
    public BackupPlans backupPlans() {
        return backupPlansRead.orElse(backupPlans);
    }

    @Override
    public CompletionStage<Outcome<GuestStreams>> backUp(
            VmState.Present vm, BackupOrder order, BackupOptions options) {
        backup = Optional.of(order);
        return open(vm, GuestDoor.PICTURE);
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
    public synchronized CompletionStage<Outcome<NodeInfo>> request(
            ServerName server, ServerInput.Request request, Asked by) {
        if (silent) {
            return new CompletableFuture<>();
        }
        var before = server.equals(ALPHA) ? alpha : ServerHistory.NEW;
        return CompletableFuture.completedFuture(
                switch (ServerLife.decide(server, before, now, request)) {
                    case Ignored<?, ?> _ -> new Outcome.Done<>(node(server));
                    case Rejected(var reason, var message) ->
                            new Outcome.Refused<>(reason, message);
                    case Accepted(var events, _) -> {
                        for (var event : events) {
                            alpha = ServerHistory.apply(alpha, event);
                        }
                        yield new Outcome.Done<>(node(server));
                    }
                });
    }

    @Override
    public synchronized CompletionStage<Outcome<ClusterState>> request(
            ClusterInput.Request request, Asked by) {
        if (silent) {
            return new CompletableFuture<>();
        }
        return CompletableFuture.completedFuture(
                switch (ClusterLife.decide(cluster, now, request)) {
                    case Ignored<?, ?> _ -> new Outcome.Done<>(cluster);
                    case Rejected(var reason, var message) ->
                            new Outcome.Refused<>(reason, message);
                    case Accepted(var events, _) -> {
                        for (var event : events) {
                            cluster = ClusterLife.apply(cluster, event);
                            feed.append("cluster|cluster", event);
                        }
                        yield new Outcome.Done<>(cluster);
                    }
                });
    }

    /** The one that answers has its data. */
    @Override
    public CompletionStage<Outcome<NodeInfo>> readmit(ServerName name) {
        var node = node(name);
        return CompletableFuture.completedFuture(
                node.reachable()
                        ? new Outcome.Refused<>(
                                dev.belay.decision.Decision.Reason.CONFLICT, name + " lost nothing")
                        : new Outcome.Done<>(node));
    }

    @Override
    public CompletionStage<Optional<LockstepFigures>> lockstep(VmState.Present vm) {
        return CompletableFuture.completedFuture(
                vm instanceof VmState.Lockstep pair
                        ? Optional.of(figures(pair.vm().spec().name()))
                        : Optional.empty());
    }

    @Override
    public CompletionStage<Optional<Duration>> clockLag(VmState.Present vm) {
        return CompletableFuture.completedFuture(clockLag);
    }

    @Override
    public CompletionStage<Outlook> outlook(Collection<VmState.Present> asked) {
        return CompletableFuture.completedFuture(outlook);
    }

    @Override
    public CompletionStage<Optional<Console>> console(VmState.Present vm) {
        return CompletableFuture.completedFuture(console.map(text -> new Console(ALPHA, text)));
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

    @Override
    public List<LockstepFigures> lockstepHere() {
        return List.of(figures(new VmName("web")));
    }

    @Override
    public Optional<DurationTally.Counted> leaseRenewals() {
        var tally = new DurationTally();
        tally.add(Duration.ofMillis(4));
        tally.add(Duration.ofMillis(7));
        return Optional.of(tally.counted());
    }

    @Override
    public DurationTally.Counted journalAppends() {
        return DurationTally.Counted.NOTHING;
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
    public CompletionStage<Outcome<Versions>> finishUpdate() {
        if (betaIsOld) {
            return CompletableFuture.completedFuture(
                    new Outcome.Refused<>(Reason.CONFLICT, "beta has an older one"));
        }
        version = ClusterVersion.NEWEST;
        return CompletableFuture.completedFuture(new Outcome.Done<>(versions()));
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
    public JournalFeed feed() {
        return feed;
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
    public List<Concern> expiringTokens() {
        return List.of();
    }

    @Override
    public Optional<String> clusterId() {
        return Optional.of("a");
    }

    @Override
    public List<ServerName> drillsInProgress() {
        return List.of();
    }
}
