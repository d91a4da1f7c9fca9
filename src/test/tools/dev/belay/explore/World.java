package dev.belay.explore;

import dev.belay.decision.Component;
import dev.belay.decision.Component.Health;
import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.cluster.DisarmPeriod;
import dev.belay.decision.server.ServerState;
import dev.belay.decision.vm.placement.VmPriority;
import dev.belay.explore.Message.EntityId;
import dev.belay.explore.Message.Envelope;
import dev.belay.model.Incarnation;
import dev.belay.model.LeaseTerms;
import dev.belay.model.VmName;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The mutable state of the model checker's simulated cluster: nodes, clocks, messages in flight,
 * the journal, and entities (the event-sourced actors of VMs and servers). Node 0 is the witness,
 * and node i + 1 is server i.
 *
 * <p>Each {@link Rule} is a safety mechanism that a test can disable, to show that the checker then
 * finds a violation.
 */
final class World {
    static final int MAX_MESSAGES = 60;

    private static final Instant START_TIME = Instant.parse("2026-11-01T12:00:00Z");
    private static final DisarmPeriod DISARM_PERIOD =
            new DisarmPeriod(START_TIME, Duration.ofMinutes(30), "ada", "new switch");

    static final int MAIN_PARTITION = 1;

    /**
     * The bit for the network partition that is cut off from the main partition. A node that can
     * reach both sides belongs to both partitions.
     */
    static final int ISOLATED_PARTITION = 2;

    private static final int NO_PARTITION = 0;

    enum JvmState {
        UP,
        PAUSED,
        DOWN
    }

    /**
     * A pending call to a fence agent, which powers off a server.
     *
     * @param confirmedEarly whether the server was reported as off while it still had power. That
     *     can happen only if {@link Rule#VERIFY_POWER_OFF} is disabled.
     */
    record FenceAgentCall(int server, Incarnation incarnation, boolean confirmedEarly) {}

    /** A link between two servers, with the lower index first. */
    record Link(int first, int second) {
        static Link of(int a, int b) {
            return new Link(Math.min(a, b), Math.max(a, b));
        }
    }

    final WorldConfig config;
    final JournalModel journal;
    final ServerModel[] servers;
    final DiskCopyModel diskCopies;

    /** The files of each VM. The list is empty unless the world allows damage. */
    final List<VmCopies> vmCopies = new ArrayList<>();

    final int[] clocks;
    final JvmState[] jvmStates;
    final boolean[] outboundCut;
    final boolean[] inboundCut;

    /**
     * A bit mask of each node's partitions. Two nodes can communicate if they share a partition.
     */
    final int[] partitions;

    /** Failed links between two servers. Other nodes can still reach both servers. */
    final Set<Link> cutLinks;

    final int[] ticksSinceClockDrift;

    final List<Envelope> messagesInFlight;
    final List<EntityInstance> entities;
    final List<FenceAgentCall> fenceAgentCalls;

    /**
     * When each server was first found unreachable, or -1. It is used only if {@link
     * Rule#COMMIT_SUSPICION_BEFORE_WAIT} is disabled.
     */
    final int[] unreachableSince;

    /**
     * A possibly stale copy of each server's incarnation (generation number). Leases are granted
     * from it if {@link Rule#GRANT_FROM_CURRENT_STATE} is disabled.
     */
    Incarnation[] cachedIncarnations;

    /** Present while an operator has disabled automatic failover. */
    Optional<DisarmPeriod> disarmPeriod = Optional.empty();

    /** The entities' view of the cluster, which may lag behind the journal. */
    ClusterView view;

    /** The sequence number of each entity when the view was last refreshed. */
    int[] viewSequenceNrs;

    /** The global time, in ticks. Each node also has its own clock, which may drift. */
    int now;

    int maxMessages = MAX_MESSAGES;

    /** How many more faults a search may inject. */
    int faultBudget = Integer.MAX_VALUE;

    private int nextMessageId = 1;
    private final boolean wallClockJumps;
    @Nullable Consumer<String> traceLog;

