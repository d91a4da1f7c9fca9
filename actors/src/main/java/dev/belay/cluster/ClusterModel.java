package dev.belay.cluster;

import dev.belay.decision.Singleton;
import dev.belay.decision.access.AccessEvent;
import dev.belay.decision.access.Accounts;
import dev.belay.decision.cluster.ClusterEvent;
import dev.belay.decision.cluster.ClusterLife;
import dev.belay.decision.cluster.ClusterState;
import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.cluster.ClusterView.ServerView;
import dev.belay.decision.cluster.Disarming;
import dev.belay.decision.server.ServerEvent;
import dev.belay.decision.server.ServerHistory;
import dev.belay.decision.server.ServerState;
import dev.belay.decision.status.Concern;
import dev.belay.decision.status.Expiry;
import dev.belay.decision.vm.fit.OutOfReach;
import dev.belay.decision.vm.fit.RoomForAll;
import dev.belay.decision.vm.fit.StartOrder;
import dev.belay.decision.vm.fit.VmPriority;
import dev.belay.decision.vm.life.VmPending;
import dev.belay.decision.vm.state.Rights;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmHistory;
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
    private static final int PAGE = 500;
    private static final Comparator<VmName> BY_NAME = Comparator.comparing(VmName::value);

    /**
     * A server counts as heard again only after this long, as two servers that were cut off
     * together do not come back at the same moment.
     */
    private static final Duration TOGETHER_AGAIN = Duration.ofSeconds(5);

    private final JournalFeed feed;
    private final DisarmCountdown disarm;
    private final Map<VmName, VmState> vms = new ConcurrentHashMap<>();

    // Parts of the above, so that nobody has to look through all VMs.
    private final Map<VmName, Present> present = new ConcurrentSkipListMap<>(BY_NAME);
    private final Map<VmName, Present> active = new ConcurrentSkipListMap<>(BY_NAME);
    private final Map<VmName, Present> claiming = new ConcurrentSkipListMap<>(BY_NAME);

    private final Map<ServerName, ServerState> servers = new ConcurrentHashMap<>();
    private final Map<String, Long> newest = new ConcurrentHashMap<>();
    private final Map<VmName, Present> ordered = new ConcurrentHashMap<>();

    /** VMs that started a moment ago, with the time of that start. */
    private final Map<VmName, Instant> booting = new ConcurrentHashMap<>();

    private final BackupHistory backupHistory = new BackupHistory();
    private final Singletons singletons = new Singletons();
    private final Semaphore news = new Semaphore(1);
    private final Thread follower;

    /** Whether the last reading of the journal failed. Only the follower's thread uses this. */
    private boolean failed;

    /** Up to this offset all events of the journal were read here. */
    private volatile long readTo;

    private volatile ClusterState cluster = ClusterState.NEW;

    private volatile Map<Accounts.Token, Expiry> tokenLifetimes = Map.of();

    private volatile Set<ServerName> reachable = Set.of();

    /** How often something here has changed. */
    private final AtomicLong changes = new AtomicLong();

    private volatile Seen seen = new Seen(-1, ClusterView.EMPTY);
    private volatile Seen seenByPeople = new Seen(-1, ClusterView.EMPTY);

    /** A view, and how many changes there had been when it was built. */
    private record Seen(long changes, ClusterView view) {}

    /** Since when each node has answered, on this node's clock that never jumps. */
    private volatile Map<ServerName, TimeMark> answering = Map.of();

    private volatile Map<ServerName, List<ServerName>> cut = Map.of();
    private volatile Runnable stopListening = () -> {};

    /**
     * @param disarm told of each disarming as it begins
     */
    public ClusterModel(JournalFeed feed, DisarmCountdown disarm) {
        this.feed = feed;
        this.disarm = disarm;
        this.follower = Thread.ofVirtual().name("cluster-model").unstarted(this::follow);
    }

    public void start() {
        stopListening = feed.onAppend(news::release);
        follower.start();
    }

    @Override
    public void close() {
        stopListening.run();
        follower.interrupt();
    }

    private void follow() {
        long next = 1;
        try {
            while (!Thread.currentThread().isInterrupted()) {
                news.acquire();
                news.drainPermits();
                next = readFrom(next);
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    private long readFrom(long from) throws InterruptedException {
        long next = from;
        while (true) {
            try {
                long there = feed.newestOffset();
                var page = feed.read(next, PAGE).toCompletableFuture().get();
                for (var entry : page) {
                    fold(entry);
                    next = entry.offset() + 1;
                }
                failed = false;
                readTo = Math.max(next - 1, page.isEmpty() ? there : 0);
                // A short page need not be the last one: it has a limit in bytes, too.
                if (page.isEmpty() || next > feed.newestOffset()) {
                    return next;
                }
            } catch (java.util.concurrent.ExecutionException e) {
                // The first time the journal may just be about to open.
                LOG.atLevel(failed ? Level.WARN : Level.DEBUG)
                        .log(
                                "could not read the cluster log from offset {}: {}",
                                next,
                                String.valueOf(e.getCause()));
                failed = true;
                Thread.sleep(500);
                news.release();
                return next;
            }
        }
    }

    private void fold(JournalFeed.Entry entry) {
        var id = entry.persistenceId().substring(entry.persistenceId().indexOf('|') + 1);
        try {
            backupHistory.apply(entry);
            switch (entry.event()) {
                case VmEvent event -> {
                    var name = new VmName(id);
                    if (event instanceof VmEvent.VmStarted) {
                        noteBoot(name, event.at());
                    }
                    var before = vm(name);
                    var after = VmHistory.apply(before, event);
                    keep(name, after);
                    backupHistory.apply(before, event, after);
                }
                case ServerEvent event -> {
                    var name = new ServerName(id);
                    servers.put(
                            name,
                            ServerHistory.apply(
                                    servers.getOrDefault(name, ServerHistory.NEW), event));
                }
                case ClusterEvent event -> {
                    cluster = ClusterLife.apply(cluster, event);
                    countDisarming(event);
                }
                case AccessEvent event -> {
                    singletons.apply(event);
                    noteTokens(event.at());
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
        newest.merge(entry.persistenceId(), entry.sequenceNr(), Math::max);
        changes.incrementAndGet();
    }

    /** Remembers when each token was issued, which the accounts do not store. */
    private void noteTokens(Instant at) {
        var known = tokenLifetimes;
        tokenLifetimes =
                state(Singletons.ACCOUNTS).tokens().stream()
                        .collect(
                                Collectors.toUnmodifiableMap(
                                        token -> token,
                                        token ->
                                                known.getOrDefault(
                                                        token,
                                                        new Expiry(at, token.pass().end()))));
    }

    /** The wall clock only tells a recent start from one in the replayed history. */
    private void noteBoot(VmName name, Instant at) {
        if (at.plus(StartOrder.BOOT_TIME).isAfter(Instant.now())) {
            booting.put(name, at);
            CompletableFuture.delayedExecutor(
                            StartOrder.BOOT_TIME.toMillis(), TimeUnit.MILLISECONDS)
                    .execute(() -> {
                        booting.remove(name, at);
                        changes.incrementAndGet();
                    });
        }
    }

    private void keep(VmName name, VmState state) {
        vms.put(name, state);
        keep(
                ordered,
                name,
                state,
                state instanceof Present exists && !exists.vm().spec().after().isEmpty());
        keep(present, name, state, true);
        keep(active, name, state, !VmPending.isAtRest(state));
        keep(claiming, name, state, VmPriority.claim(state, Optional.empty()).isPresent());
    }

    private static void keep(
            Map<VmName, Present> some, VmName name, VmState state, boolean belongs) {
        if (belongs && state instanceof Present exists) {
            some.put(name, exists);
        } else {
            some.remove(name);
        }
    }

    /**
     * Starts the countdown of a disarming, unless this node is no member yet: then the event may be
     * old.
     */
    private void countDisarming(ClusterEvent event) {
        if (event instanceof ClusterEvent.ClusterDisarmed(_, var number, var disarming)
                && !reachable.isEmpty()) {
            disarm.heard(number, disarming.length());
        }
    }

    /** The number of the newest event of this persistence id that was read here; 0: none. */
    public long newest(String persistenceId) {
        return newest.getOrDefault(persistenceId, 0L);
    }

    /** Whether all events up to that offset of the journal were read here. */
    public boolean hasRead(long offset) {
        return readTo >= offset;
    }

    /**
     * @param now nodes that this node hears
     * @param heard nodes that this node or others on the side of the majority hear
     */
    public void reachable(Set<ServerName> now, Set<ServerName> heard) {
        var since = new HashMap<ServerName, TimeMark>();
        heard.forEach(name -> since.put(name, answering.getOrDefault(name, TimeMark.now())));
        answering = Map.copyOf(since);
        if (!reachable.equals(now)) {
            reachable = Set.copyOf(now);
            changes.incrementAndGet();
        }
    }

    /**
     * @param wires for each node those that it does not hear, or that do not hear it, though others
     *     hear both
     */
    void cut(Map<ServerName, List<ServerName>> wires) {
        if (!cut.equals(wires)) {
            cut = Map.copyOf(wires);
            changes.incrementAndGet();
        }
    }

    /** See {@link #cut(Map)}. */
    public List<ServerName> cutOffFrom(ServerName name) {
        return cut.getOrDefault(name, List.of());
    }

    public boolean isReachable(ServerName name) {
        return reachable.contains(name);
    }

    /**
     * Whether all that this server runs is {@link OutOfReach}; false if anybody hears the server.
     */
    public boolean isOutOfReach(ServerName name) {
        return !answering.containsKey(name)
                && server(name)
                        .flatMap(ServerState::live)
                        .filter(live -> OutOfReach.isAll(live, this::vm, this::isAway))
                        .isPresent();
    }

    /**
     * Whether this half's server does not answer, and has had no newer incarnation since it ran the
     * half: in a newer one nothing of it runs.
     */
    private boolean isAway(RunRight half) {
        var since = answering.get(half.server());
        boolean answers = since != null && since.isOlderThan(TOGETHER_AGAIN);
        return !answers
                && servers.get(half.server()) instanceof ServerState.Known known
                && known.server().incarnation().equals(half.incarnation());
    }

    /** Whether a VM may run on this server, which has not ended its incarnation. */
    public boolean runsVms(ServerName name) {
        return server(name).flatMap(ServerState::live).isPresent()
                && active.values().stream()
                        .flatMap(vm ->
                                Stream.concat(
                                        Rights.right(vm).stream(), Rights.secondary(vm).stream()))
                        .anyMatch(right -> right.server().equals(name));
    }

    /** Existing VMs by name, without deleted ones. The map changes as they do. */
    public Map<VmName, Present> vms() {
        return Collections.unmodifiableMap(present);
    }

    /**
     * The VMs of which something may run, or that wait for something: they need somebody who
     * decides. All others are stopped, and whoever looks again and again can leave them out. The
     * map changes as they do.
     */
    public Map<VmName, Present> active() {
        return Collections.unmodifiableMap(active);
    }

    /**
     * Grows with every change here, so a caller that sees the same number again has missed nothing.
     */
    public long changes() {
        return changes.get();
    }

    public VmState vm(VmName name) {
        return vms.getOrDefault(name, VmHistory.NEW);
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
                        token.getValue().ofToken(token.getKey().pass().name(), now).stream())
                .toList();
    }

    public BackupHistory backupHistory() {
        return backupHistory;
    }

    /** The cluster's state, with the times of a disarming as this node's clock reads them. */
    public ClusterState cluster() {
        return cluster instanceof ClusterState.Disarmed(var number, var why, var terms)
                ? new ClusterState.Disarmed(number, disarm.byOwnClock(number, why), terms)
                : cluster;
    }

    /**
     * What decisions see of the cluster. It stays the same object as long as nothing in it changes,
     * so that callers can compare by identity.
     */
    public ClusterView view() {
        var disarming = cluster().disarming();
        var before = seen;
        long now = changes.get();
        if (before.changes() == now && before.view().disarming().equals(disarming)) {
            return before.view();
        }
        var built = build(disarming);
        var view = built.equals(before.view()) ? before.view() : built;
        seen = new Seen(now, view);
        return view;
    }

    private ClusterView build(Optional<Disarming> disarming) {
        var plain =
                new ClusterView(
                        servers.entrySet().stream()
                                .filter(entry ->
                                        !state(Singletons.MEMBERS)
                                                .former()
                                                .contains(entry.getKey()))
                                .sorted(Comparator.comparing(entry -> entry.getKey().value()))
                                .flatMap(entry -> view(entry.getKey(), entry.getValue()).stream())
                                .toList(),
                        disarming,
                        claiming.values().stream()
                                .flatMap(vm -> VmPriority.claim(vm, disarming).stream())
                                .toList());
        var named =
                ordered.values().stream()
                        .flatMap(vm -> vm.vm().spec().after().stream())
                        .collect(Collectors.toSet());
        return StartOrder.withRelated(plain, active.values(), booting::containsKey, named);
    }

    /**
     * The same view, and in it the VMs that would find no room after a failure, which only people
     * need.
     */
    public ClusterView viewForPeople() {
        var before = seenByPeople;
        long now = changes.get();
        var view = view();
        if (before.changes() == now && before.view().disarming().equals(view.disarming())) {
            return before.view();
        }
        var full = view.with(RoomForAll.shortages(view, active.values()));
        seenByPeople = new Seen(now, full);
        return full;
    }

    /**
     * Memory that a server is being asked for and does not keep yet. Without it, VMs that are
     * started together would all go to the same server.
     */
    private int asked(ServerName server, ServerState.Live state) {
        return active.values().stream()
                .filter(vm -> vm instanceof VmState.Placing s && s.candidate().equals(server))
                .filter(vm -> !state.reservations().containsKey(vm.vm().spec().name()))
                .mapToInt(vm -> vm.vm().spec().memoryMiB())
                .sum();
    }

    private Optional<ServerView> view(ServerName name, ServerState state) {
        return switch (state) {
            case ServerState.Unknown _ -> Optional.empty();
            case ServerState.Live live ->
                    Optional.of(view(name, live, true, live.freeMiB() - asked(name, live)));
            case ServerState.Doubted doubted ->
                    Optional.of(view(name, doubted, true, doubted.live().freeMiB()));
            case ServerState.Fencing fencing -> Optional.of(view(name, fencing, false, 0));
            case ServerState.Fenced fenced -> Optional.of(view(name, fenced, false, 0));
        };
    }

    private ServerView view(ServerName name, ServerState.Known state, boolean live, int freeMiB) {
        return new ServerView(
                name,
                state.server().incarnation(),
                live,
                isReachable(name),
                state instanceof ServerState.Doubted,
                state.losses().quarantined(),
                state instanceof ServerState.Live here && here.freeze().isPresent(),
                freeMiB,
                state.server().memoryMiB(),
                state.maintenance(),
                ServerState.live(state).flatMap(ServerState.Live::qemu),
                ServerState.live(state).map(ServerState.Live::components).orElse(List.of()),
                ServerState.live(state).map(ServerState.Live::lacks).orElse(Map.of()));
    }
}
