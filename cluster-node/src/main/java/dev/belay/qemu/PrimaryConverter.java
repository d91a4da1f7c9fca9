package dev.belay.qemu;

import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput.Timing;
import dev.belay.model.PairAddress;
import dev.belay.model.PairPurpose;
import dev.belay.model.ReplicaId;
import dev.belay.os.Await;
import dev.belay.qemu.host.LapTimer;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.migration.MigrationSource;
import dev.belay.qemu.migration.MigrationTarget;
import dev.belay.qemu.mirror.PeerChangeMaps;
import dev.belay.qemu.network.PacketFilter;
import dev.belay.qemu.pair.LockstepSync;
import dev.belay.qemu.pair.MirrorReplacement;
import dev.belay.qemu.pair.MirrorRestoration;
import dev.belay.qemu.pair.PairMember;
import dev.belay.qemu.pair.UnrecordedDifferences;
import dev.belay.qemu.replication.FlushCounter;
import dev.belay.qemu.replication.LocalRoute;
import dev.belay.qemu.replication.PairQmp;
import dev.belay.qemu.replication.PairState;
import dev.belay.qemu.replication.SyncContext;
import dev.belay.qemu.replication.Takeover;
import dev.belay.replica.HypervisorException;
import dev.belay.replica.UnreportedFailureException;
import java.io.IOException;
import java.util.List;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The primary's side of a conversion (safety rule 53). It never drops its mirror. After a failure,
 * the cluster follows up with a conversion to a plain mirror, or outdates the mirror. Calls for the
 * same VM must not overlap.
 */
