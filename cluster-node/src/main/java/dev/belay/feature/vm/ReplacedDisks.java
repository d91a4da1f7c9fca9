package dev.belay.feature.vm;

import static java.util.stream.Collectors.joining;

import dev.belay.decision.OrphanedDisks;
import dev.belay.decision.backup.BackupSources;
import dev.belay.decision.vm.state.DiskChange;
import dev.belay.decision.vm.state.Vm;
import dev.belay.http.ProblemException;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.spec.DiskKind;
import dev.belay.model.spec.VmSpec;
import dev.belay.replica.DiskFile;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * Provides checks and warnings about the disks that a VM had before it was reverted to a snapshot
 * or backup. Their files remain on the servers, and the VM's disk history lists them as {@link
 * OrphanedDisks}.
 */
final class ReplacedDisks {
    private ReplacedDisks() {}

    /**
     * Returns the disks that the VM had before its revert, or throws if there is no revert to undo.
     */
    static OrphanedDisks requireDisksBeforeRevert(Vm vm, Optional<Vm> vmBeforeRevert) {
        var name = vm.spec().name();
        return vmBeforeRevert
                .flatMap(previous ->
                        DiskChange.orphanedDisksAfterDeletion(previous).stream()
                                .filter(disks ->
                                        !previous.diskHistory().orphanedDisks().contains(disks))
                                .findFirst())
                .filter(vm.diskHistory().orphanedDisks()::contains)
                .orElseThrow(() -> nothingToUndoError(name));
    }

    static ProblemException nothingToUndoError(VmName name) {
        return ProblemException.conflict(
                "VM '%s' has no revert to undo.".formatted(name) + VmResource.NOTHING_CHANGED,
                "List its disk files: belay vm disks " + name);
    }

    /** Throws unless at least one reachable server has up-to-date files for all of the disks. */
    static void requireCompleteCopy(
            VmName vm, OrphanedDisks disks, Map<ServerName, List<DiskFile>> filesByServer) {
        for (var server : disks.upToDateServers()) {
            long foundCount =
                    filesByServer.getOrDefault(server, List.of()).stream()
                            .filter(file ->
                                    file.vm().equals(vm) && DiskFileView.containsFile(disks, file))
                            .map(DiskFile::disk)
                            .distinct()
                            .count();
            if (foundCount == disks.disks().size()) {
                return;
            }
        }
        throw ProblemException.conflict(
                "The disks from before the revert were removed, or their servers (%s) are down."
                                .formatted(describeServers(disks))
                        + VmResource.NOTHING_CHANGED,
                "List the files: belay vm disks " + vm);
    }

    static Optional<String> revertWarning(VmSpec currentSpec, VmSpec revertedSpec) {
        return Stream.of(
                        detachWarning(currentSpec, revertedSpec),
                        localDisksWarning(currentSpec, revertedSpec),
                        sharedDisksWarning(currentSpec, revertedSpec))
                .flatMap(Optional::stream)
                .reduce((first, second) -> first + ". " + second);
    }

    private static Optional<String> sharedDisksWarning(VmSpec currentSpec, VmSpec revertedSpec) {
        var replaced =
                currentSpec.writableSharedDisks().stream()
                        .flatMap(disk -> disk.path().stream())
                        .filter(path -> revertedSpec.files().noneMatch(path::equals))
                        .collect(joining(", "));
        return Optional.of(replaced)
                .filter(paths -> !paths.isEmpty())
                .map(
                        "Belay never deletes shared disks, and an undo needs the replaced ones. Before you delete one, make sure that no VM has it again: %s"
                                ::formatted);
    }

    private static Optional<String> detachWarning(VmSpec currentSpec, VmSpec revertedSpec) {
        var detached = diskNamesOnlyIn(currentSpec, revertedSpec);
        return detached.isEmpty()
                ? Optional.empty()
                : Optional.of(
                        "These disks did not exist at the restore point, and are detached: %s. Their data is kept, like that of the replaced disks. To undo the revert, stop the VM and run: belay vm revert %s --undo"
                                .formatted(String.join(", ", detached), currentSpec.name()));
    }

    /**
     * Adds a warning for each new disk that reuses the name of a former disk but does not get that
     * disk's data.
     */
    static VmCreationHandler.ValidatedSpec withReusedNameWarnings(
            Vm vm, VmCreationHandler.ValidatedSpec validated) {
        var changedSpec = validated.spec();
        var warnings = new ArrayList<>(validated.warnings());
        for (var name : diskNamesOnlyIn(changedSpec, vm.spec())) {
            var orphansWithSameName =
                    vm.diskHistory().orphanedDisks().stream()
                            .filter(orphans ->
                                    orphans.disks().stream()
                                            .anyMatch(disk -> disk.name().equals(name)))
                            .toList();
            if (!orphansWithSameName.isEmpty()
                    && orphansWithSameName.stream()
                            .noneMatch(orphans ->
                                    orphans.detached()
                                            && vm.diskHistory()
                                                    .ownsDisksOfEpoch(orphans.lastEpoch()))) {
                warnings.add(
                        "Disk '%1$s' is a new disk. The data of the earlier '%1$s' was set aside on %2$s by a revert, restore or deletion. Find its files with belay vm disks %3$s, or undo a revert with belay vm revert %3$s --undo."
                                .formatted(
                                        name,
                                        describeServers(orphansWithSameName.getFirst()),
                                        changedSpec.name()));
            }
        }
        return new VmCreationHandler.ValidatedSpec(changedSpec, warnings);
    }

    private static Optional<String> localDisksWarning(VmSpec currentSpec, VmSpec revertedSpec) {
        var paths =
                currentSpec.disks().stream()
                        .filter(disk ->
                                disk.kind() == DiskKind.LOCAL
                                        && revertedSpec.disks().stream()
                                                .noneMatch(
                                                        other -> other.path().equals(disk.path())))
                        .flatMap(disk -> disk.path().stream())
                        .toList();
        return Optional.of(
                        "These local disks are not in the backup, and are detached: %s. Their files are unchanged."
                                .formatted(String.join(", ", paths)))
                .filter(_ -> !paths.isEmpty());
    }

    private static List<String> diskNamesOnlyIn(VmSpec spec, VmSpec otherSpec) {
        var names = new ArrayList<>(BackupSources.diskNames(spec));
        names.removeAll(BackupSources.diskNames(otherSpec));
        return names;
    }

    private static String describeServers(OrphanedDisks disks) {
        return disks.upToDateServers().stream().map(ServerName::value).collect(joining(" and "));
    }
}
