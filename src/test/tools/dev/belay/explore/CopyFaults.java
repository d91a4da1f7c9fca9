package dev.belay.explore;

import dev.belay.decision.VmInput;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmState;
import dev.belay.explore.ServerCopy.Condition;
import dev.belay.explore.ServerCopy.Directory;
import dev.belay.explore.ServerCopy.DiskFile;
import dev.belay.explore.ServerCopy.Seal;
import java.math.BigInteger;
import java.util.Optional;

/**
 * Damages one server's copy of a VM's disk. A fault that leaves no evidence is not applicable; see
 * docs/developer/explorer.md. Each method returns whether its step was applicable.
 */
record CopyFaults(World world, ServerModel server, int vm) {
    /** How a backup of the copy's directory is put back. */
    enum Restore {
        IN_PLACE,
        AS_NEW_FILES,
        WITHOUT_STAMP
    }

    private VmCopies copies() {
        return world.vmCopies.get(vm);
    }

    private ServerCopy copy() {
        return copies().on(server.index);
    }

    boolean apply(Step step) {
        if (!(world.journal.vmState(vm) instanceof VmState.Present state)
                || !state.vm().diskHistory().hasVmRun()) {
            return false;
        }
        return switch (step.verb()) {
            case TRUNCATE_COPY -> truncate();
            case DELETE_COPY -> delete();
            case EDIT_COPY -> edit(step.c() == 1);
            case BACK_UP_COPY -> backUp();
            case ROLL_BACK_COPY ->
                    copy().backup.isPresent()
                            && rollBack(
                                    copy().backup.orElseThrow().directory(),
                                    Restore.values()[step.c()]);
            case ROLL_BACK_SERVER ->
                    copy().backup.isPresent()
                            && rollBackServer(copy().backup.orElseThrow(), state.vm());
            default -> throw new IllegalArgumentException(step.toString());
        };
    }

    private boolean truncate() {
        var copy = copy();
        if (copy.file().isEmpty() || copy.unlinkedFile.isPresent()) {
            return false;
        }
        copy.updateFile(file ->
                file.withSize(0).withWrites(BigInteger.ZERO).withCondition(Condition.DAMAGED));
        return true;
    }

    private boolean delete() {
        if (copy().directory.file().isEmpty() || !tryUnlink()) {
            return false;
        }
        copy().directory = copy().directory.withFile(Optional.empty());
        return true;
    }

    /** Unlinking a file would hide damage that the server has not noticed yet. */
    private boolean tryUnlink() {
        var copy = copy();
        if (copy.user.isEmpty()) {
            return true;
        }
        if (copy.condition() == Condition.DAMAGED && copy.written.damage().isEmpty()) {
            return false;
        }
        copy.unlinkedFile = copy.file();
        return true;
    }

    /** A harmful edit undoes the file's latest write. */
    private boolean edit(boolean isHarmless) {
        var copy = copy();
        if (copy.user.isPresent()
                || copy.file().filter(file -> file.seal() != Seal.NONE).isEmpty()) {
            return false;
        }
        var writes = copy.writes();
        var remaining =
                isHarmless || writes.signum() == 0
                        ? writes
                        : writes.clearBit(writes.bitLength() - 1);
        var condition = copy.condition() == Condition.INTACT ? Condition.EDITED : copy.condition();
        copy.updateFile(
                file -> file.withWrites(remaining).withSeal(Seal.BROKEN).withCondition(condition));
        return true;
    }

    private boolean backUp() {
        var copy = copy();
        if (copy.directory.file().isEmpty()
                || copy.unlinkedFile.isPresent()
                || world.diskCopies.isIncomplete(server.index, vm)) {
            return false;
        }
        copy.backup = Optional.of(new ServerCopy.Backup(copy.directory, copy.localCounter));
        return true;
    }

    private boolean rollBack(Directory backup, Restore restore) {
        var copy = copy();
        var current = copy.directory.file().filter(_ -> restore != Restore.AS_NEW_FILES);
        if (backup.counter() >= copy.localCounter
                || (restore == Restore.WITHOUT_STAMP && copy.user.isPresent())
                || (current.isEmpty() && !tryUnlink())) {
            return false;
        }
        long inode = current.isPresent() ? current.get().inode() : copies().nextNumber();
        var file = backup.file().map(old -> old.withInode(inode).withCondition(Condition.DAMAGED));
        copy.directory =
                backup.withFile(file)
                        .withStamp(
                                backup.stamp().filter(_ -> restore != Restore.WITHOUT_STAMP),
                                backup.stampEpoch());
        return true;
    }

    private boolean rollBackServer(ServerCopy.Backup backup, Vm recorded) {
        var copy = copy();
        var name = world.config.servers().get(server.index);
        boolean isRevealedByLog =
                backup.directory().counter() < recorded.copyHealth().checkOn(name).counter();
        if (server.poweredOn
                || hasReportInFlight()
                || !(isRevealedByLog || isRevealedByChangeMap(backup.directory()))) {
            return false;
        }
        copy.directory = backup.directory();
        copy.localCounter = backup.localCounter();
        if (copy.condition() != Condition.DAMAGED) {
            copy.updateFile(file ->
                    file.withCondition(
                            isRevealedByLog ? Condition.DAMAGED : Condition.SILENTLY_ROLLED_BACK));
        }
        return true;
    }

    /** Restoring a server takes longer than any message is under way. */
    private boolean hasReportInFlight() {
        return world.messagesInFlight.stream()
                .map(Message.Envelope::message)
                .anyMatch(message ->
                        message instanceof Message.LateAppend
                                || (message instanceof Message.ToVm(_, VmInput.CopyChecked report)
                                        && report.replicaId()
                                                .server()
                                                .value()
                                                .equals(server.name())));
    }

    /** With a third server, the VM may get a new mirror that shares no sync point. */
    private boolean isRevealedByChangeMap(Directory backup) {
        if (world.servers.length > 2
                || backup.file().orElseThrow().condition() != Condition.INTACT) {
            return false;
        }
        int peer = 1 - server.index;
        return backup.file().map(DiskFile::inode).equals(copy().file().map(DiskFile::inode))
                && backup.syncPointWith(peer)
                        < copies().on(peer).directory.syncPointWith(server.index);
    }
}
