package dev.belay.cli.server;

import dev.belay.cli.client.ApiClient;
import dev.belay.cli.common.ApiCommand;
import dev.belay.cli.common.Environment;
import java.util.Optional;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** Implements {@code belay spread}, which rebalances VMs by live migration. */
@Command(
        name = "spread",
        description = {
            "Rebalance VMs, for example after a server is back.",
            "Proposes live migrations that separate anti-affinity groups, follow placement.prefer and even out memory use. After you confirm, it runs them one at a time, and waits until each VM is protected again."
        })
public final class SpreadCommand extends ApiCommand implements Callable<Integer> {
    @Option(
            names = {"-y", "--yes"},
            description = "Do not ask for confirmation")
    private boolean skipConfirmation;

    @Option(names = "--dry-run", description = "Only show the proposal")
    private boolean dryRun;

    public SpreadCommand(Environment environment) {
        super(environment);
    }

    @Override
    public Integer call() {
        return connection.run(session -> {
            var proposal = session.client().get("/spread");
            if (proposal.body().isEmpty()) {
                session.printSummary(
                        proposal,
                        () -> "No migration would improve the placement of the protected VMs.");
                return;
            }
            session.printTable(proposal, "vm", "from", "to", "why");
            if (dryRun) {
                return;
            }
            if (!skipConfirmation) {
                session.requireConfirmation(
                        "Migrate these VMs? Each is unprotected while its disks resync.");
            }
            var body =
                    ApiClient.Content.json(
                            ApiClient.MAPPER.createObjectNode().set("moves", proposal.body()));
            session.followToCompletion(
                    session.client().openStream("POST", "/spread", Optional.of(body)), "Migrating");
            session.report("All VMs were migrated and are protected.");
        });
    }
}
