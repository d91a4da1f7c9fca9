package dev.belay.explore;

import dev.belay.decision.CopyCheck;
import dev.belay.decision.CopyVerdict;
import dev.belay.decision.DiskHistory;
import dev.belay.decision.ExpectedCopy;
import dev.belay.decision.VmInput;
import dev.belay.decision.replica.CopyJudge;
import dev.belay.decision.replica.CopyStamp;
import dev.belay.decision.replica.ReplicaInput;
import dev.belay.decision.vm.state.VmState;
import dev.belay.explore.ServerCopy.Condition;
import dev.belay.explore.ServerCopy.DiskFile;
import dev.belay.explore.ServerCopy.Seal;
import dev.belay.model.ReplicaId;
import java.math.BigInteger;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * Models how a server stamps, judges and reports its copy of a VM's disk (safety rule 46). The
 * production {@link CopyJudge} gives the verdicts.
 */
record CopyCheckModel(World world, ServerModel server, int vm) {
    static final String REFUSAL = "its disk copy is refused: ";

    /** How often a report is repeated after its replica has ended. */
    private static final int MAX_REPEATS = 2;

    /** Returns empty if the world allows no damage, so that copies need no checks. */
    static Optional<CopyCheckModel> of(World world, ReplicaId replica) {
        return world.config.allowsDamage()
                ? Optional.of(
                        new CopyCheckModel(
                                world,
                                world.servers[world.config.serverIndex(replica.server())],
                                world.config.vmIndex(replica.vm())))
                : Optional.empty();
    }

    VmCopies copies() {
        return world.vmCopies.get(vm);
    }

    ServerCopy copy() {
        return copies().on(server.index);
    }

    private boolean isEnabled(Rule rule) {
        return world.config.isEnabled(rule);
    }

    // Closed copies

    /** Returns why the VM must not start from this copy. A refusal changes no file. */
    Optional<String> refuseStart(ReplicaId replica, DiskHistory history) {
        closeIfEnded();
        if (!isEnabled(Rule.JUDGE_BEFORE_ENLARGING)) {
            copy().updateFile(file -> file.withSize(ServerCopy.FULL_SIZE));
        }
        var finding = judgeClosed(history.expectedCopy(), history.hasVmRun());
        if (CopyJudge.mayStart(finding.verdict(), history.expectedCopy())
                && !waitsForPeer(finding)) {
            return Optional.empty();
        }
        report(replica, finding.toCheck(0));
        return Optional.of(REFUSAL + finding.reason());
    }

    private boolean waitsForPeer(CopyJudge.Finding finding) {
        return !isEnabled(Rule.NO_WAIT_FOR_VERDICTS)
                && finding.verdict() == CopyVerdict.SUSPECT
                && world.journal.vmState(vm) instanceof VmState.Present state
                && state.vm().upToDateServers().stream()
                        .anyMatch(name -> !world.isRunning(world.config.serverIndex(name) + 1));
    }

    void openForGuest(ReplicaId replica, DiskHistory history) {
        var expected = history.expectedCopy();
        var finding = judgeClosed(expected, history.hasVmRun());
        if (history.hasVmRun()) {
            CopyInvariants.checkStart(copies(), copy(), replica);
        }
        if (expected.isChosen()) {
            copy().updateFile(file -> file.withCondition(Condition.INTACT));
        }
        open(
                replica,
                expected,
                isEnabled(Rule.SUSPICION_SURVIVES_RESTART) ? finding : CopyJudge.Finding.NONE);
    }

    CopyJudge.Finding judgeClosed(ExpectedCopy expected, boolean mustHoldData) {
        var finding =
                ignoresCounters()
                        ? CopyJudge.worst(
                                CopyJudge.findings(
                                        evidence(0, mustHoldData), withoutCounter(expected)))
                        : CopyJudge.worst(
                                CopyJudge.findings(
                                        evidence(copy().localCounter, mustHoldData), expected));
        CopyInvariants.checkVerdict(copy(), server, finding);
        return finding;
    }

