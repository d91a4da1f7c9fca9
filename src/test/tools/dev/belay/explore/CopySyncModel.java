package dev.belay.explore;

import dev.belay.decision.CopyVerdict;
import dev.belay.decision.ExpectedCopy;
import dev.belay.decision.VmInput;
import dev.belay.decision.replica.CopyJudge;
import dev.belay.decision.replica.ReplicaInput;
import dev.belay.explore.ServerCopy.Directory;
import dev.belay.model.ReplicaId;
import java.math.BigInteger;
import java.util.Optional;

/** Models how a sync keeps the data of a target that may be the better copy (safety rule 47). */
record CopySyncModel(World world, CopyCheckModel source, CopyCheckModel target) {
    /** Returns empty if the world allows no damage. */
    static Optional<CopySyncModel> of(World world, ReplicaId source, ReplicaId target) {
        return CopyCheckModel.of(world, source)
                .map(checks ->
                        new CopySyncModel(
                                world, checks, CopyCheckModel.of(world, target).orElseThrow()));
    }

    private int targetIndex() {
        return target.server().index;
    }

    private boolean isTargetComplete() {
        return world.diskCopies.firstEpochIfComplete(targetIndex(), target.vm()).isPresent();
    }

    void setAsideDisownedTarget() {
        target.closeIfEnded();
        if (world.diskCopies.isDisowned(targetIndex(), target.vm())) {
            setTargetAside();
        }
    }

    void prepareTarget(ReplicaId replica, ExpectedCopy expected) {
        var finding = target.judgeClosed(expected, true);
        if (finding.verdict().isLost() || (expected.mustBeKept() && isTargetComplete())) {
            setTargetAside();
            world.diskCopies.beginSyncWrites(targetIndex(), target.vm(), true);
            finding = CopyJudge.Finding.NONE;
        }
        target.open(replica, expected, finding);
    }

    private void setTargetAside() {
        if (target.copy().file().isPresent()) {
            world.trace(() -> target.server().name() + ": sets its disk copy aside");
        }
        target.copies().save(targetIndex());
        target.copy().directory = Directory.EMPTY;
    }

    /** Returns false if the sync must fail before its first write. */
    boolean tryBeginWrites(ReplicaId primary, ReplicaId peer) {
        if (isSourceDamaged()) {
            return false;
        }
        var doubt = isTargetComplete() ? reasonToKeepTarget() : Optional.<String>empty();
        if (doubt.isPresent()) {
            source.server()
                    .onReplicaInput(
                            world,
                            new ReplicaInput.CopyReported(
                                    primary,
                                    new VmInput.CopyMustBeKept(primary, peer, doubt.get())));
            return false;
        }
        if (target.copy().written.suspicion().isPresent()) {
            target.copies().save(targetIndex());
        }
        if (isTargetComplete()) {
            CopyInvariants.checkOverwrite(target.copies(), target.server());
        }
        target.copy().updateFile(file -> file.withWrites(BigInteger.ZERO));
        return true;
    }

    private boolean isSourceDamaged() {
        return source.judgeOpen().verdict() == CopyVerdict.DAMAGED;
    }

    /** The stamp tells whether the source is suspect, because the verdict UNLINKED hides that. */
    private Optional<String> reasonToKeepTarget() {
        var from = source.copy();
        var to = target.copy();
        if (from.directory.syncPointWith(targetIndex())
                < to.directory.syncPointWith(source.server().index)) {
            return Optional.of("the source was rolled back");
        }
        var explained =
                from.writes()
                        .shiftRight(from.firstWriteUnderSuspicion)
                        .shiftLeft(from.firstWriteUnderSuspicion);
        return Optional.of("the source is suspect, and differs")
                .filter(_ -> world.config.isEnabled(Rule.COMPARE_SUSPECT_SOURCE))
                .filter(_ -> from.written.suspicion().isPresent())
                .filter(_ -> from.writes().xor(to.writes()).andNot(explained).signum() != 0);
    }

    /** Returns false if the source was damaged while it was read. */
    boolean tryFinishWrites() {
        if (isSourceDamaged()) {
            return false;
        }
        var writes = source.copy().writes();
        target.copy().updateFile(file -> file.withWrites(writes));
        target.copies().recordSyncPoint(source.server().index, targetIndex());
        return true;
    }
}
