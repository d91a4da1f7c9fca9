package dev.belay.qemu;

import dev.belay.decision.VmAction;
import dev.belay.model.PairAddress;
import dev.belay.model.PairPurpose;
import dev.belay.model.ReplicaId;
import dev.belay.model.spec.VmSpec;
import dev.belay.qemu.pair.PairMember;
import dev.belay.qemu.replication.PairState;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.nio.file.Files;

/**
 * The mirror's side of a conversion (safety rule 53). Its storage daemon keeps running and
 * receiving writes, and only a QEMU beside it comes and goes. Calls for the same VM must not
 * overlap.
 */
record MirrorConverter(HypervisorContext context, ReplicaLauncher launcher, PairRegistry pairs) {

    PairAddress prepare(
            VmAction.PrepareConversion command, VmSpec spec, ReplicaLauncher.StartAttempt attempt)
            throws IOException {
        var member = pairs.require(command.replicaId());
        if (!member.state().peer().equals(command.primary())) {
            throw new HypervisorException(
                    command.replicaId() + " is not paired with " + command.primary() + ".", false);
        }
        return command.purpose() == PairPurpose.MIRROR
                ? becomeMirror(member)
                : addQemu(member, command.purpose(), spec, attempt);
    }

    private PairAddress addQemu(
            PairMember member,
            PairPurpose purpose,
            VmSpec spec,
            ReplicaLauncher.StartAttempt attempt)
            throws IOException {
        var replica = member.replica();
        var primary = member.state().peer();
        if (!isPlainMirror(member)) {
            throw new HypervisorException(replica.replicaId() + " is not a mirror.", true);
        }
        removeUnusedQemu(replica.replicaId());
        context.specCheck().requireRunnable(context.diskCopies().withoutUnneededImages(spec));
        // The VM's ISOs, bridges and VLANs may have changed since the mirror was created.
        replica.saveManifest(replica.manifest().withSpec(spec));
        var address =
                launcher.newStartSequence(
                                replica,
                                attempt,
                                context.installations().forPeerOf(primary, purpose, spec))
                        .startQemuOnMirror(purpose, context.tapNames().taps(spec));
        pairs.replace(member, PairState.converted(PairState.Stage.MIRRORING, primary, address));
        return address;
    }

    /** The replica may be a secondary, a migration's target, or the source of a finished one. */
    private PairAddress becomeMirror(PairMember member) throws IOException {
        var replica = member.replica();
        var settings = context.settings();
        if (!member.state().isSecondary()) {
            member.awaitQemuConnection();
            if (!member.qmp().runState().equals("postmigrate")) {
                throw new HypervisorException(
                        replica.replicaId() + " has not given up its guest.", true);
            }
        }
        var address = PairAddress.forMirror(settings.nbdAddress(), replica.manifest().nbdPort());
        pairs.replace(
                member,
                PairState.converted(PairState.Stage.MIRRORING, member.state().peer(), address));
        return address;
    }

    /** Also returns true while only the rings of that QEMU remain. Thread-safe. */
    boolean hasUnusedQemu(ReplicaId mirror) {
        return pairs.find(mirror)
                .filter(member ->
                        isPlainMirror(member)
                                && (member.replica().manifest().qemu().isPresent()
                                        || Files.exists(member.replica().files().ringMarker())))
                .isPresent();
    }

    /** Call this only once the primary no longer writes through that QEMU. */
    void removeUnusedQemu(ReplicaId mirror) throws IOException {
        if (hasUnusedQemu(mirror)) {
            var replica = pairs.require(mirror).replica();
            if (replica.manifest().qemu().isPresent()) {
                replica.removeMigrationTarget();
            }
            context.diskCopies().discardOverlays(replica.spec(), mirror.epoch());
            // The pause limit of a shared disk went with the QEMU.
            replica.watchdogs().enablePausing(context.settings().sharedDiskPause());
            new MirrorRings(context, replica).remove();
        }
    }

    private static boolean isPlainMirror(PairMember member) {
        return member.state().stage() == PairState.Stage.MIRRORING
                && member.state().secondaryAddress().isMirror();
    }
}
