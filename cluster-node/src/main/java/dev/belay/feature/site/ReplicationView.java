package dev.belay.feature.site;

import dev.belay.decision.Replication;
import dev.belay.decision.site.SiteSteps;
import dev.belay.decision.vm.state.SiteRights;
import dev.belay.decision.vm.state.VmState;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.Optional;

/**
 * A VM that two sites share, as this one sees it.
 *
 * @param everySeconds 0 if the source has stopped the replication
 * @param server where the standby is, if it is at this site
 * @param pointAt the time that the standby's newest whole point shows
 * @param percent present during a transfer
 * @param problem why the standby is not being updated or could not start, or empty
 * @param takeoverFailure why the last takeover was given up, or empty
 * @param waitsForSite whether the VM cannot start until the other site answers
 * @param lastBytes what the last transfer sent; known only at the standby's site
 */
public record ReplicationView(
        VmName name,
        String site,
        Replication.Role role,
        long term,
        int everySeconds,
        Optional<ServerName> server,
        Optional<Instant> pointAt,
        Optional<Long> ageSeconds,
        boolean tooOld,
        Optional<Integer> percent,
        String problem,
        String takeoverFailure,
        boolean waitsForSite,
        long lastBytes,
        long lastMillis) {
    static ReplicationView of(VmState.Present vm, SiteContext context, SiteMonitor monitor) {
        var own = SiteContext.replicationOf(vm);
        var status = monitor.statusOf(own);
        return new ReplicationView(
                vm.name(),
                own.site(),
                own.role(),
                own.term(),
                own.intervalSeconds(),
                own.server().filter(_ -> !own.role().isOwner()),
                status.pointAt().map(at -> at.truncatedTo(ChronoUnit.MILLIS)),
                status.pointAt()
                        .map(at -> Math.max(0, Duration.between(at, Instant.now()).toSeconds())),
                own.lag().isPresent(),
                status.percent(),
                status.problem().isEmpty()
                        ? own.lag()
                                .filter(_ -> status.percent().isEmpty())
                                .map(Replication.Lag::reason)
                                .orElse(status.obstacle())
                        : status.problem(),
                own.takeover().failure(),
                vm instanceof VmState.Waiting
                        && SiteSteps.lacksTrust(
                                own, SiteRights.incarnationsIn(context.reader().view())),
                status.lastBytes(),
                status.lastMillis());
    }
}
