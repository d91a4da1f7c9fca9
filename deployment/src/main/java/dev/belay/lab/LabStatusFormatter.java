package dev.belay.lab;

import static java.util.stream.Collectors.joining;

import java.util.stream.Stream;
import tools.jackson.databind.JsonNode;

/** Formats the status of a lab (a test cluster on one machine) as JSON or as a table. */
final class LabStatusFormatter {
    private LabStatusFormatter() {}

    static JsonNode toJson(LabStatus status) {
        var json = LabStore.JSON.createObjectNode().put("name", status.name());
        var nodes = json.putArray("nodes");
        for (var node : status.nodes()) {
            var entry =
                    nodes.addObject()
                            .put("name", node.name())
                            .put("role", node.role())
                            .put("state", node.state().label())
                            .put("api", node.api().toString())
                            .put("link", node.link().label())
                            .put("voter", node.voter())
                            .put("boots", node.bootCount())
                            .put("why", node.reason());
            var faults = entry.putObject("broken");
            node.faults().forEach(fault -> faults.put(fault.component().label(), fault.mode()));
            node.jvmPid().ifPresent(pid -> entry.put("pid", pid));
        }
        return json;
    }

    static String toTable(LabStatus status) {
        var text = new StringBuilder("Lab: " + status.name() + "\n");
        var rowFormat = "  %-10s %-8s %-10s %-10s %-24s %s%n";
        text.append(
                rowFormat.formatted("NODE", "ROLE", "STATE", "LINK", "API", "").stripTrailing());
        for (var node : status.nodes()) {
            text.append('\n')
                    .append(
                            rowFormat
                                    .formatted(
                                            node.name(),
                                            node.role(),
                                            node.state().label(),
                                            node.link().label(),
                                            node.api(),
                                            remarks(node))
                                    .stripTrailing());
        }
        return text.toString();
    }

    private static String remarks(LabStatus.Node node) {
        var faults =
                node.faults().stream()
                        .map(fault ->
                                "%s broken (%s)"
                                        .formatted(fault.component().label(), fault.mode()));
        return Stream.concat(Stream.of(node.reason()), faults)
                .filter(remark -> !remark.isEmpty())
                .collect(joining(", "));
    }
}
