package dev.belay.decision.vm.lifecycle;

import dev.belay.decision.CopyCheck;
import dev.belay.decision.CopyHealth;
import dev.belay.decision.CopyVerdict;
import dev.belay.decision.Decision;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.vm.state.ReplicaIds;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmState;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.model.ReplicaId;
import java.util.Optional;

/**
 * Records what the servers find out about the copies of a VM's disks. {@link DamagedCopies} acts on
 * it. Servers repeat their reports, which may also arrive late.
 */
final class CopyReports {
    private CopyReports() {}

    static Decision<VmEvent, VmAction> decide(
            Present state, VmDecisionContext context, VmInput.CopyReport report) {
        var builder = new VmDecisionBuilder(context, state);
        return switch (report) {
            case VmInput.CopyChecked checked -> onChecked(builder, checked);
            case VmInput.CopyMustBeKept keep -> onMustBeKept(builder, keep);
            case VmInput.CopiesCompared compared -> onCompared(state, builder, compared);
            case VmInput.ConfirmData _ ->
                    state.vm().copyHealth().acceptedDamage().isEmpty()
                            ? Decision.conflict(
                                    "VM '%s' has no data to confirm: it was not started from a damaged disk copy, or that is already confirmed"
                                            .formatted(state.name()))
                            : builder.addEvent(new VmEvent.DataConfirmed(context.at())).build();
            case VmInput.ComparisonsDisabled _ ->
                    state.vm().copyHealth().resumeAt().isEmpty()
                            ? VmDecisionBuilder.ignored("no comparison is unfinished")
                            : builder.addEvent(new VmEvent.ComparisonCanceled(context.at()))
                                    .build();
            case VmInput.CopyIncident(var id, var server, var description) ->
                    state.vm().copyHealth().incidents().stream().anyMatch(known -> known.id() == id)
                            ? VmDecisionBuilder.ignored("the incident is already recorded")
                            : builder.addEvent(
                                            new VmEvent.CopyIncidentRecorded(
                                                    context.at(), id, server, description))
                                    .build();
        };
    }

    private static Decision<VmEvent, VmAction> onChecked(
            VmDecisionBuilder builder, VmInput.CopyChecked report) {
        var replica = report.replicaId();
        var check = report.check();
        var health = builder.vm().copyHealth();
        if (!concernsOwnedCopy(builder, replica)
                || health.copyOn(replica.server())
                        .filter(known -> !isNews(report, known))
                        .isPresent()) {
            return VmDecisionBuilder.ignored("the report is outdated or contains no change");
        }
        if (wouldAuthorizeStart(builder.state(), report)) {
            return VmDecisionBuilder.ignored("the starting replica judges the copy itself");
        }
        builder.addEvent(new VmEvent.CopyChecked(builder.at(), replica, report.sequence(), check));
        if (check.verdict() != CopyVerdict.SOUND
                && !check.hasSameFinding(health.checkOn(replica.server()))) {
            builder.addEvent(
                    new VmEvent.CopyIncidentRecorded(
                            builder.at(), report.sequence(), replica.server(), describe(check)));
        }
        if (builder.state() instanceof VmState.Placing placing
                && placing.candidate().equals(replica.server())
                && check.verdict().isWorseThan(health.rankOf(replica.server()))
                && VmPlacement.hasBetterCopy(placing.vm(), replica.server())) {
            builder.addAction(new VmAction.Release(replica.server(), placing.vm().epoch().next()));
            return VmPlacement.placeOrStop(builder, placing.refusals()).build();
        }
        return DamagedCopies.react(builder).build();
    }

    /**
     * A repeated start command would carry the suspicion, as if it had been placed in that
     * knowledge.
     */
    private static boolean wouldAuthorizeStart(VmState state, VmInput.CopyChecked report) {
        return report.check().verdict() == CopyVerdict.SUSPECT
                && state instanceof VmState.Starting starting
                && starting.replicaId().server().equals(report.replicaId().server())
                && starting.replicaId().epoch().isAfter(report.replicaId().epoch());
    }

    /** A revert, or an operator's choice of a copy, disowns what earlier replicas had open. */
    private static boolean concernsOwnedCopy(VmDecisionBuilder builder, ReplicaId replica) {
        return replica.epoch().isAfter(builder.vm().diskHistory().predecessorEpoch());
    }

    private static boolean isNews(VmInput.CopyChecked report, CopyHealth.Copy known) {
        var epoch = report.replicaId().epoch();
        // A restarted node cannot see the damage of an open file whose directory is gone.
        boolean hidesDamage =
                known.check().verdict() == CopyVerdict.DAMAGED
                        && report.check().verdict() == CopyVerdict.UNLINKED;
        return epoch.isAfter(known.epoch())
                || (epoch.equals(known.epoch())
                        && report.sequence() > known.sequence()
                        && !hidesDamage);
    }

    private static String describe(CopyCheck check) {
        return "The copy was found %s: %s."
                .formatted(check.verdict().isLost() ? "damaged" : "suspect", check.reason());
    }

    private static Decision<VmEvent, VmAction> onMustBeKept(
            VmDecisionBuilder builder, VmInput.CopyMustBeKept report) {
        var server = report.peer().server();
        var vm = builder.vm();
        // A late report must not cost the copy that a later sync has completed.
        boolean isSuperseded = vm.upToDateServers().contains(server);
        if (isSuperseded
                || !concernsOwnedCopy(builder, report.peer())
                || vm.copyHealth().kept().contains(server)) {
            return VmDecisionBuilder.ignored("the report is outdated or contains no change");
        }
        return builder.addEvent(new VmEvent.CopyKept(builder.at(), server))
                .addEvent(
                        new VmEvent.CopyIncidentRecorded(
                                builder.at(),
                                report.peer().epoch().value(),
                                server,
                                "The copy is kept, because it may be better than the one in use on %s: %s."
                                        .formatted(report.primary().server(), report.reason())))
                .build();
    }

    private static Decision<VmEvent, VmAction> onCompared(
            Present state, VmDecisionBuilder builder, VmInput.CopiesCompared report) {
        if (!ReplicaIds.syncedPair(state)
                .equals(Optional.of(new ReplicaIds.Pair(report.primary(), report.peer())))) {
            return Decision.conflict(
                    "VM '%s' lost a disk copy or moved during the comparison"
                            .formatted(state.name()));
        }
        builder.addEvent(
                new VmEvent.CopiesCompared(
                        builder.at(),
                        report.primary().server(),
                        report.peer().server(),
                        report.result()));
        return DamagedCopies.react(builder).build();
    }
}
