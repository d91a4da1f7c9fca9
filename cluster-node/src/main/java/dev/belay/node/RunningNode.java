package dev.belay.node;

import static java.util.stream.Collectors.toMap;

import dev.belay.cluster.ClusterModel;
import dev.belay.cluster.DisarmCountdown;
import dev.belay.cluster.NodeDirectory.Node;
import dev.belay.cluster.NodeDirectory.Role;
import dev.belay.cluster.PartitionWorkload;
import dev.belay.cluster.QuickSplitBrainResolver;
import dev.belay.cluster.ReconnectingServers;
import dev.belay.cluster.beacon.Beacons;
import dev.belay.cluster.beacon.MemberMonitor;
import dev.belay.cluster.lease.LeaseAuthority;
import dev.belay.cluster.lease.LeaseRenewer;
import dev.belay.cluster.liveness.ApiExposureTracker;
import dev.belay.cluster.liveness.FallbackLeaseAuthority;
import dev.belay.cluster.liveness.LivenessPort;
import dev.belay.cluster.liveness.MemberFinder;
import dev.belay.cluster.liveness.PeerClockMonitor;
import dev.belay.cluster.liveness.RunningReplicaCheck;
import dev.belay.cluster.liveness.VoterShutdownDelay;
import dev.belay.cluster.version.BuildVersion;
import dev.belay.cluster.version.ClusterFeature;
import dev.belay.config.Manual;
import dev.belay.config.NodeSettings;
import dev.belay.config.NodeStartupException;
import dev.belay.decision.server.ServerState;
import dev.belay.feature.NodeContext;
import dev.belay.feature.StatusSources;
import dev.belay.feature.upgrade.UpgradeFeature;
import dev.belay.fencing.FenceAgentCheck;
import dev.belay.fencing.FenceAgentLock;
import dev.belay.fencing.FenceAgentMetadata;
import dev.belay.fencing.FenceAgentMonitor;
import dev.belay.fencing.FenceAgentProgram;
import dev.belay.fencing.FenceAgentReport;
import dev.belay.http.TaskRegistry;
import dev.belay.link.LocalLinks;
import dev.belay.model.Incarnation;
import dev.belay.model.LeaseTerms;
import dev.belay.model.ReplicaId;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.node.NodeGuardian.ServerServices;
import dev.belay.os.Await;
import dev.belay.os.BootClock;
import dev.belay.os.HostPauseDetector;
import dev.belay.os.PeriodicTask;
import dev.belay.persistence.kryo.KryoSerializer;
import dev.belay.persistence.kryo.VersionSetup;
import dev.belay.persistence.raft.JournalExtension;
import dev.belay.persistence.raft.JournalSetup;
import dev.belay.persistence.raft.RaftJournal;
import dev.belay.persistence.raft.voter.JournalSettings;
import dev.belay.persistence.raft.voter.JournalSettings.BootstrapMode;
import dev.belay.qemu.host.KvmCheck;
import dev.belay.qemu.storage.ClusterIdFile;
import dev.belay.replica.EpochFloorStore;
import dev.belay.replica.ReplicaStatus;
import dev.belay.replica.ServerInspector;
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
import java.util.function.BiFunction;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.apache.pekko.Done;
import org.apache.pekko.actor.BootstrapSetup;
import org.apache.pekko.actor.CoordinatedShutdown;
import org.apache.pekko.actor.ExtendedActorSystem;
import org.apache.pekko.actor.setup.ActorSystemSetup;
import org.apache.pekko.actor.typed.ActorSystem;
import org.apache.pekko.actor.typed.javadsl.Adapter;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Starts and wires the Belay node in this process.
 *
 * <p>VMs keep running while the process restarts, but a watchdog pauses them when the server's
 * lease (its short-lived permission to run VMs) expires. To renew the lease before that happens,
 * the node starts lease renewal first. It then starts the journal (the Raft log), the actors,
 * cluster membership and the HTTP API.
 */
