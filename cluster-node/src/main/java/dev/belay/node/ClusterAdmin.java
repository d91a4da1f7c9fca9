package dev.belay.node;

import dev.belay.admin.Admin;
import dev.belay.cluster.ClusterModel;
import dev.belay.cluster.ClusterVersion;
import dev.belay.cluster.DurationTally;
import dev.belay.cluster.JournalFeed;
import dev.belay.cluster.LeaseKeeper;
import dev.belay.cluster.NodeDirectory;
import dev.belay.cluster.NodeDirectory.Node;
import dev.belay.cluster.NodeReport;
import dev.belay.cluster.OpenEndpoints;
import dev.belay.cluster.TimeOfOthers;
import dev.belay.decision.Decision.Reason;
import dev.belay.decision.VmInput;
import dev.belay.decision.access.AccessInput;
import dev.belay.decision.access.Accounts;
import dev.belay.decision.access.Asked;
import dev.belay.decision.backup.BackupOrder;
import dev.belay.decision.backup.BackupPlanInput;
import dev.belay.decision.backup.BackupPlans;
import dev.belay.decision.cluster.ClusterInput;
import dev.belay.decision.cluster.ClusterLife;
import dev.belay.decision.cluster.ClusterState;
import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.cluster.Outlook;
import dev.belay.decision.cluster.Votes;
import dev.belay.decision.drill.Drill;
import dev.belay.decision.drill.plan.DrillPlan;
import dev.belay.decision.drill.plan.DrillPlanInput;
import dev.belay.decision.encryption.Encryption;
import dev.belay.decision.encryption.EncryptionInput;
import dev.belay.decision.image.ImageInput;
import dev.belay.decision.image.Images;
import dev.belay.decision.membership.MemberList;
import dev.belay.decision.membership.MembershipInput;
import dev.belay.decision.membership.MembershipLife;
import dev.belay.decision.membership.NodeRemoval;
import dev.belay.decision.server.ServerInput;
import dev.belay.decision.server.ServerState;
import dev.belay.decision.status.Concern;
import dev.belay.decision.vm.state.Rights;
import dev.belay.decision.vm.state.VmHistory;
import dev.belay.decision.vm.state.VmState;
import dev.belay.entity.AccessEntity;
import dev.belay.entity.BackupPlanEntity;
import dev.belay.entity.ClusterEntity;
import dev.belay.entity.DrillPlanEntity;
import dev.belay.entity.ImageEntity;
import dev.belay.entity.Reply;
import dev.belay.entity.RosterEntity;
import dev.belay.feature.access.AccountCache;
import dev.belay.feature.alert.Delivery;
import dev.belay.feature.backup.BackupStarter;
import dev.belay.feature.backup.DailyBackups;
import dev.belay.feature.drill.DrillRunner;
import dev.belay.feature.encryption.EncryptionSync;
import dev.belay.feature.upgrade.VersionUpgrader;
import dev.belay.feature.upgrade.Versions;
import dev.belay.feature.vm.ConsoleLogs;
import dev.belay.fencing.FenceAgentMonitor;
import dev.belay.model.BackupOptions;
import dev.belay.model.ClusterImage;
import dev.belay.model.LeaseTerms;
import dev.belay.model.RunRight;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.VmSpec;
import dev.belay.persistence.kryo.KryoSerializer;
import dev.belay.persistence.raft.JournalException;
import dev.belay.persistence.raft.RaftJournal;
import dev.belay.replica.ConsoleLog;
import dev.belay.replica.DiskFile;
import dev.belay.replica.Fitness;
import dev.belay.replica.GuestDoor;
import dev.belay.replica.HypervisorException;
import dev.belay.replica.LockstepFigures;
import dev.belay.replica.ServerLook;
import dev.belay.server.GuestStreams;
import dev.belay.server.ServerDesk;
import dev.belay.server.ServerEntity;
import dev.belay.server.ServerNode;
import dev.belay.vm.VmEntity;
import java.time.Duration;
import java.time.Instant;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.function.Supplier;
import org.apache.pekko.actor.typed.ActorRef;
import org.apache.pekko.actor.typed.ActorSystem;
import org.apache.pekko.actor.typed.javadsl.AskPattern;
import org.apache.pekko.cluster.sharding.typed.javadsl.ClusterSharding;