    private boolean ignoresCounters() {
        var directory = copy().directory;
        return (!isEnabled(Rule.LOST_STAMP_IS_DAMAGE) && directory.stamp().isEmpty())
                || (!isEnabled(Rule.COUNTER_WITHIN_EPOCH)
                        && directory.stampEpoch().equals(copy().lastEpoch))
                || (!isEnabled(Rule.JUDGE_WITHOUT_PEER) && !isBehindReachablePeer());
    }

    private boolean isBehindReachablePeer() {
        return Arrays.stream(world.servers)
                .filter(peer -> world.areServersConnected(server.index, peer.index))
                .map(peer -> copies().on(peer.index).writes())
                .anyMatch(writes -> writes.andNot(copy().writes()).signum() != 0);
    }

    private static ExpectedCopy withoutCounter(ExpectedCopy expected) {
        return new ExpectedCopy(
                0,
                expected.suspicion(),
                expected.isChosen(),
                expected.mustBeKept(),
                expected.wasEqual(),
                expected.disputed());
    }

    /** No node notices its own rollback, as is the case on a server that does not vote. */
    private CopyJudge.Evidence evidence(long localCounter, boolean mustHoldData) {
        var stamp = copy().directory.stamp();
        return new CopyJudge.Evidence(
                stamp,
                localCounter,
                false,
                mustHoldData ? List.of(disk(stamp.orElse(CopyStamp.NONE))) : List.of());
    }

    private CopyJudge.Disk disk(CopyStamp stamp) {
        var file = copy().directory.file();
        return new CopyJudge.Disk(
                ServerCopy.DISK_NAME,
                file.map(DiskFile::identity),
                Optional.ofNullable(stamp.disks().get(ServerCopy.DISK_NAME)),
                file.filter(found -> found.seal() == Seal.BROKEN).isPresent());
    }

    /** Creates or enlarges the file, and stamps it. */
    void open(ReplicaId replica, ExpectedCopy expected, CopyJudge.Finding finding) {
        var copy = copy();
        long counter = CopyJudge.nextCounter(evidence(copy.localCounter, false), expected);
        var file =
                copy.directory
                        .file()
                        .orElseGet(this::emptyFile)
                        .withSize(ServerCopy.FULL_SIZE)
                        .withSeal(Seal.NONE);
        var suspicion =
                Optional.of(finding.reason()).filter(_ -> finding.verdict() == CopyVerdict.SUSPECT);
        if (copy.directory.stamp().flatMap(CopyStamp::suspicion).isEmpty()) {
            copy.firstWriteUnderSuspicion = copies().writeCount;
        }
        copy.directory = copy.directory.withFile(Optional.of(file));
        copy.user = Optional.of(replica);
        copy.lastEpoch = replica.epoch();
        writeStamp(
                new CopyStamp(
                        counter,
                        Map.of(ServerCopy.DISK_NAME, file.identity()),
                        suspicion,
                        Optional.empty(),
                        false));
        copy.localCounter = counter;
        report(replica, finding.toCheck(counter));
    }

    private DiskFile emptyFile() {
        return new DiskFile(copies().nextNumber(), 0, BigInteger.ZERO, Seal.NONE, Condition.INTACT);
    }

    /** The directory of an unlinked file is left alone, because its stamp is the evidence. */
    private void writeStamp(CopyStamp stamp) {
        var copy = copy();
        copy.written = stamp;
        if (copy.unlinkedFile.isEmpty()) {
            copy.flushedStamp =
                    copy.directory.stamp().filter(_ -> !isEnabled(Rule.STAMP_BEFORE_COUNTER));
            copy.directory = copy.directory.withStamp(Optional.of(stamp), copy.lastEpoch);
        }
    }

    // Open copies

