package dev.belay.decision.vm.lifecycle;

import static dev.belay.decision.Decision.conflict;

import dev.belay.decision.Decision;
import dev.belay.decision.Replication;
import dev.belay.decision.Replication.Role;
import dev.belay.decision.SiteInput;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.vm.placement.ServerEligibility;
import dev.belay.decision.vm.state.SiteRights;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmState;
import dev.belay.model.DesiredState;
import dev.belay.model.ServerName;
import dev.belay.model.spec.ProtectionLevel;
import dev.belay.model.spec.VmSpec;
import java.time.Duration;
import java.time.Instant;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;

/**
 * Decides which of two sites owns a VM (safety rule 57).
 *
 * <pre>
 *  SOURCE      --Release------------------> RELEASING --CancelTakeover--> SOURCE
 *  RELEASING   --Concede, once stopped----> RETIRING
 *  SOURCE      --Concede, after a forced takeover--> RETIRING
 *  RETIRING    --ChooseSeed, BecomeStandby-> STANDBY
 *  STANDBY     --BeginTakeover------------> TAKING_OVER --CancelTakeover, Concede--> STANDBY
 *  TAKING_OVER --TakeOver-----------------> SOURCE (with the next term)
 * </pre>
 */
final class VmSites {
    /** After a power cut, the servers with the disks may be the last to boot. */
    private static final Duration SEED_WAIT = Duration.ofMinutes(10);

    private VmSites() {}

    static Decision<VmEvent, VmAction> createStandby(
            VmState.Absent state, VmDecisionContext context, SiteInput.CreateStandby request) {
        return record(
                        new VmDecisionBuilder(context, state)
                                .addEvent(
                                        new VmEvent.VmCreated(
                                                context.at(),
                                                request.spec(),
                                                DesiredState.STOPPED)),
                        request.replication()
                                .withRole(Role.STANDBY)
                                .withGeneration(context.at().toEpochMilli()))
                .build();
    }

    static Decision<VmEvent, VmAction> decide(
            VmState.Present state, VmDecisionContext context, SiteInput input) {
        var builder = new VmDecisionBuilder(context, state);
        var known = state.vm().replication();
        return switch (input) {
            case SiteInput.CreateStandby _ ->
                    conflict("A VM named '%s' already exists".formatted(state.name()));
            case SiteInput.Replicate request -> replicate(builder, known, request);
            case SiteInput.Step step
                    when known.filter(own -> own.id().equals(step.id())).isEmpty() ->
                    conflict("VM '%s' has just been replaced by another".formatted(state.name()));
            case SiteInput.Step(_, var term, SiteInput.Concede(var attempt)) ->
                    concede(builder, known.orElseThrow(), term, attempt);
            case SiteInput.Step step when step.term() != known.orElseThrow().term() ->
                    conflict("There has been another takeover");
            case SiteInput.Step step -> act(builder, known.orElseThrow(), step.action());
        };
    }

    private static Decision<VmEvent, VmAction> replicate(
            VmDecisionBuilder builder, Optional<Replication> known, SiteInput.Replicate request) {
        var vm = builder.vm();
        if (known.isEmpty() || known.get().alone()) {
            // A site that was paired again may still have the standby.
            var next =
                    known.filter(own -> own.site().equals(request.site()))
                            .orElse(
                                    Replication.of(request.id(), request.site(), 0, 1, Role.SOURCE)
                                            .withServer(known.flatMap(Replication::server)));
            if (known.filter(own -> own.role() != Role.SOURCE).isPresent()) {
                return conflict("VM '%s' is a standby".formatted(vm.spec().name()));
            }
            return request.intervalSeconds() == 0
                    ? VmDecisionBuilder.ignored("not replicated")
                    : record(
                                    builder,
                                    next.withAlone(false)
                                            .withIntervalSeconds(request.intervalSeconds())
                                            .trusting(SiteRights.incarnationsIn(builder.view())))
                            .build();
        }
        var own = known.get();
        if (own.role() != Role.SOURCE) {
            return conflict(
                    "VM '%s' belongs to site %s, or is being handed over. Change its replication there"
                            .formatted(vm.spec().name(), own.site()));
        }
        if (!own.site().equals(request.site())) {
            return conflict(
                    "VM '%1$s' has a standby at site %2$s. First run belay vm replicate %1$s --stop, and delete the standby there"
                            .formatted(vm.spec().name(), own.site()));
        }
        return record(builder, withInterval(own, request.intervalSeconds())).build();
    }

