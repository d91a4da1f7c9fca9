package dev.belay.decision.vm.lifecycle;

import dev.belay.decision.Decision;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.vm.placement.PairDisks;
import dev.belay.decision.vm.placement.PeerSlowness;
import dev.belay.decision.vm.placement.ServerEligibility;
import dev.belay.decision.vm.state.ReplicaIds;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmState;
import dev.belay.model.PairPurpose;
import java.util.Optional;

/** Drops a mirror or lockstep secondary that slows down the guest (safety rule 37). */
final class VmSlowPeer {
    private VmSlowPeer() {}

    static Decision<VmEvent, VmAction> onGuestDelayed(
            VmState.Present state, VmDecisionContext context, VmInput.GuestDelayed report) {
        var view = context.view();
        var primary = report.primary();
        var peer = report.peer();
        if (!ReplicaIds.current(state).equals(Optional.of(primary))
                || !(ReplicaIds.secondary(state).equals(Optional.of(peer))
                        || state.vm().mirror().equals(Optional.of(peer)))) {
            return VmDecisionBuilder.ignored("not about the current pair");
        }
        if (state.vm().diskLender().isPresent()
                || PairDisks.isDetached(state.vm(), primary)
                || !ServerEligibility.canContinueWithoutPeer(view, primary)) {
            return VmDecisionBuilder.ignored("the VM cannot continue without its peer");
        }
        var source = view.server(primary.server()).orElseThrow();
        return view.server(peer.server())
                .flatMap(server -> PeerSlowness.reason(state.vm(), source, server))
                .map(reason -> dropPeer(state, context, reason))
                .orElseGet(() -> VmDecisionBuilder.ignored("its peer is not the cause"));
    }

    private static Decision<VmEvent, VmAction> dropPeer(
            VmState.Present state, VmDecisionContext context, String reason) {
        var builder = new VmDecisionBuilder(context, state);
        return switch (state) {
            case VmState.Running s -> VmMirror.dropMirrorIfSafe(builder, s, reason).build();
            case VmState.Lockstep s
                    when PairDisks.isUnreadable(s.vm(), s.primary(), context.view())
                            && s.spec().isMirrored() ->
                    VmDecisionBuilder.ignored("its own disk cannot be read");
            case VmState.Lockstep s ->
                    VmSolo.goSolo(builder, s.primary(), s.secondary(), reason).build();
            case VmState.Syncing s when s.keepsMirror() ->
                    MirrorConversion.dropMirrorIfSafe(builder, s, reason).build();
            case VmState.Syncing s when s.purpose() != PairPurpose.MIGRATION ->
                    VmPairing.abortSync(builder, s, reason, false).build();
            default -> VmDecisionBuilder.ignored("the pair is about to end");
        };
    }
}
