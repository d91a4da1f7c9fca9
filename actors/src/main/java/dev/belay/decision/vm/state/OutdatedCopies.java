package dev.belay.decision.vm.state;

import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.model.ServerName;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * When each server's copy of a VM's disks fell behind. This is derived from the VM's events, and is
 * not stored.
 *
 * @param unconfirmedStart when the latest start was granted, unless it has been confirmed. The
 *     guest may have been writing since then
 */
public record OutdatedCopies(Map<ServerName, Copy> byServer, Optional<Instant> unconfirmedStart) {
    public static final OutdatedCopies NONE = new OutdatedCopies(Map.of(), Optional.empty());

    /** A copy that had all acknowledged writes to these disks until the given time. */
    public record Copy(Instant outdatedSince, List<String> diskNames) {}

    /** Returns the result of an event that changed the VM from one state to the other. */
    public OutdatedCopies after(VmState before, VmEvent event, VmState after) {
        if (!(before instanceof Present previous && after instanceof Present current)
                || event instanceof VmEvent.VmReverted
                || event instanceof VmEvent.OutdatedCopyChosen) {
            return NONE;
        }
        var copies = new HashMap<>(byServer);
        for (var server : previous.vm().upToDateServers()) {
            copies.put(
                    server,
                    new Copy(unconfirmedStart.orElse(event.at()), disksWithData(previous.vm())));
        }
        copies.keySet().removeAll(current.vm().upToDateServers());
        return new OutdatedCopies(
                Map.copyOf(copies),
                switch (event) {
                    case VmEvent.StartGranted _ -> Optional.of(event.at());
                    case VmEvent.VmStarted _, VmEvent.StartFailed _ -> Optional.empty();
                    default -> unconfirmedStart;
                });
    }

    /** Returns the names of the mirrored disks that a copy needs for the VM to start from it. */
    public static List<String> disksWithData(Vm vm) {
        return vm.spec().mirroredDiskIndexes().stream()
                .map(index -> vm.spec().disks().get(index).name())
                .filter(name -> !vm.diskHistory().newDiskNames().contains(name))
                .toList();
    }
}