    World(WorldConfig config, boolean wallClockJumps) {
        this.config = config;
        this.wallClockJumps = wallClockJumps;
        int nodeCount = config.servers().size() + 1;
        journal = new JournalModel(config);
        servers = new ServerModel[nodeCount - 1];
        for (int i = 0; i < servers.length; i++) {
            servers[i] = new ServerModel(i, config);
        }
        diskCopies = new DiskCopyModel(servers.length, config.vms().size());
        if (config.allowsDamage()) {
            config.vms().forEach(_ -> vmCopies.add(new VmCopies(servers.length)));
        }
        cutLinks = new HashSet<>();
        clocks = new int[nodeCount];
        jvmStates = new JvmState[nodeCount];
        Arrays.fill(jvmStates, JvmState.DOWN);
        jvmStates[0] = JvmState.UP;
        outboundCut = new boolean[nodeCount];
        inboundCut = new boolean[nodeCount];
        partitions = new int[nodeCount];
        Arrays.fill(partitions, MAIN_PARTITION);
        ticksSinceClockDrift = new int[nodeCount];
        messagesInFlight = new ArrayList<>();
        entities = new ArrayList<>();
        fenceAgentCalls = new ArrayList<>();
        unreachableSince = new int[servers.length];
        Arrays.fill(unreachableSince, -1);
        cachedIncarnations = journal.currentIncarnations();
        view = ClusterView.EMPTY;
        viewSequenceNrs = new int[config.vms().size() + servers.length];
    }

    private World(World other) {
        config = other.config;
        wallClockJumps = other.wallClockJumps;
        journal = other.journal.copy();
        servers = new ServerModel[other.servers.length];
        for (int i = 0; i < servers.length; i++) {
            servers[i] = other.servers[i].copy();
        }
        diskCopies = new DiskCopyModel(other.diskCopies);
        other.vmCopies.forEach(copies -> vmCopies.add(new VmCopies(copies)));
        cutLinks = new HashSet<>(other.cutLinks);
        clocks = other.clocks.clone();
        jvmStates = other.jvmStates.clone();
        outboundCut = other.outboundCut.clone();
        inboundCut = other.inboundCut.clone();
        partitions = other.partitions.clone();
        ticksSinceClockDrift = other.ticksSinceClockDrift.clone();
        messagesInFlight = new ArrayList<>(other.messagesInFlight);
        entities = new ArrayList<>(other.entities.size());
        other.entities.forEach(entity -> entities.add(entity.copy()));
        fenceAgentCalls = new ArrayList<>(other.fenceAgentCalls);
        unreachableSince = other.unreachableSince.clone();
        cachedIncarnations = other.cachedIncarnations;
        disarmPeriod = other.disarmPeriod;
        view = other.view;
        viewSequenceNrs = other.viewSequenceNrs;
        now = other.now;
        maxMessages = other.maxMessages;
        faultBudget = other.faultBudget;
        nextMessageId = other.nextMessageId;
    }

    World copy() {
        return new World(this);
    }

    String nodeName(int node) {
        return node == 0 ? "witness" : config.servers().get(node - 1).value();
    }

    boolean hasPower(int node) {
        return node == 0 || servers[node - 1].poweredOn;
    }

    boolean isRunning(int node) {
        return hasPower(node) && jvmStates[node] == JvmState.UP;
    }

    boolean hasTwoRunningServers() {
        return Arrays.stream(servers).filter(server -> isRunning(server.nodeIndex())).count() >= 2;
    }

    boolean isDisconnected(int node) {
        return outboundCut[node] || inboundCut[node];
    }

    boolean areServersConnected(int server, int other) {
        return servers[server].poweredOn
                && servers[other].poweredOn
                && !isDisconnected(server + 1)
                && !isDisconnected(other + 1)
                && (partitions[server + 1] & partitions[other + 1]) != 0
                && !cutLinks.contains(Link.of(server, other));
    }

    private boolean areNodesSeparated(int node, int other) {
        return (partitions[node] & partitions[other]) == 0 || isLinkCut(node, other);
    }

    private boolean isLinkCut(int node, int other) {
        return node > 0
                && other > 0
                && !cutLinks.isEmpty()
                && cutLinks.contains(Link.of(node - 1, other - 1));
    }

