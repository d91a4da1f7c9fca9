package dev.belay.feature.site;

import dev.belay.decision.Replication;
import dev.belay.decision.Replication.Role;
import dev.belay.decision.SiteInput;
import dev.belay.decision.site.Claim;
import dev.belay.decision.site.SiteSteps;
import dev.belay.decision.site.Sites;
import dev.belay.decision.site.Sites.Site;
import dev.belay.decision.vm.state.ReplicaIds;
import dev.belay.decision.vm.state.SiteRights;
import dev.belay.decision.vm.state.VmState;
import dev.belay.feature.vm.VmResource;
import dev.belay.http.ProblemException;
import dev.belay.os.Await;
import dev.belay.os.TimeMark;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Polls the other sites, and on the Raft leader, acts on what they say. Each site has its own
 * thread, so that one that is down delays nothing else.
 */
final class SiteDriver {
    private static final Logger log = LoggerFactory.getLogger(SiteDriver.class);

    private static final Duration LEADER_INTERVAL = Duration.ofSeconds(2);

    /** The other nodes only show the result. */
    private static final Duration FOLLOWER_INTERVAL = Duration.ofSeconds(5);

    private static final Duration OFFER_RETRY = Duration.ofSeconds(30);

    private final SiteContext context;
    private final SiteMonitor monitor;
    private final BooleanSupplier isLeader;
    private final Supplier<Optional<Replication.Trusted>> self;
    private final Map<String, Thread> threads = new ConcurrentHashMap<>();
    private final Map<String, TimeMark> polledAt = new ConcurrentHashMap<>();
    private final Map<String, TimeMark> offeredAt = new ConcurrentHashMap<>();
    private final Map<List<Object>, Instant> watchedSince = new HashMap<>();

    /**
     * On a server that is in service, {@code self} supplies the incarnation that runs this code.
     */
    SiteDriver(
            SiteContext context,
            SiteMonitor monitor,
            BooleanSupplier isLeader,
            Supplier<Optional<Replication.Trusted>> self) {
        this.context = context;
        this.monitor = monitor;
        this.isLeader = isLeader;
        this.self = self;
    }

    void tick() {
        if (context.sites().certificate().isEmpty()) {
            return;
        }
        for (var site : context.sites().all()) {
            var interval = isLeader.getAsBoolean() ? LEADER_INTERVAL : FOLLOWER_INTERVAL;
            boolean isDue =
                    Optional.ofNullable(polledAt.get(site.name()))
                            .map(at -> at.isOlderThan(interval))
                            .orElse(true);
            if (site.peer().isPresent() && isDue) {
                threads.compute(
                        site.name(),
                        (_, last) ->
                                last != null && last.isAlive()
                                        ? last
                                        : Thread.ofVirtual()
                                                .name("site-" + site.name())
                                                .start(() -> exchange(site)));
            }
        }
        monitor.pollServers();
        var incarnations = SiteRights.incarnationsIn(context.reader().view());
        var watched = new HashSet<List<Object>>();
        for (var vm :
                context.reader().isCaughtUp() ? context.sharedVms() : List.<VmState.Present>of()) {
            var own = SiteContext.replicationOf(vm);
            self.get()
                    .flatMap(incarnation -> SiteSteps.vouch(own, incarnation, incarnations))
                    .ifPresent(step -> trySend(vm, step));
            boolean hasDisks =
                    own.role().isOwner()
                            ? Claim.hasDisks(vm.vm())
                            : monitor.claimOn(own)
                                    .map(claim -> claim.hasDisks() || !claim.role().isOwner())
                                    .orElse(true);
            Function<List<Object>, Instant> firstSeen =
                    key -> {
                        watched.add(key);
                        return watchedSince.computeIfAbsent(key, _ -> Instant.now());
                    };
            var roleSince = firstSeen.apply(List.of(own.id(), own.term(), own.role()));
            var since =
                    firstSeen.apply(List.of(own.id(), own.term(), own.intervalSeconds(), hasDisks));
            if (isLeader.getAsBoolean()) {
                watch(vm, own, hasDisks, roleSince, since);
                if (own.role() == Role.SOURCE
                        && !own.alone()
                        && context.sites().find(own.site()).isEmpty()) {
                    // It was taken over after an admin had given up its site, which will never
                    // answer.
                    trySend(vm, SiteSteps.step(own, new SiteInput.Separate(true)));
                }
            }
        }
        watchedSince.keySet().retainAll(watched);
    }

    private void watch(
            VmState.Present vm,
            Replication own,
            boolean hasDisks,
            Instant roleSince,
            Instant since) {
        var now = Instant.now();
        var status = monitor.statusOf(own);
        var lastSignOfLife = status.activeAt().filter(roleSince::isBefore).orElse(roleSince);
        SiteSteps.onSilence(own, lastSignOfLife, context.silence(), now)
                .or(() ->
                        SiteSteps.onAge(
                                own,
                                status,
                                hasDisks || status.pointAt().isPresent() ? since : now,
                                now))
                .ifPresent(step -> trySend(vm, step));
    }

