package dev.belay.feature.vm;

import dev.belay.admin.ClusterReader;
import dev.belay.decision.FormerName;
import dev.belay.decision.OrphanedDisks;
import dev.belay.decision.vm.state.VmState;
import dev.belay.model.Epoch;
import dev.belay.model.VmName;
import dev.belay.replica.DiskFile;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;

/** Finds the VM of a disk file that a server still stores under an earlier name. */
final class DiskFileOwners {
    private record Claim(VmName vm, FormerName formerName, Predicate<Epoch> ownsEpoch) {}

    private final Map<VmName, List<Claim>> claimsByFormerName = new HashMap<>();

    DiskFileOwners(ClusterReader reader) {
        reader.statesByName()
                .forEach((vm, state) -> {
                    if (state instanceof VmState.Present present) {
                        var history = present.vm().diskHistory();
                        add(vm, history.formerNames(), history::ownsDisksOfEpoch);
                    }
                    orphansOf(state)
                            .forEach(disks -> add(vm, disks.formerNames(), disks::includesEpoch));
                });
    }

    private void add(VmName vm, List<FormerName> names, Predicate<Epoch> ownsEpoch) {
        names.forEach(name ->
                claimsByFormerName
                        .computeIfAbsent(name.vm(), _ -> new ArrayList<>())
                        .add(new Claim(vm, name, ownsEpoch)));
    }

    static List<OrphanedDisks> orphansOf(VmState state) {
        return switch (state) {
            case VmState.Absent absent -> absent.orphanedDisks();
            case VmState.Present present -> present.vm().diskHistory().orphanedDisks();
        };
    }

    /** Returns the file with the name and the epoch that it will have once it is moved. */
    DiskFile asOwned(DiskFile file) {
        for (var claim : claimsByFormerName.getOrDefault(file.vm(), List.of())) {
            var epoch =
                    file.firstEpoch()
                            .flatMap(stored -> claim.formerName.translate(file.vm(), stored))
                            .filter(claim.ownsEpoch);
            if (epoch.isPresent()) {
                return new DiskFile(
                        claim.vm,
                        file.disk(),
                        file.path(),
                        file.movedAside(),
                        epoch,
                        file.sizeMiB(),
                        file.usedMiB(),
                        file.modifiedAt(),
                        file.complete(),
                        file.note());
            }
        }
        return file;
    }
}
