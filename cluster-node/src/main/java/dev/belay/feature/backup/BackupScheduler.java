package dev.belay.feature.backup;

import dev.belay.admin.ClusterReader;
import dev.belay.admin.EntityRequests;
import dev.belay.cluster.Singletons;
import dev.belay.decision.backup.BackupPlan;
import dev.belay.decision.backup.BackupPlanInput.RecordAttempt;
import dev.belay.decision.backup.CompleteDiskCopies;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.model.BackupOptions;
import dev.belay.model.VmName;
import java.time.Clock;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.function.BooleanSupplier;
import java.util.function.UnaryOperator;
import org.apache.pekko.actor.typed.ActorSystem;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs daily backups when they are due, one at a time for each mount, while this node is the Raft
 * leader. A node that loses leadership aborts its backup, because the next leader starts that
 * backup again.
 */
final class BackupScheduler {
    private static final Logger LOG = LoggerFactory.getLogger(BackupScheduler.class);

    private final ClusterReader reader;
    private final EntityRequests entities;
    private final BackupService backupService;
    private final RunningBackups backups;
    private final BooleanSupplier isLeader;
    private final ActorSystem<?> system;
    private final Clock clock;
    private final UnaryOperator<String> mountPointOf;
    private final Lanes lanes = new Lanes();
    private final Set<VmName> runningVms = ConcurrentHashMap.newKeySet();

    /**
     * Results are kept until this node has read them back from the cluster log. Otherwise the
     * backup would appear due and run again, and the duplicate would cause an earlier backup to be
     * pruned too soon.
     */
    private final Map<VmName, RecordAttempt> unconfirmedResults = new ConcurrentHashMap<>();

    BackupScheduler(
            ClusterReader reader,
            EntityRequests entities,
            BackupService backupService,
            RunningBackups backups,
            BooleanSupplier isLeader,
            UnaryOperator<String> mountPointOf,
            ActorSystem<?> system,
            Clock clock) {
        this.reader = reader;
        this.entities = entities;
        this.backupService = backupService;
        this.backups = backups;
        this.isLeader = isLeader;
        this.system = system;
        this.clock = clock;
        this.mountPointOf = mountPointOf;
    }

    void poll() throws InterruptedException {
        var busyVms = new HashSet<>(runningVms);
        var results = List.copyOf(unconfirmedResults.values());
        var plans = reader.state(Singletons.BACKUP_PLANS);
        for (var result : results) {
            if (!result.isNotYetRecordedIn(plans)) {
                unconfirmedResults.remove(result.vm());
            } else if (busyVms.add(result.vm())) {
                recordResult(result);
            }
        }
        if (!reader.state(Singletons.BACKUP_JOBS).isPaused()
                && isLeader.getAsBoolean()
                && reader.isCaughtUp()) {
            plans.nextDue(
                            clock.instant(),
                            plan ->
                                    !busyVms.contains(plan.vm())
                                            && lanes.isFree(laneOf(plan))
                                            && findVmReadyForBackup(plan.vm()).isPresent())
                    .ifPresent(this::start);
        }
    }

    private String laneOf(BackupPlan plan) {
        return mountPointOf.apply(plan.schedule().directory());
    }

    private void start(BackupPlan plan) {
        runningVms.add(plan.vm());
        boolean hasStarted =
                lanes.startIfFree(
                        laneOf(plan),
                        () -> {
                            try {
                                var result = runBackup(plan);
                                if (result.isPresent()) {
                                    unconfirmedResults.put(plan.vm(), result.get());
                                    recordResult(result.get());
                                }
                            } finally {
                                runningVms.remove(plan.vm());
                            }
                        });
        if (!hasStarted) {
            runningVms.remove(plan.vm());
        }
    }

    boolean isIdle() {
        return lanes.isIdle();
    }

    void close() {
        lanes.close();
    }

    private Optional<Present> findVmReadyForBackup(VmName name) {
        return reader.vms().stream()
                .filter(vm ->
                        vm.name().equals(name)
                                && backups.isFree(vm)
                                && CompleteDiskCopies.isWorthTrying(vm, reader.view()))
                .findFirst();
    }

    /**
     * Runs a backup and returns the result to record. Returns empty if the backup was skipped or
     * aborted, in which case it stays due.
     */
    private Optional<RecordAttempt> runBackup(BackupPlan plan) throws InterruptedException {
        var vmState = findVmReadyForBackup(plan.vm());
        return vmState.isEmpty()
                ? Optional.empty()
                : backups.runInTurn(plan.vm(), () -> runBackup(plan, vmState.get()));
    }

    private Optional<RecordAttempt> runBackup(BackupPlan plan, Present vm)
            throws InterruptedException {
        var schedule = plan.schedule();
        var startedAt = clock.instant();
        var parameters =
                BackupParametersFactory.create(
                        reader, vm.spec(), schedule.directory(), schedule.keep(), startedAt);
        LOG.info("starting daily backup of {} to {}", plan.vm(), parameters.directory());
        return new BackupMonitor(system, clock, startedAt, false, () -> shouldContinue(plan))
                .awaitResult(backupService.start(vm, parameters, BackupOptions.DAILY))
                .map(attempt -> new RecordAttempt(plan.vm(), plan.createdAt(), attempt));
    }

    private boolean shouldContinue(BackupPlan plan) {
        return isLeader.getAsBoolean()
                && reader.state(Singletons.BACKUP_PLANS)
                        .find(plan.vm())
                        .filter(plan::isSamePlanAs)
                        .isPresent();
    }

    private void recordResult(RecordAttempt result) throws InterruptedException {
        try {
            var _ =
                    entities.request(Singletons.BACKUP_PLANS, result, Optional.empty())
                            .toCompletableFuture()
                            .get();
        } catch (ExecutionException e) {
            LOG.info("cannot record the backup result for {}: {}", result.vm(), e.toString());
        }
    }
}
