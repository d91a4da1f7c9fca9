package dev.belay.feature.vm;

import static java.util.stream.Collectors.joining;

import dev.belay.admin.ClusterReader;
import dev.belay.admin.NodeInfo;
import dev.belay.decision.cluster.ClusterView.ServerView;
import dev.belay.http.Problem;
import dev.belay.http.Problem.Code;
import dev.belay.http.ProblemException;
import dev.belay.http.ReplyAwaiter;
import dev.belay.http.RequestBody;
import dev.belay.model.FieldError;
import dev.belay.model.ServerName;
import dev.belay.model.spec.VmSpec;
import dev.belay.replica.EligibilityReport;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.stream.IntStream;

/**
 * Rejects a VM that no reachable server can run, because such a VM might wait forever. A server
 * that is currently full counts as eligible, because its capacity may become free.
 */
record PlacementValidator(ClusterReader reader) {
    /**
     * Throws if the VM's placement names an unknown server. Otherwise a typo could leave the VM
     * waiting for a server that does not exist.
     */
    void rejectUnknownServers(VmSpec spec) {
        var knownServers =
                reader.nodes().stream()
                        .filter(node -> node.role().equals("server"))
                        .map(NodeInfo::name)
                        .toList();
        var placement = spec.placement();
        var errors = new ArrayList<FieldError>();
        errors.addAll(unknownServerErrors("only", placement.only(), knownServers));
        errors.addAll(unknownServerErrors("prefer", placement.prefer(), knownServers));
        errors.addAll(unknownServerErrors("avoid", placement.avoid(), knownServers));
        if (!errors.isEmpty()) {
            throw RequestBody.invalidFieldsError(Code.INVALID_SPEC, errors);
        }
    }

    private static List<FieldError> unknownServerErrors(
            String field, List<ServerName> requestedServers, List<ServerName> knownServers) {
        var knownNames = knownServers.stream().map(ServerName::value).sorted().toList();
        return IntStream.range(0, requestedServers.size())
                .filter(i -> !knownServers.contains(requestedServers.get(i)))
                .mapToObj(i ->
                        new FieldError(
                                "placement.%s[%d]".formatted(field, i),
                                "expected one of the cluster's servers (%s), but got '%s'"
                                        .formatted(
                                                String.join(", ", knownNames),
                                                requestedServers.get(i))))
                .toList();
    }

    /**
     * Throws if no reachable server that the placement allows can run the VM. A reachable server
     * that did not respond counts as ineligible.
     */
    void requireEligibleServer(VmSpec spec, Map<ServerName, EligibilityReport> reports) {
        var problemsByServer = findProblems(spec, reports);
        // If no allowed server is reachable, the VM is accepted and waits for a server to come up.
        if (problemsByServer.isEmpty()
                || problemsByServer.values().stream().anyMatch(List::isEmpty)) {
            return;
        }
        var explanation = String.join(" ", formatGroupedByMessage(problemsByServer));
        throw new ProblemException(
                new Problem(
                        Code.NO_ELIGIBLE_SERVER,
                        "VM '%s' cannot run on any %s. %s Nothing was changed."
                                .formatted(
                                        spec.name(),
                                        spec.placement().only().isEmpty()
                                                ? "reachable server"
                                                : "reachable server in placement.only",
                                        explanation),
                        "Change the specification, or fix these problems on at least one server.",
                        Map.of("servers", problemsByServer)),
                reports.entrySet().stream()
                        .anyMatch(report ->
                                spec.placement().allows(report.getKey())
                                        && VmQueries.isTimeout(report.getValue())));
    }

    /**
     * Returns the warnings from the eligible servers. Each warning starts with the names of the
     * servers that reported it.
     */
    static List<String> warnings(VmSpec spec, Map<ServerName, EligibilityReport> reports) {
        var warningsByServer = new TreeMap<String, List<String>>();
        reports.forEach((server, report) -> {
            if (spec.placement().allows(server)
                    && report.problems().isEmpty()
                    && !report.warnings().isEmpty()) {
                warningsByServer.put(server.value(), report.warnings());
            }
        });
        return formatGroupedByMessage(warningsByServer);
    }

    private static List<String> formatGroupedByMessage(Map<String, List<String>> messagesByServer) {
        var serversByMessages = new LinkedHashMap<List<String>, List<String>>();
        messagesByServer.forEach((server, messages) ->
                serversByMessages.computeIfAbsent(messages, _ -> new ArrayList<>()).add(server));
        return serversByMessages.entrySet().stream()
                .map(group ->
                        String.join(", ", group.getValue())
                                + ": "
                                + group.getKey().stream()
                                        .map(ReplyAwaiter::asSentence)
                                        .collect(joining(" ")))
                .toList();
    }

    private TreeMap<String, List<String>> findProblems(
            VmSpec spec, Map<ServerName, EligibilityReport> reports) {
        var view = reader.view();
        var problemsByServer = new TreeMap<String, List<String>>();
        reports.forEach((server, report) -> {
            if (spec.placement().allows(server)) {
                var problems = new ArrayList<>(report.problems());
                view.server(server)
                        .flatMap(serverView -> memoryShortfall(spec, serverView))
                        .ifPresent(problems::add);
                problemsByServer.put(server.value(), List.copyOf(problems));
            }
        });
        return problemsByServer;
    }

    private static Optional<String> memoryShortfall(VmSpec spec, ServerView server) {
        return server.memoryMiB() < spec.memoryMiB()
                ? Optional.of(
                        "This server has only %d MiB for VMs, but the VM needs %d MiB."
                                .formatted(server.memoryMiB(), spec.memoryMiB()))
                : Optional.empty();
    }
}
