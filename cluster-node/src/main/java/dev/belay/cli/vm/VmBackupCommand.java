package dev.belay.cli.vm;

import com.fasterxml.jackson.databind.JsonNode;
import dev.belay.cli.backup.BackupCheck;
import dev.belay.cli.client.ApiClient;
import dev.belay.cli.client.ApiClient.Content;
import dev.belay.cli.client.ApiPaths;
import dev.belay.cli.client.CliException;
import dev.belay.cli.common.Session;
import dev.belay.cli.common.Target;
import java.io.IOException;
import java.nio.file.Path;
import java.time.ZoneId;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicInteger;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** {@code belay vm backup}. */
@Command(
        name = "backup",
        customSynopsis = {
            "belay vm backup <name> --to <directory> [options]",
            "       belay vm backup verify <directory>"
        },
        description = {
            "Back up a running or stopped VM's mirrored disks, schedule daily backups, or verify backups.",
            "A running VM keeps running. Ctrl-C cancels the backup and leaves nothing behind.",
            "'verify' checks one backup, or all backups in a directory, against their checksums. It works without a cluster. Exit codes: 0 intact, 1 damaged, 3 not verified (no checksums, or permission denied)."
        })
final class VmBackupCommand extends VmSubcommand {
    private static final int NOT_VERIFIED = 3;

    @Parameters(index = "0", paramLabel = "<name>", description = "VM name")
    private String name;

    // Not a subcommand, because a VM may be named "verify".
    @Parameters(
            index = "1",
            arity = "0..1",
            paramLabel = "<directory>",
            description = "After 'verify': a backup, or a directory of backups")
    private Optional<Path> toVerify = Optional.empty();

    @Option(
            names = "--series",
            paramLabel = "<name>",
            description =
                    "Backup series. --keep counts each series separately, so use one per script. Default: manual")
    private Optional<String> series = Optional.empty();

    @Option(
            names = "--accept-mount",
            description =
                    "Proceed even if the directory is on different storage than at the last backup")
    private boolean acceptMount;

    @Option(
            names = "--full",
            description =
                    "Save all data and begin a new chain. Default: save only what changed since the previous backup")
    private boolean full;

    @Option(
            names = "--to",
            paramLabel = "<directory>",
            description =
                    "Target directory, such as an NFS mount. It must exist on the VM's servers. Each backup gets a subdirectory")
    private String to = "";

    @Option(
            names = "--keep",
            paramLabel = "<number>",
            description =
                    "Keep this many backups of the series; older ones are removed once this one is complete. Default: keep all")
    private Optional<Integer> keep = Optional.empty();

    @Option(
            names = "--every",
            paramLabel = "day|never",
            description =
                    "day: back up now and then daily, and alert on failed or missed backups. never: remove the schedule")
    private String every = "";

    @Option(
            names = "--at",
            paramLabel = "<time>",
            description = "With --every day: local time of day. Default: 03:00")
    private Optional<String> at = Optional.empty();

    @Spec
    private CommandSpec spec;

    @Override
    public Integer call() {
        fault().ifPresent(fault -> {
            throw new ParameterException(spec.commandLine(), fault);
        });
        if (toVerify.isPresent()) {
            return verify(toVerify.get());
        }
        return switch (every) {
            case "day" -> run(this::plan);
            case "never" -> run(this::end);
            default -> run(this::saveNow);
        };
    }

    private int verify(Path folder) {
        var code = new AtomicInteger(Target.FAILED);
        run(session ->
                code.set(
                        switch (new BackupCheck(session.err()).report(folder, session)) {
                            case INTACT -> 0;
                            case UNVERIFIABLE -> NOT_VERIFIED;
                            case DAMAGED -> Target.FAILED;
                        }));
        return code.get();
    }

    private Optional<String> fault() {
        boolean verifies = name.equals("verify") && to.isEmpty() && every.isEmpty();
        if (verifies || toVerify.isPresent()) {
            return Optional.of("Specify either '<name> --to <directory>' or 'verify <directory>'")
                    .filter(_ -> !verifies || toVerify.isEmpty());
        }
        if (!every.isEmpty() && (series.isPresent() || acceptMount)) {
            return Optional.of(
                    "--series and --accept-mount apply to a single backup and cannot be used with --every");
        }
        if (!every.isEmpty() && full) {
            return Optional.of("--full applies to a single backup and cannot be used with --every");
        }
        if (every.equals("never")) {
            return Optional.of("--to, --keep and --at cannot be used with --every never")
                    .filter(_ -> !to.isEmpty() || keep.isPresent() || at.isPresent());
        }
        if (!every.isEmpty() && !every.equals("day")) {
            return Optional.of("--every must be day or never, not '%s'".formatted(every));
        }
        if (to.isEmpty()) {
            return Optional.of("A target directory is required, such as --to /backup");
        }
        return at.filter(_ -> every.isEmpty()).map(_ -> "--at requires --every day");
    }

    private void plan(Session session) throws InterruptedException {
        var body = ApiClient.MAPPER.createObjectNode();
        body.put("to", to).put("zone", ZoneId.systemDefault().getId());
        keep.ifPresent(number -> body.put("keep", number));
        at.ifPresent(time -> body.put("at", time));
        var answer = session.client().send("PUT", planPath(), Content.json(body));
        var plans =
                answer.body().valueStream().filter(plan -> plan.path("vm").asText().equals(name));
        session.print(answer, () -> plans.map(this::inWords).forEach(session::println));
    }

    private String inWords(JsonNode plan) {
        return "%s will be backed up to %s daily at %s (%s)%s. %s. To check the status: belay vm backups"
                .formatted(
                        name,
                        to,
                        plan.path("at").asText(),
                        plan.path("zone").asText(),
                        plan.hasNonNull("saved") || plan.hasNonNull("failed")
                                ? ""
                                : ", and the first backup starts now",
                        keep.map("Scheduled backups to keep: %d"::formatted)
                                .orElse("All backups are kept because --keep was not given"));
    }

    private void end(Session session) throws InterruptedException {
        session.printLine(
                session.client().change("DELETE", planPath()),
                () ->
                        "Scheduled backups of %s are off. Existing backups are kept."
                                .formatted(name));
    }

    private String planPath() {
        return ApiPaths.vm(name) + "/backup/plan";
    }

    private void saveNow(Session session) throws IOException, InterruptedException {
        var path =
                ApiPaths.vm(name)
                        + "/backup?to="
                        + ApiPaths.encoded(to)
                        + keep.map(number -> "&keep=" + number).orElse("")
                        + series.map(text -> "&series=" + ApiPaths.encoded(text)).orElse("")
                        + (acceptMount ? "&acceptMount=true" : "")
                        + (full ? "&full=true" : "");
        var warning = "WARNING: Backup of %s: ".formatted(name);
        var failure = "The backup failed and left no files behind: ";
        var done =
                session.follow("POST", path, name, warning, failure)
                        .orElseThrow(() ->
                                new CliException(
                                        "Lost the connection to the server that was running the backup. If an incomplete directory remains, a later backup will remove it.",
                                        "Try again. The backup can also be taken from the VM's mirror."));
        var out = session.out();
        if (session.json()) {
            out.println(done.text());
            return;
        }
        out.println(
                "%s backed up to %s on server %s.".formatted(name, done.folder(), done.server()));
        out.flush();
        // Scripts take the new backup's name from stdout.
        done.removed().forEach(old -> session.report("Removed the older backup " + old));
    }
}
