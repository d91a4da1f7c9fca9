package dev.belay.cli.backup;

import dev.belay.cli.client.ApiClient;
import dev.belay.cli.client.ApiPaths;
import dev.belay.cli.common.Session;
import dev.belay.cli.common.TextTable;
import java.util.List;
import java.util.Optional;
import java.util.TreeSet;
import java.util.stream.Stream;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.ParentCommand;
import tools.jackson.databind.JsonNode;

/** Implements {@code belay backup job} and {@code belay backup jobs}. */
@Command(
        name = "job",
        description =
                "Add, change, run or remove a backup job, or acknowledge the VMs that it skips.")
@SuppressWarnings("NullAway.Init") // picocli sets the parent.
final class BackupJobCommand {
    private static final String RESULTS_HINT = "For the results: belay backup jobs";

    @ParentCommand private BackupCommand parent;

    @Command(
            aliases = "add",
            description =
                    "Add a job, or replace all its settings. A new or changed job runs at once.")
    int set(
            @Parameters(paramLabel = "<name>", description = "Job name") String name,
            @Mixin BackupJobOptions options) {
        var body = options.toJson();
        return parent.connection.run(session -> {
            var response = session.client().send("PUT", path(name), ApiClient.Content.json(body));
            var job =
                    response.body()
                            .valueStream()
                            .filter(entry -> entry.path("name").asString("").equals(name))
                            .findFirst()
                            .orElseThrow();
            session.printSummary(
                    response,
                    () ->
                            "%s%nIt selects %d VM(s) now. %s"
                                    .formatted(
                                            describe(job), job.path("vms").size(), RESULTS_HINT));
            session.reportWarnings(job);
        });
    }

    @Command(description = "Run a job now, in the background.")
    int run(@Parameters(paramLabel = "<name>", description = "Job name") String name) {
        return parent.connection.run(session ->
                session.printSummary(
                        session.client().sendWithoutBody("POST", path(name) + "/run"),
                        () -> "Started the job %s. %s".formatted(name, RESULTS_HINT)));
    }

    @Command(aliases = "rm", description = "Remove a job. Its backups are kept.")
    int remove(@Parameters(paramLabel = "<name>", description = "Job name") String name) {
        return parent.connection.run(session -> {
            var before = session.client().get("/backup-jobs").body();
            var response = session.client().sendWithoutBody("DELETE", path(name));
            session.printSummary(
                    response, () -> "Removed the job %s. Its backups are kept.".formatted(name));
            var lost = new TreeSet<>(vmsOf(before));
            vmsOf(response.body()).forEach(lost::remove);
            if (!lost.isEmpty()) {
                session.report(
                        "WARNING: No job backs up %s now. If that is intended: belay backup job acknowledge %s"
                                .formatted(String.join(", ", lost), name));
            }
        });
    }

    private static List<String> vmsOf(JsonNode jobs) {
        return jobs.valueStream()
                .flatMap(job -> job.path("vms").valueStream())
                .filter(vm -> vm.hasNonNull("saved") || vm.hasNonNull("next"))
                .map(vm -> vm.path("vm").asString(""))
                .toList();
    }

    @Command(description = "End the alert about the VMs that a job has lost or cannot back up.")
    int acknowledge(
            @Parameters(paramLabel = "<name>", description = "Job name, even of a removed job")
                    String name) {
        return parent.connection.run(session ->
                session.printSummary(
                        session.client().sendWithoutBody("POST", path(name) + "/acknowledge"),
                        () ->
                                "Acknowledged. To list the VMs without regular backups: belay backup missing"));
    }

    @Command(name = "list", aliases = "ls", hidden = true)
    int listJobs() {
        return parent.jobs();
    }

    static void list(Session session) throws InterruptedException {
        var response = session.client().get("/backup-jobs");
        session.print(
                response,
                () -> {
                    if (response.body().isEmpty()) {
                        session.println(
                                "There are no backup jobs. To add one: belay backup job set --help");
                    }
                    response.body().forEach(job -> print(session, job));
                });
    }

