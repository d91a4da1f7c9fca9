package dev.belay.feature.vm;

import dev.belay.admin.ClusterReader;
import dev.belay.admin.NodeInfo;
import dev.belay.decision.cluster.ClusterView.ServerView;
import dev.belay.http.Carrier;
import dev.belay.http.Problem;
import dev.belay.http.Problem.Code;
import dev.belay.http.ProblemException;
import dev.belay.http.RequestBody;
import dev.belay.model.Fault;
import dev.belay.model.ServerName;
import dev.belay.model.VmSpec;
import dev.belay.replica.Fitness;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/**
 * Whether there is a server for a VM that somebody wants to create. One that is only full counts:
 * the VM waits for room. For a server that does not exist it would wait for ever.
 */
record ServerFit(ClusterReader reader) {
    /**
     * Refuses a placement that names unknown servers, as nobody should wait for a misspelt one. New
     * ones can be added to the cluster's configuration first.
     */
    void refuseUnknownNames(VmSpec spec) {
        var known =
                reader.nodes().stream()
                        .filter(node -> node.role().equals("server"))
                        .map(NodeInfo::name)
                        .toList();
        var wish = spec.placement();
        var faults = new ArrayList<Fault>();
        faults.addAll(unknown("only", wish.only(), known));
        faults.addAll(unknown("prefer", wish.prefer(), known));
        faults.addAll(unknown("avoid", wish.avoid(), known));
        if (!faults.isEmpty()) {
            throw RequestBody.invalid(Code.INVALID_SPEC, faults);
        }
    }

    private static List<Fault> unknown(
            String field, List<ServerName> named, List<ServerName> known) {
        var servers = known.stream().map(ServerName::value).sorted().toList();
        return IntStream.range(0, named.size())
                .filter(i -> !known.contains(named.get(i)))
                .mapToObj(i ->
                        new Fault(
                                "placement.%s[%d]".formatted(field, i),
                                "expected one of the cluster's servers (%s), but got '%s'"
                                        .formatted(String.join(", ", servers), named.get(i))))
                .toList();
    }

    /**
     * @param answers what each server that answered has against the VM
     */
    void refuseIfNoneFits(VmSpec spec, Map<ServerName, Fitness> answers) {
        var servers = obstacles(spec, answers);
        // No server answers: nobody knows of an obstacle, and the VM waits for its first server.
        if (servers.isEmpty() || servers.values().stream().anyMatch(List::isEmpty)) {
            return;
        }
        var told = String.join(" ", alike(servers));
        throw new ProblemException(
                new Problem(
                        Code.NO_SERVER_FITS,
                        "VM '%s' cannot run on any %s. %s Nothing was changed."
                                .formatted(
                                        spec.name(),
                                        spec.placement().only().isEmpty()
                                                ? "reachable server"
                                                : "reachable server in placement.only",
                                        told),
                        "Change the specification, or fix these problems on at least one server.",
                        Map.of("servers", servers)));
    }

    /** Tells what will harm the VM on servers that it may run on, with their names. */
    static List<String> warnings(VmSpec spec, Map<ServerName, Fitness> answers) {
        var servers = new TreeMap<String, List<String>>();
        answers.forEach((server, said) -> {
            if (spec.placement().allows(server)
                    && said.problems().isEmpty()
                    && !said.warnings().isEmpty()) {
                servers.put(server.value(), said.warnings());
            }
        });
        return alike(servers);
    }

    /** Says in one sentence what is the same for several servers. */
    private static List<String> alike(Map<String, List<String>> servers) {
        var alike = new LinkedHashMap<List<String>, List<String>>();
        servers.forEach(
                (server, why) -> alike.computeIfAbsent(why, _ -> new ArrayList<>()).add(server));
        return alike.entrySet().stream()
                .map(same ->
                        String.join(", ", same.getValue())
                                + ": "
                                + same.getKey().stream()
                                        .map(Carrier::sentence)
                                        .collect(Collectors.joining(" ")))
                .toList();
    }

    private TreeMap<String, List<String>> obstacles(VmSpec spec, Map<ServerName, Fitness> answers) {
        var view = reader.view();
        var obstacles = new TreeMap<String, List<String>>();
        answers.forEach((server, said) -> {
            if (spec.placement().allows(server)) {
                var all = new ArrayList<>(said.problems());
                view.server(server).flatMap(there -> tooSmall(spec, there)).ifPresent(all::add);
                obstacles.put(server.value(), List.copyOf(all));
            }
        });
        return obstacles;
    }

    private static Optional<String> tooSmall(VmSpec spec, ServerView server) {
        return server.memoryMiB() < spec.memoryMiB()
                ? Optional.of(
                        "This server has only %d MiB for VMs, but the VM needs %d MiB."
                                .formatted(server.memoryMiB(), spec.memoryMiB()))
                : Optional.empty();
    }
}
