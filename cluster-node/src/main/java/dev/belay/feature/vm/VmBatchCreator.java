package dev.belay.feature.vm;

import dev.belay.decision.VmInput;
import dev.belay.feature.vm.VmCreationHandler.AlreadyExists;
import dev.belay.feature.vm.VmCreationHandler.Plan;
import dev.belay.feature.vm.VmCreationHandler.ValidatedSpec;
import dev.belay.http.HandlerGroup;
import dev.belay.http.Problem;
import dev.belay.http.Problem.Code;
import dev.belay.http.ProblemException;
import dev.belay.model.VmName;
import dev.belay.os.FutureFailures;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;

/** Creates several VMs. It rolls back if any creation fails, and starts none until all exist. */
record VmBatchCreator(VmCreationHandler handler) {

    List<VmView> create(List<Plan> plans, boolean start, DiskReuse diskReuse) {
        var creations =
                HandlerGroup.runAllToCompletion(
                        plans, plan -> handler.execute(plan, false, diskReuse));
        try {
            creations.forEach(HandlerGroup::await);
        } catch (RuntimeException e) {
            throw rollBack(plans, creations, e);
        }
        // The VMs start one at a time, so that each placement accounts for the previous VMs and the
        // load is spread over the servers.
        try {
            return plans.stream().map(plan -> startIfRequested(plan, start)).toList();
        } catch (ProblemException e) {
            var problem = e.problem();
            throw new ProblemException(
                    new Problem(
                            problem.code(),
                            "All VMs were created, but not all were started. "
                                    + problem.detail().replace(VmResource.NOTHING_CHANGED, ""),
                            problem.hint(),
                            problem.extensions()));
        }
    }

    private VmView startIfRequested(Plan plan, boolean start) {
        return switch (plan) {
            case AlreadyExists(var vm) -> handler.toVmView(vm);
            case ValidatedSpec validated ->
                    handler.toVmView(
                            validated,
                            start
                                    ? handler.sender()
                                            .send(validated.spec().name(), new VmInput.Start())
                                    : HandlerGroup.await(
                                                    handler.entities()
                                                            .lookUp(validated.spec().name()))
                                            .state());
        };
    }

    /**
     * Deletes the VMs that a failed batch has definitely created. If the outcome of a creation is
     * unknown, that VM is only listed in the error. Deleting it would be unsafe, because another
     * client may have created a VM with that name.
     */
    private RuntimeException rollBack(
            List<Plan> plans, List<CompletableFuture<VmView>> creations, RuntimeException failure) {
        var createdVms = new ArrayList<VmName>();
        var uncertainVms = new ArrayList<String>();
        for (int i = 0; i < plans.size(); i++) {
            if (plans.get(i) instanceof ValidatedSpec(var spec, _)) {
                if (!creations.get(i).isCompletedExceptionally()) {
                    createdVms.add(spec.name());
                } else if (isOutcomeUnknown(creations.get(i).exceptionNow())) {
                    uncertainVms.add(spec.name().value());
                }
            }
        }
        var deletions =
                HandlerGroup.runAllToCompletion(
                        createdVms, name -> handler.sender().send(name, new VmInput.Delete(true)));
        var undeletedVms =
                IntStream.range(0, createdVms.size())
                        .filter(i -> deletions.get(i).isCompletedExceptionally())
                        .mapToObj(i -> createdVms.get(i).value())
                        .toList();
        return failure instanceof ProblemException e
                ? new ProblemException(
                        e.problem().wrapDetail("", describeRollback(undeletedVms, uncertainVms)))
                : failure;
    }

    private static String describeRollback(List<String> undeletedVms, List<String> uncertainVms) {
        if (undeletedVms.isEmpty() && uncertainVms.isEmpty()) {
            return " The rest of the request was rolled back.";
        }
        var message =
                undeletedVms.isEmpty()
                        ? ""
                        : " These VMs from the request may still exist (stopped): %s."
                                .formatted(String.join(", ", undeletedVms));
        return uncertainVms.isEmpty()
                ? message
                : message
                        + " This request may or may not have created %s; check before deleting."
                                .formatted(String.join(", ", uncertainVms));
    }

    /** Returns whether a request may have taken effect despite this failure. */
    static boolean isOutcomeUnknown(Throwable failure) {
        return !(FutureFailures.unwrap(failure) instanceof ProblemException e)
                || e.problem().code() == Code.OUTCOME_UNKNOWN;
    }
}
