package dev.belay.feature.vm;

import dev.belay.admin.EntityRequests;
import dev.belay.cluster.Singletons;
import dev.belay.decision.backup.BackupLocks;
import dev.belay.decision.backup.BackupSources;
import dev.belay.http.ApiContext;
import dev.belay.http.ApiLimits;
import dev.belay.http.ProblemException;
import dev.belay.http.ReplyAwaiter;
import dev.belay.job.ProgressLine;
import dev.belay.model.spec.VmSpec;
import dev.belay.os.PeriodicTask;
import java.util.List;
import java.util.Optional;
import java.util.UUID;
import java.util.function.Supplier;
import org.apache.pekko.stream.javadsl.Source;

/**
 * Pins backups while VMs are being created or restored from them. A pin is an expiring lock that
 * prevents the removal of a backup. The pin is needed until the cluster log records that a VM uses
 * the backup (safety rule 33).
 */
public record BackupPins(EntityRequests entities, ReplyAwaiter replyAwaiter) {
    public BackupPins(ApiContext api) {
        this(api.entities(), api.replyAwaiter());
    }

    public BackupPins(EntityRequests entities) {
        this(entities, new ReplyAwaiter(ApiLimits.DEFAULT.requestTimeout()));
    }

    /** Takes or renews a pin. */
    public void pin(String pinId, String directory) {
        send(new BackupLocks.LockBackup(pinId, directory, false));
    }

    public void unpin(String pinId) {
        try {
            send(new BackupLocks.UnlockBackup(pinId));
        } catch (ProblemException _) {
            // The failure is harmless, because a leftover pin expires.
        }
    }

    private void send(BackupLocks.Input request) {
        var reply =
                replyAwaiter.awaitOrThrowNotResponding(
                        entities.request(Singletons.BACKUP_LOCKS, request, Optional.empty()));
        ReplyAwaiter.getOrThrow(
                reply,
                ReplyAwaiter.asConflict(
                        VmResource.NOTHING_CHANGED, "Try again, or choose another backup."));
    }

    /** Keeps the VMs' source backups pinned while {@code storeVms} validates and stores the VMs. */
    <T> T withPinned(List<VmSpec> specs, Supplier<T> storeVms) {
        var work = storeVms;
        for (var directory :
                specs.stream()
                        .flatMap(spec -> BackupSources.candidateDirectories(spec).stream())
                        .distinct()
                        .toList()) {
            var inner = work;
            work = () -> withPinned(directory, inner);
        }
        return work.get();
    }

    private <T> T withPinned(String directory, Supplier<T> storeVms) {
        var pinId = UUID.randomUUID().toString();
        boolean isOutcomeUnknown = false;
        try {
            pin(pinId, directory);
            return storeVms.get();
        } catch (RuntimeException | Error e) {
            isOutcomeUnknown = VmBatchCreator.isOutcomeUnknown(e);
            throw e;
        } finally {
            // The VM may yet be stored if the outcome is unknown, so leave the pin to expire.
            if (!isOutcomeUnknown) {
                unpin(pinId);
            }
        }
    }

    /**
     * Pins a backup before an operation starts, and keeps the pin until the operation's progress
     * stream ends.
     */
    public Source<ProgressLine, ?> pinWhileStreaming(
            String directory, Supplier<Source<ProgressLine, ?>> startOperation) {
        var pinId = newPin(directory);
        try {
            // A stream that is never run must not renew the pin, which then expires.
            return startOperation
                    .get()
                    .watchTermination((_, termination) -> {
                        var release = keepRenewing(pinId, directory);
                        return termination.whenCompleteAsync(
                                (_, _) -> release.run(), Thread::startVirtualThread);
                    });
        } catch (RuntimeException e) {
            unpin(pinId);
            throw e;
        }
    }

    /** Pins a backup, and renews the pin until the returned action is run. Both block. */
    public Runnable hold(String directory) {
        return keepRenewing(newPin(directory), directory);
    }

    private String newPin(String directory) {
        var pinId = UUID.randomUUID().toString();
        try {
            pin(pinId, directory);
        } catch (RuntimeException e) {
            unpin(pinId);
            throw e;
        }
        return pinId;
    }

    private Runnable keepRenewing(String pinId, String directory) {
        var renewal =
                new PeriodicTask(
                        "backup-pin",
                        "renew the pin of " + directory,
                        BackupLocks.RENEWAL_INTERVAL,
                        () -> BackupLocks.RENEWAL_INTERVAL,
                        () -> pin(pinId, directory));
        renewal.start();
        return () -> {
            renewal.close();
            unpin(pinId);
        };
    }
}
