package dev.belay.feature.site;

import dev.belay.admin.ServerQueries;
import dev.belay.decision.Replication;
import dev.belay.decision.site.Claim;
import dev.belay.decision.site.Sites.Site;
import dev.belay.decision.site.StandbyStatus;
import dev.belay.http.HandlerGroup;
import dev.belay.os.TimeMark;
import dev.belay.server.ServerQueryHandler;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.HashSet;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Collectors;

/**
 * What this node has seen of the other sites, and of the standbys at both. Nothing of it is logged,
 * because it changes with every transfer. This class is thread-safe.
 */
final class SiteMonitor {
    private final SiteContext context;
    private final TimeMark startedAt = TimeMark.now();
    private final Map<String, Link> links = new ConcurrentHashMap<>();
    private final Map<String, StandbyStatus> statuses = new ConcurrentHashMap<>();
    private final Map<String, TimeMark> ownerSeenAt = new ConcurrentHashMap<>();
    private final Map<String, String> offerProblems = new ConcurrentHashMap<>();
    private volatile Set<String> answeringStandbys = Set.of();

    /**
     * The last answer of a site.
     *
     * @param problem why the latest call has failed, or empty
     */
    record Link(
            Optional<Instant> contactAt, int limitMbit, Map<String, Claim> claims, String problem) {
        static final Link UNKNOWN = new Link(Optional.empty(), 0, Map.of(), "");
    }

    SiteMonitor(SiteContext context) {
        this.context = context;
    }

    Link linkTo(String site) {
        return links.getOrDefault(site, Link.UNKNOWN);
    }

    Optional<Claim> claimOn(Replication own) {
        return Optional.ofNullable(linkTo(own.site()).claims().get(own.id()));
    }

    /** Blocks, and returns empty if the site does not answer. */
    Optional<SiteMessages.Status> poll(String site) {
        try {
            var status = context.call(site, "status", Map.of()).as(SiteMessages.Status.class);
            var now = Instant.now();
            var claims =
                    status.claims().stream()
                            .collect(
                                    Collectors.toMap(
                                            Claim::id, claim -> claim, (first, _) -> first));
            links.put(site, new Link(Optional.of(now), status.limitMbit(), claims, ""));
            for (var own :
                    context.sharedVms().stream()
                            .map(SiteContext::replicationOf)
                            .filter(own -> own.site().equals(site))
                            .toList()) {
                claimOn(own)
                        .ifPresent(claim -> {
                            if (claim.role().isOwner()) {
                                ownerSeenAt.put(own.id(), TimeMark.now());
                            } else if (own.role().isOwner() && claim.term() == own.term()) {
                                remember(
                                        own,
                                        new StandbyStatus(
                                                own.id(),
                                                claim.ageSeconds().map(now::minusSeconds),
                                                claim.idleSeconds().map(now::minusSeconds),
                                                claim.percent(),
                                                SiteClient.textOf(claim.problem()),
                                                SiteClient.textOf(claim.obstacle()),
                                                0,
                                                0));
                            }
                        });
            }
            return Optional.of(status);
        } catch (IOException e) {
            var last = linkTo(site);
            links.put(
                    site,
                    new Link(
                            last.contactAt(),
                            last.limitMbit(),
                            last.claims(),
                            SiteContext.describe(e)));
            return Optional.empty();
        }
    }

