package dev.belay.cli.common;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import tools.jackson.databind.JsonNode;

/** Orders VMs, as the API shows them or as files describe them. */
public final class VmOrder {
    private VmOrder() {}

    /**
     * Sorts the VMs so that each comes after its dependencies. The order matters, because a VM
     * waits only for dependencies whose start has already been requested.
     */
    public static List<String> namesInStartOrder(Iterable<JsonNode> vms) {
        var dependenciesByVm = new LinkedHashMap<String, JsonNode>();
        vms.forEach(vm -> dependenciesByVm.put(vm.path("name").asString(""), vm.path("after")));
        var ordered = new ArrayList<String>();
        List.copyOf(dependenciesByVm.keySet())
                .forEach(vm -> addAfterDependencies(vm, dependenciesByVm, ordered));
        return ordered;
    }

    private static void addAfterDependencies(
            String vm, Map<String, JsonNode> unvisited, List<String> ordered) {
        var dependencies = unvisited.remove(vm);
        if (dependencies != null) {
            dependencies.forEach(dependency ->
                    addAfterDependencies(dependency.asString(""), unvisited, ordered));
            ordered.add(vm);
        }
    }
}
