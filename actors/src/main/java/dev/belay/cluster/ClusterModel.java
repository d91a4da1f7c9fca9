package dev.belay.cluster;

import dev.belay.decision.Singleton;
import dev.belay.decision.access.AccessEvent;
import dev.belay.decision.access.Accounts;
import dev.belay.decision.cluster.ClusterEvent;
import dev.belay.decision.cluster.ClusterStateMachine;
import dev.belay.decision.cluster.ClusterState;
import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.cluster.ClusterView.ServerView;
import dev.belay.decision.cluster.DisarmPeriod;
import dev.belay.decision.server.ServerEvent;
import dev.belay.decision.server.ServerEventApplier;
import dev.belay.decision.server.ServerState;
import dev.belay.decision.status.Concern;
import dev.belay.decision.status.ValidityPeriod;
import dev.belay.decision.vm.fit.UnreachablePairs;
import dev.belay.decision.vm.fit.FailoverCapacity;
import dev.belay.decision.vm.fit.StartOrder;
import dev.belay.decision.vm.fit.VmPriority;
import dev.belay.decision.vm.life.VmPendingActions;
import dev.belay.decision.vm.state.RunRights;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmEventHandler;
import dev.belay.decision.vm.state.VmState;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.model.RunRight;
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
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.slf4j.event.Level;

/**
 * What this node knows of all VMs and servers: its copy of the journal, folded, with what
 * membership sees now. It may lag a moment behind the entities, so it advises and shows, and proves
 * nothing. Thread-safe; nothing of it survives the process.
 */
