package dev.belay.cli.vm;

import com.fasterxml.jackson.databind.JsonNode;
import dev.belay.cli.backup.BackupList;
import dev.belay.cli.client.ApiClient;
import dev.belay.cli.common.Table;
import java.io.PrintWriter;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.Optional;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code belay vm backups}. */
@Command(
        name = "backups",
        description =
                "List backup schedules and their latest results, or one VM's backups and snapshots.")
final class VmBackupsCommand extends VmSubcommand {

    @Parameters(arity = "0..1", paramLabel = "<name>", description = "VM name")
    private Optional<String> name = Optional.empty();

    @Option(
            names = "--deleted",
            description =
                    "List the backups and snapshots of deleted VMs, even if a new VM has the name")
    private boolean deleted;

    @Override
    public Integer call() {
        if (name.isPresent() || deleted) {
            return run(session -> {
                var list = new BackupList(session);
                boolean isDeleted = deleted || list.isDeleted(name.get());
                list.print(
                        isDeleted ? list.ofDeleted(name) : list.ofExisting(name.get()),
                        false,
                        false);
            });
        }
        return run(session -> {
            var answer = session.client().get("/backups");
            session.print(answer, () -> print(session.out(), answer.body()));
        });
    }

    private static void print(PrintWriter out, JsonNode plans) {
        if (plans.isEmpty()) {
            out.println(
                    "No backups are scheduled. To schedule one: belay vm backup <name> --to <directory> --every day");
            return;
        }
        var rows = ApiClient.MAPPER.createArrayNode();
        for (var plan : plans) {
            rows.addObject()
                    .put("vm", plan.path("vm").asText())
                    .put("to", plan.path("to").asText())
                    .put("keep", plan.path("keep").asText("all"))
                    .put(
                            "at",
                            "%s %s".formatted(plan.path("at").asText(), plan.path("zone").asText()))
                    .put("newest", time(plan.at("/saved/began")))
                    .put("next", time(plan.path("next")))
                    .put("last attempt", lastTry(plan));
        }
        Table.print(out, rows, "vm", "to", "keep", "at", "newest", "next", "last attempt");
    }

    private static String lastTry(JsonNode plan) {
        if (plan.hasNonNull("failed")) {
            return "failed. " + plan.at("/failed/remark").asText();
        }
        if (!plan.hasNonNull("saved")) {
            return "-";
        }
        var took =
                Duration.between(
                        Instant.parse(plan.at("/saved/began").asText()),
                        Instant.parse(plan.at("/saved/ended").asText()));
        return "completed in %d s. %s"
                .formatted(took.toSeconds(), plan.at("/saved/remark").asText());
    }

    private static String time(JsonNode instant) {
        return instant.isTextual()
                ? Instant.parse(instant.asText()).truncatedTo(ChronoUnit.SECONDS).toString()
                : "-";
    }
}
