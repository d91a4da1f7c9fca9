package dev.belay.node;

import dev.belay.cluster.Build;
import dev.belay.cluster.ClusterModel;
import dev.belay.cluster.DisarmCountdown;
import dev.belay.cluster.LastVote;
import dev.belay.cluster.LeaseAuthority;
import dev.belay.cluster.LeaseKeeper;
import dev.belay.cluster.LeasesByOthers;
import dev.belay.cluster.Lifeline;
import dev.belay.cluster.NodeDirectory.Node;
import dev.belay.cluster.NodeDirectory.Role;
import dev.belay.cluster.OpenEndpoints;
import dev.belay.cluster.QuickSplitBrainResolver;
import dev.belay.cluster.ReturningServers;
import dev.belay.cluster.TimeOfOthers;
import dev.belay.cluster.VmsHere;
import dev.belay.config.CannotStart;
import dev.belay.config.Manual;
import dev.belay.config.NodeSettings;
import dev.belay.decision.server.ServerState;
import dev.belay.feature.NodeContext;
import dev.belay.feature.Notices;
import dev.belay.fencing.FenceAgentCheck;
import dev.belay.fencing.FenceAgentLock;
import dev.belay.fencing.FenceAgentMetadata;
import dev.belay.fencing.FenceAgentMonitor;
import dev.belay.fencing.FenceAgentProgram;
import dev.belay.fencing.FenceAgentReport;
import dev.belay.http.Tasks;
import dev.belay.model.Incarnation;
import dev.belay.model.LeaseTerms;
import dev.belay.model.VmName;
import dev.belay.node.NodeGuardian.ServerParts;
import dev.belay.os.BootClock;
import dev.belay.os.PauseWatch;
import dev.belay.os.PeriodicTask;
import dev.belay.os.Waiting;
import dev.belay.persistence.kryo.KryoSerializer;
import dev.belay.persistence.kryo.VersionSetup;
import dev.belay.persistence.raft.JournalExtension;
import dev.belay.persistence.raft.JournalSettings;
import dev.belay.persistence.raft.JournalSettings.Beginning;
import dev.belay.persistence.raft.JournalSetup;
import dev.belay.persistence.raft.RaftJournal;
import dev.belay.qemu.host.KvmCheck;
import dev.belay.replica.FloorFiles;
import dev.belay.replica.ServerLook;
import dev.belay.server.IncarnationFile;
import dev.belay.server.ServerNode;
import dev.belay.tunnel.Tunnel;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.stream.Collectors;
import org.apache.pekko.Done;
import org.apache.pekko.actor.BootstrapSetup;
import org.apache.pekko.actor.CoordinatedShutdown;
import org.apache.pekko.actor.setup.ActorSystemSetup;
import org.apache.pekko.actor.typed.ActorSystem;
import org.apache.pekko.actor.typed.javadsl.Adapter;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One node in this process, from the journal up: first the journal and the lease, which must not
 * wait for anything else, then the hypervisor, the actors, the cluster, the endpoint.
 */
public final class RunningNode {
    private static final Logger LOG = LoggerFactory.getLogger(RunningNode.class);
    private static final int JOURNAL_STOPPED = 3;
    private static final int VOTER_FORGOT = 4;
    private static final int STARTS_ANEW = 5;

    /** Several times as long as a renewal takes, and short enough for who starts anew. */
    private static final Duration WHOLE_LEASE = Duration.ofSeconds(2);

    /** How long a node that was removed waits until the others know that nothing runs there. */
    private static final Duration TO_LEAVE = Duration.ofSeconds(5);

    /** How often the journal is asked for its beginning while a cluster forms. */
    private static final Duration FORMING = Duration.ofMillis(500);

    private final ActorSystem<?> system;
    private final Wiring wiring;

    private RunningNode(ActorSystem<?> system, Wiring wiring) {
        this.system = system;
        this.wiring = wiring;
    }

    public static RunningNode start(NodeSettings settings) {
        return start(settings, Machine::real);
    }

