package dev.belay.qemu;

import dev.belay.decision.CopyComparison;
import dev.belay.decision.DiskPosition;
import dev.belay.decision.DiskRange;
import dev.belay.job.ComparisonField;
import dev.belay.job.ProgressJob;
import dev.belay.job.ProgressLine;
import dev.belay.os.Await;
import dev.belay.os.TimeMark;
import dev.belay.qemu.mirror.CopyPair.Side;
import dev.belay.qemu.mirror.SectorRewriter;
import dev.belay.qemu.pair.CopyRepair;
import dev.belay.qemu.pair.DiskVerification;
import dev.belay.qemu.pair.PairMember;
import dev.belay.qemu.pair.ThrottledComparison;
import dev.belay.qemu.pair.UnrecordedDifferences;
import dev.belay.replica.ComparisonRequest;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.BooleanSupplier;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One comparison of a VM's disk copies on its primary, with the repairs that need no resync. The
 * coordinator does the rest once it has the result (safety rule 48). All methods block.
 */
final class VerificationJob {
    private static final Logger log = LoggerFactory.getLogger(VerificationJob.class);

    private static final Duration RESYNC_START_TIMEOUT = Duration.ofMinutes(2);

    private final HypervisorContext context;
    private final PairRegistry pairs;
    private final PairMember member;
    private final ProgressJob job;
    private final CopyRepair repair;
    private final DiskVerification verification;
    private final DiskVerification.Findings findings;

    /** What the copies still differ in. */
    private final List<DiskRange> unrepaired = new ArrayList<>();

    /** The copies that still have sectors which only the other one can read. */
    private final Set<Side> unreadableSides = EnumSet.noneOf(Side.class);

    private Optional<Side> loser = Optional.empty();

    VerificationJob(
            HypervisorContext context, PairRegistry pairs, PairMember member, ProgressJob job) {
        this.context = context;
        this.pairs = pairs;
        this.member = member;
        this.job = job;
        this.repair = member.repair();
        this.verification = new DiskVerification(context.settings(), member, job::isCanceled);
        this.findings = verification.findings();
    }

    /**
     * Returns the fields of the job's last progress line.
     *
     * @param isRecorded whether the sender records the result in the cluster log
     */
    Map<String, Object> run(
            ComparisonRequest request, boolean isRecorded, BooleanSupplier shouldYield)
            throws IOException {
        var copy = member.replica().copy();
        var resumeAt = Optional.<DiskPosition>empty();
        try (verification) {
            if (request.isScheduled()) {
                resumeAt =
                        new ThrottledComparison(verification, context.bulkQueue(), shouldYield)
                                .run(
                                        member.replica().spec(),
                                        request.from(),
                                        request.timeLimit().orElseThrow());
            } else {
                var _ = copy.onSyncBeginning();
                verification.compareAll(context.bulkQueue(), job.nonThrowingReporter());
            }
        }
        if (!findings.differences().isEmpty()) {
            log.warn(
                    "The disk copies of {} differ. Bytes per disk: {}",
                    member.replica().replicaId().vm(),
                    findings.differingBytes());
        }
        var winner =
                request.winner()
                        .map(server ->
                                server.equals(repair.serverOf(Side.LOCAL))
                                        ? Side.LOCAL
                                        : Side.PEER);
        repair(winner, winner.isPresent() || request.isScheduled());
        if (!request.isScheduled() && isFullyRepaired()) {
            copy.onSyncCompleted();
        }
        if (!request.isScheduled() && (isRecorded || unrepaired.isEmpty())) {
            UnrecordedDifferences.forget(member);
        }
        var result = describe(winner);
        result.put("needsChoice", isRecorded && loser.isEmpty() && !unrepaired.isEmpty());
        if (isRecorded) {
            result.put(
                    ComparisonField.NAME,
                    ComparisonField.encode(
                            new CopyComparison(
                                    request.from(),
                                    resumeAt,
                                    DiskRange.cover(unrepaired),
                                    unrepaired.isEmpty()
                                            ? 0
                                            : differingBytes().values().stream()
                                                    .mapToLong(Long::longValue)
                                                    .sum(),
                                    loser.map(repair::serverOf),
                                    !request.isScheduled() && findings.isEmpty())));
        } else if (!unrepaired.isEmpty()) {
            result.put("repaired", repairWithoutClusterLog());
        }
        return result;
    }

