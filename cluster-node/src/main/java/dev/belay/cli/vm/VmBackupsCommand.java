package dev.belay.cli.vm;

import dev.belay.cli.backup.BackupList;
import dev.belay.cli.client.ApiClient;
import dev.belay.cli.common.TextTable;
import java.io.PrintWriter;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.Optional;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;
import tools.jackson.databind.JsonNode;

/** Implements {@code belay vm backups}, which lists backups and backup schedules. */
@Command(
        name = "backups",
        description =
                "List backup schedules and their latest results, or one VM's backups and snapshots.")
final class VmBackupsCommand extends VmSubcommand {

    @Parameters(arity = "0..1", paramLabel = "<name>", description = "VM name")
    private Optional<String> vmName = Optional.empty();

    @Option(
            names = "--deleted",
            description =
                    "List the backups and snapshots of deleted VMs, even if a new VM has the same name")
    private boolean forDeletedVms;

    @Option(
            names = "--remove-damaged",
            description =
                    "Remove the VM's backups and snapshots that are listed as damaged. Lists them, and asks first")
    private boolean removesDamaged;

    @Option(
            names = {"-y", "--yes"},
            description = "With --remove-damaged: do not ask for confirmation")
    private boolean skipConfirmation;

    @Spec private CommandSpec commandSpec;

    @Override
    public Integer call() {
        if (removesDamaged && vmName.isEmpty()) {
            throw new ParameterException(
                    commandSpec.commandLine(), "--remove-damaged needs a VM name");
        }
        if (vmName.isPresent() || forDeletedVms) {
            return run(session -> {
                var backupList = new BackupList(session);
                boolean useDeletedVmList =
                        forDeletedVms || backupList.isDeletedVmWithBackups(vmName.get());
                var backups =
                        useDeletedVmList
                                ? backupList.listForDeletedVms(vmName)
                                : backupList.listForVm(vmName.get());
                if (removesDamaged) {
                    backupList.removeDamaged(backups, skipConfirmation);
                } else {
                    backupList.print(backups, false, false);
                }
            });
        }
        return run(session -> {
            var response = session.client().get("/backups");
            session.print(response, () -> printSchedules(session.out(), response.body()));
        });
    }

    private static void printSchedules(PrintWriter out, JsonNode schedules) {
        if (schedules.isEmpty()) {
            out.println(
                    "No backups are scheduled for single VMs. To schedule one: belay vm backup <name> --to <directory> --every day. For backup jobs: belay backup jobs");
            return;
        }
        var rows = ApiClient.MAPPER.createArrayNode();
        for (var schedule : schedules) {
            rows.addObject()
                    .put("vm", schedule.path("vm").asString(""))
                    .put("to", schedule.path("to").asString(""))
                    .put("keep", schedule.path("keep").asString("all"))
                    .put(
                            "at",
                            "%s %s"
                                    .formatted(
                                            schedule.path("at").asString(""),
                                            schedule.path("zone").asString("")))
                    .put("newest", formatTime(schedule.at("/saved/began")))
                    .put("next", formatTime(schedule.path("next")))
                    .put("last attempt", describeLastAttempt(schedule));
        }
        TextTable.print(out, rows, "vm", "to", "keep", "at", "newest", "next", "last attempt");
    }

    /**
     * In the API's JSON, "saved" is the last successful backup and "failed" is a failed attempt.
     */
    private static String describeLastAttempt(JsonNode schedule) {
        if (schedule.hasNonNull("failed")) {
            return "failed. " + schedule.at("/failed/remark").asString("");
        }
        if (!schedule.hasNonNull("saved")) {
            return "-";
        }
        if (schedule.path("savedRemoved").asBoolean(false)) {
            return "completed, but that backup was removed";
        }
        var duration =
                Duration.between(
                        Instant.parse(schedule.at("/saved/began").asString("")),
                        Instant.parse(schedule.at("/saved/ended").asString("")));
        return "completed in %d s. %s"
                .formatted(duration.toSeconds(), schedule.at("/saved/remark").asString(""));
    }

    private static String formatTime(JsonNode instant) {
        return instant.isString()
                ? Instant.parse(instant.asString("")).truncatedTo(ChronoUnit.SECONDS).toString()
                : "-";
    }
}