    /**
     * Judges an open copy and repeats the last report. Returns false if there is nothing to do.
     *
     * @param progress 1 to advance the stamp as well, or 2 to do so before the local counter is
     *     stored
     */
    boolean check(int progress) {
        var copy = copy();
        if (!world.isRunning(server.nodeIndex())
                || (copy.user.isEmpty() && copy.remainingRepeats == 0)) {
            return false;
        }
        if (copy.user.isEmpty()) {
            copy.remainingRepeats--;
        } else if (!judgeOpen().verdict().isLost() && progress > 0) {
            advanceStamp(progress == 1);
            recordSyncPoint(copy.user.orElseThrow());
        }
        copy.lastReport.ifPresent(this::send);
        return true;
    }

    private void advanceStamp(boolean storesCounter) {
        var copy = copy();
        writeStamp(copy.written.withCounter(copy.written.counter() + 1));
        if (storesCounter) {
            copy.localCounter = copy.written.counter();
        }
    }

    private void recordSyncPoint(ReplicaId replica) {
        var qemu = server.hypervisor.find(replica);
        if (qemu != null
                && qemu.role() instanceof QemuRole.Mirrored(var mirror, _)
                && new MirrorModel(world, server).canReachMirror(qemu)) {
            copies().recordSyncPoint(server.index, world.config.serverIndex(mirror.server()));
        }
    }

    /** Judges the open copy, and reports the verdict if it is new. */
    CopyJudge.Finding judgeOpen() {
        var copy = copy();
        var finding =
                CopyJudge.judgeOpen(
                        copy.written, copy.directory.stamp(), List.of(disk(copy.written)));
        CopyInvariants.checkVerdict(copy, server, finding);
        if (finding.verdict() == CopyVerdict.DAMAGED && copy.written.damage().isEmpty()) {
            writeStamp(copy.written.withDamage(Optional.of(finding.reason())));
            // The guest's writes may extend the file again, so that only the stamp tells.
            copy.updateFile(file -> file.withSize(ServerCopy.FULL_SIZE));
        }
        var check = finding.toCheck(copy.directory.counter());
        if (copy.lastReport.filter(last -> last.check().hasSameFinding(check)).isEmpty()) {
            report(copy.user.orElseThrow(), check);
        }
        return finding;
    }

    void endSuspicion() {
        var copy = copy();
        if (copy.user.isPresent() && judgeOpen().verdict() != CopyVerdict.DAMAGED) {
            writeStamp(copy.written.withSuspicion(Optional.empty()));
            copy.updateFile(file -> file.withCondition(Condition.INTACT));
            judgeOpen();
        }
    }

    /** Closes the copy once its replica has ended. Only a running node process stamps it. */
    void closeIfEnded() {
        var copy = copy();
        if (world.jvmStates[server.nodeIndex()] == World.JvmState.DOWN) {
            copy.remainingRepeats = 0;
        }
        if (copy.user.isEmpty() || server.hypervisor.find(copy.user.get()) != null) {
            return;
        }
        if (world.isRunning(server.nodeIndex())) {
            var finding = judgeOpen();
            if (finding.verdict() != CopyVerdict.UNLINKED && copy.unlinkedFile.isEmpty()) {
                advanceStamp(true);
                copy.updateFile(file -> file.withSeal(Seal.UNBROKEN));
                report(copy.user.orElseThrow(), finding.toCheck(copy.written.counter()));
            }
        } else if (!server.poweredOn && copy.flushedStamp.isPresent()) {
            copy.directory = copy.directory.withStamp(copy.flushedStamp, copy.lastEpoch);
        }
        copy.user = Optional.empty();
        copy.unlinkedFile = Optional.empty();
        copy.flushedStamp = Optional.empty();
    }

    private void report(ReplicaId replica, CopyCheck check) {
        var copy = copy();
        long sequence = copy.lastReport.map(VmInput.CopyChecked::sequence).orElse(0L) + 1;
        var report = new VmInput.CopyChecked(replica, sequence, check);
        copy.lastReport = Optional.of(report);
        copy.remainingRepeats = MAX_REPEATS;
        send(report);
    }

    private void send(VmInput.CopyChecked report) {
        server.onReplicaInput(world, new ReplicaInput.CopyReported(report.replicaId(), report));
    }
}
