package dev.belay.qemu;

import dev.belay.decision.status.Concern;
import dev.belay.job.Progress;
import dev.belay.job.ProgressJob;
import dev.belay.job.ProgressLines;
import dev.belay.model.RunRight;
import dev.belay.os.TimeMark;
import dev.belay.os.Waiting;
import dev.belay.qemu.pair.DiskVerification;
import dev.belay.qemu.pair.OfferedSums;
import dev.belay.qemu.pair.PairHalf;
import dev.belay.replica.GuestLine;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Runs this server's part of {@code belay vm verify}, once per VM at a time. */
final class Verifications {
    private static final Logger log = LoggerFactory.getLogger(Verifications.class);

    /** How long a repair waits while no resync is running. */
    private static final Duration RESYNC_BEGINS = Duration.ofMinutes(2);

    private static final Duration LOSS_NOTICED = Duration.ofSeconds(2);

    private final SharedParts shared;
    private final Pairs pairs;

    Verifications(SharedParts shared, Pairs pairs) {
        this.shared = shared;
        this.pairs = pairs;
    }

    /** Call it in the VM's turn. */
    GuestLine begin(RunRight right, boolean repair) throws IOException {
        var half =
                pairs.find(right)
                        .filter(one ->
                                one.state().isSecondary()
                                        ? one.loss().isTrusted()
                                        : one.writesToBoth())
                        .orElseThrow(() ->
                                new HypervisorException(
                                        "VM '%s' has just lost its second disk copy"
                                                .formatted(right.vm()),
                                        false));
        var job = new ProgressJob(() -> {});
        if (half.state().isSecondary()) {
            OfferedSums.offerAgain(shared.settings(), half);
            job.close();
        } else if (shared.verifying().add(right.vm())) {
            job.start("verify-" + right.vm(), _ -> run(half, repair, job));
        } else {
            throw new HypervisorException(
                    "VM '%s' is already being verified".formatted(right.vm()), false);
        }
        return new ProgressLines(job);
    }

    /** Returns a problem for each VM on this server whose copies are known to differ. */
    List<Concern> concerns() {
        return shared.replicas().all().stream()
                .flatMap(replica -> pairs.find(replica.right()).stream())
                .filter(DiskVerification::hasDifferences)
                .map(half -> copiesDiffer(half.replica().right(), half.state().partner()))
                .toList();
    }

    private static Concern copiesDiffer(RunRight primary, RunRight peer) {
        return Concern.notice(
                Concern.copiesDifferId(primary.vm()),
                Concern.Kind.COMPONENT,
                "The disk copies of %s differ".formatted(primary.vm()),
                "After a failover to %s, the guest would find different data."
                        .formatted(peer.server()),
                "To repair from the copy on %s, run: belay vm verify %s"
                        .formatted(primary.server(), primary.vm()));
    }

    private void run(PairHalf half, boolean repair, ProgressJob job) {
        var vm = half.replica().right().vm();
        Progress result;
        try {
            result = Progress.succeeded(verify(half, repair, job));
        } catch (IOException | RuntimeException e) {
            log.warn("Verification of {} failed", vm, e);
            result = Progress.failed(explain(half, e, job));
        } finally {
            shared.verifying().remove(vm);
        }
        job.tell(result);
    }

    /** A read fails a moment before the loss of its copy is noticed. */
    private String explain(PairHalf half, Exception failure, ProgressJob job) {
        boolean isInterrupted =
                !job.isCanceled()
                        && Waiting.until(
                                LOSS_NOTICED,
                                () -> !half.replica().isRunning() || !half.writesToBoth());
        return isInterrupted
                ? "replication was interrupted, because the VM was powered off, failed over or lost a disk copy. Try again when the VM is protected"
                : String.valueOf(failure.getMessage());
    }

    private Map<String, Object> verify(PairHalf half, boolean repair, ProgressJob job) throws IOException {
        var right = half.replica().right();
        var verification = new DiskVerification(shared.settings(), half, job::isCanceled);
        var bytes = verification.compare(shared.bulk(), job.news());
        boolean differs = bytes.values().stream().anyMatch(count -> count > 0);
        if (differs) {
            log.warn("The disk copies of {} differ. Bytes per disk: {}", right.vm(), bytes);
        }
        if (differs && repair) {
            shared.work().aloneStep(right.vm(), verification::outdatePeer);
            job.tell(
                    Progress.ofWarning(
                            "the copies differ; the VM is unprotected until the resync completes"));
            job.news().percent(95);
        } else if (differs) {
            shared.work().aloneStep(right.vm(), verification::recordDifferences);
        }
        return Map.of(
                "server",
                right.server().value(),
                "peer",
                half.state().partner().server().value(),
                "differingBytes",
                bytes,
                "repaired",
                differs && repair && awaitResync(half, job));
    }

    private boolean awaitResync(PairHalf old, ProgressJob job) {
        var since = TimeMark.now();
        while (!job.isCanceled() && old.replica().isRunning() && Waiting.millis(100)) {
            var next = pairs.find(old.replica().right()).filter(half -> half != old);
            if (next.filter(PairHalf::writesToBoth).isPresent()) {
                return true;
            }
            if (next.isPresent()) {
                since = TimeMark.now();
            } else if (since.isOlderThan(RESYNC_BEGINS)) {
                break;
            }
        }
        return false;
    }
}