/** {@link Admin} over the sharded entities and this node's copy of the journal. */
public final class ClusterAdmin implements Admin {
    private static final Duration REQUEST_TIMEOUT = Duration.ofSeconds(8);
    private static final Duration SHOW_TIMEOUT = Duration.ofSeconds(2);
    private static final Duration CHECK_TIMEOUT = Duration.ofSeconds(3);

    /** The cluster's first version whose servers tell of their guests' clocks. */
    private static final int CLOCK_LAG_SINCE = 2;

    /** The cluster's first version whose servers let others in to their guests. */
    private static final int GUEST_LINES_SINCE = 2;

    private static final Duration OPEN_TIMEOUT = Duration.ofSeconds(8);
    private static final Duration MEASURE_TIMEOUT = Duration.ofMillis(500);

    private static final Duration MOMENT = Duration.ofMillis(20);
    private static final int LOOKS = 100;

    private final ActorSystem<?> system;
    private final NodeDirectory directory;
    private final ClusterModel model;
    private final JournalFeed feed;
    private final Wiring wiring;
    private final Arrival arrival;
    private final RaftJournal journal;
    private final LeaseTerms terms;
    private final Optional<LeaseKeeper> lease;
    private final Optional<ServerLook> look;
    private final TimeOfOthers time;
    private final OpenEndpoints endpoints;
    private final FenceAgentMonitor fenceAgents;
    private final VersionUpgrader versions;
    private final AccountCache accounts;
    private final boolean isListed;
    private final VmRegister register;
    private final ConsoleLogs consoles;
    private volatile Supplier<List<Delivery>> alertTest = List::of;
    private volatile Function<ServerName, Optional<NodeReport>> reports = _ -> Optional.empty();
    private volatile Optional<DrillRunner> drills = Optional.empty();

    ClusterAdmin(
            ActorSystem<?> system,
            NodeDirectory directory,
            ClusterModel model,
            JournalFeed feed,
            Wiring wiring,
            Arrival arrival,
            RaftJournal journal,
            LeaseTerms terms,
            Optional<LeaseKeeper> lease,
            Optional<ServerLook> look,
            TimeOfOthers time,
            OpenEndpoints endpoints,
            FenceAgentMonitor fenceAgents,
            VersionUpgrader versions,
            AccountCache accounts,
            boolean isListed) {
        this.versions = versions;
        this.accounts = accounts;
        this.isListed = isListed;
        this.fenceAgents = fenceAgents;
        this.endpoints = endpoints;
        this.time = time;
        this.terms = terms;
        this.system = system;
        this.directory = directory;
        this.model = model;
        this.feed = feed;
        this.wiring = wiring;
        this.arrival = arrival;
        this.lease = lease;
        this.journal = journal;
        this.look = look;
        this.register = VmRegister.of(model, journal);
        this.consoles = new ConsoleLogs(this::readConsole);
    }

    @Override
    public CompletionStage<Outcome<VmState>> request(VmName vm, VmInput.Request request, Asked by) {
        var refusal = this.<VmState>refusal(request);
        if (refusal.isPresent()) {
            return CompletableFuture.completedFuture(refusal.get());
        }
        return isForNew(request)
                ? ask(vm, request, by)
                : register.knows(vm)
                        .thenCompose(known ->
                                known
                                        ? ask(vm, request, by)
                                        : CompletableFuture.completedFuture(
                                                new Outcome.Refused<>(
                                                        Reason.NOT_FOUND, "No such VM")));
    }

    /** Older nodes would not understand who made a request. */
    private boolean isRecorded() {
        return journal.version() > ClusterVersion.FIRST;
    }

    /** Older nodes would not understand what the cluster's version cannot say. */
    private <S> Optional<Outcome<S>> refusal(Object request) {
        return versions.refusal(KryoSerializer.codec(system).needed(request))
                .map(why -> new Outcome.Refused<>(Reason.CONFLICT, why));
    }

    private static boolean isForNew(VmInput.Request request) {
        return switch (request) {
            case VmInput.Create _, VmInput.CreateWithDisks _ -> true;
            case VmInput.Start _,
                    VmInput.Stop _,
                    VmInput.Delete _,
                    VmInput.Protect _,
                    VmInput.Change _,
                    VmInput.Move _,
                    VmInput.Switchover _ ->
                    false;
        };
    }

