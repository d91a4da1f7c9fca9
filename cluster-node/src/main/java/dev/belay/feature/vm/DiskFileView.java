package dev.belay.feature.vm;

import dev.belay.decision.CopyCheck;
import dev.belay.decision.CopyVerdict;
import dev.belay.decision.OrphanedDisks;
import dev.belay.decision.backup.BackupSources;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmState;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.WireName;
import dev.belay.model.spec.DiskKind;
import dev.belay.replica.DiskFile;
import java.time.Instant;
import java.util.List;
import java.util.Optional;

/**
 * One server's copy of a mirrored disk, as the API shows it.
 *
 * @param complete false if the copy is partial, or if its latest writes are in separate overlay
 *     files
 * @param newest false if another server has a more recent copy; empty if unknown
 * @param removable true unless a VM uses the file or may need it
 */
public record DiskFileView(
        ServerName server,
        VmName vm,
        String disk,
        String path,
        int sizeMiB,
        int usedMiB,
        @WireName("written") Instant modifiedAt,
        @WireName("whole") boolean complete,
        Optional<Boolean> newest,
        @WireName("free") boolean removable,
        String explanation) {

    /**
     * Returns the view of a file.
     *
     * @param state the state of the VM under whose name the file is stored, or empty if that state
     *     is unavailable
     * @param check a fresher verdict than that in the VM's state
     */
    static DiskFileView of(
            ServerName server, DiskFile file, Optional<VmState> state, Optional<CopyCheck> check) {
        return state.map(vmState -> of(server, file, vmState, check))
                .orElseGet(() ->
                        view(
                                server,
                                file,
                                Optional.empty(),
                                false,
                                "Cannot determine whether a VM needs this disk"));
    }

    /**
     * Returns the view of an orphaned file that is reserved for another VM. That VM takes over the
     * file at its next start.
     */
    static DiskFileView reservedFor(ServerName server, DiskFile file, VmName inheritingVm) {
        return view(
                server,
                file,
                Optional.empty(),
                false,
                "Will be used by VM '%s' when it starts".formatted(inheritingVm));
    }

    private static DiskFileView of(
            ServerName server, DiskFile file, VmState state, Optional<CopyCheck> check) {
        if (file.note().isPresent()) {
            return view(server, file, Optional.of(false), true, file.note().get());
        }
        if (state instanceof Present present && isOwnedBy(present, file)) {
            var vm = present.vm();
            boolean isAttached =
                    vm.specs()
                            .flatMap(spec -> spec.disks().stream())
                            .anyMatch(disk ->
                                    disk.kind() == DiskKind.MIRRORED
                                            && disk.name().equals(file.disk()));
            return isAttached
                    ? view(
                            server,
                            file,
                            Optional.of(
                                    vm.upToDateServers().isEmpty()
                                            || vm.upToDateServers().contains(server)),
                            false,
                            "In use by VM '%s'".formatted(file.vm())
                                    + describeVerdict(
                                            check.orElseGet(() -> vm.copyHealth().checkOn(server))))
                    : orphanView(
                            server,
                            file,
                            vm.diskHistory().orphanedDisks(),
                            "Detached from VM '%s'");
        }
        if (state instanceof Present present && isFallback(present.vm(), file)) {
            return view(
                    server,
                    file,
                    Optional.empty(),
                    false,
                    "Kept until VM '%s' has run from its reverted or restored disks"
                            .formatted(file.vm()));
        }
        return orphanView(
                server,
                file,
                DiskFileOwners.orphansOf(state),
                state instanceof Present
                        ? "Left by a revert (see vm revert --undo), restore, start from an outdated copy, choice of another copy, takeover, or deleted VM '%s'"
                        : "Orphaned by deleted VM '%s', or left there by its rename");
    }

    private static String describeVerdict(CopyCheck check) {
        return check.verdict() == CopyVerdict.SOUND
                ? ""
                : ", but %s: %s"
                        .formatted(
                                check.verdict().isLost() ? "damaged" : "suspect", check.reason());
    }

    /**
     * Returns whether the file belongs to this VM rather than to an earlier VM of the same name.
     * Inherited files count, even if their directory was renamed ("moved aside").
     */
    private static boolean isOwnedBy(Present present, DiskFile file) {
        var history = present.vm().diskHistory();
        return file.firstEpoch()
                .map(history::ownsDisksOfEpoch)
                .orElse(!file.movedAside() && history.hasVmRun());
    }

    /**
     * Returns whether the file is an old disk that is kept as a fallback after a revert or restore.
     * The new disks are created from the backup only at the VM's next start. If the backup is
     * missing by then, the old disk is still needed (safety rule 29).
     */
    private static boolean isFallback(Vm vm, DiskFile file) {
        return !vm.diskHistory().hasVmRun()
                && !BackupSources.candidateDirectories(vm.spec()).isEmpty()
                && vm.diskHistory().orphanedDisks().stream()
                        .anyMatch(orphans -> !orphans.detached() && containsFile(orphans, file));
    }

    private static DiskFileView orphanView(
            ServerName server,
            DiskFile file,
            List<OrphanedDisks> candidates,
            String explanationFormat) {
        var match = candidates.stream().filter(orphans -> containsFile(orphans, file)).findFirst();
        boolean isFromThisCluster = file.firstEpoch().isPresent() || !file.movedAside();
        var explanation =
                (isFromThisCluster
                                ? explanationFormat
                                : "Orphaned by VM '%s' from a previous cluster")
                        .formatted(file.vm());
        return view(
                server,
                file,
                match.map(orphans -> orphans.upToDateServers().contains(server)),
                true,
                match.filter(orphans -> !orphans.detached())
                        .map(orphans -> explanation + ": --with-old-disks=" + orphans.lastEpoch())
                        .orElse(explanation));
    }

    static boolean containsFile(OrphanedDisks orphans, DiskFile file) {
        return orphans.disks().stream().anyMatch(disk -> disk.name().equals(file.disk()))
                && file.firstEpoch().filter(orphans::includesEpoch).isPresent();
    }

    private static DiskFileView view(
            ServerName server,
            DiskFile file,
            Optional<Boolean> newest,
            boolean removable,
            String explanation) {
        return new DiskFileView(
                server,
                file.vm(),
                file.disk(),
                file.path(),
                file.sizeMiB(),
                file.usedMiB(),
                file.modifiedAt(),
                file.complete(),
                newest,
                removable,
                explanation);
    }
}
