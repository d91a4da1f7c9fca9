package dev.belay.decision.site;

import dev.belay.decision.Replication;
import dev.belay.decision.Replication.Role;
import dev.belay.decision.SiteInput;
import dev.belay.decision.vm.state.VmState;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;

/** Decides what a site does next about a VM, from what it has seen of the other site. */
public final class SiteSteps {
    /** A replication that was just resumed gets this long to replace its old point. */
    private static final Duration FIRST_POINT_WAIT = Duration.ofMinutes(1);

    private SiteSteps() {}

    /**
     * Ends a planned takeover whose standby has fallen silent, so that the VM runs again. That is
     * safe until the handover is committed.
     *
     * @param activeAt when the standby last made progress, or else when the VM was released
     */
    public static Optional<SiteInput.Step> onSilence(
            Replication own, Instant activeAt, Duration limit, Instant now) {
        return Optional.of(
                        step(
                                own,
                                new SiteInput.CancelTakeover(
                                        own.takeover().attempt(),
                                        "the standby stopped responding")))
                .filter(_ -> own.role() == Role.RELEASING && activeAt.plus(limit).isBefore(now));
    }

    /** Returns what follows from the other site's claim. A late claim does no harm. */
    public static Optional<SiteInput.Step> onClaim(Replication own, Claim other) {
        if (other.term() > own.term() && other.role().isOwner()) {
            return Optional.of(
                    new SiteInput.Step(own.id(), other.term(), new SiteInput.Concede(0)));
        }
        if (other.term() != own.term()) {
            return Optional.empty();
        }
        if (own.role() == Role.RELEASING
                && other.role() == Role.STANDBY
                && other.attempt() >= own.takeover().attempt()) {
            return Optional.of(
                    step(
                            own,
                            new SiteInput.CancelTakeover(
                                    other.attempt(), "site %s gave it up".formatted(own.site()))));
        }
        return own.role() == Role.STANDBY
                        && other.role().isOwner()
                        && other.intervalSeconds() != own.intervalSeconds()
                ? Optional.of(
                        step(own, new SiteInput.Follow(other.intervalSeconds(), Optional.empty())))
                : Optional.empty();
    }

    public static SiteInput.Step step(Replication own, SiteInput.Action action) {
        return new SiteInput.Step(own.id(), own.term(), action);
    }

    /**
     * Returns how a server extends the trust to the incarnations that it sees. It has been up since
     * it was trusted, so the site has not been off in between (safety rule 58).
     *
     * @param self the incarnation that is running this code
     */
    public static Optional<SiteInput.Step> vouch(
            Replication own, Replication.Trusted self, List<Replication.Trusted> seen) {
        return own.role().isOwner() && own.trusted().contains(self) && lacksTrust(own, seen)
                ? Optional.of(step(own, new SiteInput.Trust(seen)))
                : Optional.empty();
    }

    public static boolean lacksTrust(Replication own, List<Replication.Trusted> seen) {
        return !own.alone() && !own.trusting(seen).trusted().equals(own.trusted());
    }

    /** Returns whether the other site's committed state lets this one run the VM in the term. */
    public static boolean hasConceded(VmState state, long term) {
        return state instanceof VmState.Stopped stopped
                && stopped.vm()
                        .replication()
                        .filter(own -> !own.role().isOwner() && own.term() == term)
                        .isPresent();
    }

    /**
     * Returns a change of the standby's health. Only a fresh point ends an alert, so a new leader
     * that knows nothing yet changes nothing.
     *
     * @param watchedSince when this node began to expect points
     */
    public static Optional<SiteInput.Step> onAge(
            Replication own, StandbyStatus status, Instant watchedSince, Instant now) {
        // A first copy may take days, and is healthy while it makes progress.
        var seenAt = status.pointAt().or(status::activeAt);
        var oldestAllowed = now.minus(own.maxAge());
        if (own.lag().isPresent()) {
            return seenAt.filter(oldestAllowed::isBefore)
                    .map(_ -> step(own, new SiteInput.RecordLag(Optional.empty())));
        }
        var reason =
                status.problem().isEmpty()
                        ? "The transfers take too long for the interval"
                        : status.problem();
        return own.intervalSeconds() > 0
                        && seenAt.orElse(watchedSince).isBefore(oldestAllowed)
                        && watchedSince.plus(FIRST_POINT_WAIT).isBefore(now)
                ? Optional.of(
                        step(
                                own,
                                new SiteInput.RecordLag(
                                        Optional.of(new Replication.Lag(now, reason)))))
                : Optional.empty();
    }
}