    private CompletionStage<Outcome<VmState>> ask(VmName vm, VmInput.Request request, Asked by) {
        return ClusterSharding.get(system)
                .entityRefFor(VmEntity.KEY, vm.value())
                .<Reply<VmState>>ask(
                        replyTo -> {
                            var sent = new VmEntity.Request(request, replyTo);
                            return isRecorded() ? new VmEntity.Signed(by, sent) : sent;
                        },
                        REQUEST_TIMEOUT)
                .thenApply(reply -> outcome(reply, state -> state));
    }

    @Override
    public CompletionStage<Outcome<NodeInfo>> request(
            ServerName server, ServerInput.Request request, Asked by) {
        var refusal = this.<NodeInfo>refusal(request);
        if (refusal.isPresent()) {
            return CompletableFuture.completedFuture(refusal.get());
        }
        var node = directory.node(server).orElseThrow();
        return ClusterSharding.get(system)
                .entityRefFor(ServerEntity.KEY, server.value())
                .<Reply<ServerState>>ask(
                        replyTo -> {
                            var sent = new ServerEntity.Request(request, replyTo);
                            return isRecorded() ? new ServerEntity.Signed(by, sent) : sent;
                        },
                        REQUEST_TIMEOUT)
                .thenApply(reply -> outcome(reply, state -> info(node, Optional.of(state))));
    }

    @Override
    public CompletionStage<Outcome<NodeInfo>> readmit(ServerName name) {
        var node = directory.node(name).orElseThrow();
        return journal.readmit(name.value())
                .<Outcome<NodeInfo>>thenApply(
                        _ -> new Outcome.Done<>(info(node, model.server(name))))
                .exceptionallyCompose(thrown ->
                        unwrapped(thrown) instanceof JournalException.Refused refused
                                ? CompletableFuture.completedFuture(
                                        new Outcome.Refused<>(
                                                Reason.CONFLICT,
                                                String.valueOf(refused.getMessage())))
                                : CompletableFuture.failedFuture(thrown));
    }

    private static Throwable unwrapped(Throwable thrown) {
        return thrown instanceof CompletionException && thrown.getCause() != null
                ? thrown.getCause()
                : thrown;
    }

    @Override
    public CompletionStage<Outcome<ClusterState>> request(ClusterInput.Request request, Asked by) {
        var refusal = this.<ClusterState>refusal(request);
        if (refusal.isPresent()) {
            return CompletableFuture.completedFuture(refusal.get());
        }
        return ClusterSharding.get(system)
                .entityRefFor(ClusterEntity.KEY, ClusterEntity.ID)
                .<Reply<ClusterState>>ask(
                        replyTo -> {
                            var sent = new ClusterEntity.Request(request, replyTo);
                            return isRecorded() ? new ClusterEntity.Signed(by, sent) : sent;
                        },
                        REQUEST_TIMEOUT)
                .thenApply(reply -> outcome(reply, state -> state));
    }

    @Override
    public CompletionStage<Outcome<MemberList>> request(
            MembershipInput request, Optional<Asked> by) {
        if (!isListed) {
            // Nodes of earlier releases know no list in the journal.
            return CompletableFuture.completedFuture(
                    new Outcome.Refused<>(Reason.UNSUPPORTED, MembershipLife.IN_CONFIGURATION));
        }
        return ClusterSharding.get(system)
                .entityRefFor(RosterEntity.KEY, RosterEntity.ID)
                .<Reply<MemberList>>ask(
                        replyTo -> new RosterEntity.Petition(request, by, replyTo), REQUEST_TIMEOUT)
                .thenApply(reply -> outcome(reply, roster -> roster));
    }

    @Override
    public CompletionStage<Outcome<Accounts>> request(AccessInput request, Asked by) {
        var refusal =
                this.<Accounts>refusal(request)
                        .or(() ->
                                accounts.areReady()
                                        ? Optional.empty()
                                        : Optional.of(
                                                new Outcome.Refused<>(
                                                        Reason.CONFLICT,
                                                        "This node has just started. Try again in a moment")));
        if (refusal.isPresent()) {
            return CompletableFuture.completedFuture(refusal.get());
        }
        return ClusterSharding.get(system)
                .entityRefFor(AccessEntity.KEY, AccessEntity.ID)
                .<Reply<Accounts>>ask(
                        replyTo -> new AccessEntity.Plea(request, by, replyTo), REQUEST_TIMEOUT)
                .thenCompose(reply ->
                        reply instanceof Reply.Done<Accounts>(var stored)
                                ? known(stored.changes(), LOOKS).thenApply(_ -> reply)
                                : CompletableFuture.completedFuture(reply))
                .thenApply(reply -> outcome(reply, accounts -> accounts));
    }