    private static Replication withInterval(Replication own, int seconds) {
        return own.withIntervalSeconds(seconds).withLag(own.lag().filter(_ -> seconds > 0));
    }

    private static Decision<VmEvent, VmAction> act(
            VmDecisionBuilder builder, Replication own, SiteInput.Action action) {
        var role = own.role();
        long attempt = own.takeover().attempt();
        return switch (action) {
            case SiteInput.Trust(var incarnations) when role.isOwner() ->
                    placeIfWaiting(record(builder, own.trusting(incarnations)));
            case SiteInput.Separate(var byAdmin)
                    when role == Role.SOURCE && (byAdmin || own.intervalSeconds() == 0) ->
                    placeIfWaiting(record(builder, withInterval(own, 0).withAlone(true)));
            case SiteInput.RecordLag(var lag) ->
                    record(builder, own.withLag(lag.filter(_ -> own.intervalSeconds() > 0)))
                            .build();
            case SiteInput.Follow(var seconds, var spec) when role == Role.STANDBY -> {
                spec.map(next -> withLocalSettings(next, builder.vm().spec()))
                        .filter(next -> !next.equals(builder.vm().spec()))
                        .ifPresent(next ->
                                builder.addEvent(new VmEvent.SpecChanged(builder.at(), next)));
                yield record(builder, withInterval(own, seconds)).build();
            }
            case SiteInput.Release(var next) when role.isOwner() -> release(builder, own, next);
            case SiteInput.CancelTakeover(var canceled, var reason)
                    when role == Role.RELEASING && canceled >= attempt ->
                    resume(builder, own, reason);
            case SiteInput.CancelTakeover(var canceled, var reason)
                    when role == Role.TAKING_OVER && canceled >= attempt ->
                    record(builder, canceled(own, reason)).build();
            case SiteInput.ChooseSeed _
                    when role == Role.RETIRING
                            && own.server().isEmpty()
                            && builder.state() instanceof VmState.Stopped ->
                    record(builder, own.withServer(seedServer(builder, own))).build();
            case SiteInput.BecomeStandby _
                    when role == Role.RETIRING
                            && own.server().isPresent()
                            && builder.state() instanceof VmState.Stopped ->
                    record(
                                    disownDisks(
                                            builder,
                                            Replication.withoutImages(builder.vm().spec())),
                                    own.withRole(Role.STANDBY))
                            .build();
            case SiteInput.BeginTakeover(var silence)
                    when role == Role.STANDBY || role == Role.TAKING_OVER ->
                    beginTakeover(builder, own, silence);
            case SiteInput.TakeOver request
                    when role == Role.TAKING_OVER && request.attempt() == attempt ->
                    takeOver(builder, own, request);
            default ->
                    conflict(
                            "The role of VM '%s' has just changed"
                                    .formatted(builder.vm().spec().name()));
        };
    }

    private static Decision<VmEvent, VmAction> placeIfWaiting(VmDecisionBuilder builder) {
        return (builder.state() instanceof VmState.Waiting
                        ? VmPlacement.placeOrStop(builder, List.of())
                        : builder)
                .build();
    }