    private void exchange(Site site) {
        polledAt.put(site.name(), TimeMark.now());
        var status = monitor.poll(site.name());
        if (status.isEmpty() || !context.reader().isCaughtUp()) {
            return;
        }
        offerMissingStandbys(site);
        if (!isLeader.getAsBoolean()) {
            return;
        }
        var peer = site.peer().orElseThrow();
        if (!peer.addresses().equals(status.get().addresses())) {
            attempt(
                    "store the addresses of site " + site.name(),
                    () ->
                            context.submit(
                                    new Sites.SetSite(
                                            Optional.of(site),
                                            new Site(
                                                    site.name(),
                                                    site.settings(),
                                                    Optional.of(
                                                            new Sites.Peer(
                                                                    status.get().addresses(),
                                                                    peer.fingerprint(),
                                                                    peer.token())),
                                                    site.invitation()))));
        }

        for (var vm : context.sharedVms()) {
            if (SiteContext.replicationOf(vm).site().equals(site.name())) {
                attempt(
                        "replicate " + vm.name(),
                        () -> reconcile(vm, SiteContext.replicationOf(vm)));
            }
        }
    }

    private void reconcile(VmState.Present vm, Replication own) throws IOException {
        var claim = monitor.claimOn(own);
        var step = claim.flatMap(other -> SiteSteps.onClaim(own, other));
        if (step.isPresent()) {
            context.send(vm.name(), step.get());
        } else if (own.role() == Role.STANDBY) {
            claim.filter(other ->
                            other.role() == Role.SOURCE && !other.vm().equals(vm.name().value()))
                    .ifPresent(other -> context.vms().rename(vm, VmResource.parseName(other.vm())));
        } else if (own.role() == Role.SOURCE && !own.alone()) {
            askIfNeeded(vm, own, claim.isEmpty());
        }
    }

    /** While the VM runs, its own server extends the trust. */
    private void askIfNeeded(VmState.Present vm, Replication own, boolean hasNoStandby)
            throws IOException {
        var incarnations = SiteRights.incarnationsIn(context.reader().view());
        boolean needsTrust =
                SiteSteps.lacksTrust(own, incarnations) && ReplicaIds.current(vm).isEmpty();
        if (needsTrust || (hasNoStandby && own.intervalSeconds() == 0)) {
            var outcome =
                    context.call(
                                    own.site(),
                                    "concede",
                                    new SiteMessages.Attempt(SiteMessages.Subject.of(own), 0))
                            .as(SiteMessages.Outcome.class);
            // A site that does not know the VM may run it under a new ID. It must accept an offer
            // first.
            if (outcome.done() && (outcome.known() || own.intervalSeconds() == 0)) {
                context.send(
                        vm.name(),
                        SiteSteps.step(
                                own,
                                !outcome.known()
                                        ? new SiteInput.Separate(false)
                                        : new SiteInput.Trust(incarnations)));
            }
        }
    }

    /**
     * Only the leader's offer takes effect. The other nodes learn from theirs why it is refused.
     */
    private void offerMissingStandbys(Site site) {
        offeredAt.values().removeIf(at -> at.isOlderThan(OFFER_RETRY));
        for (var vm : context.sharedVms()) {
            var own = SiteContext.replicationOf(vm);
            if (own.site().equals(site.name())
                    && own.role() == Role.SOURCE
                    && own.intervalSeconds() > 0
                    && monitor.claimOn(own).isEmpty()
                    && offeredAt.putIfAbsent(own.id(), TimeMark.now()) == null) {
                offer(vm, own);
            }
        }
    }

    private void offer(VmState.Present vm, Replication own) {
        try {
            var _ =
                    context.call(
                            own.site(),
                            "offer",
                            new SiteMessages.Offer(
                                    SiteMessages.Subject.of(own),
                                    own.intervalSeconds(),
                                    StandbySpecs.toWire(vm.spec()),
                                    !isLeader.getAsBoolean()));
            monitor.setOfferProblem(own, "");
        } catch (IOException e) {
            monitor.setOfferProblem(own, SiteContext.describe(e));
        }
    }

    private void trySend(VmState.Present vm, SiteInput.Step step) {
        attempt("update the replication of " + vm.name(), () -> context.send(vm.name(), step));
    }

    /** A failure is mostly a race with the other site, and the next round tries again. */
    private static void attempt(String description, Await.Step step) {
        try {
            step.run();
        } catch (IOException | ProblemException e) {
            log.debug("cannot {}: {}", description, SiteContext.describe(e));
        }
    }

    void close() {
        threads.values().forEach(Thread::interrupt);
    }
}
