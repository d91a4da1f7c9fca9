package dev.belay.cli.backup;

import dev.belay.backup.OffsiteCatalog;
import dev.belay.backup.VaultRetention;
import dev.belay.cli.client.ApiClient;
import dev.belay.cli.client.CliException;
import dev.belay.cli.common.Session;
import dev.belay.model.CalendarRetention;
import java.time.Duration;
import java.time.ZoneId;
import java.time.temporal.ChronoUnit;
import java.util.List;
import picocli.CommandLine.Option;

/** The options and the output of {@code belay backup offsite prune}. */
final class PruneOptions {
    private static final int MAX_PROTECTED_DAYS = 3650;

    @Option(
            names = "--protect",
            paramLabel = "<days>",
            description = "Keep every copy for this many days after its arrival. Default: 30d")
    private String protection = "30d";

    @Option(
            names = "--keep-daily",
            paramLabel = "<number>",
            description = "Days for which to keep the first copy. Default: 7")
    private int days = 7;

    @Option(
            names = "--keep-weekly",
            paramLabel = "<number>",
            description = "Weeks for which to keep the first copy. Default: 4")
    private int weeks = 4;

    @Option(
            names = "--keep-monthly",
            paramLabel = "<number>",
            description = "Months for which to keep the first copy. Default: 3")
    private int months = 3;

    @Option(
            names = "--clear-locks",
            description = "Remove all locks first. Only while the repository's server is stopped")
    private boolean clearsLocks;

    @Option(names = "--dry-run", description = "Only list the copies that would be removed")
    private boolean isDryRun;

    boolean clearsLocks() {
        return clearsLocks;
    }

    boolean isDryRun() {
        return isDryRun;
    }

    VaultRetention retention() {
        int protectedDays =
                protection.matches("[0-9]{1,4}d?")
                        ? Integer.parseInt(protection.replace("d", ""))
                        : 0;
        if (protectedDays < 1 || protectedDays > MAX_PROTECTED_DAYS) {
            throw new CliException(
                    "--protect must be 1 to %d days.".formatted(MAX_PROTECTED_DAYS),
                    "For example: --protect 30d");
        }
        if (days < 0 || weeks < 0 || months < 0) {
            throw new CliException(
                    "--keep-daily, --keep-weekly and --keep-monthly cannot be negative.", "");
        }
        return new VaultRetention(
                Duration.ofDays(protectedDays),
                new CalendarRetention(days, weeks, months, ZoneId.systemDefault().getId()));
    }

    void print(Session session, List<VaultRetention.Copy> expired) {
        var rows = ApiClient.MAPPER.createArrayNode();
        for (var copy : expired) {
            rows.addObject()
                    .put("vm", copy.snapshot().vm())
                    .put("backup", copy.snapshot().backup())
                    .put("arrived", copy.arrivedAt().truncatedTo(ChronoUnit.SECONDS).toString())
                    .put("id", OffsiteCatalog.shorten(copy.snapshot().id()));
        }
        if (session.isJsonOutput()) {
            session.println(rows.toString());
            return;
        }
        if (!expired.isEmpty()) {
            session.println(
                    isDryRun ? "These copies would be removed:" : "These copies were removed:");
        }
        BackupCommand.printTable(
                session, rows, "No copy has expired.", "vm", "backup", "arrived", "id");
    }
}