    /**
     * Waits until this node's copy has so many changes. Otherwise somebody who has just logged in
     * would be a stranger with the next request. A node that was cut off meanwhile gives up.
     */
    private CompletionStage<Boolean> known(long changes, int looks) {
        boolean isKnown = accounts.now().changes() >= changes;
        return isKnown || looks == 0
                ? CompletableFuture.completedFuture(isKnown)
                : CompletableFuture.supplyAsync(
                                () -> known(changes, looks - 1),
                                CompletableFuture.delayedExecutor(
                                        MOMENT.toMillis(), TimeUnit.MILLISECONDS))
                        .thenCompose(later -> later);
    }

    @Override
    public Accounts accounts() {
        return accounts.now();
    }

    @Override
    public boolean knowsAccounts() {
        return arrival.knowsAll() || !accounts.canBe();
    }

    @Override
    public CompletionStage<Outcome<Encryption>> request(
            EncryptionInput request, Optional<Asked> by) {
        return versions.refusal(EncryptionSync.SINCE)
                .<CompletionStage<Outcome<Encryption>>>map(why ->
                        CompletableFuture.completedFuture(
                                new Outcome.Refused<>(Reason.CONFLICT, why)))
                .orElseGet(() ->
                        EncryptionSync.ask(system, request, by)
                                .thenApply(reply -> outcome(reply, state -> state)));
    }

    @Override
    public Encryption encryption() {
        return model.encryption();
    }

    @Override
    public CompletionStage<Outcome<Images>> request(ImageInput request, Asked by) {
        var refusal = this.<Images>refusal(request);
        if (refusal.isPresent()) {
            return CompletableFuture.completedFuture(refusal.get());
        }
        return ClusterSharding.get(system)
                .entityRefFor(ClusterEntity.KEY, ImageEntity.ID)
                .<Reply<Images>>ask(
                        replyTo -> new ImageEntity.ImageWish(request, by, replyTo), REQUEST_TIMEOUT)
                .thenApply(reply -> outcome(reply, state -> state));
    }

    @Override
    public Images images() {
        return model.images();
    }

    @Override
    public CompletionStage<Outcome<GuestStreams>> addImage(String name, String file, Asked by) {
        var refusal =
                versions.refusal(GUEST_LINES_SINCE)
                        .or(() ->
                                look.isPresent()
                                        ? Optional.empty()
                                        : Optional.of(
                                                "%s is a witness and does not store images. Send the request to a server that has the file"
                                                        .formatted(directory.self())));
        if (refusal.isPresent()) {
            return CompletableFuture.completedFuture(
                    new Outcome.Refused<>(Reason.CONFLICT, refusal.get()));
        }
        return look.orElseThrow()
                .images()
                .add(name, file, image -> admit(image, by))
                .<Outcome<GuestStreams>>thenApply(
                        line -> new Outcome.Done<>(GuestStreams.here(line)))
                .exceptionallyCompose(thrown ->
                        unwrapped(thrown) instanceof HypervisorException why
                                ? CompletableFuture.completedFuture(
                                        new Outcome.Refused<>(
                                                Reason.CONFLICT, String.valueOf(why.getMessage())))
                                : CompletableFuture.failedFuture(thrown));
    }

    private Optional<String> admit(ClusterImage image, Asked by) {
        var now = new Asked(Instant.now(), by.who(), by.from(), by.with(), by.what());
        try {
            return request(new ImageInput.AddImage(image), now).toCompletableFuture().join()
                            instanceof Outcome.Refused<Images>(_, var why)
                    ? Optional.of(why)
                    : Optional.empty();
        } catch (CompletionException e) {
            throw new HypervisorException(
                    "The cluster did not respond, so the image may or may not have been added. Check before you retry: belay image list",
                    false);
        }
    }

