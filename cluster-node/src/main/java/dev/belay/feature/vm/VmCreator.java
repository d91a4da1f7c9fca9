package dev.belay.feature.vm;

import dev.belay.http.Handlers;
import dev.belay.decision.VmInput;
import dev.belay.decision.vm.state.VmState;
import dev.belay.http.ApiContext;
import dev.belay.http.Caller;
import dev.belay.model.VmName;
import dev.belay.model.VmSpec;
import java.util.List;

/** Lets other features create stopped VMs, with the same checks as the API's own route. */
public final class VmCreator {
    private final VmCreationHandler creationHandler;

    public VmCreator(ApiContext api, Caller caller) {
        this.creationHandler = new VmResource(api, caller).creationHandler();
    }

    /** Fails with a problem if the VMs could not be created now. */
    public void check(List<VmSpec> specs) {
        creationHandler.planAll(specs);
    }

    /** Creates all or none, and returns the warnings for each. */
    public List<List<String>> create(List<VmSpec> specs) {
        var views = creationHandler.createStopped(specs);
        return views.stream().map(VmView::warnings).toList();
    }

    /**
     * Fails with a problem if the VM conflicts with another one or with a limit. Asks no server.
     */
    public void refuseConflicts(VmSpec spec) {
        creationHandler.enforceVmLimit(List.of(spec));
        creationHandler.refuseConflicts(spec, List.of());
    }

    /**
     * Returns the disks of deleted VMs with this name whose files still exist, the latest first.
     */
    public VmInput.AvailableDisks orphanedDisks(VmName vm) {
        var pendingFiles = Handlers.start(creationHandler.queries()::diskFiles);
        var state = creationHandler.requireCurrentState(vm);
        if (state instanceof VmState.Present existing) {
            state = new VmState.Absent(existing.vm().epoch(), existing.vm().diskHistory().orphanedDisks());
        }
        return DiskReuse.findAvailable(vm, state, Handlers.await(pendingFiles));
    }

    /** Sends a request that the caller has checked. */
    public VmState request(VmName vm, VmInput.Request request) {
        return creationHandler.sender().send(vm, request);
    }
}