record PrimaryConverter(
        QemuSettings settings,
        PacketFilter packetFilter,
        PairRegistry pairs,
        SoloTransition soloTransition) {
    private static final Logger log = LoggerFactory.getLogger(PrimaryConverter.class);

    List<Timing> run(
            VmAction.StartConversion command, PairSyncManager.Sync sync, SyncContext context)
            throws IOException {
        var member = pairs.require(command.replicaId());
        sync.throwIfAborted();
        member.awaitEndOfPause(sync::throwIfAborted);
        member.awaitQemuConnection();
        if (command.address().isMirror() && !command.copiesToNewMirror()) {
            pairs.beginLeavingLockstep(member);
            var timer = new LapTimer();
            restoreMirror(member, command.peer(), command.address(), sync::throwIfAborted);
            timer.lap("resumed the guest with a plain mirror");
            return timer.timings();
        }
        begin(member, command);
        try {
            return transfer(member, command, sync, context);
        } catch (IOException | RuntimeException e) {
            resumeEarly(member);
            throw e;
        }
    }

    private static void begin(PairMember member, VmAction.StartConversion command)
            throws IOException {
        if (UnrecordedDifferences.exist(member)) {
            UnrecordedDifferences.resync(member);
        }
        if (!member.isMirrored() || !member.writesToBothCopies()) {
            throw new HypervisorException("the VM no longer writes to both disk copies", true);
        }
        // Saving opens the TPM's disk for writing, which a running copy job would not notice.
        member.replica().tpmSaver().forceSave();
        member.setConversion(
                Optional.of(new PairState.Conversion(command.peer(), command.address())));
    }

    private List<Timing> transfer(
            PairMember member,
            VmAction.StartConversion command,
            PairSyncManager.Sync sync,
            SyncContext context)
            throws IOException {
        var replica = member.replica();
        var address = command.address();
        Runnable throwIfAborted =
                () -> {
                    sync.throwIfAborted();
                    member.requireIntact();
                };
        return switch (address.purpose()) {
            case MIRROR -> {
                new MirrorReplacement(settings, member, command.peer(), address)
                        .copy(throwIfAborted, context);
                yield List.of();
            }
            case MIGRATION -> {
                // In case this replica becomes the mirror. Later, it would prolong the pause.
                var storageQmp = new PairQmp(replica.replicaId(), replica::storageQmp);
                FlushCounter.export(settings, replica, storageQmp);
                PeerChangeMaps.export(settings, replica.spec(), storageQmp);
                var state = new PairState(PairState.Stage.MIRRORED, command.peer(), address);
                yield new MigrationSource(
                                settings,
                                replica,
                                member.qmp(),
                                state,
                                throwIfAborted,
                                member::requireRecentCoordinatorContact,
                                context)
                        .run();
            }
            case LOCKSTEP -> {
                packetFilter.updateRules(replica.taps());
                var state =
                        PairState.converted(
                                PairState.Stage.LOCKSTEP_PRIMARY, command.peer(), address);
                var timings =
                        new LockstepSync(settings, member, address, throwIfAborted, context)
                                .syncMemory(
                                        () -> pairs.replace(member, state),
                                        () -> {
                                            sync.throwIfAbortedDuringSwitchover();
                                            pairs.require(replica.replicaId()).requireIntact();
                                        });
                replica.tpmSaver().forceSave();
                yield timings;
            }
        };
    }

    /**
     * Ends the throttle or pause without waiting for the cluster. That is safe, because nothing is
     * committed for a conversion that has failed.
     */
    private void resumeEarly(PairMember member) {
        if (!member.peerLossHandler().isPeerHealthy() || !member.replica().isRunning()) {
            return;
        }
        try {
            restoreMirror(
                    member, member.state().peer(), member.state().secondaryAddress(), () -> {});
        } catch (IOException | RuntimeException e) {
            log.warn("{} could not undo its conversion yet", member.replica().replicaId(), e);
        }
    }

    private void restoreMirror(
            PairMember previous, ReplicaId mirror, PairAddress address, Runnable throwIfAborted)
            throws IOException {
        var replica = previous.replica();
        var state = previous.state();
        var plainState = new PairState(PairState.Stage.MIRRORED, mirror, address);
        if (!state.involves(mirror) || !(state.isSecondary() || state.hasCompletedSync())) {
            throw new HypervisorException(
                    replica.replicaId() + " has no copy on " + mirror.server(), true);
        }
        if (state.isSecondary()) {
            resumeArrivedGuest(receiveGuest(previous, plainState), address);
        } else if (!state.peer().equals(mirror)) {
            new MirrorReplacement(settings, previous, mirror, address).switchDisks();
            var member = pairs.replace(previous, plainState);
            replica.changes().onSyncCompleted();
            replica.tpmSaver().forceSave();
            new MirrorRestoration(settings, member).resumeGuest();
        } else if (hasJustArrived(state)) {
            resumeArrivedGuest(previous, address);
        } else {
            undoConversion(previous, plainState, throwIfAborted);
        }
        // Only now, so that the guest's pause does not include it.
        if (!previous.hasDisconnectedLocalDisks()
                && !pairs.require(replica.replicaId()).hasDisconnectedLocalDisks()) {
            new LocalRoute(settings, replica, previous.qmp(), mirror.epoch()).useRingIfPossible();
        }
    }

    private void undoConversion(PairMember previous, PairState plainState, Runnable throwIfAborted)
            throws IOException {
        new MirrorRestoration(settings, previous)
                .bypassSecondary(plainState.secondaryAddress(), throwIfAborted);
        var member =
                previous.state().isLockstep()
                        ? pairs.replace(
                                previous, plainState.withConversion(previous.state().conversion()))
                        : previous;
        if (member.peerLossHandler().wasPeerSilent()) {
            throw new UnreportedFailureException("the servers lost contact");
        }
        if (!member.peerLossHandler().isPeerHealthy()) {
            throw new HypervisorException("the servers lost contact", true);
        }
        var restoration = new MirrorRestoration(settings, member);
        restoration.endTransfers();
        member.setConversion(Optional.empty());
        restoration.resumeGuest();
    }

    /** Makes a migration's target the primary, whose guest stays paused and cut off so far. */
    private PairMember receiveGuest(PairMember target, PairState plainState) throws IOException {
        var replica = target.replica();
        if (target.state().secondaryAddress().purpose() != PairPurpose.MIGRATION) {
            throw new HypervisorException(
                    replica.replicaId() + " has not received the guest", true);
        }
        new MigrationTarget(settings, replica, target.qmp()).takeOverGuest();
        var member =
                pairs.replace(
                        target,
                        PairState.converted(
                                plainState.stage(),
                                plainState.peer(),
                                plainState.secondaryAddress()));
        replica.setAwaitingMigration(false);
        return member;
    }

    /** In no other conversion does the current mirror have the address of a mirror. */
    private static boolean hasJustArrived(PairState state) {
        return state.conversion()
                .filter(conversion ->
                        conversion.peer().equals(state.peer()) && conversion.address().isMirror())
                .isPresent();
    }

    private void resumeArrivedGuest(PairMember member, PairAddress mirror) throws IOException {
        var replica = member.replica();
        var restoration = new MirrorRestoration(settings, member);
        Await.runConcurrently(
                () -> restoration.attachMirror(mirror),
                () -> soloTransition.unblockNetworkOutput(replica));
        member.setConversion(Optional.empty());
        restoration.resumeGuest();
        Takeover.announceGuest(member.qmp(), replica.spec().nics().size());
    }
}