public final class RunningNode {
    private static final Logger LOG = LoggerFactory.getLogger(RunningNode.class);
    private static final int EXIT_JOURNAL_STOPPED = 3;

    /** The node has lost its Raft data or was removed, so an operator must intervene. */
    private static final int EXIT_CANNOT_REJOIN = 4;

    private static final int EXIT_RESTART = 5;

    /**
     * How long the node waits for one last lease renewal before it restarts. A renewal normally
     * takes a fraction of this time.
     */
    private static final Duration FINAL_RENEWAL_TIMEOUT = Duration.ofSeconds(2);

    /** How long a removed node waits until the cluster has recorded that the node runs no VMs. */
    private static final Duration LEAVE_TIMEOUT = Duration.ofSeconds(5);

    /** The delay between attempts to read the journal while the cluster forms. */
    private static final Duration FEED_RETRY_DELAY = Duration.ofMillis(500);

    private final ActorSystem<?> system;
    private final Wiring wiring;

    private RunningNode(ActorSystem<?> system, Wiring wiring) {
        this.system = system;
        this.wiring = wiring;
    }

    public static RunningNode start(NodeSettings settings) {
        return start(settings, Machine::create);
    }

    /**
     * Starts the node.
     *
     * @param machineFactory creates the hypervisor and the other services of the machine; called
     *     only on a server, before the journal starts
     */
    public static RunningNode start(
            NodeSettings settings, BiFunction<NodeSettings, Beacons, Machine> machineFactory) {
        LOG.info("node {} starting, boot {}", settings.self().name(), settings.bootId());
        settings.fenceAgents()
                .unknownServers()
                .forEach(name ->
                        LOG.warn("belay.fencing.agents has an entry for unknown node {}", name));
        ProcessPriority.raise();
        DataDirectory.acquire(settings.dataDir(), settings.self().name().value());
        DataDirectory.requireCurrentMembers(settings);
        formerNodeCheck(settings, _ -> true).stopIfGivenUp();
        var links = new LocalLinks(settings, LocalTunnel::runCommand);
        links.start();
        // Encryption must be set up before anything is sent to other nodes.
        var tunnel = LocalTunnel.start(settings, links.smallestMtu());
        var beacons = new Beacons(settings.nodeDirectory(), settings.livenessPorts().node());
        // Renew the lease through other nodes until the local journal is up. The journal starts so
        // slowly that the lease could otherwise expire.
        var leaseAuthority =
                new FallbackLeaseAuthority(
                        settings.nodeDirectory(), settings.livenessPorts().node(), beacons);
        var serverServices =
                settings.self().role() == Role.SERVER
                        ? Optional.of(
                                startServerServices(
                                        settings,
                                        leaseAuthority,
                                        machineFactory.apply(settings, beacons)))
                        : Optional.<ServerServices>empty();
        var disarmCountdown = new DisarmCountdown();
        var livenessPort =
                openLivenessPort(
                        settings,
                        serverServices.map(ServerServices::leaseRenewer),
                        disarmCountdown);
        serverServices.ifPresent(services ->
                livenessPort.setQemuBuilds(services.hypervisor().inspector().qemuBuilds()));
        serverServices.ifPresent(services ->
                RunningReplicaCheck.answerOn(livenessPort, () -> runningReplicaIds(services)));
        var summary =
                LocalSummary.publish(
                        beacons, livenessPort, serverServices.map(ServerServices::leaseRenewer));
        var endpoint = settings.httpEndpoint();
        BindCheck.requireBindable(endpoint.address(), endpoint.port(), "belay.http.port");
        DataDirectory.recordOwner(settings.dataDir(), settings.self().name().value());
        var journal =
                startJournal(
                        settings,
                        links,
                        () -> serverServices.ifPresent(RunningNode::invalidateDisks));
        // Install this handler after the journal has started. Otherwise Ratis would replace it with
        // a handler that ignores uncaught exceptions.
        ProcessExit.haltOnOutOfMemory();
        journal.setPeerHints(beacons);
        leaseAuthority.setLocalAuthority(journal);
        // During a long election, the servers' reads would only prolong it.
        livenessPort.setLeaseAuthority((server, incarnation) ->
                journal.hasLeader()
                        ? journal.renew(server, incarnation)
                        : CompletableFuture.failedFuture(new IOException("no Raft leader")));
        livenessPort.setApiOpenToAll(endpoint.isExposedWithoutToken());
        livenessPort.setVersionUpgradeListener(version -> recordClusterVersion(settings, version));
        var node =
                startActors(
                        settings,
                        journal,
                        serverServices,
                        disarmCountdown,
                        livenessPort,
                        beacons,
                        summary,
                        tunnel,
                        links);
        ProcessExit.flushLogOnShutdownAfter(node.system.getWhenTerminated());
        livenessPort.setRemovalListener(uid ->
                QuickSplitBrainResolver.onMemberRemoved(Adapter.toClassic(node.system), uid));
        serverServices.ifPresent(services -> {
            logIfKvmIsMissing(settings);
            logHypervisorProblemsAsync(services.hypervisor().inspector());
        });
        return node;
    }