    @Override
    public CompletionStage<Map<ServerName, Map<String, String>>> imageCopies() {
        var answers = new ConcurrentHashMap<ServerName, Map<String, String>>();
        if (versions.refusal(GUEST_LINES_SINCE).isPresent()) {
            return CompletableFuture.completedFuture(answers);
        }
        var asked =
                directory.servers().stream()
                        .filter(this::isReachable)
                        .map(node ->
                                ask(node, ServerDesk.ListImages::new, CHECK_TIMEOUT)
                                        // Whoever asked sees who did not answer.
                                        .handle((listed, _) ->
                                                Optional.ofNullable(listed)
                                                        .map(all ->
                                                                answers.put(
                                                                        node.name(),
                                                                        all.lacking())))
                                        .toCompletableFuture())
                        .toArray(CompletableFuture[]::new);
        return CompletableFuture.allOf(asked).thenApply(_ -> Map.copyOf(answers));
    }

    @Override
    public Optional<String> staysFor(ServerName name) {
        return new NodeRemoval(
                        name,
                        isReachable(name),
                        journal.isOnlyVoter(name.value()),
                        votes(),
                        model.server(name).orElseGet(ServerState.Unknown::new),
                        model.runsVms(name))
                .refusal(vms());
    }

    private boolean isReachable(ServerName name) {
        return name.equals(directory.self()) || model.isReachable(name);
    }

    private static <S, T> Outcome<T> outcome(Reply<S> reply, Function<S, T> shown) {
        return switch (reply) {
            case Reply.Done<S>(var state) -> new Outcome.Done<>(shown.apply(state));
            case Reply.Refused<S>(var reason, var message) ->
                    new Outcome.Refused<>(reason, message);
        };
    }

    @Override
    public Versions versions() {
        return versions.versions();
    }

    @Override
    public CompletionStage<Outcome<Versions>> finishUpdate() {
        return versions.finish();
    }

    @Override
    public ClusterState cluster() {
        return model.cluster();
    }

    @Override
    public CompletionStage<Map<ServerName, Fitness>> check(VmSpec spec) {
        var asked = new HashMap<ServerName, CompletableFuture<Fitness>>();
        for (var node : directory.servers()) {
            if (model.isReachable(node.name())) {
                asked.put(node.name(), ask(node, spec));
            }
        }
        return CompletableFuture.allOf(asked.values().toArray(CompletableFuture[]::new))
                .thenApply(_ -> {
                    var answers = new HashMap<ServerName, Fitness>();
                    asked.forEach((name, answer) -> answers.put(name, answer.join()));
                    return answers;
                });
    }

    /** Asks a server, and fails when it does not answer in time. */
    private <A> CompletionStage<A> ask(
            Node node,
            org.apache.pekko.japi.function.Function<ActorRef<A>, ServerNode.Message> question,
            Duration patience) {
        return AskPattern.ask(wiring.server(node), question, patience, system.scheduler());
    }

    private CompletableFuture<Fitness> ask(Node node, VmSpec spec) {
        return ask(
                        node,
                        (ActorRef<Fitness> replyTo) -> new ServerDesk.Check(spec, replyTo),
                        CHECK_TIMEOUT)
                .exceptionally(_ ->
                        new Fitness(
                                List.of(
                                        "no response within %d s"
                                                .formatted(CHECK_TIMEOUT.toSeconds())),
                                List.of(),
                                Map.of()))
                .toCompletableFuture();
    }

    @Override
    public CompletionStage<Map<ServerName, List<DiskFile>>> diskFiles() {
        var answers = new ConcurrentHashMap<ServerName, List<DiskFile>>();
        var asked =
                directory.servers().stream()
                        .filter(this::isReachable)
                        .map(node ->
                                ask(node, ServerDesk.ListDisks::new, CHECK_TIMEOUT)
                                        // Whoever asked sees who did not answer.
                                        .handle((listed, _) ->
                                                Optional.ofNullable(listed)
                                                        .map(all ->
                                                                answers.put(
                                                                        node.name(), all.files())))
                                        .toCompletableFuture())
                        .toArray(CompletableFuture[]::new);
        return CompletableFuture.allOf(asked).thenApply(_ -> Map.copyOf(answers));
    }

    @Override
    public CompletionStage<Optional<String>> remove(ServerName server, DiskFile file) {
        return ask(
                        directory.node(server).orElseThrow(),
                        (ActorRef<ServerDesk.DiskRemoved> replyTo) ->
                                new ServerDesk.RemoveDisk(file, replyTo),
                        REQUEST_TIMEOUT)
                .thenApply(ServerDesk.DiskRemoved::refusal);
    }

    @Override
    public CompletionStage<Shown> show(VmName vm) {
        return register.knows(vm)
                .thenCompose(known ->
                        known
                                ? ask(vm)
                                : CompletableFuture.completedFuture(
                                        new Shown(VmHistory.NEW, true)));
    }

