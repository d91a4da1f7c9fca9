package dev.belay.feature.vm;

import dev.belay.decision.Remains;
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
 * @param whole false: half a copy, or its newest bytes lie beside it
 * @param newest whether no other server has newer bytes of it; null when that is not known
 * @param free whether no VM has it or may need it, so that it can be removed
 */
public record DiskFileView(
        ServerName server,
        VmName vm,
        String disk,
        String path,
        int sizeMiB,
        int usedMiB,
        Instant written,
        boolean whole,
        Optional<Boolean> newest,
        boolean free,
        String explanation) {

    /**
     * @param state of the VM of that name; empty: not known now
     */
    static DiskFileView of(ServerName server, DiskFile file, Optional<VmState> state) {
        return state.map(known -> of(server, file, known))
                .orElseGet(() ->
                        view(
                                server,
                                file,
                                Optional.empty(),
                                false,
                                "Cannot determine whether a VM needs this disk"));
    }

    /** A file that a VM of another name goes on with as soon as it starts. */
    static DiskFileView awaitedBy(ServerName server, DiskFile file, VmName heir) {
        return view(
                server,
                file,
                Optional.empty(),
                false,
                "Will be used by VM '%s' when it starts".formatted(heir));
    }

    private static DiskFileView of(ServerName server, DiskFile file, VmState state) {
        if (state instanceof Present present && isOwn(present, file)) {
            var vm = present.vm();
            boolean has =
                    vm.spec().disks().stream()
                            .anyMatch(disk ->
                                    disk.kind() == DiskKind.MIRRORED
                                            && disk.name().equals(file.disk()));
            return has
                    ? view(
                            server,
                            file,
                            Optional.of(vm.legs().isEmpty() || vm.legs().contains(server)),
                            false,
                            "In use by VM '%s'".formatted(file.vm()))
                    : left(server, file, vm.past().kept(), "Detached from VM '%s'");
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
        return left(
                server,
                file,
                switch (state) {
                    case VmState.Absent absent -> absent.remains();
                    case Present present -> present.vm().past().kept();
                },
                state instanceof Present
                        ? "Left by a revert (see vm revert --undo), restore or deleted VM '%s'"
                        : "Orphaned by deleted VM '%s'");
    }

    /**
     * Whether the file is this VM's own. It may be so even if it was set aside: then the VM is its
     * heir.
     */
    private static boolean isOwn(Present present, DiskFile file) {
        var past = present.vm().past();
        return file.began().map(past::owns).orElse(!file.aside() && past.ran());
    }

    /** Until the VM has run, its backup may still turn out to be lost (safety.md 29). */
    private static boolean isFallback(Vm vm, DiskFile file) {
        return !vm.past().ran()
                && !BackupSources.of(vm.spec()).isEmpty()
                && vm.past().kept().stream().anyMatch(old -> !old.taken() && isOf(old, file));
    }

    private static DiskFileView left(
            ServerName server, DiskFile file, List<Remains> all, String whose) {
        var remains = all.stream().filter(one -> isOf(one, file)).findFirst();
        boolean known = file.began().isPresent() || !file.aside();
        var words =
                (known ? whose : "Orphaned by VM '%s' from a previous cluster")
                        .formatted(file.vm());
        return view(
                server,
                file,
                remains.map(one -> one.newest().contains(server)),
                true,
                remains.filter(one -> !one.taken())
                        .map(one -> words + ": --with-old-disks=" + one.last())
                        .orElse(words));
    }

    static boolean isOf(Remains remains, DiskFile file) {
        return remains.disks().stream().anyMatch(disk -> disk.name().equals(file.disk()))
                && file.began().filter(remains::began).isPresent();
    }

    private static DiskFileView view(
            ServerName server,
            DiskFile file,
            Optional<Boolean> newest,
            boolean free,
            String explanation) {
        return new DiskFileView(
                server,
                file.vm(),
                file.disk(),
                file.path(),
                file.sizeMiB(),
                file.usedMiB(),
                file.written(),
                file.whole(),
                newest,
                free,
                explanation);
    }
}