    private static FormerNodeCheck formerNodeCheck(
            NodeSettings settings, Predicate<ServerName> isSilent) {
        return new FormerNodeCheck(settings, isSilent, () -> ProcessExit.halt(EXIT_CANNOT_REJOIN));
    }

    private static void recordClusterVersion(NodeSettings settings, int version) {
        DataDirectory.recordRequiredVersion(
                settings.dataDir(),
                settings.self().name().value(),
                version,
                BuildVersion.current().release());
    }

    private static List<ReplicaId> runningReplicaIds(ServerServices services) {
        return services.hypervisor().replicas().runningReplicas().stream()
                .filter(ReplicaStatus::running)
                .map(ReplicaStatus::replicaId)
                .toList();
    }

    /**
     * Opens the TCP port on which other nodes probe this node directly, without Pekko.
     *
     * @param disarmCountdown tracks how much longer automatic failover is suspended
     */
    private static LivenessPort openLivenessPort(
            NodeSettings settings,
            Optional<LeaseRenewer> leaseRenewer,
            DisarmCountdown disarmCountdown) {
        var name = settings.self().name();
        var runId = Long.toString(ProcessHandle.current().pid());
        int port = settings.livenessPorts().node();
        try {
            return LivenessPort.open(
                    settings.self().address(),
                    port,
                    () ->
                            new LivenessPort.StatusReply(
                                    name,
                                    runId,
                                    leaseRenewer
                                            .map(LeaseRenewer::heldIncarnation)
                                            .orElse(Incarnation.NONE),
                                    leaseRenewer.map(LeaseRenewer::remainingMillis).orElse(0L)),
                    disarmCountdown);
        } catch (IOException e) {
            throw BindCheck.bindFailure(
                    settings.self().address(), port, "belay.cluster.lifeline-port", e);
        }
    }

    /**
     * Invalidates the local disk copies after the journal has detected that this node's data was
     * rolled back. This method blocks until the change is durable.
     */
    private static void invalidateDisks(ServerServices services) {
        services.hypervisor().replicas().invalidateDisks().toCompletableFuture().join();
    }

    private static RaftJournal startJournal(
            NodeSettings settings, LocalLinks links, Runnable onRollback) {
        var journalSettings =
                journalSettings(settings)
                        .withBeforePreVote(links::awaitSwitch)
                        .withElectionTimeouts(
                                settings.duration("journal.election-timeout-min"),
                                settings.duration("journal.election-timeout-max"));
        try {
            // Restrict access to the owner, because the journal contains password hashes and the
            // console passwords of libvirt VMs.
            Files.setPosixFilePermissions(
                    Files.createDirectories(journalSettings.directory()),
                    PosixFilePermissions.fromString("rwx------"));
            return RaftJournal.start(
                    journalSettings,
                    reason -> {
                        LOG.error("cluster log (Raft) stopped, exiting: {}", reason);
                        ProcessExit.halt(EXIT_JOURNAL_STOPPED);
                    },
                    reason -> {
                        LOG.error(reason);
                        ProcessExit.halt(EXIT_CANNOT_REJOIN);
                    },
                    onRollback);
        } catch (IOException e) {
            throw new NodeStartupException(
                    "Cannot start the cluster log on %s:%d: %s"
                            .formatted(
                                    settings.self().address(),
                                    settings.intValue("journal.port"),
                                    e.getMessage()),
                    e);
        }
    }