    private CompletionStage<Shown> ask(VmName vm) {
        return ClusterSharding.get(system)
                .entityRefFor(VmEntity.KEY, vm.value())
                .ask(VmEntity.Show::new, SHOW_TIMEOUT)
                // Without a quorum it may be an entity that was cut off together with this node.
                .thenApply(shown -> new Shown(shown.state(), journal.isLed()))
                .exceptionally(failure -> lastKnown(vm, failure));
    }

    /** That nothing is known here of a VM does not say that there is none. */
    private Shown lastKnown(VmName vm, Throwable failure) {
        var known = model.vm(vm);
        if (known instanceof VmState.Absent) {
            throw new CompletionException(failure);
        }
        return new Shown(known, false);
    }

    @Override
    public CompletionStage<Optional<LockstepFigures>> lockstep(VmState.Present vm) {
        var node = reachablePrimary(vm);
        if (node.isEmpty()) {
            return CompletableFuture.completedFuture(Optional.empty());
        }
        return ask(
                        node.get(),
                        (ActorRef<ServerDesk.Measured> replyTo) ->
                                new ServerDesk.Measure(vm.vm().spec().name(), replyTo),
                        MEASURE_TIMEOUT)
                .thenApply(ServerDesk.Measured::figures)
                .exceptionally(_ -> Optional.empty());
    }

    @Override
    public CompletionStage<Optional<Duration>> clockLag(VmState.Present vm) {
        var spec = vm.vm().spec();
        var node = reachablePrimary(vm);
        if (node.isEmpty() || !spec.guestAgent() || journal.version() < CLOCK_LAG_SINCE) {
            return CompletableFuture.completedFuture(Optional.empty());
        }
        return ask(
                        node.get(),
                        (ActorRef<ServerDesk.ClockTold> replyTo) ->
                                new ServerDesk.AskClock(spec.name(), replyTo),
                        MEASURE_TIMEOUT)
                .thenApply(ServerDesk.ClockTold::lag)
                .exceptionally(_ -> Optional.empty());
    }

    /** The server on which a VM in lockstep runs first, if it can be asked. */
    private Optional<Node> reachablePrimary(VmState.Present vm) {
        return vm instanceof VmState.Lockstep pair
                ? directory.node(pair.primary().server()).filter(node -> isReachable(node))
                : Optional.empty();
    }

    @Override
    public CompletionStage<Outlook> outlook(Collection<VmState.Present> vms) {
        var asked =
                vms.stream()
                        .filter(vm ->
                                vm instanceof VmState.Starting || vm instanceof VmState.Copying)
                        .flatMap(vm -> Rights.right(vm).stream())
                        .map(RunRight::server)
                        .distinct()
                        .flatMap(server -> directory.node(server).stream())
                        .filter(this::isReachable)
                        .map(node ->
                                ask(node, ServerDesk.AskOutlook::new, MEASURE_TIMEOUT)
                                        .thenApply(ServerDesk.OutlookTold::outlook)
                                        .exceptionally(_ -> Outlook.NONE)
                                        .toCompletableFuture())
                        .toList();
        return asked.stream()
                .reduce(
                        CompletableFuture.completedFuture(Outlook.NONE),
                        (one, other) -> one.thenCombine(other, Outlook::and));
    }

    @Override
    public CompletionStage<Optional<Console>> console(VmState.Present vm) {
        return consoles.last(
                vm,
                directory.servers().stream().filter(this::isReachable).map(Node::name).toList());
    }

    private CompletionStage<Optional<ConsoleLog>> readConsole(ServerName server, VmName vm) {
        return ask(
                        directory.node(server).orElseThrow(),
                        (ActorRef<ServerDesk.ConsoleRead> replyTo) ->
                                new ServerDesk.ReadConsole(vm, replyTo),
                        SHOW_TIMEOUT)
                .thenApply(ServerDesk.ConsoleRead::log)
                .exceptionally(_ -> Optional.empty());
    }

    @Override
    public CompletionStage<List<Delivery>> testAlerts() {
        return CompletableFuture.supplyAsync(() -> alertTest.get(), Thread::startVirtualThread);
    }

    /** Whoever sends alerts needs this object first. */
    public void alertsAre(
            Supplier<List<Delivery>> test, Function<ServerName, Optional<NodeReport>> known) {
        alertTest = test;
        reports = known;
    }

