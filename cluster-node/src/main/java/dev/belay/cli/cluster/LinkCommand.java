package dev.belay.cli.cluster;

import static java.util.stream.Collectors.joining;

import dev.belay.cli.client.ApiClient;
import dev.belay.cli.client.ApiClient.Response;
import dev.belay.cli.client.ApiPaths;
import dev.belay.cli.common.Session;
import dev.belay.cli.common.TextTable;
import dev.belay.decision.link.Subnet;
import dev.belay.os.TimeMark;
import java.time.Duration;
import java.util.Locale;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.ParentCommand;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ObjectNode;

/** Implements {@code belay cluster link}. */
@Command(name = "link", description = "Add or remove a redundant network for cluster traffic.")
@SuppressWarnings("NullAway.Init") // picocli sets the parent.
final class LinkCommand {
    private static final String PATH = "/cluster/links";
    private static final String SUBNET_HELP = "IPv4 subnet, such as 10.1.0.0/24";
    private static final Duration PROBE_TIMEOUT = Duration.ofSeconds(15);
    private static final Duration POLL_INTERVAL = Duration.ofMillis(500);

    @ParentCommand private ClusterCommand cluster;

    @Command(
            description = {
                "Add a link. At least two nodes must already have an address in its subnet.",
                "A direct cable between two servers counts. VMs keep running."
            })
    int add(
            @Parameters(paramLabel = "<subnet>", description = SUBNET_HELP) String subnet,
            @Option(
                            names = "--prefer",
                            description = "Use this link even while the main link works")
                    boolean prefer) {
        return cluster.connection.run(session -> {
            session.reportWarnings(
                    session.client()
                            .sendWithoutBody(
                                    "POST",
                                    PATH
                                            + "?prefer="
                                            + prefer
                                            + "&subnet="
                                            + ApiPaths.encode(subnet))
                            .body());
            session.report("Saved the link. Probing it …");
            var name = Subnet.parse(subnet).map(Subnet::toString).orElse(subnet);
            var deadline = TimeMark.after(PROBE_TIMEOUT);
            var response = session.client().get(PATH);
            while (!(isProbed(response.body(), name)
                            && (!prefer || isInUseWhereUp(response.body(), name)))
                    && !deadline.hasPassed()) {
                Thread.sleep(POLL_INTERVAL);
                response = session.client().get(PATH);
            }
            print(session, response);
        });
    }

    private static boolean isInUseWhereUp(JsonNode view, String subnet) {
        return view.path("paths")
                .valueStream()
                .filter(path ->
                        path.path("link").asString("").equals(subnet)
                                && path.path("state").asString("").equals("UP"))
                .allMatch(path -> path.path("inUse").asBoolean(false));
    }

    private static boolean isProbed(JsonNode view, String subnet) {
        long nodeCount =
                view.path("links")
                        .valueStream()
                        .filter(link -> link.path("subnet").asString("").equals(subnet))
                        .mapToLong(link -> link.path("addresses").size())
                        .sum();
        long probedCount =
                view.path("paths")
                        .valueStream()
                        .filter(path ->
                                path.path("link").asString("").equals(subnet)
                                        && !path.path("state").asString("").equals("UNKNOWN"))
                        .count();
        return probedCount > 0 && probedCount >= nodeCount * (nodeCount - 1);
    }

    @Command(
            aliases = "rm",
            description = "Remove a link, unless it is the last working one between two nodes.")
    int remove(@Parameters(paramLabel = "<subnet>", description = SUBNET_HELP) String subnet) {
        return cluster.connection.run(session ->
                session.printSummary(
                        session.client()
                                .sendWithoutBody(
                                        "DELETE", PATH + "?subnet=" + ApiPaths.encode(subnet)),
                        () ->
                                "Removed the link %s. The nodes stop using it within a few seconds."
                                        .formatted(subnet)));
    }

    static void list(Session session) throws InterruptedException {
        print(session, session.client().get(PATH));
    }

    private static void print(Session session, Response response) {
        session.reportWarnings(response.body());
        session.print(response, () -> printTables(session, response.body()));
    }

    private static void printTables(Session session, JsonNode view) {
        if (view.path("links").isEmpty()) {
            session.println(
                    "The cluster has only its main link. To add another: belay cluster link add <subnet>");
            return;
        }
        for (var link : view.path("links")) {
            session.println(
                    "%s (%s): %s"
                            .formatted(
                                    link.path("subnet").asString(""),
                                    link.path("preferred").asBoolean(false)
                                            ? "preferred"
                                            : "standby",
                                    link.path("addresses")
                                            .valueStream()
                                            .map(entry ->
                                                    entry.path("node").asString("")
                                                            + " "
                                                            + entry.path("address").asString(""))
                                            .collect(joining(", "))));
        }
        session.println("");
        var rows = ApiClient.MAPPER.createArrayNode();
        view.path("paths").forEach(path -> rows.add(toRow(path)));
        TextTable.print(
                session.out(), rows, "from", "to", "link", "state", "traffic", "loss", "rtt");
        if (rows.findValuesAsString("state").contains("DOWN")) {
            session.println("A link is down. For what to check, run: belay status");
        }
    }

    private static ObjectNode toRow(JsonNode path) {
        int micros = path.path("roundTripMicros").asInt(0);
        return path.asObject()
                .deepCopy()
                .put("traffic", path.path("inUse").asBoolean(false) ? "in use" : "-")
                .put("loss", path.path("lossPercent").asInt(0) + "%")
                .put(
                        "rtt",
                        micros == 0 ? "-" : String.format(Locale.ROOT, "%.2f ms", micros / 1000.0));
    }
}
