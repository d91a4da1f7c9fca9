package dev.belay.persistence.kryo;

import static java.util.stream.Collectors.toMap;

import dev.belay.cluster.SavedModel;
import dev.belay.decision.access.Accounts;
import dev.belay.decision.access.Permissions;
import dev.belay.decision.access.Role;
import dev.belay.decision.access.SecretHash;
import dev.belay.decision.backup.Attempts;
import dev.belay.decision.backup.BackupDamage;
import dev.belay.decision.backup.BackupPlan;
import dev.belay.decision.backup.JobResults;
import dev.belay.decision.backup.ScheduledJob;
import dev.belay.decision.backup.SnapshotRecord;
import dev.belay.decision.server.ServerState;
import dev.belay.decision.task.Activity;
import dev.belay.decision.task.SavedActivity;
import dev.belay.decision.task.TaskState;
import dev.belay.decision.vm.state.OutdatedCopies;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmState;
import dev.belay.model.CalendarRetention;
import dev.belay.model.Epoch;
import dev.belay.model.RestoreTest;
import dev.belay.model.ServerName;
import dev.belay.model.StoredBackup;
import dev.belay.model.VmName;
import dev.belay.model.spec.VmSpec;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;

/** The samples of {@link StoredTypesTest} for the records of a checkpoint. */
final class CheckpointSamples {
    private static final Instant AT = Instant.parse("2027-01-04T05:06:07.123456Z");
    private static final VmName WEB = new VmName("web");
    private static final ServerName ALPHA = new ServerName("alpha");
    private static final VmSpec SPEC = VmSpec.of(WEB, 2048);
    private static final Activity ACTIVITY =
            new Activity(
                    17,
                    AT,
                    Optional.of("ada"),
                    Activity.Subject.VM,
                    "web",
                    "Migrate",
                    TaskState.RUNNING,
                    "to alpha");

    private CheckpointSamples() {}

    static Map<String, Object> of(Vm vm) {
        return Stream.of(model(vm), backups(vm), activities(vm))
                .flatMap(List::stream)
                .collect(
                        toMap(
                                sample -> "checkpoint." + sample.getClass().getSimpleName() + "/1",
                                sample -> sample));
    }

    private static List<Object> model(Vm vm) {
        return List.of(
                new SavedModel.SavedVm(
                        WEB,
                        new VmState.Stopped(vm),
                        new OutdatedCopies(
                                Map.of(ALPHA, new OutdatedCopies.Copy(AT, List.of("data"))),
                                Optional.of(AT)),
                        Optional.of(new VmEvent.VmRenamed(AT, SPEC, Optional.empty()))),
                new SavedModel.SavedServer(ALPHA, new ServerState.Unknown()),
                new SavedModel.SavedSequenceNumber("vm|web", 1L << 40),
                new SavedModel.SavedToken(
                        new Accounts.Token(
                                new Accounts.Credential("ci", new SecretHash("ab12"), AT),
                                new Permissions(Role.OPERATOR, List.of("web*"))),
                        AT),
                new SavedModel.SavedClusterId("4f1c"));
    }

    private static List<Object> backups(Vm vm) {
        var attempt =
                Optional.of(
                        new BackupPlan.BackupAttempt(
                                AT, AT, Optional.of("/backup/web-1"), "On alpha"));
        return List.of(
                new SavedModel.SavedTarget(
                        "/backup",
                        List.of(
                                new StoredBackup(
                                        ALPHA,
                                        "/backup/web-1",
                                        "/backup",
                                        "ext4",
                                        List.of("web-0")))),
                new SavedModel.SavedSeries(
                        WEB,
                        Optional.of("id"),
                        List.of("/backup/web-0/data.qcow2"),
                        List.of("web-1"),
                        Optional.of(vm),
                        true,
                        List.of()),
                new SavedModel.SavedOwner(
                        List.of("/backup"),
                        List.of(
                                new SnapshotRecord(
                                        "1", "id", "pre", AT, ALPHA, "/backup/web-1", "")),
                        List.of(
                                new BackupDamage(
                                        ALPHA, 2, 1, "/backup/web-1", "data.qcow2 is missing")),
                        List.of(
                                new RestoreTest(
                                        AT,
                                        "web-1",
                                        true,
                                        RestoreTest.Outcome.PASSED,
                                        "answered",
                                        "manual"))),
                new SavedModel.SavedBackup(3, "web-1", List.of("data"), Optional.of(AT)),
                new SavedModel.SavedOwnedVm(
                        3,
                        "id",
                        SPEC,
                        Optional.of(new VmEvent.VmDeleted(AT, new Epoch(7))),
                        true,
                        0),
                new JobResults(
                        new ScheduledJob(
                                "all",
                                "nas",
                                Optional.of("prod"),
                                6,
                                90,
                                4,
                                new CalendarRetention(7, 5, 12, "Europe/Berlin")),
                        5,
                        AT,
                        Map.of(
                                new JobResults.Step(WEB, JobResults.Kind.BACKUP),
                                new JobResults.Outcome(4, new Attempts(AT, attempt, attempt, 2)))));
    }

    private static List<Object> activities(Vm vm) {
        return List.of(
                new SavedActivity.ListedActivity(ACTIVITY, true),
                new SavedActivity.RunningTask(9, ACTIVITY),
                new SavedActivity.UnfinishedActivity(
                        ACTIVITY, SavedActivity.Goal.MIGRATE, Optional.of(ALPHA)),
                new SavedActivity.DescribedVm("web", new VmState.Stopped(vm)),
                new SavedActivity.RenamedSpec(SPEC));
    }
}