    private static void print(Session session, JsonNode job) {
        session.println(describe(job));
        job.path("warnings")
                .forEach(warning -> session.println("WARNING: " + warning.asString("")));
        var rows = ApiClient.MAPPER.createArrayNode();
        for (var vm : job.path("vms")) {
            var note =
                    Stream.of(
                                    remark(vm, "failed", "FAILED. "),
                                    Optional.of(
                                                    "DAMAGED BACKUPS. See: belay vm backups "
                                                            + vm.path("vm").asString(""))
                                            .filter(_ -> vm.path("damaged").asInt(0) > 0),
                                    Optional.of(
                                                    "THE LATEST BACKUP WAS REMOVED. See: belay vm backups "
                                                            + vm.path("vm").asString(""))
                                            .filter(_ -> vm.path("savedRemoved").asBoolean(false)),
                                    remark(vm, "copyFailed", "OFF-SITE COPY FAILED. "),
                                    remark(vm, "verifyFailed", "VERIFICATION FAILED. "),
                                    Optional.of(vm.path("tested"))
                                            .filter(test ->
                                                    test.isObject()
                                                            && !test.path("outcome")
                                                                    .asString("")
                                                                    .equals("PASSED"))
                                            .map(test ->
                                                    "RESTORE TEST: %s. %s"
                                                            .formatted(
                                                                    BackupCommand.describeOutcome(
                                                                            test),
                                                                    test.path("detail")
                                                                            .asString(""))),
                                    remark(vm, "copied", "Off-site copy: ")
                                            .filter(_ ->
                                                    vm.at("/copied/pruningFailed").asBoolean(false)
                                                            || !vm.at("/copied/deletionRefused")
                                                                    .asBoolean(true)))
                            .flatMap(Optional::stream)
                            .reduce((first, second) -> first + "; " + second)
                            .or(() -> remark(vm, "saved", "OK. "));
            rows.addObject()
                    .put("vm", vm.path("vm").asString(""))
                    .put("saved", time(vm.at("/saved/began")))
                    .put("off-site", time(vm.at("/copied/ended")))
                    .put("due-checked", time(vm.at("/verified/ended")))
                    .put(
                            "test-passed",
                            vm.at("/tested/outcome").asString("").equals("PASSED")
                                    ? time(vm.at("/tested/at"))
                                    : "-")
                    .put("next-test", time(vm.path("nextTest")))
                    .put("next", time(vm.path("next")))
                    .put("note", note.orElse(vm.hasNonNull("next") ? "-" : "It has never run"));
        }
        BackupCommand.printTable(
                session,
                rows,
                "It selects no VM.",
                "vm",
                "saved",
                "off-site",
                "due-checked",
                "test-passed",
                "next-test",
                "next",
                "note");
        session.println("");
    }

    private static Optional<String> remark(JsonNode vm, String attempt, String prefix) {
        return Optional.ofNullable(vm.path(attempt).path("remark").stringValue(null))
                .map(prefix::concat);
    }

    private static String time(JsonNode value) {
        return TextTable.formatValue(value).replaceFirst("\\.\\d+", "");
    }

    private static String describe(JsonNode job) {
        int hours = job.path("everyHours").asInt(0);
        int verifyEveryDays = job.path("verifyEveryDays").asInt(0);
        return "%s: %s to %s, %s %s (%s). Keeps the last %s, and %s daily, %s weekly and %s monthly. %s%s"
                .formatted(
                        job.path("name").asString(""),
                        job.hasNonNull("tag")
                                ? "VMs tagged " + job.path("tag").asString("")
                                : "all VMs",
                        job.path("target").asString(""),
                        hours == 24 ? "daily at" : "every %d h from".formatted(hours),
                        job.path("at").asString(""),
                        job.path("zone").asString(""),
                        job.path("keepLast"),
                        job.path("keepDaily"),
                        job.path("keepWeekly"),
                        job.path("keepMonthly"),
                        verifyEveryDays > 0
                                ? "Verifies each backup every %d day(s).".formatted(verifyEveryDays)
                                : "Never verifies its backups.",
                        job.path("testEveryDays").asInt(0) > 0
                                ? " Tests a restore every %s day(s)."
                                        .formatted(job.path("testEveryDays"))
                                : "");
    }

    private static String path(String name) {
        return "/backup-jobs/" + ApiPaths.encode(name);
    }
}
