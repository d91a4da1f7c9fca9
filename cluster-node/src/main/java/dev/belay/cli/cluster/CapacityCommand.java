package dev.belay.cli.cluster;

import dev.belay.cli.common.Session;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.ParentCommand;
import picocli.CommandLine.Spec;
import tools.jackson.databind.JsonNode;

/** Implements {@code belay cluster capacity}. */
@Command(
        name = "capacity",
        description = "Show whether there is enough memory for failover, or enforce that.")
@SuppressWarnings("NullAway.Init") // picocli sets the fields.
final class CapacityCommand implements Callable<Integer> {
    private static final String PATH = "/cluster/capacity";

    @ParentCommand private ClusterCommand cluster;
    @Spec private CommandSpec spec;

    @Option(
            names = "--enforce",
            description = "Refuse starts and changes after which a VM could not fail over")
    private boolean enforce;

    @Option(names = "--off", description = "Stop refusing them")
    private boolean off;

    @Override
    public Integer call() {
        if (enforce && off) {
            throw new ParameterException(spec.commandLine(), "Specify either --enforce or --off.");
        }
        return cluster.connection.run(session -> {
            var response =
                    enforce || off
                            ? session.client().sendWithoutBody(enforce ? "POST" : "DELETE", PATH)
                            : session.client().get(PATH);
            session.print(response, () -> print(session, response.body()));
        });
    }

    private static void print(Session session, JsonNode capacity) {
        session.println(
                capacity.path("enforced").asBoolean(false)
                        ? "The failover capacity policy is enforced."
                        : "The failover capacity policy is off. To turn it on: belay cluster capacity --enforce");
        capacity.path("shortfalls")
                .forEach(shortfall -> session.println(shortfall.path("explanation").asString("")));
        if (capacity.path("shortfalls").isEmpty()) {
            session.println("No VM lacks memory to fail over.");
        }
    }
}
