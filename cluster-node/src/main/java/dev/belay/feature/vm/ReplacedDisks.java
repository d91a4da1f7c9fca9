package dev.belay.feature.vm;

import dev.belay.decision.Remains;
import dev.belay.decision.backup.BackupSources;
import dev.belay.decision.vm.state.DiskChange;
import dev.belay.decision.vm.state.Vm;
import dev.belay.http.Problem;
import dev.belay.http.ProblemException;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.VmSpec;
import dev.belay.replica.DiskFile;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Collectors;

/** Checks and explains the disks that a revert has set aside. */
final class ReplacedDisks {
    private ReplacedDisks() {}

    /** Returns the disks that the VM had before its revert, or fails with a problem. */
    static Remains of(Vm vm, Optional<Vm> before) {
        var name = vm.spec().name();
        return before.flatMap(old ->
                        DiskChange.remains(old).stream()
                                .filter(disks -> !old.past().kept().contains(disks))
                                .findFirst())
                .filter(vm.past().kept()::contains)
                .orElseThrow(() ->
                        new ProblemException(
                                Problem.Code.CONFLICT,
                                "VM '%s' has no revert to undo.".formatted(name)
                                        + VmResource.UNCHANGED,
                                "List its disk files: belay vm disks " + name));
    }

    /** Fails unless a server that is up has an up-to-date file of each disk. */
    static void requireFiles(VmName vm, Remains disks, Map<ServerName, List<DiskFile>> files) {
        for (var server : disks.newest()) {
            long found =
                    files.getOrDefault(server, List.of()).stream()
                            .filter(file -> file.vm().equals(vm) && DiskFileView.isOf(disks, file))
                            .map(DiskFile::disk)
                            .distinct()
                            .count();
            if (found == disks.disks().size()) {
                return;
            }
        }
        throw new ProblemException(
                Problem.Code.CONFLICT,
                "The disks from before the revert were removed, or their servers (%s) are down."
                                .formatted(servers(disks))
                        + VmResource.UNCHANGED,
                "List the files: belay vm disks " + vm);
    }

    static Optional<String> detachWarning(VmSpec now, VmSpec reverted) {
        var detached = onlyIn(now, reverted);
        return detached.isEmpty()
                ? Optional.empty()
                : Optional.of(
                        "These disks did not exist then, and are detached: %s. Their data is kept with the replaced disks; to return to those: belay vm revert %s --undo"
                                .formatted(String.join(", ", detached), now.name()));
    }

    /** Warns of each added disk that starts empty although an older disk had its name. */
    static VmCreation.Make withReattachWarnings(Vm vm, VmCreation.Make make) {
        var changed = make.spec();
        var warnings = new ArrayList<>(make.warnings());
        for (var name : onlyIn(changed, vm.spec())) {
            var namesakes =
                    vm.past().kept().stream()
                            .filter(old ->
                                    old.disks().stream().anyMatch(disk -> disk.name().equals(name)))
                            .toList();
            if (!namesakes.isEmpty()
                    && namesakes.stream()
                            .noneMatch(old -> old.taken() && vm.past().owns(old.last()))) {
                warnings.add(
                        "Disk '%1$s' is a new disk. The data of the earlier '%1$s' was set aside on %2$s by a revert, restore or deletion. Find its files with belay vm disks %3$s, or undo a revert with belay vm revert %3$s --undo."
                                .formatted(name, servers(namesakes.getFirst()), changed.name()));
            }
        }
        return new VmCreation.Make(changed, warnings);
    }

    private static List<String> onlyIn(VmSpec spec, VmSpec other) {
        var names = new ArrayList<>(BackupSources.diskNames(spec));
        names.removeAll(BackupSources.diskNames(other));
        return names;
    }

    private static String servers(Remains disks) {
        return disks.newest().stream().map(ServerName::value).collect(Collectors.joining(" and "));
    }
}