    /**
     * @param machine asked of a server only, before anything else
     */
    public static RunningNode start(
            NodeSettings settings, Function<NodeSettings, Machine> machine) {
        LOG.info("node {} starting, boot {}", settings.self().name(), settings.bootId());
        settings.fenceAgents()
                .forNobody()
                .forEach(name ->
                        LOG.warn("belay.fencing.agents has an entry for unknown node {}", name));
        ProcessWeight.raise();
        DataFolder.take(settings.dataDir(), settings.self().name().value());
        // Before anything is said to other nodes.
        var tunnel = OwnTunnel.start(settings);
        // Before the journal, which takes its time: the leashes of what runs have to be found to be
        // extended, and until the journal is up others renew the lease.
        var leases = new LeasesByOthers(settings.directory(), settings.lifelines().node());
        var server =
                settings.self().role() == Role.SERVER
                        ? Optional.of(startLease(settings, leases, machine.apply(settings)))
                        : Optional.<ServerParts>empty();
        var disarm = new DisarmCountdown();
        var lifeline = openLifeline(settings, server.map(ServerParts::lease), disarm);
        server.ifPresent(parts -> lifeline.qemusAre(parts.hypervisor().look().qemuBuilds()));
        var endpoint = settings.endpoint();
        Listening.mustBePossible(endpoint.address(), endpoint.port(), "belay.http.port");
        DataFolder.own(settings.dataDir(), settings.self().name().value());
        var journal = startJournal(settings, () -> server.ifPresent(RunningNode::distrustDisks));
        // Not before: Ratis has just set a handler of its own, which says and does nothing.
        LastWords.haltWithoutMemory();
        leases.journalIs(journal);
        lifeline.grantBy(journal);
        lifeline.endpointIs(endpoint.isOpenToAll());
        lifeline.onRise(version -> remember(settings, version));
        var node = startActors(settings, journal, server, disarm, lifeline, tunnel);
        LastWords.writeAfter(node.system.getWhenTerminated());
        lifeline.onRemoved(
                uid -> QuickSplitBrainResolver.onRemoved(Adapter.toClassic(node.system), uid));
        server.ifPresent(parts -> {
            lookForKvm(settings);
            lookForProblems(parts.hypervisor().look());
        });
        return node;
    }

    private static void remember(NodeSettings settings, int version) {
        DataFolder.needs(
                settings.dataDir(), settings.self().name().value(), version, Build.own().release());
    }

    private static Lifeline openLifeline(
            NodeSettings settings, Optional<LeaseKeeper> lease, DisarmCountdown disarm) {
        var name = settings.self().name();
        var run = Long.toString(ProcessHandle.current().pid());
        int port = settings.lifelines().node();
        try {
            return Lifeline.open(
                    settings.self().address(),
                    port,
                    () ->
                            new Lifeline.Here(
                                    name,
                                    run,
                                    lease.map(LeaseKeeper::held).orElse(Incarnation.NONE),
                                    lease.map(LeaseKeeper::liveMillis).orElse(0L)),
                    disarm);
        } catch (IOException e) {
            throw Listening.impossible(
                    settings.self().address(), port, "belay.cluster.lifeline-port", e);
        }
    }

    /** Returns when it is on the disk. */
    private static void distrustDisks(ServerParts parts) {
        parts.hypervisor().replicas().distrustDisks().toCompletableFuture().join();
    }

    private static RaftJournal startJournal(NodeSettings settings, Runnable onSetBack) {
        var journal =
                journal(settings)
                        .withElectionTimeouts(
                                settings.duration("journal.election-timeout-min"),
                                settings.duration("journal.election-timeout-max"));
        try {
            // The log holds password hashes, and the screen passwords of adopted VMs.
            Files.setPosixFilePermissions(
                    Files.createDirectories(journal.folder()),
                    PosixFilePermissions.fromString("rwx------"));
            return RaftJournal.start(
                    journal,
                    why -> {
                        LOG.error("cluster log (Raft) stopped, exiting: {}", why);
                        LastWords.halt(JOURNAL_STOPPED);
                    },
                    why -> {
                        LOG.error(why);
                        LastWords.halt(VOTER_FORGOT);
                    },
                    onSetBack);
        } catch (IOException e) {
            throw new CannotStart(
                    "Cannot start the cluster log on %s:%d: %s"
                            .formatted(
                                    settings.self().address(),
                                    settings.number("journal.port"),
                                    e.getMessage()),
                    e);
        }
    }

    private static JournalSettings journal(NodeSettings settings) {
        var folder = settings.dataDir().resolve("journal");
        int port = settings.number("journal.port");
        var roster = settings.roster();
        if (roster.isEmpty()) {
            return JournalSettings.of(
                    settings.self().name().value(),
                    settings.directory().nodes().stream()
                            .filter(Node::voter)
                            .collect(
                                    Collectors.toMap(
                                            node -> node.name().value(),
                                            node -> node.address() + ":" + port)),
                    folder);
        }
        var voters =
                settings.directory().nodes().stream()
                        .filter(Node::voter)
                        .collect(
                                Collectors.toMap(
                                        node -> roster.get().voteOf(node.name()),
                                        node -> node.address() + ":" + port));
        var own = roster.get().vote();
        if (!own.isEmpty()) {
            voters.put(own, settings.self().address() + ":" + port);
        }
        return JournalSettings.of(
                        own.isEmpty() ? settings.self().name().value() : own, voters, folder)
                .with(roster.get().founds() ? Beginning.FOUNDS : Beginning.JOINS);
    }

