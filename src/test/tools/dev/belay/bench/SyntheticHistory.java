package dev.belay.bench;

import dev.belay.cluster.Singletons;
import dev.belay.decision.DiskJob;
import dev.belay.decision.access.AuditRecord;
import dev.belay.decision.backup.BackupJobs;
import dev.belay.decision.backup.BackupLocks;
import dev.belay.decision.backup.BackupPlan;
import dev.belay.decision.backup.BackupPlanEvent;
import dev.belay.decision.backup.JobResults;
import dev.belay.decision.backup.NamedTarget;
import dev.belay.decision.backup.ScheduledJob;
import dev.belay.decision.capacity.CapacityPolicy;
import dev.belay.decision.task.ClusterTasks;
import dev.belay.decision.task.TaskRecord;
import dev.belay.decision.task.TaskState;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.model.CalendarRetention;
import dev.belay.model.DesiredState;
import dev.belay.model.Epoch;
import dev.belay.model.Incarnation;
import dev.belay.model.JournalEvent;
import dev.belay.model.ReplicaId;
import dev.belay.model.ServerName;
import dev.belay.model.StoredBackup;
import dev.belay.model.VmName;
import dev.belay.model.spec.VmSpec;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Optional;
import java.util.function.BiConsumer;
import java.util.stream.IntStream;

/**
 * Generates the events of hourly backups, eight for each, and of ten operator actions a day. Its
 * VMs have never run, so a real node leaves them alone. Release 0.4.0 can read all the events.
 */
public final class SyntheticHistory {
    public static final int EVENTS_PER_BACKUP = 8;
    public static final String OPERATOR = "operator";

    private static final int KEPT_BACKUPS = 24;
    private static final int ACTIONS_PER_DAY = 10;
    private static final String TARGET = "/nonexistent/backups";
    private static final String JOB = "synthetic";
    private static final ServerName SERVER = new ServerName("alpha");
    private static final DateTimeFormatter NAME_TIME =
            DateTimeFormatter.ofPattern("yyyyMMdd-HHmmss").withZone(ZoneOffset.UTC);

    private final List<VmName> vms;
    private final Sink sink;
    private long taskId = 1L << 60;

    public interface Sink {
        void append(String persistenceId, List<? extends JournalEvent> events) throws IOException;
    }

    public SyntheticHistory(int vmCount, Sink sink) {
        vms = IntStream.range(0, vmCount).mapToObj(i -> new VmName("aged" + i)).toList();
        this.sink = sink;
    }

    /** Creates the VMs and their backup job. */
    public void begin(Instant at) throws IOException {
        for (var vm : vms) {
            sink.append(
                    "vm|" + vm,
                    List.of(new VmEvent.VmCreated(at, VmSpec.of(vm, 64), DesiredState.STOPPED)));
        }
        var job =
                new ScheduledJob(
                        JOB,
                        JOB,
                        Optional.of(JOB),
                        1,
                        0,
                        KEPT_BACKUPS,
                        new CalendarRetention(0, 0, 0, "UTC"));
        sink.append(
                Singletons.BACKUP_JOBS.persistenceId(),
                List.of(
                        new BackupJobs.BackupTargetSet(
                                at, new NamedTarget(JOB, TARGET, Optional.empty())),
                        new BackupJobs.BackupJobScheduled(at, job)));
    }

    /** Adds one hour. Each entity's events are written together, which is several times faster. */
    public void addHour(Instant start) throws IOException {
        var eventsById = new LinkedHashMap<String, List<JournalEvent>>();
        for (int i = 0; i < vms.size(); i++) {
            addBackup(
                    vms.get(i),
                    start.plusSeconds(10L * i),
                    (id, event) ->
                            eventsById.computeIfAbsent(id, _ -> new ArrayList<>()).add(event));
        }
        for (var entity : eventsById.entrySet()) {
            sink.append(entity.getKey(), entity.getValue());
        }
        if (start.atOffset(ZoneOffset.UTC).getHour() < ACTIONS_PER_DAY) {
            sink.append(
                    Singletons.CAPACITY_POLICY.persistenceId(),
                    List.of(
                            new AuditRecord(
                                    start, OPERATOR, "192.0.2.1", "token", "SetCapacityPolicy"),
                            new CapacityPolicy.CapacityPolicySet(start, false)));
        }
    }

    private void addBackup(VmName vm, Instant began, BiConsumer<String, JournalEvent> events) {
        var ended = began.plusSeconds(5);
        var directory = TARGET + "/" + nameOf(vm, began);
        var pruned = nameOf(vm, began.minus(Duration.ofHours(KEPT_BACKUPS)));
        var job =
                new DiskJob(
                        DiskJob.Kind.BACKUP,
                        new ReplicaId(vm, new Epoch(1), SERVER, new Incarnation(1)),
                        began);
        var lock = Long.toHexString(++taskId);
        events.accept(
                Singletons.TASKS.persistenceId(), taskReport(vm, began, began, TaskState.RUNNING));
        events.accept("vm|" + vm, new VmEvent.DiskJobBegan(began, job));
        events.accept(
                Singletons.BACKUP_LOCKS.persistenceId(),
                new BackupLocks.BackupLocked(ended, lock, TARGET + "/" + pruned, true));
        events.accept(
                Singletons.BACKUP_LOCKS.persistenceId(),
                new BackupLocks.BackupUnlocked(ended, lock));
        events.accept(
                Singletons.BACKUP_PLANS.persistenceId(),
                new BackupPlanEvent.BackupStored(
                        ended,
                        vm,
                        new StoredBackup(
                                SERVER, directory, "/nonexistent", "nfs4", List.of(pruned))));
        events.accept("vm|" + vm, new VmEvent.DiskJobEnded(ended, job));
        events.accept(
                Singletons.TASKS.persistenceId(), taskReport(vm, began, ended, TaskState.DONE));
        events.accept(
                Singletons.BACKUP_JOBS.persistenceId(),
                new BackupJobs.BackupJobAttempted(
                        ended,
                        new BackupJobs.JobAttempt(
                                JOB,
                                1,
                                new JobResults.Step(vm, JobResults.Kind.BACKUP),
                                new BackupPlan.BackupAttempt(
                                        began, ended, Optional.of(directory), ""))));
    }

    private ClusterTasks.TaskReported taskReport(
            VmName vm, Instant began, Instant at, TaskState state) {
        return new ClusterTasks.TaskReported(
                at,
                new TaskRecord(
                        taskId,
                        SERVER,
                        Optional.empty(),
                        "backUpVm",
                        "Back up " + vm,
                        Optional.of(vm),
                        began,
                        state,
                        state == TaskState.DONE ? 100 : 0,
                        ""));
    }

    private static String nameOf(VmName vm, Instant at) {
        return vm + "-" + NAME_TIME.format(at);
    }
}