public final class ClusterModel implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(ClusterModel.class);
    private static final int PAGE_SIZE = 500;
    private static final Comparator<VmName> BY_NAME = Comparator.comparing(VmName::value);

    /**
     * A server counts as heard again only after this long, as two servers that were cut off
     * together do not come back at the same moment.
     */
    private static final Duration RECONNECT_GRACE_PERIOD = Duration.ofSeconds(5);

    private final JournalFeed feed;
    private final DisarmCountdown disarmCountdown;
    private final Map<VmName, VmState> vms = new ConcurrentHashMap<>();

    // Parts of the above, so that nobody has to look through all VMs.
    private final Map<VmName, Present> existingVms = new ConcurrentSkipListMap<>(BY_NAME);
    private final Map<VmName, Present> activeVms = new ConcurrentSkipListMap<>(BY_NAME);
    private final Map<VmName, Present> vmsClaimingMemory = new ConcurrentSkipListMap<>(BY_NAME);

    private final Map<ServerName, ServerState> servers = new ConcurrentHashMap<>();
    private final Map<String, Long> lastSequenceNrs = new ConcurrentHashMap<>();
    private final Map<VmName, Present> vmsWithStartOrder = new ConcurrentHashMap<>();

    /** VMs that started a moment ago, with the time of that start. */
    private final Map<VmName, Instant> bootingVms = new ConcurrentHashMap<>();

    private final BackupHistory backupHistory = new BackupHistory();
    private final Singletons singletons = new Singletons();
    private final Semaphore appendSignal = new Semaphore(1);
    private final Thread readerThread;

    /** Whether the last reading of the journal failed. Only the follower's thread uses this. */
    private boolean lastReadFailed;

    /** Up to this offset all events of the journal were read here. */
    private volatile long lastReadOffset;

    private volatile ClusterState cluster = ClusterState.INITIAL;

    private volatile Map<Accounts.Token, ValidityPeriod> tokenLifetimes = Map.of();

    private volatile Set<ServerName> reachable = Set.of();

    /** How often something here has changed. */
    private final AtomicLong changeCount = new AtomicLong();

    private volatile CachedView cachedView = new CachedView(-1, ClusterView.EMPTY);
    private volatile CachedView cachedDisplayView = new CachedView(-1, ClusterView.EMPTY);

    /** A view, and how many changes there had been when it was built. */
    private record CachedView(long changeCount, ClusterView view) {}

    /** Since when each node has answered, on this node's clock that never jumps. */
    private volatile Map<ServerName, TimeMark> respondingSince = Map.of();

    private volatile Map<ServerName, List<ServerName>> brokenLinks = Map.of();
    private volatile Runnable unsubscribe = () -> {};

    /**
     * @param disarmCountdown told of each disarming as it begins
     */
    public ClusterModel(JournalFeed feed, DisarmCountdown disarmCountdown) {
        this.feed = feed;
        this.disarmCountdown = disarmCountdown;
        this.readerThread = Thread.ofVirtual().name("cluster-model").unstarted(this::followJournal);
    }

    public void start() {
        unsubscribe = feed.onAppend(appendSignal::release);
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
                var page = feed.read(nextOffset, PAGE_SIZE).toCompletableFuture().get();
                for (var entry : page) {
                    applyEntry(entry);
                    nextOffset = entry.offset() + 1;
                }
                lastReadFailed = false;
                lastReadOffset = Math.max(nextOffset - 1, page.isEmpty() ? endOffset : 0);
                // A short page need not be the last one: it has a limit in bytes, too.
                if (page.isEmpty() || nextOffset > feed.newestOffset()) {
                    return nextOffset;
                }
            } catch (java.util.concurrent.ExecutionException e) {
                // The first time the journal may just be about to open.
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
        var id = entry.persistenceId().substring(entry.persistenceId().indexOf('|') + 1);
        try {
            backupHistory.apply(entry);
            switch (entry.event()) {
                case VmEvent event -> {
                    var name = new VmName(id);
                    if (event instanceof VmEvent.VmStarted) {
                        recordBoot(name, event.at());
                    }
                    var before = vm(name);
                    var after = VmEventHandler.apply(before, event);
                    storeVm(name, after);
                    backupHistory.apply(before, event, after);
                }
                case ServerEvent event -> {
                    var name = new ServerName(id);
                    servers.put(
                            name,
                            ServerEventApplier.apply(
                                    servers.getOrDefault(name, ServerEventApplier.INITIAL_STATE), event));
                }
                case ClusterEvent event -> {
                    cluster = ClusterStateMachine.apply(cluster, event);
                    startDisarmCountdown(event);
                }
                case AccessEvent event -> {
                    singletons.apply(event);
                    recordTokenLifetimes(event.at());
                }
                default -> singletons.apply(entry.event());
            }
        } catch (RuntimeException e) {
            LOG.error(
                    "event at offset {} of {} is inconsistent with earlier events; the displayed state may be wrong",
                    entry.offset(),
                    entry.persistenceId(),
                    e);
        }
        // Last: whoever looks at it first, and at a state then, has one that is as new.
        lastSequenceNrs.merge(entry.persistenceId(), entry.sequenceNr(), Math::max);
        changeCount.incrementAndGet();
    }

    /** Remembers when each token was issued, which the accounts do not store. */
    private void recordTokenLifetimes(Instant at) {
        var previousLifetimes = tokenLifetimes;
        tokenLifetimes =
                state(Singletons.ACCOUNTS).tokens().stream()
                        .collect(
                                Collectors.toUnmodifiableMap(
                                        token -> token,
                                        token ->
                                                previousLifetimes.getOrDefault(
                                                        token,
                                                        new ValidityPeriod(at, token.credential().expiresAt()))));
    }

    /** The wall clock only tells a recent start from one in the replayed history. */
    private void recordBoot(VmName name, Instant at) {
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

    private void storeVm(VmName name, VmState state) {
        vms.put(name, state);
        updateIndex(
                vmsWithStartOrder,
                name,
                state,
                state instanceof Present present && !present.vm().spec().after().isEmpty());
        updateIndex(existingVms, name, state, true);
        updateIndex(activeVms, name, state, !VmPendingActions.isIdle(state));
        updateIndex(vmsClaimingMemory, name, state, VmPriority.memoryClaim(state, Optional.empty()).isPresent());
    }

    private static void updateIndex(
            Map<VmName, Present> index, VmName name, VmState state, boolean included) {
        if (included && state instanceof Present present) {
            index.put(name, present);
        } else {
            index.remove(name);
        }
    }

    /**
     * Starts the countdown of a disarming, unless this node is no member yet: then the event may be
     * old.
     */
    private void startDisarmCountdown(ClusterEvent event) {
        if (event instanceof ClusterEvent.ClusterDisarmed(_, var disarmNumber, var disarmPeriod)
                && !reachable.isEmpty()) {
            disarmCountdown.start(disarmNumber, disarmPeriod.duration());
        }
    }

    /** The number of the newest event of this persistence id that was read here; 0: none. */
    public long lastSequenceNr(String persistenceId) {
        return lastSequenceNrs.getOrDefault(persistenceId, 0L);
    }

    /** Whether all events up to that offset of the journal were read here. */
    public boolean hasRead(long offset) {
        return lastReadOffset >= offset;
    }

    /**
     * @param reachableNodes nodes that this node hears
     * @param respondingNodes nodes that this node or others on the side of the majority hear
     */
    public void updateReachability(Set<ServerName> reachableNodes, Set<ServerName> respondingNodes) {
        var newRespondingSince = new HashMap<ServerName, TimeMark>();
        respondingNodes.forEach(name -> newRespondingSince.put(name, respondingSince.getOrDefault(name, TimeMark.now())));
        respondingSince = Map.copyOf(newRespondingSince);
        if (!reachable.equals(reachableNodes)) {
            reachable = Set.copyOf(reachableNodes);
            changeCount.incrementAndGet();
        }
    }

    /**
     * @param links for each node those that it does not hear, or that do not hear it, though others
     *     hear both
     */
    void updateBrokenLinks(Map<ServerName, List<ServerName>> links) {
        if (!brokenLinks.equals(links)) {
            brokenLinks = Map.copyOf(links);
            changeCount.incrementAndGet();
        }
    }

    /** See {@link #brokenLinks(Map)}. */
    public List<ServerName> cutOffFrom(ServerName name) {
        return brokenLinks.getOrDefault(name, List.of());
    }

    public boolean isReachable(ServerName name) {
        return reachable.contains(name);
    }

    /**
     * Whether all that this server runs is {@link UnreachablePairs}; false if anybody hears the server.
     */
    public boolean hostsOnlyUnreachablePairs(ServerName name) {
        return !respondingSince.containsKey(name)
                && server(name)
                        .flatMap(ServerState::live)
                        .filter(live -> UnreachablePairs.hostsOnlyUnreachablePairs(live, this::vm, this::isPairMemberUnreachable))
                        .isPresent();
    }

    /**
     * Whether this half's server does not answer, and has had no newer incarnation since it ran the
     * half: in a newer one nothing of it runs.
     */
    private boolean isPairMemberUnreachable(RunRight member) {
        var firstResponse = respondingSince.get(member.server());
        boolean responding = firstResponse != null && firstResponse.isOlderThan(RECONNECT_GRACE_PERIOD);
        return !responding
                && servers.get(member.server()) instanceof ServerState.Registered registered
                && registered.server().incarnation().equals(member.incarnation());
    }

    /** Whether a VM may run on this server, which has not ended its incarnation. */
    public boolean mayBeRunningVms(ServerName name) {
        return server(name).flatMap(ServerState::live).isPresent()
                && activeVms.values().stream()
                        .flatMap(vm ->
                                Stream.concat(
                                        RunRights.current(vm).stream(), RunRights.secondary(vm).stream()))
                        .anyMatch(runRight -> runRight.server().equals(name));
    }

    /** Existing VMs by name, without deleted ones. The map changes as they do. */
    public Map<VmName, Present> vms() {
        return Collections.unmodifiableMap(existingVms);
    }

    /**
     * The VMs of which something may run, or that wait for something: they need somebody who
     * decides. All others are stopped, and whoever looks again and again can leave them out. The
     * map changes as they do.
     */
    public Map<VmName, Present> activeVms() {
        return Collections.unmodifiableMap(activeVms);
    }

    /**
     * Grows with every change here, so a caller that sees the same number again has missed nothing.
     */
    public long changeCount() {
        return changeCount.get();
    }

    public VmState vm(VmName name) {
        return vms.getOrDefault(name, VmEventHandler.INITIAL_STATE);
    }

    public Optional<ServerState> server(ServerName name) {
        return Optional.ofNullable(servers.get(name));
    }

    public Map<ServerName, ServerState> servers() {
        return Map.copyOf(servers);
    }

    public <S> S state(Singleton<?, ?, S> singleton) {
        return singletons.state(singleton);
    }

    public List<Concern> expiringTokens(Instant now) {
        return tokenLifetimes.entrySet().stream()
                .flatMap(token ->
                        token.getValue().tokenConcern(token.getKey().credential().name(), now).stream())
                .toList();
    }

    public BackupHistory backupHistory() {
        return backupHistory;
    }

    /** The cluster's state, with the times of a disarming as this node's clock reads them. */
    public ClusterState cluster() {
        return cluster instanceof ClusterState.Disarmed(var disarmNumber, var disarmPeriod, var leaseTerms)
                ? new ClusterState.Disarmed(disarmNumber, disarmCountdown.toLocalClock(disarmNumber, disarmPeriod), leaseTerms)
                : cluster;
    }

    /**
     * What decisions see of the cluster. It stays the same object as long as nothing in it changes,
     * so that callers can compare by identity.
     */
    public ClusterView view() {
        var disarmPeriod = cluster().disarmPeriod();
        var cached = cachedView;
        long currentChangeCount = changeCount.get();
        if (cached.changeCount() == currentChangeCount && cached.view().disarmPeriod().equals(disarmPeriod)) {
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
                        servers.entrySet().stream()
                                .filter(entry ->
                                        !state(Singletons.MEMBERS)
                                                .formerNames()
                                                .contains(entry.getKey()))
                                .sorted(Comparator.comparing(entry -> entry.getKey().value()))
                                .flatMap(entry -> serverView(entry.getKey(), entry.getValue()).stream())
                                .toList(),
                        disarmPeriod,
                        vmsClaimingMemory.values().stream()
                                .flatMap(vm -> VmPriority.memoryClaim(vm, disarmPeriod).stream())
                                .toList());
        var dependencies =
                vmsWithStartOrder.values().stream()
                        .flatMap(vm -> vm.vm().spec().after().stream())
                        .collect(Collectors.toSet());
        return StartOrder.withRelatedVms(baseView, activeVms.values(), bootingVms::containsKey, dependencies);
    }

    /**
     * The same view, and in it the VMs that would find no room after a failure, which only people
     * need.
     */
    public ClusterView displayView() {
        var cached = cachedDisplayView;
        long currentChangeCount = changeCount.get();
        var view = view();
        if (cached.changeCount() == currentChangeCount && cached.view().disarmPeriod().equals(view.disarmPeriod())) {
            return cached.view();
        }
        var viewWithShortages = view.with(FailoverCapacity.shortages(view, activeVms.values()));
        cachedDisplayView = new CachedView(currentChangeCount, viewWithShortages);
        return viewWithShortages;
    }

    /**
     * Memory that a server is being asked for and does not keep yet. Without it, VMs that are
     * started together would all go to the same server.
     */
    private int pendingReservationsMiB(ServerName server, ServerState.Live state) {
        return activeVms.values().stream()
                .filter(vm -> vm instanceof VmState.Placing placing && placing.candidate().equals(server))
                .filter(vm -> !state.reservations().containsKey(vm.vm().spec().name()))
                .mapToInt(vm -> vm.vm().spec().memoryMiB())
                .sum();
    }

    private Optional<ServerView> serverView(ServerName name, ServerState state) {
        return switch (state) {
            case ServerState.Unknown _ -> Optional.empty();
            case ServerState.Live live ->
                    Optional.of(serverView(name, live, true, live.freeMiB() - pendingReservationsMiB(name, live)));
            case ServerState.Suspect suspect ->
                    Optional.of(serverView(name, suspect, true, suspect.live().freeMiB()));
            case ServerState.Fencing fencing -> Optional.of(serverView(name, fencing, false, 0));
            case ServerState.Fenced fenced -> Optional.of(serverView(name, fenced, false, 0));
        };
    }

    private ServerView serverView(ServerName name, ServerState.Registered state, boolean live, int freeMiB) {
        return new ServerView(
                name,
                state.server().incarnation(),
                live,
                isReachable(name),
                state instanceof ServerState.Suspect,
                state.failures().quarantined(),
                state instanceof ServerState.Live liveState && liveState.fencingSuspension().isPresent(),
                freeMiB,
                state.server().memoryMiB(),
                state.maintenance(),
                ServerState.live(state).flatMap(ServerState.Live::qemu),
                ServerState.live(state).map(ServerState.Live::components).orElse(List.of()),
                ServerState.live(state).map(ServerState.Live::missingPrerequisites).orElse(Map.of()));
    }
}