    static JournalSettings journalSettings(NodeSettings settings) {
        var directory = settings.journalDir(settings.recoveryId());
        int port = settings.intValue("journal.port");
        var savedMembers = settings.savedMembers();
        if (savedMembers.isEmpty()) {
            return JournalSettings.of(
                    settings.self().name().value(),
                    settings.nodeDirectory().nodes().stream()
                            .filter(Node::voter)
                            .collect(
                                    toMap(
                                            node -> node.name().value(),
                                            node -> node.address() + ":" + port)),
                    directory);
        }
        var voters =
                settings.nodeDirectory().nodes().stream()
                        .filter(Node::voter)
                        .collect(
                                toMap(
                                        node -> savedMembers.get().raftIdOf(node.name()),
                                        node -> node.address() + ":" + port));
        var ownRaftId = savedMembers.get().raftId();
        if (!ownRaftId.isEmpty()) {
            voters.put(ownRaftId, settings.self().address() + ":" + port);
        }
        return JournalSettings.of(
                        ownRaftId.isEmpty() ? settings.self().name().value() : ownRaftId,
                        voters,
                        directory)
                .withRecoveryId(settings.recoveryId())
                .withBootstrapMode(
                        savedMembers.get().isFounding()
                                ? BootstrapMode.CREATE
                                : BootstrapMode.JOIN);
    }

    private static void logIfKvmIsMissing(NodeSettings settings) {
        settings.settingThatRequiresKvm()
                .filter(_ -> !KvmCheck.canOpenDevice())
                .ifPresent(setting ->
                        LOG.error(
                                "VMs cannot start: {} requires KVM, which is unavailable. Run belay doctor for help, or remove the setting to use emulation",
                                setting));
    }

    /**
     * Runs in the background, because finding the problems starts QEMU and must not delay startup
     * or lease renewal.
     */
    private static void logHypervisorProblemsAsync(ServerInspector inspector) {
        Thread.ofVirtual()
                .name("hypervisor-problems")
                .start(() ->
                        inspector
                                .installationProblems()
                                .forEach(problem ->
                                        LOG.warn("this server cannot run VMs: {}", problem)));
    }

    private static ServerServices startServerServices(
            NodeSettings settings, LeaseAuthority leaseAuthority, Machine machine) {
        var hypervisor = machine.hypervisor();
        var existingReplicas = hypervisor.replicas().reattach();
        var leaseRenewer =
                new LeaseRenewer(
                        settings.self().name(),
                        leaseAuthority,
                        BootClock::nanos,
                        settings.leaseDuration(),
                        settings.duration("lease.renew-interval"),
                        hypervisor.replicas()::extendDeadline);
        var incarnationFile =
                new IncarnationFile(
                        settings.dataDir().resolve("incarnation"), settings.leaseTerms());
        var epochFloors = new EpochFloorStore(settings.dataDir().resolve("epochs"));
        // A lease is granted to one incarnation (generation number) of a server. Keep renewing the
        // saved incarnation's lease unless the machine has rebooted. VMs that the previous node
        // process started may still depend on that lease.
        leaseRenewer.setIncarnation(incarnationToRenew(settings, incarnationFile));
        leaseRenewer.start();
        HostPauseDetector.start(() -> {
            leaseRenewer.invalidateGrants();
            hypervisor.replicas().pauseAll();
        });
        return new ServerServices(
                hypervisor,
                existingReplicas,
                leaseRenewer,
                incarnationFile,
                epochFloors,
                machine.uplinksFactory().get(),
                machine.bulkQueue(),
                machine.standbys());
    }

