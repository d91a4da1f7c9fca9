package dev.belay.feature.vm;

import static java.util.stream.Collectors.joining;

import dev.belay.decision.vm.state.Vm;
import dev.belay.feature.vm.SpecDifferences.Difference;
import dev.belay.http.Problem;
import dev.belay.http.Problem.Code;
import dev.belay.model.spec.VmSpec;
import java.util.Map;

/**
 * Builds the error for creating a VM whose name is taken. The error's {@code asDescribed} field
 * states whether the existing VM matches the requested specification.
 */
final class NameTakenProblem {
    private NameTakenProblem() {}

    static Problem of(Vm vm, VmSpec desiredSpec) {
        var name = vm.spec().name();
        if (vm.deleting()) {
            return new Problem(
                    Code.NAME_TAKEN,
                    "VM '%s' is being deleted. Nothing was changed.".formatted(name),
                    "Try again once it is no longer listed: belay vm list",
                    Map.of("asDescribed", false));
        }
        var differences = SpecDifferences.between(vm.requestedSpec(), desiredSpec);
        return differences.isEmpty()
                ? new Problem(
                        Code.NAME_TAKEN,
                        "VM '%s' already exists with the same specification. Nothing was changed."
                                .formatted(name),
                        "No action is needed. To treat this as success in scripts, use belay vm create --if-missing, or ?ifMissing=true.",
                        Map.of("asDescribed", true, "differences", differences))
                : new Problem(
                        Code.NAME_TAKEN,
                        "VM '%s' already exists with a different specification: %s. Nothing was changed."
                                .formatted(
                                        name,
                                        differences.stream()
                                                .map(Difference::describe)
                                                .collect(joining("; "))),
                        "To change it: belay vm change -f <file>, or PUT /api/v1/vms/%s. To create a second VM, choose another name."
                                .formatted(name),
                        Map.of("asDescribed", false, "differences", differences));
    }
}