    /**
     * Returns whether the node can reach a majority of the voters, which are the witness and the
     * first two servers.
     */
    boolean reachesQuorum(int node) {
        return isRunning(node)
                && !isDisconnected(node)
                && (partitions[node] & quorumPartition()) != 0;
    }

    private int quorumPartition() {
        return hasVoterMajority(ISOLATED_PARTITION)
                ? ISOLATED_PARTITION
                : hasVoterMajority(MAIN_PARTITION) ? MAIN_PARTITION : NO_PARTITION;
    }

    private boolean hasVoterMajority(int partition) {
        int voters = 0;
        for (int i = 0; i < Math.min(3, jvmStates.length); i++) {
            if (isRunning(i) && !isDisconnected(i) && (partitions[i] & partition) != 0) {
                voters++;
            }
        }
        return voters >= 2;
    }

    /** Returns whether the node is cut off from the partition that has the quorum. */
    boolean isIsolated(int node) {
        return isDisconnected(node)
                || (partitions[node]
                                & (hasVoterMajority(ISOLATED_PARTITION)
                                        ? ISOLATED_PARTITION
                                        : MAIN_PARTITION))
                        == 0;
    }

    /**
     * Returns the wall-clock time. It may jump by hours, to verify that no decision depends on it.
     */
    Instant wallTime() {
        long jump = wallClockJumps ? (now * 7919L % 5 - 2) * 3600 : 0;
        return wallClockJumps ? START_TIME.plusSeconds(now / 2 + jump) : START_TIME;
    }

    /** Sends a message, unless the network is full or an equal message is in flight. */
    void send(int from, Message message) {
        if (messagesInFlight.size() >= maxMessages) {
            return;
        }
        for (var envelope : messagesInFlight) {
            if (envelope.message().equals(message)) {
                return;
            }
        }
        messagesInFlight.add(new Envelope(nextMessageId++, from, message));
    }

    @Nullable Envelope findEnvelope(int id) {
        for (var envelope : messagesInFlight) {
            if (envelope.id() == id) {
                return envelope;
            }
        }
        return null;
    }

    boolean isDeliverable(Envelope envelope) {
        if (outboundCut[envelope.from()] && !(envelope.message() instanceof Message.LateAppend)) {
            return false;
        }
        return switch (envelope.message()) {
            case Message.ToVm(var vm, _) ->
                    isEntityReachable(entityInstance(new EntityId(true, vm), 0), envelope.from());
            case Message.ToServer(var server, _) ->
                    isEntityReachable(
                            entityInstance(new EntityId(false, server), 0), envelope.from());
            case Message.ToNode(var server, _) -> isNodeReachable(server + 1, envelope.from());
            case Message.CommandToNode(var server, _) ->
                    isNodeReachable(server + 1, envelope.from());
            case Message.Admission(var server, _) -> isNodeReachable(server + 1, envelope.from());
            case Message.LeaseReply reply ->
                    isRunning(reply.server() + 1) && !inboundCut[reply.server() + 1];
            case Message.LateAppend _ -> true;
        };
    }

    private boolean isNodeReachable(int node, int from) {
        return isRunning(node)
                && !areNodesSeparated(from, node)
                && (!inboundCut[node] || from == node);
    }

    private boolean isEntityReachable(@Nullable EntityInstance entity, int from) {
        return entity != null
                && isRunning(entity.node)
                && !areNodesSeparated(from, entity.node)
                && (entity.node == from || (!inboundCut[entity.node] && !outboundCut[from]));
    }

    EntityId entityId(int entityIndex) {
        int vmCount = config.vms().size();
        return entityIndex < vmCount
                ? new EntityId(true, entityIndex)
                : new EntityId(false, entityIndex - vmCount);
    }

    int entityIndex(EntityId entityId) {
        return entityId.isVm() ? entityId.index() : config.vms().size() + entityId.index();
    }

    int entityCount() {
        return config.vms().size() + config.servers().size();
    }

    String entityName(EntityId entityId) {
        return entityId.isVm()
                ? config.vms().get(entityId.index()).value()
                : "server " + config.servers().get(entityId.index());
    }

