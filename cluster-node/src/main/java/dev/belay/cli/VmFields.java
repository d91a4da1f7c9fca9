package dev.belay.cli;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;

/** A VM's fields in words for people. */
final class VmFields {
    private VmFields() {}

    /** Adds the place in the queue to the state of each VM in a list that waits to be started. */
    static JsonNode withTurns(JsonNode answer) {
        var vms = answer.deepCopy();
        for (var vm : vms) {
            if (vm.path("turn").isInt() && vm instanceof ObjectNode fields) {
                fields.put(
                        "state",
                        "%s, no. %d".formatted(vm.path("state").asText(), vm.path("turn").asInt()));
            }
        }
        return vms;
    }

    static JsonNode readable(JsonNode answer) {
        ObjectNode vm = answer.deepCopy();
        for (var disk : vm.path("disks")) {
            if (disk.path("sizeMiB").asInt() == 0 && disk instanceof ObjectNode fields) {
                fields.put("sizeMiB", "same as file");
            }
        }
        var placement = vm.path("placement");
        if (placement.isObject() && placement.valueStream().allMatch(JsonNode::isEmpty)) {
            vm.put("placement", "any server");
        }
        return vm;
    }
}
