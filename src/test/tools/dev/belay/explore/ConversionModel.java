package dev.belay.explore;

import dev.belay.decision.RefusalReason;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.replica.ReplicaInput;
import dev.belay.model.PairPurpose;
import dev.belay.model.ReplicaId;
import java.util.Objects;
import java.util.Optional;

/**
 * Models one server's steps in the conversion of a mirror (safety rule 53). An {@code outcome} of 0
 * is a success, 1 is a failure without effect, and 2 is a failure after the step has taken effect.
 */
final class ConversionModel {
    private final World world;
    private final ServerModel server;
    private final PairModel pairs;

    ConversionModel(World world, ServerModel server) {
        this.world = world;
        this.server = server;
        this.pairs = new PairModel(world, server);
    }

    boolean isAwaitingLockstep(VmAction.ConfirmConversion step) {
        var qemu = server.hypervisor.find(step.replicaId());
        return qemu != null && qemu.role() instanceof QemuRole.UnconfirmedSecondary;
    }

    void advance(PendingWork.Convert work, int outcome) {
        var step = work.step();
        var id = step.conversion();
        var qemu = server.hypervisor.find(step.replicaId());
        if (qemu == null || qemu.isSuspendedOrPaused() || outcome == 1) {
            if (!(step instanceof VmAction.ConfirmConversion)) {
                report(step, false, new VmInput.ConversionCompleted(id));
            }
            return;
        }
        switch (step) {
            case VmAction.PrepareConversion prepare ->
                    report(
                            step,
                            prepare(qemu, prepare) && outcome == 0,
                            new VmInput.ConversionPrepared(
                                    id, PairModel.addressFor(prepare.purpose())));
            case VmAction.StartConversion start
                    when start.address().isMirror() && !start.copiesToNewMirror() ->
                    report(
                            step,
                            restoreMirror(qemu, start.peer()) && outcome == 0,
                            new VmInput.ConversionCompleted(id));
            case VmAction.StartConversion start when work.started() ->
                    report(
                            step,
                            finishCopy(qemu, start) && outcome == 0,
                            new VmInput.ConversionCompleted(id));
            case VmAction.StartConversion start -> {
                if (beginCopy(qemu, start)) {
                    server.pendingWork.add(new PendingWork.Convert(step, true));
                } else {
                    report(step, false, new VmInput.ConversionCompleted(id));
                }
            }
            case VmAction.ConfirmConversion _ -> confirm(qemu, step);
        }
    }

    private boolean prepare(QemuModel qemu, VmAction.PrepareConversion step) {
        var primary = step.primary();
        if (!qemu.role().peer().equals(Optional.of(primary))) {
            return false;
        }
        if (step.purpose() != PairPurpose.MIRROR) {
            return (qemu.role() instanceof QemuRole.Mirror
                            || qemu.role() instanceof QemuRole.RetiringSecondary)
                    && become(qemu, new QemuRole.MirrorAwaitingGuest(primary));
        }
        return switch (qemu.role()) {
            case QemuRole.Mirror _,
                    QemuRole.MirrorAwaitingGuest _,
                    QemuRole.MigrationReceived _,
                    QemuRole.MigrationSent _ ->
                    become(qemu.withOutputBlocked(true), new QemuRole.Mirror(primary));
            case QemuRole.UnconfirmedSecondary _, QemuRole.RetiringSecondary _ ->
                    become(qemu, new QemuRole.RetiringSecondary(primary));
            // After a loss, it may have merged its overlays.
            case QemuRole.Secondary _ ->
                    !server.hasProblem(qemu.replicaId())
                            && become(qemu, new QemuRole.RetiringSecondary(primary));
            default -> false;
        };
    }

    private boolean beginCopy(QemuModel qemu, VmAction.StartConversion step) {
        if (!canCopy(qemu, step)) {
            return false;
        }
        if (!step.copiesToNewMirror()) {
            return true;
        }
        if (!CopySyncModel.of(world, qemu.replicaId(), step.peer()).stream()
                .allMatch(sync -> sync.tryBeginWrites(qemu.replicaId(), step.peer()))) {
            return false;
        }
        world.diskCopies.beginSyncWrites(pairs.serverOf(step.peer()).index, vmIndex(qemu), true);
        return true;
    }

