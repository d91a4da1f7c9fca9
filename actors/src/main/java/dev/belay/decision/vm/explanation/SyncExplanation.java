package dev.belay.decision.vm.explanation;

import dev.belay.decision.MirrorStep;
import dev.belay.decision.SyncStage;
import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.vm.placement.ServerEligibility;
import dev.belay.decision.vm.state.PlacementRefusal;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmState;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.decision.vm.state.VmState.Running;
import dev.belay.decision.vm.state.VmState.Syncing;
import dev.belay.model.PairPurpose;
import dev.belay.model.ReplicaId;
import java.util.Optional;

/** Describes a copy of a VM's disks or memory to the operator. */
public final class SyncExplanation {
    private SyncExplanation() {}

    static String describePendingStop(Vm vm, ReplicaId guest) {
        return "About to %s on server %s"
                .formatted(vm.isRebootPending() ? "reboot" : "shut down", guest.server());
    }

    static String killCommand(Present state) {
        return (state.vm().isMeantToRun() ? "belay vm reboot %s --kill" : "belay vm stop %s --kill")
                .formatted(state.name());
    }

    /** {@code migrationReason} is a clause that follows the source server's name. */
    static String describe(Syncing state, String migrationReason, ClusterView view) {
        var source = state.primary().server();
        var target = state.secondary().server();
        if (state.vm().diskLender().isPresent() && !state.vm().shouldRun()) {
            var stop = describePendingStop(state.vm(), state.primary());
            return ServerEligibility.canContinueWithoutPeer(view, state.secondary())
                    ? "%s, or on server %s if it is too late to cancel its migration there."
                            .formatted(stop, target)
                    : "%s, but server %s has its disks and is not responding. To kill it now: %s"
                            .formatted(stop, target, killCommand(state));
        }
        if (state.vm().diskLender().isPresent()) {
            return "Running on server %s without its local disk copy. Live-migrating to server %s, which has its disks: %s"
                    .formatted(source, target, describeProgress(state, view));
        }
        if (state.precedesShutdown()) {
            return "%s. Server %s keeps its disk copy."
                    .formatted(describePendingStop(state.vm(), state.primary()), target);
        }
        if (state.restoresMirror()) {
            return "Running on server %s. Server %s has its disks, and is confirming its role as the mirror."
                    .formatted(source, target);
        }
        if (state.stage() == SyncStage.LOCKSTEP) {
            return "Running on server %s. Server %s has its memory, and is entering lockstep."
                    .formatted(source, target);
        }
        var work =
                state.purpose() != PairPurpose.MIGRATION
                        ? "Running on server %s. Server %s is %s: "
                                .formatted(source, target, describeSyncStage(state.stage()))
                        : (state.isAt(MirrorStep.COPY)
                                        ? "Running on server %s%s. Live-migrating to server %s, which is syncing disks first: "
                                        : "Running on server %s%s. Live-migrating to server %s: ")
                                .formatted(source, migrationReason, target);
        return work
                + describeProgress(state, view)
                + state.vm()
                        .mirror()
                        .map(mirror ->
                                " Meanwhile, its disks stay mirrored to server %s."
                                        .formatted(mirror.server()))
                        .orElse("");
    }

    private static String describeProgress(Syncing state, ClusterView view) {
        return state.percent()
                + "%."
                + view.estimates().describeRemainingTime(state.name(), milestone(state));
    }

    private static String milestone(Syncing state) {
        if (state.isAt(MirrorStep.COPY)) {
            return "its memory is copied next";
        }
        return switch (state.purpose()) {
            case MIGRATION -> "the migration completes";
            case LOCKSTEP -> "the VM runs in lockstep";
            case MIRROR -> "the VM is protected";
        };
    }

    private static String describeSyncStage(SyncStage stage) {
        return switch (stage) {
            case DISKS, MIRROR -> "syncing disks";
            case MEMORY -> "syncing memory";
            case LOCKSTEP -> "entering lockstep";
            case MIGRATION -> "receiving the VM";
        };
    }

    /** Returns why the VM's last memory copy was given up, unless another has begun. */
    public static Optional<String> declinedCopy(VmState state) {
        return state instanceof Running running
                ? running.vm().pairingAttempts().declinedCopy().map(PlacementRefusal::explanation)
                : Optional.empty();
    }

    static String describeDeclinedMigration(VmState state) {
        return state instanceof Running running && !running.vm().needsLockstep()
                ? declinedCopy(state)
                        .map(" Its last live migration was declined, because %s."::formatted)
                        .orElse("")
                : "";
    }
}