    @Nullable EntityInstance entityInstance(EntityId entityId, int instanceIndex) {
        int count = 0;
        for (var entity : entities) {
            if (entity.entityId.equals(entityId) && count++ == instanceIndex) {
                return entity;
            }
        }
        return null;
    }

    int entityInstanceCount(EntityId entityId) {
        int count = 0;
        for (var entity : entities) {
            if (entity.entityId.equals(entityId)) {
                count++;
            }
        }
        return count;
    }

    void refreshView() {
        var serverViews = new ArrayList<ClusterView.ServerView>();
        for (int i = 0; i < servers.length; i++) {
            var state = journal.serverState(i);
            if (!(state instanceof ServerState.Unknown)) {
                var live = ServerState.asLive(state);
                serverViews.add(
                        new ClusterView.ServerView(
                                config.servers().get(i),
                                journal.latestIncarnation(i),
                                live.isPresent(),
                                isRunning(i + 1) && !isIsolated(i + 1),
                                state instanceof ServerState.Suspect,
                                state instanceof ServerState.Registered registered
                                        && registered.failures().quarantined(),
                                state instanceof ServerState.Live liveState
                                        && liveState.fencingSuspension().isPresent(),
                                live.map(ServerState.Live::freeMiB).orElse(0),
                                WorldConfig.SERVER_MEMORY_MIB,
                                maintenance(i),
                                Optional.of(WorldConfig.QEMU),
                                live.map(ServerState.Live::components).orElse(List.of()),
                                Map.of()));
            }
        }
        var claims = new ArrayList<ClusterView.MemoryClaim>();
        for (int i = 0; i < config.vms().size(); i++) {
            VmPriority.memoryClaim(journal.vmState(i), disarmPeriod).ifPresent(claims::add);
        }
        view = new ClusterView(serverViews, disarmPeriod, claims);
        viewSequenceNrs = new int[entityCount()];
        for (int i = 0; i < viewSequenceNrs.length; i++) {
            viewSequenceNrs[i] = journal.sequenceNr(entityId(i));
        }
    }

    /** Returns whether the state changed. */
    boolean setDisarmed(boolean disarmed) {
        var before = disarmPeriod;
        disarmPeriod = disarmed ? Optional.of(DISARM_PERIOD) : Optional.empty();
        return !disarmPeriod.equals(before);
    }

    /** Returns the lease terms with which the node's process started. */
    LeaseTerms leaseTerms(int node) {
        return node == 0 ? config.leaseTerms(config.leaseTicks()) : servers[node - 1].leaseTerms();
    }

    Optional<ServerState.Maintenance> maintenance(int server) {
        return journal.serverState(server) instanceof ServerState.Registered registered
                ? registered.maintenance()
                : Optional.empty();
    }

    Health memoryHealth(int server) {
        return ServerState.asLive(journal.serverState(server)).stream()
                .flatMap(live -> live.components().stream())
                .map(Component::health)
                .findFirst()
                .orElse(Health.HEALTHY);
    }

    boolean isViewStale() {
        var previousView = view;
        var previousSequenceNrs = viewSequenceNrs;
        refreshView();
        boolean changed =
                !view.equals(previousView) || !Arrays.equals(viewSequenceNrs, previousSequenceNrs);
        view = previousView;
        viewSequenceNrs = previousSequenceNrs;
        return changed;
    }

    boolean isDiskLockedElsewhere(ServerModel server, VmName vm) {
        if (!config.hasSharedDisks() || !config.isEnabled(Rule.DISK_LOCK)) {
            return false;
        }
        for (var other : servers) {
            if (other != server && other.poweredOn) {
                for (var qemu : other.hypervisor.qemus) {
                    if (qemu.replicaId().vm().equals(vm) && qemu.role().hasOpenedSharedDisks()) {
                        return true;
                    }
                }
            }
        }
        return false;
    }

    void trace(Supplier<String> message) {
        if (traceLog != null) {
            traceLog.accept(message.get());
        }
    }

    void traceTransition(int node, Object before, Object input, Object after) {
        if (traceLog != null && !before.equals(after)) {
            traceLog.accept(
                    nodeName(node)
                            + ": "
                            + TraceFormat.describe(input)
                            + ": "
                            + TraceFormat.describeTransition(before, after));
        }
    }
}