    private boolean canCopy(QemuModel qemu, VmAction.StartConversion step) {
        var peer = pairs.canReach(step.peer()) ? pairs.findOnAnyServer(step.peer()) : null;
        return qemu.role() instanceof QemuRole.Mirrored
                && new MirrorModel(world, server).canReachMirror(qemu)
                && peer != null
                && !peer.isSuspendedOrPaused()
                && peer.role()
                        .equals(
                                step.copiesToNewMirror()
                                        ? new QemuRole.Mirror(qemu.replicaId())
                                        : new QemuRole.MirrorAwaitingGuest(qemu.replicaId()));
    }

    private boolean finishCopy(QemuModel qemu, VmAction.StartConversion step) {
        if (!canCopy(qemu, step)) {
            return false;
        }
        var primary = qemu.replicaId();
        var mirror = qemu.role().peer().orElseThrow();
        var peerServer = pairs.serverOf(step.peer());
        var peer = Objects.requireNonNull(pairs.findOnAnyServer(step.peer()));
        // Pausing the guest completes its writes.
        world.diskCopies.replayOnSecondary(
                server.index, pairs.serverOf(mirror).index, vmIndex(qemu));
        return switch (step.address().purpose()) {
            case LOCKSTEP -> {
                peerServer.hypervisor.update(
                        peer.withRole(new QemuRole.UnconfirmedSecondary(primary)));
                yield become(qemu, new QemuRole.Primary(mirror));
            }
            case MIGRATION -> {
                peerServer.hypervisor.update(
                        peer.withRole(new QemuRole.MigrationReceived(primary)));
                yield become(qemu, new QemuRole.MigrationSent(mirror));
            }
            case MIRROR -> {
                if (!CopySyncModel.of(world, primary, step.peer()).stream()
                        .allMatch(CopySyncModel::tryFinishWrites)) {
                    yield false;
                }
                world.diskCopies.sync(server.index, peerServer.index, vmIndex(qemu));
                yield become(qemu, new QemuRole.BetweenMirrors(mirror, step.peer()));
            }
        };
    }

    private boolean restoreMirror(QemuModel qemu, ReplicaId mirror) {
        if (!qemu.role().involves(mirror)) {
            return false;
        }
        var mirrored = new QemuRole.Mirrored(mirror, false);
        return switch (qemu.role()) {
            case QemuRole.Mirrored(_, var isDisconnected) -> !isDisconnected;
            case QemuRole.MigrationSent _ -> become(qemu, mirrored);
            case QemuRole.BetweenMirrors(_, var newMirror) -> {
                if (newMirror.equals(mirror)) {
                    CopyCheckModel.of(world, qemu.replicaId())
                            .ifPresent(CopyCheckModel::endSuspicion);
                }
                yield become(qemu, mirrored);
            }
            case QemuRole.Primary _ ->
                    pairs.isConnected(qemu) && !qemu.outputBlocked() && become(qemu, mirrored);
            case QemuRole.MigrationReceived _ -> {
                int leaseExpiry = server.leaseExpiryFor(world, qemu.replicaId());
                yield leaseExpiry > server.clock(world)
                        && become(
                                qemu.extendedByLeaseGrant(leaseExpiry).withOutputBlocked(false),
                                mirrored);
            }
            default -> false;
        };
    }

    private void confirm(QemuModel qemu, VmAction.ConversionCommand step) {
        boolean isConfirmed =
                switch (qemu.role()) {
                    case QemuRole.RetiringSecondary(var primary) ->
                            become(qemu, new QemuRole.Mirror(primary));
                    case QemuRole.Mirror _, QemuRole.Secondary _, QemuRole.MigrationReceived _ ->
                            true;
                    default -> false;
                };
        if (isConfirmed) {
            report(step, true, new VmInput.ConversionConfirmed(step.conversion()));
        }
    }

    /** Always returns true, so that it can end a chain of conditions. */
    private boolean become(QemuModel qemu, QemuRole role) {
        server.hypervisor.update(qemu.withRole(role));
        return true;
    }

    private int vmIndex(QemuModel qemu) {
        return world.config.vmIndex(qemu.replicaId().vm());
    }

    private void report(
            VmAction.ConversionCommand step,
            boolean hasSucceeded,
            VmInput.ConversionReport success) {
        server.onReplicaInput(
                world,
                new ReplicaInput.ConversionStepEnded(
                        step,
                        hasSucceeded
                                ? success
                                : new VmInput.ConversionFailed(
                                        step.conversion(),
                                        step.replicaId(),
                                        "simulated failure",
                                        RefusalReason.Kind.OTHER)));
    }
}
