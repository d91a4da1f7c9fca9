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
    private final VmCreation creation;

    public VmCreator(ApiContext api, Caller caller) {
        this.creation = new VmResource(api, caller).creation();
    }

    /** Fails with a problem if the VMs could not be created now. */
    public void check(List<VmSpec> specs) {
        creation.planAll(specs);
    }

    /** Creates all or none, and returns the warnings for each. */
    public List<List<String>> create(List<VmSpec> specs) {
        var views = creation.createStopped(specs);
        return views.stream().map(VmView::warnings).toList();
    }

    /**
     * Fails with a problem if the VM conflicts with another one or with a limit. Asks no server.
     */
    public void refuseConflicts(VmSpec spec) {
        creation.refuseTooMany(List.of(spec));
        creation.refuseConflicts(spec, List.of());
    }

    /**
     * Returns the disks of deleted VMs with this name whose files still exist, the latest first.
     */
    public VmInput.Left orphanedDisks(VmName vm) {
        var files = Handlers.start(creation.queries()::diskFiles);
        var state = creation.earlier(vm);
        if (state instanceof VmState.Present namesake) {
            state = new VmState.Absent(namesake.vm().epoch(), namesake.vm().past().kept());
        }
        return OldDisks.left(vm, state, Handlers.await(files));
    }

    /** Sends a request that the caller has checked. */
    public VmState request(VmName vm, VmInput.Request request) {
        return creation.requests().carry(vm, request);
    }
}
