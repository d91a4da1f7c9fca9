package dev.belay.cli.vm;

import com.fasterxml.jackson.databind.JsonNode;
import dev.belay.cli.client.ApiClient.Answer;
import dev.belay.cli.client.CliException;
import dev.belay.cli.common.Session;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The VMs that a command is for. */
final class VmSelection {
    @Parameters(paramLabel = "<name>", arity = "0..*", description = "VM names")
    private List<String> names = List.of();

    @Option(
            names = "--all",
            description = "All VMs in the cluster, including any that were already stopped")
    private boolean all;

    interface Request {
        Answer ask(String vm) throws InterruptedException;
    }

    interface Rest {
        void follow(String vm, Answer answer) throws InterruptedException;
    }

    /**
     * Asks for all of them before it follows any. What is refused for one holds up none of the
     * others, and is told at the end.
     */
    void each(Session session, Request request, Rest rest) throws InterruptedException {
        Map<String, Answer> answers = new LinkedHashMap<>();
        CliException refused = null;
        var wanted = wanted(session);
        for (var vm : wanted) {
            try {
                answers.put(vm, request.ask(vm));
            } catch (CliException e) {
                if (wanted.size() == 1) {
                    throw e;
                }
                session.err().println(vm + ": " + e.getMessage());
                refused = e;
            }
        }
        for (var answer : answers.entrySet()) {
            rest.follow(answer.getKey(), answer.getValue());
        }
        if (refused != null) {
            throw refused;
        }
    }

    private List<String> wanted(Session session) throws InterruptedException {
        if (all != names.isEmpty()) {
            throw new CliException("Specify either VM names or --all.", "See: belay vm list");
        }
        if (!all) {
            return names;
        }
        var there = inStartOrder(session.client().get("/vms").body());
        if (there.isEmpty()) {
            session.err().println("There are no VMs.");
        }
        return there;
    }

    /** A VM waits only for those that were started before it. */
    private static List<String> inStartOrder(JsonNode vms) {
        var after = new LinkedHashMap<String, JsonNode>();
        vms.forEach(vm -> after.put(vm.path("name").asText(), vm.path("after")));
        var ordered = new ArrayList<String>();
        List.copyOf(after.keySet()).forEach(vm -> visit(vm, after, ordered));
        return ordered;
    }

    private static void visit(String vm, Map<String, JsonNode> unvisited, List<String> ordered) {
        var before = unvisited.remove(vm);
        if (before != null) {
            before.forEach(other -> visit(other.asText(), unvisited, ordered));
            ordered.add(vm);
        }
    }
}
