package dev.belay.decision;

import static dev.belay.decision.Samples.ALPHA;
import static dev.belay.decision.Samples.ALPHA_REPLICA;
import static dev.belay.decision.Samples.BETA;
import static dev.belay.decision.Samples.BETA_REPLICA;
import static dev.belay.decision.Samples.BOTH_SERVERS_UP;
import static dev.belay.decision.Samples.EPOCH_8;
import static dev.belay.decision.Samples.MIRROR_SPEC;
import static dev.belay.decision.Samples.NOW;
import static dev.belay.decision.Samples.applyEvents;
import static dev.belay.decision.Samples.lockstepVm;

import dev.belay.decision.vm.lifecycle.VmDecisionContext;
import dev.belay.decision.vm.lifecycle.VmDecisionInvariants;
import dev.belay.decision.vm.lifecycle.VmStateMachine;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmState;
import dev.belay.model.DesiredState;
import dev.belay.model.Epoch;
import dev.belay.model.ServerName;
import dev.belay.model.spec.DiskKind;
import dev.belay.model.spec.DiskSpec;
import dev.belay.model.spec.VmSpec;
import java.util.List;
import java.util.Optional;

/** Shared fixtures for the tests of damaged copies. Alpha runs the guest, and beta is its peer. */
public final class CopySamples {
    public static final DiskRange RANGE = new DiskRange("root", 4096, 512);
    public static final VmState.Running MIRRORED = mirrored(MIRROR_SPEC);

    /** A VM that cannot run on its mirror's disks alone. */
    public static final VmState.Running WITH_SHARED_DISK =
            mirrored(
                    MIRROR_SPEC.withDisks(
                            List.of(
                                    MIRROR_SPEC.disks().getFirst(),
                                    new DiskSpec(
                                            "data",
                                            DiskKind.SHARED,
                                            Optional.of("/srv/data.raw"),
                                            "raw",
                                            0))));

    public static final VmState.Lockstep LOCKSTEP =
            new VmState.Lockstep(
                    lockstepVm().withGrantedEpoch(EPOCH_8).withUpToDateDisksOn(ALPHA, BETA),
                    ALPHA_REPLICA,
                    BETA_REPLICA);
    public static final VmState.Stopped STOPPED =
            new VmState.Stopped(
                    MIRRORED.vm().withoutMirror().withDesiredState(DesiredState.STOPPED, false));

    private CopySamples() {}

    private static VmState.Running mirrored(VmSpec spec) {
        return new VmState.Running(
                Vm.create(spec, DesiredState.RUNNING, Epoch.NONE)
                        .withGrantedEpoch(EPOCH_8)
                        .withGuestRunRecorded()
                        .withMirror(BETA_REPLICA)
                        .withUpToDateDisksOn(ALPHA),
                ALPHA_REPLICA);
    }

    public static CopyCheck check(CopyVerdict verdict) {
        return new CopyCheck(5, verdict, verdict == CopyVerdict.SOUND ? "" : "it is " + verdict);
    }

    public static CopyComparison difference(Optional<ServerName> loser) {
        return new CopyComparison(
                DiskPosition.START, Optional.empty(), List.of(RANGE), 512, loser, false);
    }

    /** Records both verdicts, without any reaction to them. */
    public static VmState.Present withVerdicts(VmState state, CopyVerdict alpha, CopyVerdict beta) {
        return afterEvents(
                state,
                new VmEvent.CopyChecked(NOW, ALPHA_REPLICA, 1, check(alpha)),
                new VmEvent.CopyChecked(NOW, BETA_REPLICA, 1, check(beta)));
    }

    /** Records a difference, without any reaction to it. */
    public static VmState.Present withDispute(VmState state, Optional<ServerName> loser) {
        return afterEvents(state, new VmEvent.CopiesCompared(NOW, ALPHA, BETA, difference(loser)));
    }

    public static VmState.Present afterEvents(VmState state, VmEvent... events) {
        return (VmState.Present) applyEvents(state, List.of(events));
    }

    /** Applies the inputs, and checks the invariants of each accepted decision. */
    public static VmState.Present afterInputs(
            VmState.Present state, VmDecisionContext context, VmInput... inputs) {
        for (var input : inputs) {
            if (VmStateMachine.decide(state, context, input)
                    instanceof Decision.Accepted<VmEvent, VmAction> accepted) {
                VmDecisionInvariants.check(state, input, accepted);
                state = (VmState.Present) applyEvents(state, accepted.events());
            }
        }
        return state;
    }

    public static VmState.Present afterInputs(VmState.Present state, VmInput... inputs) {
        return afterInputs(state, BOTH_SERVERS_UP, inputs);
    }
}