    private static Decision<VmEvent, VmAction> release(
            VmDecisionBuilder builder, Replication own, long attempt) {
        var vm = builder.vm();
        var last = own.takeover();
        boolean isReleasing = own.role() == Role.RELEASING;
        if (isReleasing && attempt == last.attempt()) {
            return VmDecisionBuilder.ignored("already released");
        }
        if (attempt <= last.attempt()) {
            return conflict(
                    last.failure().isEmpty()
                            ? "There has been another takeover"
                            : "It was canceled, because " + last.failure());
        }
        if (own.intervalSeconds() == 0 || vm.deleting() || vm.intent().revert().isPresent()) {
            return conflict(
                    "VM '%s' is being reverted or deleted, or is no longer replicated"
                            .formatted(vm.spec().name()));
        }
        if (vm.pendingChange().isPresent()) {
            return conflict(
                    "VM '%1$s' has pending changes, which would be lost. Reboot it at its source, or run this there: belay vm change %1$s --discard-pending"
                            .formatted(vm.spec().name()));
        }
        boolean shouldRun = isReleasing ? last.shouldRun() : vm.isMeantToRun();
        return stop(
                record(
                        builder,
                        own.withRole(Role.RELEASING)
                                .withTakeover(
                                        new Replication.Takeover(attempt, false, shouldRun, ""))));
    }

    /** A pending change could add disks that do not exist yet, so it stays pending. */
    private static Decision<VmEvent, VmAction> stop(VmDecisionBuilder builder) {
        if (!builder.vm().isMeantToRun() && builder.vm().intent().revert().isEmpty()) {
            return builder.build();
        }
        // This also cancels a revert or reboot, which would start the VM again.
        PendingChanges.hold(
                builder.addEvent(
                        new VmEvent.DesiredStateChanged(
                                builder.at(), DesiredState.STOPPED, builder.vm().deleting())));
        return VmRequests.beginStop((VmState.Present) builder.state(), builder, false);
    }

    private static Decision<VmEvent, VmAction> resume(
            VmDecisionBuilder builder, Replication own, String reason) {
        record(builder, own.withRole(Role.SOURCE).withTakeover(own.takeover().failed(reason)));
        return own.takeover().shouldRun()
                        && VmRequests.decide(
                                        (VmState.Present) builder.state(),
                                        builder.context(),
                                        new VmInput.KeepHardware(new VmInput.Start()))
                                instanceof Decision.Accepted<VmEvent, VmAction> start
                ? builder.addAll(start).build()
                : builder.build();
    }

    private static Replication canceled(Replication own, String reason) {
        return own.withRole(Role.STANDBY)
                .withTrusted(List.of())
                .withTakeover(own.takeover().failed(reason));
    }

    /** The other site may run the VM once this has left it stopped. */
    private static Decision<VmEvent, VmAction> concede(
            VmDecisionBuilder builder, Replication own, long term, long attempt) {
        if (term < own.term() || (term == own.term() && own.role().isOwner())) {
            return conflict("The VM was taken over at the other site");
        }
        var answered = own.withTerm(term).withAnsweredAt(Optional.of(builder.at()));
        if (!own.role().isOwner()) {
            boolean cancels =
                    own.role() == Role.TAKING_OVER
                            && (own.takeover().forced() || term > own.term());
            return record(
                            builder,
                            cancels
                                    ? canceled(answered, "site %s is up".formatted(own.site()))
                                    : answered)
                    .build();
        }
        boolean isPlanned = attempt != 0;
        if (isPlanned
                && !(own.role() == Role.RELEASING
                        && own.takeover().attempt() == attempt
                        && term == own.term() + 1
                        && builder.state() instanceof VmState.Stopped)) {
            return conflict("The VM is not stopped for this takeover");
        }
        return stop(
                record(
                        builder,
                        answered.withRole(Role.RETIRING)
                                .withAlone(false)
                                .withTrusted(List.of())
                                .withServer(SiteRights.firstServer(builder.vm()))
                                .withLag(Optional.empty())
                                .withTakeover(
                                        new Replication.Takeover(
                                                own.takeover().attempt(),
                                                !isPlanned,
                                                own.takeover().shouldRun(),
                                                ""))));
    }

