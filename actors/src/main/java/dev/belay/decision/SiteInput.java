package dev.belay.decision;

import dev.belay.model.spec.VmSpec;
import java.time.Duration;
import java.util.List;
import java.util.Optional;

/** A request about a VM's {@link Replication}. Each may arrive late, or twice. */
public sealed interface SiteInput {
    /** Begins or changes the replication. The ID is used only if the VM has none for this site. */
    record Replicate(String id, String site, int intervalSeconds) implements SiteInput {}

    /** Creates a standby for a VM that the other site has offered. */
    record CreateStandby(VmSpec spec, Replication replication) implements SiteInput {}

    /** A request that has no effect on another VM that has taken the name since. */
    record Step(String id, long term, Action action) implements SiteInput {}

    /** What a {@link Step} does. Except for {@link Concede}, it applies only in its own term. */
    sealed interface Action {}

    /**
     * These incarnations began before the sender learned that the other site had not taken over.
     */
    record Trust(List<Replication.Trusted> incarnations) implements Action {}

    /** The other site has no standby, or an admin gives it up. */
    record Separate(boolean byAdmin) implements Action {}

    record RecordLag(Optional<Replication.Lag> lag) implements Action {}

    /** Updates a standby from its source. */
    record Follow(int intervalSeconds, Optional<VmSpec> spec) implements Action {}

    /** Stops the VM for the other site's planned takeover. */
    record Release(long attempt) implements Action {}

    /**
     * The other site claims the term.
     *
     * @param attempt the planned takeover whose last point it holds, or 0 if it owns the term
     *     already
     */
    record Concede(long attempt) implements Action {}

    /** Chooses the server that turns its copy of the stopped VM's disks into the standby. */
    record ChooseSeed() implements Action {}

    record BecomeStandby() implements Action {}

    /**
     * Begins a takeover.
     *
     * @param silence if present, an admin has confirmed that the source is off, and it must not
     *     have asked for this long
     */
    record BeginTakeover(Optional<Duration> silence) implements Action {}

    /** Ends this attempt and all earlier ones, at either site. */
    record CancelTakeover(long attempt, String reason) implements Action {}

    /**
     * Makes this site the owner of the next term.
     *
     * @param spec has the standby's files as its disks' images
     * @param incarnations those that began before the source conceded; unused if it was not asked
     */
    record TakeOver(
            long attempt, VmSpec spec, boolean shouldRun, List<Replication.Trusted> incarnations)
            implements Action {}
}
