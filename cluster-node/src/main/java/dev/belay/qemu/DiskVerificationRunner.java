package dev.belay.qemu;

import dev.belay.decision.status.Concern;
import dev.belay.job.ProgressChannel;
import dev.belay.job.ProgressJob;
import dev.belay.job.ProgressLine;
import dev.belay.model.ReplicaId;
import dev.belay.os.Await;
import dev.belay.os.TimeMark;
import dev.belay.qemu.pair.ChecksumProvider;
import dev.belay.qemu.pair.DiskVerification;
import dev.belay.qemu.pair.PairMember;
import dev.belay.replica.DataChannel;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs this server's part of {@code belay vm verify}, which compares a VM's disks with their copies
 * on a second server. Only one verification per VM can run at a time.
 */
final class DiskVerificationRunner {
    private static final Logger log = LoggerFactory.getLogger(DiskVerificationRunner.class);

    private static final Duration RESYNC_START_TIMEOUT = Duration.ofMinutes(2);

    private static final Duration PEER_LOSS_DETECTION_TIMEOUT = Duration.ofSeconds(2);

    private final HypervisorContext context;
    private final PairRegistry pairs;

    DiskVerificationRunner(HypervisorContext context, PairRegistry pairs) {
        this.context = context;
        this.pairs = pairs;
    }

    /**
     * Starts the verification. The primary compares the copies, while the secondary only provides
     * checksums. Must be called on the VM's work queue.
     */
    DataChannel start(ReplicaId replicaId, boolean repair) throws IOException {
        var member =
                pairs.find(replicaId)
                        .filter(candidate ->
                                candidate.state().isSecondary()
                                        ? candidate.peerLossHandler().isPeerHealthy()
                                        : candidate.writesToBothCopies())
                        .orElseThrow(() ->
                                new HypervisorException(
                                        "VM '%s' has just lost its second disk copy"
                                                .formatted(replicaId.vm()),
                                        false));
        var job = new ProgressJob(() -> {});
        if (member.state().isSecondary()) {
            ChecksumProvider.offerForVerification(context.settings(), member);
            job.close();
        } else if (context.vmsBeingVerified().add(replicaId.vm())) {
            job.start("verify-" + replicaId.vm(), _ -> run(member, repair, job));
        } else {
            throw new HypervisorException(
                    "VM '%s' is already being verified".formatted(replicaId.vm()), false);
        }
        return new ProgressChannel(job);
    }

    /** Returns a notice for the operator about each VM whose disk copies were found to differ. */
    List<Concern> diskMismatchConcerns() {
        return context.replicas().all().stream()
                .flatMap(replica -> pairs.find(replica.replicaId()).stream())
                .filter(DiskVerification::hasDifferences)
                .map(member ->
                        diskMismatchConcern(member.replica().replicaId(), member.state().peer()))
                .toList();
    }

    private static Concern diskMismatchConcern(ReplicaId primary, ReplicaId peer) {
        return Concern.notice(
                Concern.diskMismatchId(primary.vm()),
                Concern.Kind.COMPONENT,
                "The disk copies of %s differ".formatted(primary.vm()),
                "After a failover to %s, the guest would find different data."
                        .formatted(peer.server()),
                "To repair from the copy on %s, run: belay vm verify %s"
                        .formatted(primary.server(), primary.vm()));
    }

    private void run(PairMember member, boolean repair, ProgressJob job) {
        var vm = member.replica().replicaId().vm();
        ProgressLine result;
        try {
            result = ProgressLine.succeeded(verify(member, repair, job));
        } catch (IOException | RuntimeException e) {
            log.warn("Verification of {} failed", vm, e);
            result = ProgressLine.failed(describeFailure(member, e, job));
        } finally {
            context.vmsBeingVerified().remove(vm);
        }
        job.send(result);
    }

    /**
     * Returns the error message for the user. This method waits briefly to find out whether
     * replication was interrupted, because {@link PairMember} shows an interruption only after a
     * delay.
     */
    private String describeFailure(PairMember member, Exception failure, ProgressJob job) {
        boolean replicationWasInterrupted =
                !job.isCanceled()
                        && Await.until(
                                PEER_LOSS_DETECTION_TIMEOUT,
                                () ->
                                        !member.replica().isRunning()
                                                || !member.writesToBothCopies());
        return replicationWasInterrupted
                ? "replication was interrupted, because the VM was powered off, failed over or lost a disk copy. Try again when the VM is protected"
                : String.valueOf(failure.getMessage());
    }

    private Map<String, Object> verify(PairMember member, boolean repair, ProgressJob job)
            throws IOException {
        var replicaId = member.replica().replicaId();
        var verification = new DiskVerification(context.settings(), member, job::isCanceled);
        var differingBytesByDisk =
                verification.compare(context.bulkQueue(), job.nonThrowingReporter());
        boolean copiesDiffer = differingBytesByDisk.values().stream().anyMatch(bytes -> bytes > 0);
        if (copiesDiffer) {
            log.warn(
                    "The disk copies of {} differ. Bytes per disk: {}",
                    replicaId.vm(),
                    differingBytesByDisk);
        }
        if (copiesDiffer && repair) {
            context.workQueue().runVoidExclusively(replicaId.vm(), verification::markPeerOutdated);
            job.send(
                    ProgressLine.ofWarning(
                            "the copies differ; the VM is unprotected until the resync completes"));
            job.nonThrowingReporter().reportPercent(95);
        } else if (copiesDiffer) {
            context.workQueue().runVoidExclusively(replicaId.vm(), verification::recordDifferences);
        }
        return Map.of(
                "server",
                replicaId.server().value(),
                "peer",
                member.state().peer().server().value(),
                "differingBytes",
                differingBytesByDisk,
                "repaired",
                copiesDiffer && repair && awaitResync(member, job));
    }

    /**
     * Waits for a resync, and returns whether the copies are in sync again. The resync has started
     * once the VM has a new {@link PairMember} object.
     */
    private boolean awaitResync(PairMember previousMember, ProgressJob job) {
        var waitingSince = TimeMark.now();
        while (!job.isCanceled()
                && previousMember.replica().isRunning()
                && Await.sleepMillis(100)) {
            var newMember =
                    pairs.find(previousMember.replica().replicaId())
                            .filter(member -> member != previousMember);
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
