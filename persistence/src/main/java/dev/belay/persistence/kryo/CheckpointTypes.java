package dev.belay.persistence.kryo;

import static dev.belay.persistence.kryo.KryoTypes.since;

import dev.belay.cluster.SavedModel;
import dev.belay.decision.backup.Attempts;
import dev.belay.decision.backup.JobResults;
import dev.belay.decision.task.Activity;
import dev.belay.decision.task.SavedActivity;
import dev.belay.decision.vm.state.OutdatedCopies;

/** Registers the Kryo types of checkpoints, with the class IDs 1160 to 1199. */
final class CheckpointTypes {
    private CheckpointTypes() {}

    static void register(KryoTypes.Registry registry) {
        registry.persisted(1160, "checkpoint.SavedVm/1", SavedModel.SavedVm.class, since(5));
        registry.persisted(
                1161, "checkpoint.SavedServer/1", SavedModel.SavedServer.class, since(5));
        registry.persisted(
                1162,
                "checkpoint.SavedSequenceNumber/1",
                SavedModel.SavedSequenceNumber.class,
                since(5));
        registry.persisted(1163, "checkpoint.SavedToken/1", SavedModel.SavedToken.class, since(5));
        registry.persisted(
                1164, "checkpoint.SavedClusterId/1", SavedModel.SavedClusterId.class, since(5));
        registry.persisted(
                1165, "checkpoint.SavedTarget/1", SavedModel.SavedTarget.class, since(5));
        registry.persisted(
                1166, "checkpoint.SavedSeries/1", SavedModel.SavedSeries.class, since(5));
        registry.persisted(1167, "checkpoint.SavedOwner/1", SavedModel.SavedOwner.class, since(5));
        registry.persisted(
                1168, "checkpoint.SavedBackup/1", SavedModel.SavedBackup.class, since(5));
        registry.persisted(
                1169, "checkpoint.SavedOwnedVm/1", SavedModel.SavedOwnedVm.class, since(5));
        registry.persisted(1170, "checkpoint.JobResults/1", JobResults.class, since(5));
        registry.persisted(
                1171, "checkpoint.ListedActivity/1", SavedActivity.ListedActivity.class, since(5));
        registry.persisted(
                1172, "checkpoint.RunningTask/1", SavedActivity.RunningTask.class, since(5));
        registry.persisted(
                1173,
                "checkpoint.UnfinishedActivity/1",
                SavedActivity.UnfinishedActivity.class,
                since(5));
        registry.persisted(
                1174, "checkpoint.DescribedVm/1", SavedActivity.DescribedVm.class, since(5));
        registry.persisted(
                1175, "checkpoint.RenamedSpec/1", SavedActivity.RenamedSpec.class, since(5));
        registry.nested(1180, OutdatedCopies.class, since(5));
        registry.nested(1181, OutdatedCopies.Copy.class, since(5));
        registry.nested(1182, JobResults.Outcome.class, since(5));
        registry.nested(1183, Attempts.class, since(5));
        registry.nested(1184, Activity.class, since(5));
        registry.nested(1185, Activity.Subject.class, since(5));
        registry.nested(1186, SavedActivity.Goal.class, since(5));
        registry.nested(1187, JobResults.Step.class, since(5));
        registry.nested(1188, JobResults.Kind.class, since(5));
    }
}