    /** Asks this site's servers about their standbys. Blocks. */
    void pollServers() {
        var all = context.sharedVms().stream().map(SiteContext::replicationOf).toList();
        statuses.keySet()
                .retainAll(all.stream().map(SiteMonitor::keyOf).collect(Collectors.toSet()));
        var ids = all.stream().map(Replication::id).collect(Collectors.toSet());
        ownerSeenAt.keySet().retainAll(ids);
        offerProblems.keySet().retainAll(ids);
        all.stream()
                .filter(own -> own.role().isOwner())
                .forEach(own -> ownerSeenAt.put(own.id(), TimeMark.now()));
        var standbys =
                all.stream()
                        .filter(own -> !own.role().isOwner() && own.server().isPresent())
                        .toList();
        var answers =
                HandlerGroup.await(
                        context.api()
                                .servers()
                                .<ServerQueryHandler.StandbysListed>askEach(
                                        standbys.stream()
                                                .flatMap(own -> own.server().stream())
                                                .collect(Collectors.toSet()),
                                        ServerQueryHandler.ListStandbys::new,
                                        ServerQueries.DEFAULT_TIMEOUT));
        var answering = new HashSet<String>();
        for (var own : standbys) {
            var server = own.server().orElseThrow();
            var status =
                    Optional.ofNullable(answers.get(server))
                            .flatMap(listed ->
                                    listed.standbys().stream()
                                            .filter(each -> each.id().equals(own.id()))
                                            .findFirst());
            status.ifPresent(_ -> answering.add(own.id()));
            status.ifPresentOrElse(
                    known -> statuses.put(keyOf(own), known),
                    () ->
                            remember(
                                    own,
                                    StandbyStatus.unknown(
                                            own.id(),
                                            answers.containsKey(server)
                                                    ? ""
                                                    : "The standby's server %s is down"
                                                            .formatted(server))));
        }
        answeringStandbys = answering;
    }

    /** A silent server still has its last point. */
    private void remember(Replication own, StandbyStatus status) {
        statuses.merge(
                keyOf(own),
                status,
                (last, next) ->
                        next.pointAt().isEmpty() && next.activeAt().isEmpty()
                                ? new StandbyStatus(
                                        own.id(),
                                        last.pointAt(),
                                        last.activeAt(),
                                        Optional.empty(),
                                        next.problem(),
                                        last.obstacle(),
                                        last.lastBytes(),
                                        last.lastMillis())
                                : next);
    }

    /** A status says nothing about the standby of another term, which is at the other site. */
    private static String keyOf(Replication own) {
        return own.id() + "/" + own.term() + "/" + own.role().isOwner();
    }

    boolean isServerAnswering(Replication own) {
        return answeringStandbys.contains(own.id());
    }

    void setOfferProblem(Replication own, String problem) {
        offerProblems.put(own.id(), problem);
    }

    /** Returns what is known about the VM's standby, at whichever site it is. */
    StandbyStatus statusOf(Replication own) {
        var link = linkTo(own.site());
        var status = statuses.getOrDefault(keyOf(own), StandbyStatus.unknown(own.id(), ""));
        if (own.role().isOwner()
                && link.contactAt().isPresent()
                && link.problem().isEmpty()
                && claimOn(own).isEmpty()) {
            statuses.remove(keyOf(own));
            return StandbyStatus.unknown(own.id(), offerProblems.getOrDefault(own.id(), ""));
        }
        var problem =
                context.sites().find(own.site()).isEmpty()
                        ? "This cluster is not paired with site " + own.site()
                        : link.problem();
        return problem.isEmpty()
                ? status
                : new StandbyStatus(
                        own.id(),
                        status.pointAt(),
                        status.activeAt(),
                        Optional.empty(),
                        problem,
                        status.obstacle(),
                        status.lastBytes(),
                        status.lastMillis());
    }

    /** Returns for how long this node has not heard that the other site owns the VM. */
    Duration silenceOfOwner(Replication own) {
        return ownerSeenAt.getOrDefault(own.id(), startedAt).elapsed();
    }

    /** Returns whether a planned takeover has long been stuck between the two sites' commits. */
    boolean lacksOwner(Replication own) {
        return !own.role().isOwner()
                && claimOn(own).filter(claim -> !claim.role().isOwner()).isPresent()
                && silenceOfOwner(own).compareTo(context.silence()) > 0;
    }

    SiteMessages.Status ownStatus(Site site) {
        var now = Instant.now();
        return new SiteMessages.Status(
                context.ownAddresses(site.settings()),
                site.settings().limitMbit(),
                context.sharedVms().stream()
                        .filter(vm -> SiteContext.replicationOf(vm).site().equals(site.name()))
                        .map(vm ->
                                Claim.of(
                                        vm,
                                        Optional.ofNullable(
                                                        statuses.get(
                                                                keyOf(
                                                                        SiteContext.replicationOf(
                                                                                vm))))
                                                .filter(_ -> vm.vm().isStandby()),
                                        now))
                        .toList());
    }
}
