package dev.belay.feature.vm;

import dev.belay.decision.VmInput;
import dev.belay.decision.vm.state.VmState;
import dev.belay.http.ApiContext;
import dev.belay.http.Caller;
import dev.belay.http.HandlerGroup;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.spec.Placement;
import dev.belay.model.spec.ProtectionLevel;
import dev.belay.model.spec.VmSpec;
import java.util.List;

/**
 * Lets other features create VMs without starting them. Specifications are validated as for {@code
 * POST /vms}, but this class does not check the caller's permissions, resolve image names or pin
 * backups.
 */
public final class VmCreator {
    private final VmCreationHandler creationHandler;

    public VmCreator(ApiContext api, Caller caller) {
        this.creationHandler = new VmResource(api, caller).creationHandler();
    }

    /**
     * Validates the specifications without creating any VM, and throws if creation would be
     * refused.
     */
    public void validate(List<VmSpec> specs) {
        creationHandler.planAll(specs);
    }

    /**
     * Creates the VMs, and returns the warnings for each VM. If a creation fails, this method tries
     * to delete the VMs that it has created.
     */
    public List<List<String>> create(List<VmSpec> specs) {
        var views = creationHandler.createStopped(specs);
        return views.stream().map(VmView::warnings).toList();
    }

    /**
     * Throws if the VM conflicts with another VM or would exceed the maximum number of VMs. No
     * server is queried.
     */
    public void checkVmLimitAndConflicts(VmSpec spec) {
        creationHandler.enforceVmLimit(List.of(spec));
        creationHandler.requireNoConflicts(spec, List.of());
    }

    /**
     * Returns the disks left by deleted VMs with this name, newest first. Disks whose files have
     * been removed are omitted.
     */
    public VmInput.AvailableDisks availableOrphanedDisks(VmName vm) {
        var diskFilesFuture = HandlerGroup.supplyAsync(creationHandler.queries()::diskFiles);
        var state = creationHandler.fetchConfirmedState(vm);
        if (state instanceof VmState.Present existing) {
            state =
                    new VmState.Absent(
                            existing.vm().epoch(), existing.vm().diskHistory().orphanedDisks());
        }
        return DiskReuse.findAvailable(
                vm, state, HandlerGroup.await(diskFilesFuture), creationHandler.reader().vms());
    }

    /** Throws if a VM or a server uses the LUN that a disk is about to be copied to. */
    public void requireUnusedDevice(VmName vm, String disk, String target) {
        new SharedDiskSurvey(creationHandler.reader(), creationHandler.queries().serverQueries())
                .requireUnusedDevice(vm, disk, target);
    }

    /**
     * Returns another cluster's VM with the same virtual hardware, as far as these servers have it.
     */
    public VmSpec asCopy(VmSpec spec) {
        var copy =
                creationHandler.withDefaultHardware(
                        new HardwareResolver(creationHandler.reader()).forCopy(spec));
        return copy.withHardware(copy.hardware().withGenerationId(spec.hardware().generationId()));
    }

    /** Throws unless the server has the bridges, files and features that the VM needs. */
    public void requireRunnableOn(VmSpec spec, ServerName server) {
        // Its disks are there already, so they need no space.
        var _ =
                creationHandler.validate(
                        spec.withDisks(
                                        spec.disks().stream()
                                                .map(disk -> disk.withPreallocate(false))
                                                .toList())
                                .withLevel(ProtectionLevel.RESTART)
                                .withPlacement(
                                        new Placement(List.of(server), List.of(), List.of())),
                        List.of());
    }

    /** Returns the state that the VM's entity has confirmed, or throws. */
    public VmState confirmedState(VmName vm) {
        return creationHandler.fetchConfirmedState(vm);
    }

    public void rename(VmState.Present state, VmName to) {
        var _ = new VmRenamer(creationHandler).rename(state, to);
    }

    /** Sends a request that the calling code has already validated. */
    public VmState sendRequest(VmName vm, VmInput.Request request) {
        return creationHandler.sender().send(vm, request);
    }
}