    private void repair(Optional<Side> winner, boolean mayRewrite) throws IOException {
        repair.reportLost(findings.unreadableOnBoth());
        if (mayRewrite && member.isMirrored()) {
            for (var side : Side.values()) {
                repair.rewriteUnreadable(side, findings.unreadableOnlyOn(side));
            }
        } else {
            Stream.of(Side.values())
                    .filter(side -> !findings.unreadableOnlyOn(side).isEmpty())
                    .forEach(unreadableSides::add);
        }
        if (winner.equals(Optional.of(Side.PEER)) && member.isMirrored()) {
            repair.overwriteLocal(findings.differences(), verification, job.nonThrowingReporter());
            return;
        }
        unrepaired.addAll(findings.differences());
        // Lockstep cannot be paused for a rewrite, so a resync does it. Its source must be
        // readable.
        loser =
                (unrepaired.isEmpty()
                                ? unreadableSides.stream().filter(_ -> mayRewrite).findFirst()
                                : winner.map(Side::other))
                        .filter(side -> !unreadableSides.contains(side.other()));
        loser.ifPresent(side -> unrepaired.addAll(findings.unreadableOnlyOn(side)));
        for (var side : unreadableSides) {
            member.replica()
                    .copy()
                    .reportIncident(
                            repair.serverOf(side),
                            "%s were unreadable. The drive may be failing. %s"
                                    .formatted(
                                            SectorRewriter.describe(
                                                    findings.unreadableOnlyOn(side)),
                                            unreadableRemedy(mayRewrite)));
        }
    }

    private String unreadableRemedy(boolean mayRewrite) {
        if (loser.isPresent()) {
            return "A resync from the other copy rewrites them. If the copies also differ, it waits until you choose one.";
        }
        return (mayRewrite
                        ? "Lockstep cannot rewrite them while the other copy has faults too. Lower the level (belay vm protect %1$s --level component), and run: belay vm verify %1$s"
                        : "To rewrite them, run: belay vm verify %s")
                .formatted(member.replica().replicaId().vm());
    }

    private boolean isFullyRepaired() {
        return unrepaired.isEmpty() && unreadableSides.isEmpty();
    }

    /** A sector that only one copy can read counts as different. */
    private Map<String, Long> differingBytes() {
        var bytes = findings.differingBytes();
        Stream.of(Side.values())
                .flatMap(side -> findings.unreadableOnlyOn(side).stream())
                .forEach(range -> bytes.merge(range.disk(), range.length(), Long::sum));
        return bytes;
    }

    private Map<String, Object> describe(Optional<Side> winner) {
        var unreadableBytes = new TreeMap<String, Long>();
        for (var side : Side.values()) {
            findings.unreadableOnlyOn(side)
                    .forEach(range ->
                            unreadableBytes.merge(
                                    repair.serverOf(side).value(), range.length(), Long::sum));
        }
        var result = new LinkedHashMap<String, Object>();
        result.put("server", repair.serverOf(Side.LOCAL).value());
        result.put("peer", repair.serverOf(Side.PEER).value());
        result.put("differingBytes", differingBytes());
        result.put(
                "repaired",
                isFullyRepaired()
                        && differingBytes().values().stream().anyMatch(bytes -> bytes > 0));
        result.put("unreadableBytes", unreadableBytes);
        result.put(
                "lostBytes",
                findings.unreadableOnBoth().stream().mapToLong(DiskRange::length).sum());
        winner.filter(_ -> !findings.differences().isEmpty())
                .ifPresent(side -> result.put("winner", repair.serverOf(side).value()));
        return result;
    }

    /** Returns whether the copies are in sync again. */
    private boolean repairWithoutClusterLog() throws IOException {
        if (loser.equals(Optional.of(Side.LOCAL))) {
            throw new HypervisorException(
                    "the VM's own copy has unreadable sectors. Verify it again once the cluster's update has finished",
                    false);
        }
        context.workQueue()
                .runVoidExclusively(
                        member.replica().replicaId().vm(),
                        () -> {
                            if (!member.writesToBothCopies()) {
                                throw new IOException("replication was interrupted");
                            }
                            UnrecordedDifferences.record(context.settings(), member, unrepaired);
                            loser.ifPresent(_ -> UnrecordedDifferences.resync(member));
                        });
        if (loser.isEmpty()) {
            return false;
        }
        job.send(
                ProgressLine.ofWarning(
                        "the copies differ; the VM is unprotected until the resync completes"));
        job.nonThrowingReporter().reportPercent(95);
        return awaitResync();
    }

    /** The resync has started once the VM has a new {@link PairMember} object. */
    private boolean awaitResync() {
        var waitingSince = TimeMark.now();
        while (!job.isCanceled() && member.replica().isRunning() && Await.sleepMillis(100)) {
            var newMember =
                    pairs.find(member.replica().replicaId()).filter(other -> other != member);
            if (newMember.filter(PairMember::writesToBothCopies).isPresent()) {
                return true;
            }
            if (newMember.isPresent()) {
                waitingSince = TimeMark.now();
            } else if (waitingSince.isOlderThan(RESYNC_START_TIMEOUT)) {
                break;
            }
        }
        return false;
    }
}
