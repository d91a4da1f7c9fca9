package dev.belay.cluster;

import static java.util.stream.Collectors.toSet;

import dev.belay.decision.Singleton;
import dev.belay.decision.cluster.ClusterEvent;
import dev.belay.decision.cluster.ClusterState;
import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.cluster.ClusterView.ServerView;
import dev.belay.decision.cluster.DisarmPeriod;
import dev.belay.decision.server.ServerState;
import dev.belay.decision.status.Concern;
import dev.belay.decision.vm.placement.FailoverCapacity;
import dev.belay.decision.vm.placement.FutileFencing;
import dev.belay.decision.vm.placement.StartOrder;
import dev.belay.decision.vm.placement.VmPriority;
import dev.belay.decision.vm.state.OutdatedCopies;
import dev.belay.decision.vm.state.ReplicaIds;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmEventHandler;
import dev.belay.decision.vm.state.VmState;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.model.ReplicaId;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.os.TimeMark;
import java.time.Duration;
import java.time.Instant;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.slf4j.event.Level;

/**
 * This node's read model of all VMs and servers, built from the local copy of the journal (the
 * replicated event log) and from current cluster membership. It may lag slightly behind the
 * entities (the actors that write the events), so it is suitable for display and advice but not for
 * safety decisions. The model is thread-safe and kept in memory only.
 */
