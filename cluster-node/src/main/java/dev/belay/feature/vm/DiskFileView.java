package dev.belay.feature.vm;

import dev.belay.model.WireName;
import dev.belay.decision.OrphanedDisks;
import dev.belay.decision.backup.BackupSources;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmState;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.model.DiskKind;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.replica.DiskFile;
import java.time.Instant;
import java.util.List;
import java.util.Optional;

/**
 * One server's file of a mirrored disk.
 *
 * @param complete false: half a copy, or its newest bytes lie beside it
 * @param newest whether no other server has newer bytes of it; null when that is not known
 * @param removable whether no VM has it or may need it, so that it can be removed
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
     * @param state of the VM of that name; empty: not known now
     */
    static DiskFileView of(ServerName server, DiskFile file, Optional<VmState> state) {
        return state.map(vmState -> of(server, file, vmState))
                .orElseGet(() ->
                        view(
                                server,
                                file,
                                Optional.empty(),
                                false,
                                "Cannot determine whether a VM needs this disk"));
    }

    /** A file that a VM of another name goes on with as soon as it starts. */
    static DiskFileView reservedFor(ServerName server, DiskFile file, VmName inheritingVm) {
        return view(
                server,
                file,
                Optional.empty(),
                false,
                "Will be used by VM '%s' when it starts".formatted(inheritingVm));
    }

    private static DiskFileView of(ServerName server, DiskFile file, VmState state) {
        if (state instanceof Present present && isOwnedBy(present, file)) {
            var vm = present.vm();
            boolean isAttached =
                    vm.spec().disks().stream()
                            .anyMatch(disk ->
                                    disk.kind() == DiskKind.MIRRORED
                                            && disk.name().equals(file.disk()));
            return isAttached
                    ? view(
                            server,
                            file,
                            Optional.of(vm.upToDateServers().isEmpty() || vm.upToDateServers().contains(server)),
                            false,
                            "In use by VM '%s'".formatted(file.vm()))
                    : orphanView(server, file, vm.diskHistory().orphanedDisks(), "Detached from VM '%s'");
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
                switch (state) {
                    case VmState.Absent absent -> absent.orphanedDisks();
                    case Present present -> present.vm().diskHistory().orphanedDisks();
                },
                state instanceof Present
                        ? "Left by a revert (see vm revert --undo), restore or deleted VM '%s'"
                        : "Orphaned by deleted VM '%s'");
    }

    /**
     * Whether the file is this VM's own. It may be so even if it was set aside: then the VM is its
     * heir.
     */
    private static boolean isOwnedBy(Present present, DiskFile file) {
        var history = present.vm().diskHistory();
        return file.firstEpoch().map(history::owns).orElse(!file.movedAside() && history.hasRun());
    }

    /** Until the VM has run, its backup may still turn out to be lost (safety.md 29). */
    private static boolean isFallback(Vm vm, DiskFile file) {
        return !vm.diskHistory().hasRun()
                && !BackupSources.candidateDirectories(vm.spec()).isEmpty()
                && vm.diskHistory().orphanedDisks().stream().anyMatch(orphans -> !orphans.detached() && containsFile(orphans, file));
    }

    private static DiskFileView orphanView(
            ServerName server, DiskFile file, List<OrphanedDisks> candidates, String explanationFormat) {
        var match = candidates.stream().filter(orphans -> containsFile(orphans, file)).findFirst();
        boolean isFromThisCluster = file.firstEpoch().isPresent() || !file.movedAside();
        var explanation =
                (isFromThisCluster ? explanationFormat : "Orphaned by VM '%s' from a previous cluster")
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
                && file.firstEpoch().filter(orphans::includes).isPresent();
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
