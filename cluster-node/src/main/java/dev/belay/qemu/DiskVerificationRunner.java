package dev.belay.qemu;

import dev.belay.decision.status.Concern;
import dev.belay.job.ProgressChannel;
import dev.belay.job.ProgressJob;
import dev.belay.job.ProgressLine;
import dev.belay.model.ReplicaId;
import dev.belay.model.VmName;
import dev.belay.os.Await;
import dev.belay.qemu.pair.ChecksumProvider;
import dev.belay.qemu.pair.PairMember;
import dev.belay.qemu.pair.UnrecordedDifferences;
import dev.belay.replica.ComparisonRequest;
import dev.belay.replica.DataChannel;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs this server's part of {@code belay vm verify}, which compares a VM's disks with their copies
 * on a second server. Only one verification per VM can run at a time.
 */
final class DiskVerificationRunner {
    private static final Logger log = LoggerFactory.getLogger(DiskVerificationRunner.class);

    /** Long enough for a scheduled comparison to finish its slice. */
    private static final Duration YIELD_TIMEOUT = Duration.ofMinutes(5);

    private static final Duration PEER_LOSS_DETECTION_TIMEOUT = Duration.ofSeconds(2);

    private final HypervisorContext context;
    private final PairRegistry pairs;

    /** The VMs with a scheduled comparison. It yields to one that an operator has asked for. */
    private final Set<VmName> scheduled = ConcurrentHashMap.newKeySet();

    DiskVerificationRunner(HypervisorContext context, PairRegistry pairs) {
        this.context = context;
        this.pairs = pairs;
    }

    /**
     * Starts the verification. The primary compares the copies, while the secondary only provides
     * checksums. Must be called on the VM's work queue.
     *
     * @param recorded present if the sender records the result in the cluster log
     */
    DataChannel start(ReplicaId replicaId, boolean repair, Optional<ComparisonRequest> recorded)
            throws IOException {
        var request =
                recorded.orElseGet(() ->
                        ComparisonRequest.whole(
                                Optional.of(replicaId.server()).filter(_ -> repair)));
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
        } else if (request.isScheduled()
                ? !context.vmsBeingVerified().contains(replicaId.vm())
                        && scheduled.add(replicaId.vm())
                : context.vmsBeingVerified().add(replicaId.vm())) {
            job.start(
                    "verify-" + replicaId.vm(),
                    _ -> run(member, request, recorded.isPresent(), job));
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
                .filter(UnrecordedDifferences::exist)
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

    private void run(
            PairMember member, ComparisonRequest request, boolean isRecorded, ProgressJob job) {
        var vm = member.replica().replicaId().vm();
        ProgressLine result;
        try {
            // The peer serves one comparison at a time.
            if (!request.isScheduled()
                    && !Await.until(YIELD_TIMEOUT, 20, () -> !scheduled.contains(vm))) {
                throw new IOException("a scheduled comparison is still waiting for a disk");
            }
            result =
                    ProgressLine.succeeded(
                            new VerificationJob(context, pairs, member, job)
                                    .run(
                                            request,
                                            isRecorded,
                                            () -> context.vmsBeingVerified().contains(vm)));
        } catch (IOException | RuntimeException e) {
            log.warn("Verification of {} failed", vm, e);
            result = ProgressLine.failed(describeFailure(member, e, job));
        } finally {
            (request.isScheduled() ? scheduled : context.vmsBeingVerified()).remove(vm);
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
}