    private static void lookForKvm(NodeSettings settings) {
        settings.onlyWithKvm()
                .filter(_ -> !KvmCheck.deviceOpens())
                .ifPresent(setting ->
                        LOG.error(
                                "VMs cannot start: {} requires KVM, which is unavailable. Run belay doctor for help, or remove the setting to use emulation",
                                setting));
    }

    /** Last of all: it runs QEMU to ask for its version, and a lease does not wait for that. */
    private static void lookForProblems(ServerLook look) {
        Thread.ofVirtual()
                .name("hypervisor-problems")
                .start(() ->
                        look.problems()
                                .forEach(problem ->
                                        LOG.warn("this server cannot run VMs: {}", problem)));
    }

    private static ServerParts startLease(
            NodeSettings settings, LeaseAuthority leases, Machine machine) {
        var hypervisor = machine.hypervisor();
        var found = hypervisor.replicas().adopt();
        var lease =
                new LeaseKeeper(
                        settings.self().name(),
                        leases,
                        BootClock::nanos,
                        settings.leaseDuration(),
                        settings.duration("lease.renew-interval"),
                        hypervisor.replicas()::extend);
        var file =
                new IncarnationFile(
                        settings.dataDir().resolve("incarnation"), settings.leaseTerms());
        var floors = new FloorFiles(settings.dataDir().resolve("epochs"));
        // The same boot: replicas of that incarnation may run, so their lease is renewed before
        // anything else happens.
        lease.hold(held(settings, file));
        lease.start();
        PauseWatch.start(() -> {
            lease.forgetGrants();
            hypervisor.replicas().holdStill();
        });
        return new ServerParts(
                hypervisor, found, lease, file, floors, machine.uplinks().get(), machine.bulk());
    }

    private static Incarnation held(NodeSettings settings, IncarnationFile file) {
        var held =
                file.read()
                        .map(saved -> saved.usableIn(settings.bootId()))
                        .orElse(Incarnation.NONE);
        var others = file.otherTerms().filter(_ -> !held.equals(Incarnation.NONE));
        if (others.isPresent() && !settings.changesTerms()) {
            throw new CannotStart(
                    "This server's lease settings changed from %s to { %s }, so other nodes might not wait long enough for its lease to expire. Nothing was started. Restore the old values (duration/renew-interval/margin) in belay.lease. To change them cluster-wide, see %s"
                            .formatted(
                                    others.get(),
                                    settings.leaseTerms().inWords(),
                                    Manual.page("configuration.md")));
        }
        // What still runs ends with the lease that it has, unless the journal welcomes it with the
        // new terms before.
        return others.isPresent() ? Incarnation.NONE : held;
    }

