package dev.belay.qemu.pair;

import dev.belay.model.PairAddress;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.replication.PairQmp;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.time.Duration;

/**
 * The steps that leave a primary with a running guest and a plain mirror, from any point of a
 * conversion. All methods block, and can be retried after a failure.
 */
public record MirrorRestoration(QemuSettings settings, PairMember member) {
    /** A change to the disks waits for the secondary to load a checkpoint, however large. */
    private static final Duration CHECKPOINT_TIMEOUT = Duration.ofMinutes(2);

    /** Lets the guest's writes go straight to the mirror's storage daemon. */
    public void bypassSecondary(PairAddress mirror, Runnable throwIfAborted) throws IOException {
        var qmp = member.qmp().withTimeout(CHECKPOINT_TIMEOUT);
        disks(qmp).switchToStorageDaemon(mirror, throwIfAborted);
        // In lockstep, QEMU reports a write as successful even if the secondary has missed it. Only
        // the relay has kept the guest from confirming it.
        if (member.state().isLockstep()) {
            var failure = member.relay().status(PairQmp.DEFAULT_TIMEOUT).failure();
            if (failure.isPresent()
                    || qmp.run("query-xen-replication-status").path("error").asBoolean(false)) {
                throw new HypervisorException(
                        "the secondary may have missed a write: "
                                + failure.orElse("QEMU reports an error"),
                        true);
            }
        }
    }

    /** Ends lockstep, or any copy to another server. */
    public void endTransfers() {
        detacher().keepOnlyMirror(member.state().peer().epoch());
    }

    /** Mirrors a guest that has arrived by a migration, and has not run here yet. */
    public void attachMirror(PairAddress mirror) {
        var disks = disks(member.qmp());
        disks.addQuorumNodes(mirror);
        disks.switchToQuorumNodes();
    }

    public void resumeGuest() {
        detacher().resumeMirroredGuest();
    }

    private MirroredDisks disks(PairQmp qmp) {
        return new MirroredDisks(
                settings, member.replica().manifest(), qmp, member.state().peer().epoch());
    }

    private PrimaryDetacher detacher() {
        return new PrimaryDetacher(member.replica(), member.qmp(), member.state());
    }
}