    @Override
    public Optional<NodeReport> report(ServerName node) {
        return reports.apply(node);
    }

    @Override
    public List<Concern> expiringTokens() {
        return model.expiringTokens(Instant.now());
    }

    @Override
    public CompletionStage<Outcome<Drill>> beginDrill(ServerName server, boolean mayBeOff) {
        return drills.orElseThrow().begin(server, mayBeOff);
    }

    @Override
    public Optional<Drill> lastDrill(ServerName server) {
        return drills.flatMap(known -> known.last(server));
    }

    @Override
    public CompletionStage<Outcome<DrillPlan>> request(DrillPlanInput request, Optional<Asked> by) {
        return versions.refusal(DrillRunner.SINCE)
                .<CompletionStage<Outcome<DrillPlan>>>map(why ->
                        CompletableFuture.completedFuture(
                                new Outcome.Refused<>(Reason.CONFLICT, why)))
                .orElseGet(() ->
                        ClusterSharding.get(system)
                                .entityRefFor(ClusterEntity.KEY, DrillPlanEntity.ID)
                                .<Reply<DrillPlan>>ask(
                                        replyTo -> new DrillPlanEntity.Say(request, by, replyTo),
                                        REQUEST_TIMEOUT)
                                .thenApply(reply -> outcome(reply, state -> state)));
    }

    @Override
    public DrillPlan drillPlan() {
        return model.drills();
    }

    /** Whoever watches drills needs this object first. */
    void drillsAre(DrillRunner keeper) {
        drills = Optional.of(keeper);
    }

    @Override
    public CompletionStage<Outcome<GuestStreams>> open(VmState.Present vm, GuestDoor door) {
        var name = vm.vm().spec().name();
        var refusal = versions.refusal(GUEST_LINES_SINCE);
        if (refusal.isPresent()) {
            return CompletableFuture.completedFuture(
                    new Outcome.Refused<>(Reason.CONFLICT, refusal.get()));
        }
        return Rights.right(vm)
                .flatMap(right -> directory.node(right.server()))
                .map(node ->
                        ask(
                                        node,
                                        (ActorRef<ServerDesk.GuestOpened> replyTo) ->
                                                new ServerDesk.OpenGuest(name, door, replyTo),
                                        OPEN_TIMEOUT)
                                .thenApply(this::opened))
                .orElseGet(() ->
                        CompletableFuture.completedFuture(
                                new Outcome.Refused<>(
                                        Reason.CONFLICT,
                                        "VM '%s' is not running".formatted(name))));
    }

    @Override
    public CompletionStage<Outcome<GuestStreams>> backUp(
            VmState.Present vm, BackupOrder order, BackupOptions options) {
        BackupStarter.Sender servers =
                (server, request) ->
                        directory
                                .node(server)
                                .filter(this::isReachable)
                                .map(node ->
                                        this.<ServerDesk.GuestOpened>ask(
                                                        node, request::apply, OPEN_TIMEOUT)
                                                .thenApply(this::opened))
                                .orElseGet(() ->
                                        CompletableFuture.completedFuture(
                                                new Outcome.Refused<>(
                                                        Reason.CONFLICT,
                                                        "the server is unreachable; bring it back online")));
        return new BackupStarter(this, model.backupHistory(), versions::refusal, servers, system)
                .start(vm, order, options);
    }

    @Override
    public CompletionStage<Outcome<BackupPlans>> request(
            BackupPlanInput request, Optional<Asked> by) {
        return versions.refusal(DailyBackups.SINCE)
                .<CompletionStage<Outcome<BackupPlans>>>map(why ->
                        CompletableFuture.completedFuture(
                                new Outcome.Refused<>(Reason.CONFLICT, why)))
                .orElseGet(() ->
                        ClusterSharding.get(system)
                                .entityRefFor(ClusterEntity.KEY, BackupPlanEntity.ID)
                                .<Reply<BackupPlans>>ask(
                                        replyTo ->
                                                new BackupPlanEntity.BackupWord(
                                                        request, by, replyTo),
                                        REQUEST_TIMEOUT)
                                .thenApply(reply -> outcome(reply, state -> state)));
    }

    @Override
    public BackupPlans backupPlans() {
        return model.backups();
    }