    private static RunningNode startActors(
            NodeSettings settings,
            RaftJournal journal,
            Optional<ServerParts> server,
            DisarmCountdown disarm,
            Lifeline lifeline,
            Tunnel tunnel) {
        var wired = new CompletableFuture<NodeGuardian.Actors>();
        var tasks = new CopyOnWriteArrayList<PeriodicTask>();
        Consumer<PeriodicTask> run =
                task -> {
                    tasks.add(task);
                    task.start();
                };
        var feed = new LateFeed();
        var patient = new PatientFeed(feed, FORMING);
        var model = new ClusterModel(patient, disarm);
        var time = new TimeOfOthers(settings.directory(), settings.lifelines().node(), disarm);
        run.accept(time.task());
        var endpoints =
                new OpenEndpoints(
                        settings.directory(),
                        settings.lifelines().node(),
                        settings.endpoint().isOpenToAll());
        run.accept(endpoints.task());
        var agents = settings.fenceAgents().agents();
        var metadata = new FenceAgentMetadata();
        var turns = new FenceAgentLock();
        var fenceAgents = new FenceAgentProgram(agents, metadata, turns);
        var agentWatch =
                new FenceAgentMonitor(
                        settings.directory(),
                        agents,
                        new FenceAgentCheck(metadata),
                        turns,
                        fenceAgents,
                        model::isReachable,
                        new FenceAgentReport(settings.dataDir()));
        var system =
                ActorSystem.create(
                        NodeGuardian.create(settings, model, fenceAgents, disarm, server, wired),
                        "belay",
                        ActorSystemSetup.create(
                                BootstrapSetup.create(settings.pekko()),
                                new JournalSetup(journal),
                                KryoSerializer.setup(),
                                new VersionSetup(journal::version),
                                new ReturningServers(),
                                new VmsHere(settings.directory(), model, journal::hearsQuorum)));
        Runnable startAnew = () -> startAnew(settings, server);
        startAnewWhenDowned(system, startAnew);
        feed.is(JournalExtension.get(system).feed());
        model.start();
        var joiner =
                new ClusterJoiner(
                        system,
                        settings.directory(),
                        journal,
                        settings.duration("cluster.look-before-founding"),
                        journal::hearsQuorum,
                        startAnew);
        joiner.start();
        var arrival = new Arrival(joiner::isMember, journal::newest, model::hasRead);
        arrival.start();
        var actors = wired.join();
        var wiring = actors.wiring();
        if (settings.self().voter()) {
            run.accept(
                    new PeriodicTask(
                            "leader-placing",
                            "check Raft leader placement",
                            new LeaderPlacing(settings.directory(), model, journal)::look));
        }
        var deciders =
                new DeciderWatch(
                        journal::isLeader,
                        () -> model.active().values(),
                        vm -> wiring.decided().contains(vm),
                        wiring::wake);
        run.accept(new PeriodicTask("decider-watch", "start VM coordinators", deciders::look));
        var vote =
                new LastVote(
                        settings.directory(),
                        model::runsVms,
                        lifeline,
                        settings.lifelines().node());
        server.ifPresentOrElse(
                parts ->
                        Goodbye.prepare(
                                system,
                                settings.self().name(),
                                model,
                                wiring,
                                parts.hypervisor(),
                                vote,
                                settings.dataDir()),
                () -> Goodbye.prepare(system, vote));
        system.getWhenTerminated()
                .whenComplete((_, _) -> {
                    List.copyOf(tasks).reversed().forEach(PeriodicTask::close);
                    agentWatch.close();
                    patient.close();
                    arrival.close();
                    model.close();
                    server.ifPresent(parts -> parts.lease().close());
                    journal.close();
                });
        var lease = server.map(ServerParts::lease);
        var notices = new Notices();
        var status =
                new NodeStatus(
                        settings,
                        model,
                        journal,
                        arrival,
                        lease,
                        actors.versions(),
                        time,
                        endpoints,
                        agentWatch,
                        notices);
        var admin = new AdminClient(system, actors.admin(), status, VmRegister.of(model, journal));
        var node =
                new NodeContext(
                        settings,
                        system,
                        status,
                        admin,
                        admin,
                        model,
                        journal,
                        actors.versions(),
                        arrival::knowsAll,
                        lifeline,
                        server.map(parts -> parts.hypervisor().look()),
                        notices,
                        new Tasks());
        Consumer<Boolean> hasAccounts =
                used -> {
                    boolean open = settings.endpoint().isOpenToAll() && !used;
                    lifeline.endpointIs(open);
                    endpoints.ownIs(open);
                };
        Features.start(
                node,
                new Features.Parts(
                        feed,
                        lease,
                        tunnel,
                        wiring.drills(),
                        server.map(ServerParts::bulk),
                        hasAccounts,
                        version -> remember(settings, version),
                        startAnew,
                        () -> leave(settings, model, wiring, tunnel)),
                run);
        agentWatch.start();
        return new RunningNode(system, wiring);
    }

    /** This node was removed, and runs nothing any more: that is its last word. */
    private static void leave(
            NodeSettings settings, ClusterModel model, Wiring wiring, Tunnel tunnel) {
        LOG.warn("this node was removed from the cluster; exiting");
        // Raft does without this node now, which may end the process, too.
        LastWords.first(tunnel::end);
        var self = settings.self().name();
        wiring.tellServer(self, new ServerNode.Leave());
        Waiting.until(TO_LEAVE, () -> model.server(self).flatMap(ServerState::live).isEmpty());
        LastWords.halt(VOTER_FORGOT);
    }

    /**
     * A node that is out of the cluster has nothing to hand over. Its process ends at once and its
     * supervisor starts it again: what runs here meanwhile has its lease, and halves of pairs live
     * longer.
     */
    private static void startAnewWhenDowned(ActorSystem<?> system, Runnable startAnew) {
        var shutdown = CoordinatedShutdown.get(system);
        shutdown.addTask(
                CoordinatedShutdown.PhaseBeforeServiceUnbind(),
                "start-anew",
                () -> {
                    if (shutdown.getShutdownReason()
                            .filter(CoordinatedShutdown.clusterDowningReason()::equals)
                            .isPresent()) {
                        LOG.warn(
                                "this node was evicted from the cluster because it was unreachable or lost quorum; restarting to rejoin");
                        startAnew.run();
                    }
                    return CompletableFuture.completedFuture(Done.done());
                });
    }

    private static void startAnew(NodeSettings settings, Optional<ServerParts> server) {
        server.ifPresent(parts -> {
            parts.hypervisor()
                    .pairs()
                    .keepPairs(
                            parts.lease().held(), LeaseTerms.KEPT.minus(settings.leaseDuration()));
            // What runs here lives for a whole lease from then on.
            parts.lease().awaitGrant(WHOLE_LEASE);
        });
        LastWords.halt(STARTS_ANEW);
    }

    /** VMs about which this node decides now. */
    public Set<VmName> decided() {
        return wiring.decided();
    }

    public void awaitEnd() {
        system.getWhenTerminated().toCompletableFuture().join();
    }
}
