package dev.belay.decision.backup;

import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.vm.state.ReplicaIds;
import dev.belay.decision.vm.state.VmState;
import dev.belay.model.ReplicaId;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * Finds the complete, up-to-date copies of a VM's disks. Copies that are still syncing are
 * excluded.
 */
public final class CompleteDiskCopies {
    private CompleteDiskCopies() {}

    /**
     * Returns the complete copies, starting with the mirror's or lockstep secondary's. The
     * primary's copy is omitted while the VM runs on its mirror's disks.
     */
    public static List<BackupJob.Disks> of(VmState.Present state, ClusterView view) {
        return state.spec().hasWritableSharedDisk() ? withSharedDisks(state, view) : of(state);
    }

    /**
     * Returns whether a scheduled backup should start now. Waiting would not help a stopped VM
     * whose shared disks no server can read, so that backup starts and fails visibly.
     */
    public static boolean isWorthTrying(VmState.Present state, ClusterView view) {
        return (state instanceof VmState.Stopped
                        && state.spec().hasWritableSharedDisk()
                        && state.vm().diskHistory().hasVmRun())
                || !of(state, view).isEmpty();
    }

    /** While the VM runs, only its own server has the shared disks open. */
    private static List<BackupJob.Disks> withSharedDisks(VmState.Present state, ClusterView view) {
        if (state instanceof VmState.Stopped && !state.spec().isMirrored()) {

            return view.servers().stream()
                    .filter(server ->
                            server.acceptsWork() && state.spec().placement().allows(server.name()))
                    // Such a server may see another file of the same name.
                    .filter(server ->
                            !state.vm().sharedDisks().unsafeServers().contains(server.name()))
                    .<BackupJob.Disks>map(server ->
                            new BackupJob.OfflineDisks(
                                    server.name(),
                                    state.spec(),
                                    state.vm().diskHistoryFor(server.name())))
                    .toList();
        }
        return of(state).stream()
                .filter(disks ->
                        !(disks instanceof BackupJob.DisksInUse(var replica))
                                || ReplicaIds.current(state).equals(Optional.of(replica)))
                .toList();
    }

    static List<BackupJob.Disks> of(VmState.Present state) {
        return switch (state) {
            case VmState.Running s ->
                    disksInUseBy(
                            Stream.concat(
                                    s.vm().mirror().stream(),
                                    Stream.of(s.replicaId())
                                            .filter(_ -> s.vm().diskLender().isEmpty())));
            case VmState.Lockstep s -> disksInUseBy(Stream.of(s.secondary(), s.primary()));
            case VmState.Syncing s -> disksInUseBy(s.vm().diskLender().stream());
            case VmState.Stopped s ->
                    s.vm().upToDateServers().stream()
                            .<BackupJob.Disks>map(server ->
                                    new BackupJob.OfflineDisks(
                                            server, s.spec(), s.vm().diskHistoryFor(server)))
                            .toList();
            case VmState.Waiting _,
                    VmState.Placing _,
                    VmState.Starting _,
                    VmState.Pairing _,
                    VmState.GoingSolo _,
                    VmState.Stopping _,
                    VmState.FailingOver _,
                    VmState.BackingOff _ ->
                    List.of();
        };
    }

    private static List<BackupJob.Disks> disksInUseBy(Stream<ReplicaId> replicas) {
        return replicas.<BackupJob.Disks>map(BackupJob.DisksInUse::new).toList();
    }

    public static String unavailableReason(VmState.Present state) {
        var name = state.name();
        return switch (state) {
            case VmState.Syncing _ ->
                    "VM '%s' is syncing to another server; wait for the sync to finish"
                            .formatted(name);
            case VmState.Stopped _ when !state.spec().isMirrored() ->
                    "No server that is up has safe access to the shared disks of VM '%s'; back it up while it runs"
                            .formatted(name);
            case VmState.Stopped _ ->
                    "VM '%s' has never run, so its disks do not exist yet; start it once"
                            .formatted(name);
            case VmState.Waiting _, VmState.BackingOff _ ->
                    "VM '%1$s' is waiting to start. Stop it first: belay vm stop %1$s --wait"
                            .formatted(name);
            default ->
                    "VM '%s' is starting, stopping or failing over; try again in a moment"
                            .formatted(name);
        };
    }
}
