package dev.belay.decision.site;

import dev.belay.decision.MirrorStep;
import dev.belay.decision.backup.BackupCopyRanking;
import dev.belay.decision.backup.BackupJob;
import dev.belay.decision.backup.CompleteDiskCopies;
import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.vm.state.SiteRights;
import dev.belay.decision.vm.state.VmState;
import dev.belay.model.PairPurpose;
import java.util.List;
import java.util.Map;

/** Chooses the copies from which a standby may read. */
public final class TransferSources {
    private TransferSources() {}

    /** Returns the best one first. Unlike a backup, a transfer also reads during a resync. */
    public static List<BackupJob.Disks> of(VmState.Present state, ClusterView view) {
        var vm = state.vm();
        List<BackupJob.Disks> copies =
                switch (state) {
                    case VmState.Stopped _ when SiteRights.firstServer(vm).isPresent() ->
                            List.of(
                                    new BackupJob.OfflineDisks(
                                            SiteRights.firstServer(vm).get(),
                                            vm.spec(),
                                            vm.diskHistory()));
                    case VmState.Present _
                            when vm.isChangingHardware() && !(state instanceof VmState.Stopped) ->
                            List.of();
                    case VmState.Syncing s
                            when vm.diskLender().isEmpty()
                                    && s.stepPurpose() == PairPurpose.MIRROR
                                    && !s.isAt(MirrorStep.SWITCH) ->
                            List.of(new BackupJob.DisksInUse(s.primary()));
                    default -> CompleteDiskCopies.of(state, view);
                };
        return BackupCopyRanking.rank(vm, copies, Map.of()).stream()
                .map(BackupCopyRanking.Candidate::disks)
                .toList();
    }
}