    private static Incarnation incarnationToRenew(
            NodeSettings settings, IncarnationFile incarnationFile) {
        var incarnation =
                incarnationFile
                        .read()
                        .map(saved -> saved.renewableIncarnation(settings.bootId()))
                        .orElse(Incarnation.NONE);
        var previousLeaseTerms =
                incarnationFile
                        .conflictingLeaseTerms()
                        .filter(_ -> !incarnation.equals(Incarnation.NONE));
        if (previousLeaseTerms.isPresent() && !settings.shouldChangeLeaseTerms()) {
            throw new NodeStartupException(
                    "This server's lease settings changed from %s to { %s }, so other nodes might not wait long enough for its lease to expire. Nothing was started. Restore the old values (duration/renew-interval/margin) in belay.lease. To change them cluster-wide, see %s"
                            .formatted(
                                    previousLeaseTerms.get(),
                                    settings.leaseTerms().toConfigString(),
                                    Manual.pagePath("configuration.md")));
        }
        // If the lease settings have changed, do not renew the lease. Running VMs then stop when
        // the lease expires, unless the cluster first admits this server with the new settings.
        return previousLeaseTerms.isPresent() ? Incarnation.NONE : incarnation;
    }

    private static RunningNode startActors(
            NodeSettings settings,
            RaftJournal journal,
            Optional<ServerServices> serverServices,
            DisarmCountdown disarmCountdown,
            LivenessPort livenessPort,
            Beacons beacons,
            LocalSummary summary,
            Tunnel tunnel,
            LocalLinks links) {
        var actorsStarted = new CompletableFuture<NodeGuardian.Actors>();
        var tasks = new CopyOnWriteArrayList<PeriodicTask>();
        Consumer<PeriodicTask> taskStarter =
                task -> {
                    tasks.add(task);
                    task.start();
                };
        var feed = new DeferredJournalFeed();
        var retryingFeed = new StartupRetryingFeed(feed, FEED_RETRY_DELAY);
        var model = new ClusterModel(retryingFeed, disarmCountdown);
        var startup =
                new StartupProgress(
                        journal::readNewestOffset,
                        journal::hasQuorumContact,
                        journal::newestOwnOffset,
                        model::hasReadUpTo);
        summary.include(startup);
        var peerClocks =
                new PeerClockMonitor(
                        settings.nodeDirectory(), settings.livenessPorts().node(), disarmCountdown);
        taskStarter.accept(peerClocks.createTask(beacons));
        taskStarter.accept(livenessPort.revision().createTask());
        var apiExposure =
                new ApiExposureTracker(
                        settings.nodeDirectory(),
                        settings.livenessPorts().node(),
                        settings.httpEndpoint().isExposedWithoutToken());
        taskStarter.accept(apiExposure.createTask(beacons));
        var fenceAgents = settings.fenceAgents().agents();
        var fenceMetadata = new FenceAgentMetadata();
        var fenceAgentLock = new FenceAgentLock();
        var fenceAgentProgram = new FenceAgentProgram(fenceAgents, fenceMetadata, fenceAgentLock);
        var fenceAgentMonitor =
                new FenceAgentMonitor(
                        settings.nodeDirectory(),
                        fenceAgents,
                        new FenceAgentCheck(fenceMetadata),
                        fenceAgentLock,
                        fenceAgentProgram,
                        model::isReachable,
                        new FenceAgentReport(settings.dataDir()));
        var system =
                ActorSystem.create(
                        NodeGuardian.create(
                                settings,
                                model,
                                startup.whenCaughtUp(),
                                beacons,
                                fenceAgentProgram,
                                disarmCountdown,
                                serverServices,
                                actorsStarted),
                        settings.actorSystemName(),
                        ActorSystemSetup.create(
                                BootstrapSetup.create(settings.pekkoConfig()),
                                new JournalSetup(journal),
                                KryoSerializer.setup(),
                                new VersionSetup(journal::clusterVersion),
                                new ReconnectingServers(),
                                new PartitionWorkload(
                                        settings.nodeDirectory(),
                                        model,
                                        journal::hasQuorumContact)));
        Runnable restart = () -> exitForRestart(settings, serverServices);
        restartWhenDowned(system, restart);
        feed.setDelegate(JournalExtension.get(system).feed());
        model.start();
        var versionGate =
                UpgradeFeature.createGate(
                        settings, journal, version -> recordClusterVersion(settings, version));
        var joiner =
                new ClusterJoiner(
                        system,
                        settings.nodeDirectory(),
                        journal,
                        versionGate,
                        new MemberFinder(
                                settings.nodeDirectory(), beacons, settings.livenessPorts().node()),
                        settings.duration("cluster.look-before-founding"),
                        journal::hasQuorumContact,
                        () ->
                                beacons.isQuorumStarved()
                                        || beacons.isStarved(settings.self().name()),
                        restart);
        summary.include(
                MemberMonitor.start(
                        (ExtendedActorSystem) Adapter.toClassic(system),
                        settings.nodeDirectory(),
                        beacons),
                joiner,
                journal);
        // Until it has joined, this node starts no VM and calls no fence agent.
        var formerNodeCheck = formerNodeCheck(settings, node -> !beacons.isAlive(node));
        formerNodeCheck.askSilentServers();
        taskStarter.accept(formerNodeCheck.task());
        joiner.start();
        startup.start(joiner::isMember);
        var actors = actorsStarted.join();
        var wiring = actors.wiring();
        if (settings.self().voter()) {
            taskStarter.accept(
                    new PeriodicTask(
                                    "leader-placing",
                                    "check Raft leader placement",
                                    new LeaderTransferTask(settings.nodeDirectory(), model, journal)
                                            ::poll)
                            .pausedWhile(startup::isCatchingUp));
        }
        var activator =
                new VmEntityActivator(
                        journal::isLeader,
                        () -> model.activeVms().values(),
                        vm -> wiring.coordinatedVms().contains(vm),
                        wiring::activateEntity);
        taskStarter.accept(
                new PeriodicTask(
                                "decider-watch",
                                "start VM coordinators",
                                activator::activateEntities)
                        .pausedWhile(startup::isCatchingUp));
        var clusterIdFile = new ClusterIdFile(settings.runDir());
        taskStarter.accept(
                new PeriodicTask(
                        "cluster-id",
                        "save the cluster's ID",
                        () ->
                                model.backupHistory()
                                        .clusterId()
                                        .filter(_ ->
                                                serverServices.isPresent()
                                                        && ClusterFeature.CLUSTER_WRITERS
                                                                .isAvailableAt(
                                                                        journal.clusterVersion()))
                                        .ifPresent(clusterIdFile::write)));
        var shutdownDelay =
                new VoterShutdownDelay(
                        settings.nodeDirectory(),
                        name -> GracefulShutdown.needsQuorum(model, name),
                        livenessPort,
                        settings.livenessPorts().node());
        serverServices.ifPresentOrElse(
                services ->
                        GracefulShutdown.registerForServer(
                                system,
                                settings.self().name(),
                                model,
                                wiring,
                                services.hypervisor(),
                                shutdownDelay,
                                settings.dataDir(),
                                startup::isCatchingUp),
                () -> GracefulShutdown.registerForWitness(system, model, shutdownDelay));
        system.getWhenTerminated()
                .whenComplete((_, _) -> {
                    List.copyOf(tasks).reversed().forEach(PeriodicTask::close);
                    fenceAgentMonitor.close();
                    retryingFeed.close();
                    beacons.close();
                    startup.close();
                    model.close();
                    serverServices.ifPresent(services -> services.leaseRenewer().close());
                    journal.close();
                });
        var leaseRenewer = serverServices.map(ServerServices::leaseRenewer);
        var statusSources = new StatusSources();
        var replicaCheck =
                new RunningReplicaCheck(
                        settings.nodeDirectory(),
                        settings.livenessPorts().node(),
                        model,
                        () -> journal.isCurrent() && startup.isCaughtUp());
        taskStarter.accept(replicaCheck.createTask());
        var statusReader =
                new ClusterStatusReader(
                        settings,
                        model,
                        journal,
                        startup,
                        versionGate,
                        leaseRenewer,
                        actors.versions(),
                        peerClocks,
                        apiExposure,
                        replicaCheck,
                        fenceAgentMonitor,
                        statusSources);
        var admin =
                new AdminClient(
                        system, actors.admin(), statusReader, VmNameRegistry.of(model, journal));
        var nodeContext =
                new NodeContext(
                        settings,
                        system,
                        statusReader,
                        admin,
                        admin,
                        model,
                        journal,
                        actors.versions(),
                        startup::isCaughtUp,
                        startup::isCatchingUp,
                        livenessPort,
                        beacons,
                        serverServices.map(services -> services.hypervisor().inspector()),
                        statusSources,
                        new TaskRegistry(settings.self().name()));
        Consumer<Boolean> accountsListener =
                hasAccounts -> {
                    boolean isApiOpenToAll =
                            settings.httpEndpoint().isExposedWithoutToken() && !hasAccounts;
                    livenessPort.setApiOpenToAll(isApiOpenToAll);
                    apiExposure.setLocalApiOpen(isApiOpenToAll);
                };
        Features.start(
                nodeContext,
                new Features.Dependencies(
                        feed,
                        leaseRenewer,
                        tunnel,
                        links,
                        wiring.drillActorGateway(),
                        serverServices.map(ServerServices::bulkQueue),
                        serverServices.flatMap(ServerServices::standbys),
                        accountsListener,
                        versionGate,
                        version -> recordClusterVersion(settings, version),
                        restart,
                        () -> exitAfterRemoval(settings, model, wiring, tunnel, links)),
                taskStarter);
        fenceAgentMonitor.start();
        return new RunningNode(system, wiring);
    }