    private static Optional<ServerName> seedServer(VmDecisionBuilder builder, Replication own) {
        var copies = builder.vm().upToDateServers();
        boolean takesAny =
                copies.isEmpty()
                        || own.answeredAt().orElseThrow().plus(SEED_WAIT).isBefore(builder.at());
        return ServerEligibility.rankServers(builder.vm().spec(), builder.view())
                .filter(ClusterView.ServerView::acceptsWork)
                .map(ClusterView.ServerView::name)
                .filter(server -> takesAny || copies.contains(server))
                .min(
                        Comparator.comparing((ServerName server) -> !copies.contains(server))
                                .thenComparing(builder.vm().copyHealth()::rankOf));
    }

    /** No copy that this site has may ever pass for the VM's disks again (safety rule 29). */
    private static VmDecisionBuilder disownDisks(VmDecisionBuilder builder, VmSpec spec) {
        if (builder.vm().pendingChange().isPresent()) {
            builder.addEvent(new VmEvent.ChangeDeferred(builder.at(), Optional.empty()));
        }
        return builder.addEvent(new VmEvent.RevertRequested(builder.at(), spec, false))
                .addEvent(new VmEvent.VmReverted(builder.at()));
    }

    private static Decision<VmEvent, VmAction> beginTakeover(
            VmDecisionBuilder builder, Replication own, Optional<Duration> silence) {
        if (own.role() == Role.TAKING_OVER && (own.takeover().forced() || silence.isEmpty())) {
            return VmDecisionBuilder.ignored("already being taken over");
        }
        // An answer from the future comes from a wrong clock, and must not prevent a takeover.
        if (silence.isPresent()
                && own.answeredAt()
                        .filter(at ->
                                Duration.between(at, builder.at()).abs().compareTo(silence.get())
                                        < 0)
                        .isPresent()) {
            return conflict(
                    "Site %s was up less than %d s ago"
                            .formatted(own.site(), silence.get().toSeconds()));
        }
        long attempt = Math.max(own.takeover().attempt() + 1, builder.at().toEpochMilli());
        return record(
                        builder,
                        own.withRole(Role.TAKING_OVER)
                                .withTrusted(SiteRights.incarnationsIn(builder.view()))
                                .withTakeover(
                                        new Replication.Takeover(
                                                attempt, silence.isPresent(), false, "")))
                .build();
    }

    private static Decision<VmEvent, VmAction> takeOver(
            VmDecisionBuilder builder, Replication own, SiteInput.TakeOver request) {
        if (builder.vm().deleting()) {
            return conflict("The standby is being deleted");
        }
        record(
                disownDisks(builder, withLocalSettings(request.spec(), builder.vm().spec())),
                own.withRole(Role.SOURCE)
                        .withTerm(nextTerm(own, builder.at()))
                        // An admin's confirmation says nothing about the time after it.
                        .withTrusted(
                                own.takeover().forced() ? own.trusted() : request.incarnations())
                        .withAnsweredAt(Optional.empty())
                        .withLag(Optional.empty()));
        return (request.shouldRun()
                        ? VmPlacement.placeOrStop(
                                builder.addEvent(
                                        new VmEvent.DesiredStateChanged(
                                                builder.at(), DesiredState.RUNNING, false)),
                                List.of())
                        : builder)
                .build();
    }

    /**
     * Both sites may force a takeover without hearing of the other's. The later one has the newer
     * writes, and must win.
     */
    private static long nextTerm(Replication own, Instant at) {
        return Math.max(own.term() + 1, own.takeover().forced() ? at.getEpochSecond() : 0);
    }

    /** The name, level and placement belong to each site. */
    private static VmSpec withLocalSettings(VmSpec incoming, VmSpec local) {
        var spec =
                incoming.withName(local.name())
                        .withPlacement(local.placement())
                        .withLevel(local.level());
        return VmLevels.unsupportedReason(spec).isPresent()
                ? spec.withLevel(ProtectionLevel.RESTART)
                : spec;
    }

    private static VmDecisionBuilder record(VmDecisionBuilder builder, Replication next) {
        return builder.vm().replication().equals(Optional.of(next))
                ? builder
                : builder.addEvent(new VmEvent.ReplicationChanged(builder.at(), next));
    }
}