    private Outcome<GuestStreams> opened(ServerDesk.GuestOpened answer) {
        return answer.refusal()
                .<Outcome<GuestStreams>>map(why -> new Outcome.Refused<>(Reason.CONFLICT, why))
                .orElseGet(() -> new Outcome.Done<>(GuestStreams.of(answer, system)));
    }

    @Override
    public List<LockstepFigures> lockstepHere() {
        return look.map(ServerLook::lockstep).orElse(List.of());
    }

    @Override
    public Optional<DurationTally.Counted> leaseRenewals() {
        return lease.map(LeaseKeeper::renewals);
    }

    @Override
    public DurationTally.Counted journalAppends() {
        return journal.appends();
    }

    @Override
    public long changes() {
        return model.changes();
    }

    @Override
    public List<VmState.Present> vms() {
        return List.copyOf(model.vms().values());
    }

    @Override
    public List<NodeInfo> nodes() {
        return directory.nodes().stream()
                .map(node -> info(node, model.server(node.name())))
                .toList();
    }

    private NodeInfo info(Node node, Optional<ServerState> state) {
        boolean reachable = isReachable(node);
        return new NodeInfo(
                node.name(),
                node.role().name().toLowerCase(Locale.ROOT),
                node.address(),
                node.api(),
                node.voter(),
                reachable,
                model.isOutOfReach(node.name()) && !reachable
                        ? "out-of-reach"
                        : inOneWord(state, reachable),
                state,
                model.active().values().stream()
                        .filter(vm ->
                                Rights.right(vm)
                                        .filter(right -> right.server().equals(node.name()))
                                        .isPresent())
                        .map(vm -> vm.vm().spec().name())
                        .toList(),
                time.ahead(node.name()),
                endpoints.isOpen(node.name()),
                model.cutOffFrom(node.name()),
                fenceAgents.trouble(node.name()));
    }

    private boolean isReachable(Node node) {
        return isReachable(node.name());
    }

    private static String inOneWord(Optional<ServerState> state, boolean reachable) {
        return switch (state.orElse(new ServerState.Unknown())) {
            case ServerState.Fencing _ -> "fencing";
            case ServerState.Fenced _ -> "fenced";
            case ServerState.Live live when reachable && live.maintenance().isPresent() ->
                    "maintenance";
            case ServerState.Live live when reachable ->
                    live.losses().quarantined() ? "quarantined" : "up";
            case ServerState.Live live -> live.freeze().isPresent() ? "frozen" : "unreachable";
            case ServerState.Doubted _ -> "unreachable";
            case ServerState.Unknown _ -> reachable ? "up" : "absent";
        };
    }

    @Override
    public boolean isCurrent() {
        return journal.isCurrent() && arrival.knowsAll();
    }

    @Override
    public ClusterView view() {
        return model.viewForPeople().with(votes());
    }

    private Votes votes() {
        var voters = directory.nodes().stream().filter(Node::voter).toList();
        return new Votes(
                voters.stream().map(Node::name).toList(),
                voters.stream().filter(node -> !isReachable(node)).map(Node::name).toList());
    }

    @Override
    public JournalFeed feed() {
        return feed;
    }

    @Override
    public Readiness readiness() {
        return new Readiness(
                missing().isEmpty(), missing().orElse("ready"), directory.self(), journal.leader());
    }

    private Optional<String> missing() {
        var obstacle = journal.obstacle();
        if (obstacle.isPresent()) {
            return obstacle;
        }
        if (journal.leader().isEmpty()) {
            return Optional.of(
                    "no quorum: a majority of the voting nodes must be up and connected");
        }
        var missing = arrival.missing();
        if (missing.isPresent()) {
            return missing;
        }
        var refusal =
                model.cluster().terms().flatMap(cluster -> ClusterLife.refusal(cluster, terms));
        if (refusal.isPresent()) {
            return refusal;
        }
        // A server that has booted anew may still be known by the incarnation that it had before.
        boolean admitted =
                lease.isEmpty()
                        || model.server(directory.self())
                                .flatMap(ServerState::live)
                                .map(live -> live.server().incarnation())
                                .equals(lease.map(LeaseKeeper::held));
        return admitted ? Optional.empty() : Optional.of("not admitted as a server yet");
    }

    @Override
    public Optional<String> clusterId() {
        return model.backupHistory().clusterId();
    }

    @Override
    public List<ServerName> drillsInProgress() {

        return drills.map(DrillRunner::inProgress).orElse(List.of());
    }
}
