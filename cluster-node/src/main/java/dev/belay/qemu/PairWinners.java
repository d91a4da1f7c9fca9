package dev.belay.qemu;

import dev.belay.decision.VmInput.Timing;
import dev.belay.model.PairPurpose;
import dev.belay.model.RunRight;
import dev.belay.qemu.host.Laps;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.network.Gate;
import dev.belay.qemu.pair.ColoPrimary;
import dev.belay.qemu.pair.MigrationTarget;
import dev.belay.qemu.pair.PairHalf;
import dev.belay.qemu.pair.PairState;
import dev.belay.qemu.replica.GuestWeight;
import dev.belay.qemu.replica.Replica;
import dev.belay.qemu.replica.ReplicaAccess;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.util.List;
import java.util.function.ToLongFunction;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Halves that the journal has picked go on alone. */
final class PairWinners {
    private static final Logger log = LoggerFactory.getLogger(PairWinners.class);

    private final QemuSettings settings;
    private final Gate gate;
    private final Pairs pairs;
    private final PairRaises raises;

    /** The deadline of a right's lease; fails when it is over. */
    private final ToLongFunction<RunRight> lease;

    PairWinners(
            QemuSettings settings,
            Gate gate,
            Pairs pairs,
            PairRaises raises,
            ToLongFunction<RunRight> lease) {
        this.settings = settings;
        this.gate = gate;
        this.pairs = pairs;
        this.raises = raises;
        this.lease = lease;
    }

    List<Timing> goSolo(RunRight winner, RunRight loser) throws IOException {
        var half = pairs.find(winner).orElse(null);
        if (half == null || !half.state().partner().equals(loser)) {
            // That pair is over.
            return List.of();
        }
        var replica = half.replica();
        replica.leashes().extend(lease.applyAsLong(winner));
        if (half.state().isSecondary()) {
            refuseWhenNotFilled(half);
        }
        half.leave();
        GuestWeight.hurry(replica);
        try {
            return goSolo(half, loser);
        } finally {
            GuestWeight.usual(replica);
        }
    }

    private List<Timing> goSolo(PairHalf half, RunRight loser) throws IOException {
        var replica = half.replica();
        var winner = replica.right();
        var begun = new Laps();
        List<Timing> timings;
        if (half.state().isSecondary() && half.state().at().purpose() == PairPurpose.MIGRATION) {
            timings = target(half).finish(() -> openOutput(replica));
            replica.expectsGuest(false);
            replica.leashes().mayBePaused();
        } else if (half.state().isSecondary()) {
            timings = half.takeover().finish(() -> openOutput(replica));
        } else {
            new ColoPrimary(replica, half.qmp(), half.state())
                    .leave(begun, () -> openOutput(replica));
            timings = begun.all();
        }
        pairs.over(half);
        new ReplicaAccess(settings, replica).afterPeerLeft();
        raises.letGo(loser);
        log.info("{} is now running standalone: {}", winner, timings);
        return timings;
    }

    private MigrationTarget target(PairHalf half) {
        return new MigrationTarget(settings, half.replica(), half.qmp());
    }

    private static void refuseWhenNotFilled(PairHalf half) {
        if (half.state().at().isMirror()) {
            throw new HypervisorException(
                    half.replica().right() + " is only a disk mirror and has no guest to resume.",
                    false);
        }
        if (half.state().stage() == PairState.Stage.PREPARED
                && half.state().at().purpose() == PairPurpose.LOCKSTEP
                && !half.qmp().migration().equals("colo")) {
            throw new HypervisorException(
                    half.replica().right()
                            + " cannot take over: it was never in lockstep with "
                            + half.state().partner()
                            + ", so it has neither the VM's memory nor its disks. No action was taken; start the VM on a server with up-to-date disks.",
                    false);
        }
    }

    private void openOutput(Replica replica) {
        gate.unmute(replica.taps());
        gate.openNow(replica.taps(), lease.applyAsLong(replica.right()));
    }
}