public final class ClusterModel implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(ClusterModel.class);
    private static final int PAGE_SIZE = 500;

    /**
     * A server that responds again still counts as unresponsive for this period. The delay gives a
     * second server, which was cut off at the same time, a chance to reconnect too.
     */
    private static final Duration RECONNECT_GRACE_PERIOD = Duration.ofSeconds(5);

    private final JournalFeed feed;
    private final DisarmCountdown disarmCountdown;
    private final ClusterProjection projection = new ClusterProjection();

    /** The start times of recently started VMs. */
    private final Map<VmName, Instant> bootingVms = new ConcurrentHashMap<>();

    private final Semaphore appendSignal = new Semaphore(1);
    private final Thread readerThread;

    /** Accessed only by the reader thread. */
    private boolean lastReadFailed;

    private volatile long lastReadOffset;

    private volatile Set<ServerName> directlyReachableNodes = Set.of();

    private final AtomicLong changeCount = new AtomicLong();

    private volatile CachedView cachedView = new CachedView(-1, ClusterView.EMPTY);
    private volatile CachedView cachedDisplayView = new CachedView(-1, ClusterView.EMPTY);

    private record CachedView(long changeCount, ClusterView view) {}

    private volatile Map<ServerName, TimeMark> respondingSince = Map.of();

    private volatile Map<ServerName, List<ServerName>> brokenLinks = Map.of();
    private volatile Runnable unsubscribe = () -> {};

    public ClusterModel(JournalFeed feed, DisarmCountdown disarmCountdown) {
        this.feed = feed;
        this.disarmCountdown = disarmCountdown;
        this.readerThread = Thread.ofVirtual().name("cluster-model").unstarted(this::followJournal);
    }

    public void start() {
        unsubscribe = feed.addAppendListener(appendSignal::release);
        readerThread.start();
    }

    @Override
    public void close() {
        unsubscribe.run();
        readerThread.interrupt();
    }

    private void followJournal() {
        long nextOffset = 1;
        try {
            while (!Thread.currentThread().isInterrupted()) {
                appendSignal.acquire();
                appendSignal.drainPermits();
                nextOffset = readFrom(nextOffset);
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    private long readFrom(long fromOffset) throws InterruptedException {
        long nextOffset = fromOffset;
        while (true) {
            try {
                long endOffset = feed.newestOffset();
                List<JournalFeed.Entry> page;
                try {
                    page = feed.read(nextOffset, PAGE_SIZE).toCompletableFuture().get();
                } catch (ExecutionException e) {
                    if (!(e.getCause() instanceof JournalFeed.TrimmedException trimmed)) {
                        throw e;
                    }
                    nextOffset = skipToCheckpoint(trimmed.trimmedTo());
                    continue;
                }
                for (var entry : page) {
                    applyEntry(entry);
                    nextOffset = entry.offset() + 1;
                }
                lastReadFailed = false;
                lastReadOffset = Math.max(nextOffset - 1, page.isEmpty() ? endOffset : 0);
                // A short page is not necessarily the last, because pages are also limited in
                // bytes.
                if (page.isEmpty() || nextOffset > feed.newestOffset()) {
                    return nextOffset;
                }
            } catch (ExecutionException e) {
                // Log the first failure at debug level, because the journal may simply not be open
                // yet.
                LOG.atLevel(lastReadFailed ? Level.WARN : Level.DEBUG)
                        .log(
                                "could not read the cluster log from offset {}: {}",
                                nextOffset,
                                String.valueOf(e.getCause()));
                lastReadFailed = true;
                Thread.sleep(500);
                appendSignal.release();
                return nextOffset;
            }
        }
    }

    private void applyEntry(JournalFeed.Entry entry) {
        if (entry.event() instanceof VmEvent.VmStarted started) {
            markBooting(new VmName(ClusterProjection.entityName(entry)), started.at());
        }
        try {
            projection.apply(entry);
        } catch (RuntimeException e) {
            LOG.error(
                    "event at offset {} of {} is inconsistent with earlier events; the displayed state may be wrong",
                    entry.offset(),
                    entry.persistenceId(),
                    e);
        }
        if (entry.event() instanceof ClusterEvent event) {
            startDisarmCountdown(event);
        }
        changeCount.incrementAndGet();
    }

    /** Replaces the trimmed events with a checkpoint, and returns the offset that follows it. */
    private long skipToCheckpoint(long trimmedTo) throws ExecutionException {
        try {
            var checkpoint =
                    feed.loadCheckpoint(ClusterProjection.NAME, trimmedTo)
                            .orElseThrow(() ->
                                    new IllegalStateException(
                                            "no voter has a readable checkpoint"));
            projection.restore(checkpoint.records());
            changeCount.incrementAndGet();
            return checkpoint.offset() + 1;
        } catch (RuntimeException e) {
            throw new ExecutionException(e);
        }
    }

    /**
     * Marks a recently started VM as booting. The wall clock is used only to distinguish a recent
     * start from a replayed event.
     */
    private void markBooting(VmName name, Instant at) {
        if (at.plus(StartOrder.BOOT_TIME).isAfter(Instant.now())) {
            bootingVms.put(name, at);
            CompletableFuture.delayedExecutor(
                            StartOrder.BOOT_TIME.toMillis(), TimeUnit.MILLISECONDS)
                    .execute(() -> {
                        bootingVms.remove(name, at);
                        changeCount.incrementAndGet();
                    });
        }
    }

    /**
     * Starts timing a disarm period, during which automatic failover is off. Until this node has
     * joined the cluster, events may be replays and are ignored.
     */
    private void startDisarmCountdown(ClusterEvent event) {
        if (event instanceof ClusterEvent.FailoverDisarmed(_, var disarmNumber, var disarmPeriod)
                && !directlyReachableNodes.isEmpty()) {
            disarmCountdown.start(disarmNumber, disarmPeriod.duration());
        }
    }

    /**
     * Returns the sequence number of the last event applied for the persistence ID, or 0 if there
     * is none.
     */
    public long lastSequenceNr(String persistenceId) {
        return projection.lastSequenceNrs.getOrDefault(persistenceId, 0L);
    }

    public UnfinishedRenames renames() {
        return projection.renames;
    }

    public boolean hasReadUpTo(long offset) {
        return lastReadOffset >= offset;
    }

    /**
     * Records which nodes are reachable.
     *
     * @param reachableNodes the nodes that this node reaches directly
     * @param respondingNodes the nodes that this node or any node on the majority side reaches
     */
    public void updateReachability(
            Set<ServerName> reachableNodes, Set<ServerName> respondingNodes) {
        var newRespondingSince = new HashMap<ServerName, TimeMark>();
        respondingNodes.forEach(name ->
                newRespondingSince.put(name, respondingSince.getOrDefault(name, TimeMark.now())));
        respondingSince = Map.copyOf(newRespondingSince);
        if (!directlyReachableNodes.equals(reachableNodes)) {
            directlyReachableNodes = Set.copyOf(reachableNodes);
            changeCount.incrementAndGet();
        }
    }

    public void updateBrokenLinks(Map<ServerName, List<ServerName>> links) {
        if (!brokenLinks.equals(links)) {
            brokenLinks = Map.copyOf(links);
            changeCount.incrementAndGet();
        }
    }

    /**
     * Returns the peers to which the given node's direct link is down in at least one direction.
     * Other nodes still reach both the node and these peers.
     */
    public List<ServerName> peersCutOffFrom(ServerName name) {
        return brokenLinks.getOrDefault(name, List.of());
    }

    public boolean isReachable(ServerName name) {
        return directlyReachableNodes.contains(name);
    }

    /**
     * Returns whether fencing the server would only do harm (see {@link FutileFencing}). A server
     * with a VM's only disk copy is spared even if it responds, because a report of its loss can
     * arrive just after it has returned.
     */
    public boolean isFencingFutile(ServerName name) {
        return server(name)
                .flatMap(ServerState::asLive)
                .filter(live ->
                        respondingSince.containsKey(name)
                                ? FutileFencing.sparesOnlyCopy(live, this::vm, _ -> false)
                                : FutileFencing.isFutile(
                                        live, this::vm, this::isPairMemberUnreachable))
                .isPresent();
    }

    /**
     * Returns whether a lockstep pair member may still be running on an unresponsive server. If the
     * server has since rejoined with a new incarnation, the member has certainly terminated.
     */
    private boolean isPairMemberUnreachable(ReplicaId member) {
        var firstResponseAt = respondingSince.get(member.server());
        boolean responding =
                firstResponseAt != null && firstResponseAt.isOlderThan(RECONNECT_GRACE_PERIOD);
        return !responding
                && projection.servers.get(member.server())
                        instanceof ServerState.Registered registered
                && registered.server().incarnation().equals(member.incarnation());
    }

    /** Returns whether the server is live and any VM is permitted to run there. */
    public boolean mayBeRunningVms(ServerName name) {
        return server(name).flatMap(ServerState::asLive).isPresent()
                && projection.activeVms.values().stream()
                        .flatMap(vm -> ReplicaIds.all(vm).stream())
                        .anyMatch(replicaId -> replicaId.server().equals(name));
    }

    /** Returns the existing VMs, sorted by name. The map reflects later changes. */
    public Map<VmName, Present> vms() {
        return Collections.unmodifiableMap(projection.existingVms);
    }

    /**
     * Returns the VMs that may be running or have pending work, and therefore need a running
     * entity. All other VMs are stopped, so periodic checks can skip them. The map reflects later
     * changes.
     */
    public Map<VmName, Present> activeVms() {
        return Collections.unmodifiableMap(projection.activeVms);
    }

    /**
     * Returns a counter that increases whenever an event is applied, a VM's boot period ends, or
     * the directly reachable nodes or broken links change.
     */
    public long changeCount() {
        return changeCount.get();
    }

    public VmState vm(VmName name) {
        return projection.vms.getOrDefault(name, VmEventHandler.INITIAL_STATE);
    }

    public Optional<ServerState> server(ServerName name) {
        return Optional.ofNullable(projection.servers.get(name));
    }

    public Map<ServerName, ServerState> servers() {
        return Map.copyOf(projection.servers);
    }

    /** Returns the state of an entity that exists once per cluster, such as the user accounts. */
    public <S> S state(Singleton<?, ?, S> singleton) {
        return projection.singletons.state(singleton);
    }

    public List<Concern> tokenExpiryConcerns(Instant now) {
        return projection.tokenLifetimes.entrySet().stream()
                .flatMap(entry ->
                        entry
                                .getValue()
                                .tokenExpiryConcern(entry.getKey().credential().name(), now)
                                .stream())
                .toList();
    }

    public OutdatedCopies outdatedCopies(VmName vm) {
        return projection.outdatedCopies.getOrDefault(vm, OutdatedCopies.NONE);
    }

    public Map<VmName, VmState> statesByName() {
        return Collections.unmodifiableMap(projection.vms);
    }

    public BackupHistory backupHistory() {
        return projection.backupHistory;
    }

    /** Returns the cluster state, with any disarm period converted to this node's clock. */
    public ClusterState cluster() {
        var state = projection.clusterState;
        return state
                        instanceof
                        ClusterState.FailoverDisabled(
                                var disarmNumber,
                                var disarmPeriod,
                                var leaseTerms)
                ? new ClusterState.FailoverDisabled(
                        disarmNumber,
                        disarmCountdown.toLocalClock(disarmNumber, disarmPeriod),
                        leaseTerms)
                : state;
    }

    /**
     * Returns the view that guides VM placement. The same instance is returned until its content
     * changes, so callers can compare by identity.
     */
    public ClusterView view() {
        var disarmPeriod = cluster().disarmPeriod();
        var cached = cachedView;
        long currentChangeCount = changeCount.get();
        if (cached.changeCount() == currentChangeCount
                && cached.view().disarmPeriod().equals(disarmPeriod)) {
            return cached.view();
        }
        var rebuiltView = buildView(disarmPeriod);
        var view = rebuiltView.equals(cached.view()) ? cached.view() : rebuiltView;
        cachedView = new CachedView(currentChangeCount, view);
        return view;
    }

    private ClusterView buildView(Optional<DisarmPeriod> disarmPeriod) {
        var baseView =
                new ClusterView(
                        projection.servers.entrySet().stream()
                                .filter(entry ->
                                        !state(Singletons.MEMBERS)
                                                .formerNames()
                                                .contains(entry.getKey()))
                                .sorted(Comparator.comparing(entry -> entry.getKey().value()))
                                .flatMap(entry ->
                                        serverView(entry.getKey(), entry.getValue()).stream())
                                .toList(),
                        disarmPeriod,
                        projection.vmsClaimingMemory.values().stream()
                                .flatMap(vm -> VmPriority.memoryClaim(vm, disarmPeriod).stream())
                                .toList());
        var dependencies =
                projection.vmsWithStartDependencies.values().stream()
                        .flatMap(vm -> vm.spec().startAfter().stream())
                        .collect(toSet());
        return StartOrder.withRelatedVms(
                baseView, projection.activeVms.values(), bootingVms::containsKey, dependencies);
    }

    /**
     * Returns the cluster view extended with the VMs that lack failover capacity. That information
     * is needed only for display.
     */
    public ClusterView displayView() {
        var cached = cachedDisplayView;
        long currentChangeCount = changeCount.get();
        var view = view();
        if (cached.changeCount() == currentChangeCount
                && cached.view().disarmPeriod().equals(view.disarmPeriod())) {
            return cached.view();
        }
        var viewWithShortages =
                view.withShortages(FailoverCapacity.shortages(view, projection.activeVms.values()));
        cachedDisplayView = new CachedView(currentChangeCount, viewWithShortages);
        return viewWithShortages;
    }

    /**
     * Returns the memory that has been requested from a server but is not reserved yet. If it were
     * ignored, VMs that start together would all be placed on the same server.
     */
    private int pendingReservationsMiB(ServerName server, ServerState.Live state) {
        return projection.activeVms.values().stream()
                .filter(vm ->
                        vm instanceof VmState.Placing placing && placing.candidate().equals(server))
                .filter(vm -> !state.reservations().containsKey(vm.name()))
                .mapToInt(vm -> vm.spec().memoryMiB())
                .sum();
    }

    private Optional<ServerView> serverView(ServerName name, ServerState state) {
        return switch (state) {
            case ServerState.Unknown _ -> Optional.empty();
            case ServerState.Live live ->
                    Optional.of(
                            serverView(
                                    name,
                                    live,
                                    true,
                                    live.freeMiB() - pendingReservationsMiB(name, live)));
            case ServerState.Suspect suspect ->
                    Optional.of(serverView(name, suspect, true, suspect.live().freeMiB()));
            case ServerState.Fencing fencing -> Optional.of(serverView(name, fencing, false, 0));
            case ServerState.Fenced fenced -> Optional.of(serverView(name, fenced, false, 0));
        };
    }

    private ServerView serverView(
            ServerName name, ServerState.Registered state, boolean live, int freeMiB) {
        return new ServerView(
                name,
                state.server().incarnation(),
                live,
                isReachable(name),
                state instanceof ServerState.Suspect,
                state.failures().quarantined(),
                state instanceof ServerState.Live liveState
                        && liveState.fencingSuspension().isPresent(),
                freeMiB,
                state.server().memoryMiB(),
                state.maintenance(),
                ServerState.asLive(state).flatMap(ServerState.Live::qemu),
                ServerState.asLive(state).map(ServerState.Live::components).orElse(List.of()),
                ServerState.asLive(state).map(ServerState.Live::startReports).orElse(Map.of()));
    }
}