    /** Reports that this removed node no longer runs any VMs, and then exits. */
    private static void exitAfterRemoval(
            NodeSettings settings,
            ClusterModel model,
            Wiring wiring,
            Tunnel tunnel,
            LocalLinks links) {
        LOG.warn("this node was removed from the cluster; exiting");
        // Tear down the tunnel in a hook, because the journal may also detect the removal and halt
        // the process first.
        ProcessExit.setHaltHook(() -> {
            tunnel.tearDown();
            links.tearDown();
        });
        var self = settings.self().name();
        wiring.tellServerActor(self, new ServerNode.Leave());
        Await.until(LEAVE_TIMEOUT, () -> model.server(self).flatMap(ServerState::asLive).isEmpty());
        ProcessExit.halt(EXIT_CANNOT_REJOIN);
    }

    /**
     * Makes the process exit immediately if Pekko downs this node. A downed node has nothing to
     * hand over, and the service manager restarts the process. Meanwhile, VMs keep running on the
     * current lease, and lockstep VMs get an additional grace period.
     */
    private static void restartWhenDowned(ActorSystem<?> system, Runnable restart) {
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
                        restart.run();
                    }
                    return CompletableFuture.completedFuture(Done.done());
                });
    }

    private static void exitForRestart(
            NodeSettings settings, Optional<ServerServices> serverServices) {
        serverServices.ifPresent(services -> {
            services.hypervisor()
                    .pairs()
                    .keepAliveForNodeRestart(
                            services.leaseRenewer().heldIncarnation(),
                            LeaseTerms.NODE_RESTART_GRACE.minus(settings.leaseDuration()));
            // Wait for one more renewal, so that the VMs can run for a full lease duration while
            // the process restarts.
            services.leaseRenewer().awaitGrant(FINAL_RENEWAL_TIMEOUT);
        });
        ProcessExit.halt(EXIT_RESTART);
    }

    /**
     * Returns the VMs whose entity (the actor that makes a VM's decisions) currently runs on this
     * node.
     */
    public Set<VmName> coordinatedVms() {
        return wiring.coordinatedVms();
    }

    public void awaitTermination() {
        system.getWhenTerminated().toCompletableFuture().join();
    }
}
