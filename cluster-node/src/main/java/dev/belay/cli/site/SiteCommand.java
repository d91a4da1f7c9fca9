package dev.belay.cli.site;

import dev.belay.cli.client.ApiClient;
import dev.belay.cli.client.ApiPaths;
import dev.belay.cli.common.ApiCommand;
import dev.belay.cli.common.Environment;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import tools.jackson.databind.JsonNode;

/** Implements {@code belay site}. */
@Command(
        name = "site",
        description = {
            "Pair this cluster with another site, test the standbys of its VMs, and take them over.",
            "To give a VM a standby, see belay vm replicate."
        },
        subcommands = TakeoverCommand.class)
public final class SiteCommand extends ApiCommand {
    private static final String NAME = "What this cluster calls the other site";

    public SiteCommand(Environment environment) {
        super(environment);
    }

    @Command(description = "List the other sites, and the age of each standby.")
    int list() {
        return connection.run(session -> {
            var sites = session.client().get("/sites");
            var replications = session.client().get("/replications");
            if (session.isJsonOutput()) {
                var both = ApiClient.MAPPER.createObjectNode();
                both.set("sites", sites.body());
                session.println(both.set("vms", replications.body()).toString());
            } else {
                session.print(
                        replications,
                        () -> SiteTables.print(session, sites.body(), replications.body()));
            }
        });
    }

    @Command(description = "Print an invitation, which the other site accepts with belay site add.")
    int invite(
            @Parameters(paramLabel = "<site>", description = NAME) String name,
            @Mixin SiteOptions options) {
        return connection.run(session -> {
            var response =
                    session.client().post(ApiPaths.site(name) + "/invitation", options.toJson());
            session.report(
                    "Run this at site %s, with a name for this site. Keep the invitation secret. It works once, within a day."
                            .formatted(name));
            session.printSummary(
                    response,
                    () -> "belay site add NAME " + response.body().path("invitation").asString(""));
        });
    }

    @Command(description = "Accept another site's invitation.")
    int add(
            @Parameters(index = "0", paramLabel = "<site>", description = NAME) String name,
            @Parameters(
                            index = "1",
                            paramLabel = "<invitation>",
                            description = "From belay site invite at that site")
                    String invitation,
            @Mixin SiteOptions options) {
        return save(
                name,
                options.toJson().put("invitation", invitation),
                "Paired with site %1$s. To give a VM a standby there: belay vm replicate <vm> --to %1$s");
    }

    @Command(
            description = {
                "Change a site's settings.",
                "A repeatable option replaces its whole list, and '' empties it."
            })
    int set(
            @Parameters(paramLabel = "<site>", description = NAME) String name,
            @Mixin SiteOptions options) {
        return save(name, options.toJson(), "Saved the settings for site %s.");
    }

    private int save(String name, JsonNode body, String summary) {
        return connection.run(session ->
                session.printSummary(
                        session.client()
                                .send("PUT", ApiPaths.site(name), ApiClient.Content.json(body)),
                        () -> summary.formatted(name)));
    }

    @Command(
            aliases = "rm",
            description = "End the pairing with a site. Standbys and their disks are kept.")
    int remove(
            @Parameters(paramLabel = "<site>", description = NAME) String name,
            @Option(
                            names = "--force",
                            description =
                                    "Even if VMs are still shared. Confirms that the site is gone for good, and runs none of them")
                    boolean isForced) {
        return connection.run(session ->
                session.printSummary(
                        session.client()
                                .sendWithoutBody(
                                        "DELETE", ApiPaths.site(name) + "?force=" + isForced),
                        () -> "Removed site %s.".formatted(name)));
    }

    @Command(
            description = {
                "Boot a standby's newest point without a network, and wait for its health check or guest agent.",
                "Run this at the standby's site. Replication goes on. Exits with status 1 unless the test passes."
            })
    int test(@Parameters(paramLabel = "<vm>", description = "VM name") String vm) {
        return connection.run(session -> {
            var last = session.runTest(ApiPaths.replication(vm) + "/test");
            session.println(
                    session.isJsonOutput()
                            ? last.toJson()
                            : "The standby of %s passed its test. %s."
                                    .formatted(vm, last.result().path("detail").asString("")));
        });
    }

    @Command(
            description = {
                "Start a VM that waits for the other site's answer, after this whole site was off.",
                "WARNING: If the other site has taken it over, the VM then runs twice (split brain)."
            })
    int claim(
            @Parameters(paramLabel = "<vm>", description = "VM name") String vm,
            @Option(
                            names = {"-y", "--yes"},
                            description = "Do not ask for confirmation")
                    boolean isConfirmed) {
        return connection.run(session -> {
            if (!isConfirmed) {
                session.requireConfirmation(
                        "Are you sure that the other site has not taken over %s?".formatted(vm));
            }
            session.printSummary(
                    session.client().sendWithoutBody("POST", ApiPaths.replication(vm) + "/claim"),
                    () -> "%s no longer waits for the other site.".formatted(vm));
        });
    }
}
