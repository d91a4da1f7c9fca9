package dev.belay.cli.vm;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.node.ObjectNode;
import dev.belay.backup.BackupDirectory;
import dev.belay.backup.BackupManifest;
import dev.belay.cli.backup.BackupCheck;
import dev.belay.cli.backup.BackupPin;
import dev.belay.cli.backup.ImageReadCheck;
import dev.belay.cli.client.ApiClient;
import dev.belay.cli.client.ApiClient.Answer;
import dev.belay.cli.client.ApiPaths;
import dev.belay.cli.client.CliException;
import dev.belay.cli.client.VmStatus;
import dev.belay.cli.common.Session;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Locale;
import java.util.Optional;
import java.util.Set;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code belay vm restore}. */
@Command(
        name = "restore",
        description = {
            "Verify a backup and restore a VM from it.",
            "If the VM still exists, use --replace to roll it back, or --as to create a second VM."
        })
final class VmRestoreCommand extends VmSubcommand {

    @Parameters(
            paramLabel = "<directory>",
            description =
                    "Backup directory. The path must be the same on this machine and on the VM's servers")
    private Path folder;

    @Option(
            names = "--as",
            paramLabel = "<name>",
            description =
                    "Restore under this name, with new MAC addresses and a new UUID. Default: the original name")
    private Optional<String> as = Optional.empty();

    @Option(
            names = "--keep-macs",
            description =
                    "With --as: keep the MAC addresses and the UUID, for a guest that is bound to them")
    private boolean keepMacs;

    @Option(
            names = "--replace",
            description =
                    "Power off and replace the existing VM. Its disks are kept (see belay vm disks)")
    private boolean replace;

    @Option(
            names = {"-f", "--file"},
            paramLabel = "<file>",
            description =
                    "Use this edited copy of the backup's vm.json, for example with another bridge")
    private Optional<Path> file = Optional.empty();

    @Option(
            names = "--no-start",
            description =
                    "Do not start the VM, for example to avoid an IP address conflict with the original")
    private boolean noStart;

    @Mixin private final WaitOptions waiting = new WaitOptions();

    @Override
    public Integer call() {
        return run(this::restore);
    }

    private void restore(Session session) throws InterruptedException {
        var backup = BackupCheck.open(folder);
        if (!backup.isBackup()) {
            throw new CliException(
                    "There is no backup in %s: it has no vm.json.".formatted(folder),
                    "Specify the directory of a single backup, such as /backup/web-20261223-031500.");
        }
        // Before the verification, which may take long.
        var name =
                as.or(() -> file.map(edited -> read(edited).path("name").asText()))
                        .orElseGet(backup::vm);
        var existing =
                name.isBlank()
                        ? Optional.<Answer>empty()
                        : session.client().find(ApiPaths.vm(name));
        if (existing.isPresent() && !replace) {
            throw nameTaken(name);
        }
        if (existing.isPresent()) {
            if (existing.get().body().has("adopted")) {
                throw new CliException(
                        "Replacing '%s' would remove it from libvirt and change its hardware."
                                .formatted(name),
                        "Use belay vm revert, restore it under another name with --as, or delete it first.");
            }
            refuseForeign(session, backup, name);
        }
        try (var _ = new BackupPin(session, backup.path())) {
            restore(session, backup, name, existing.isPresent());
        }
    }

    private void restore(Session session, BackupDirectory backup, String name, boolean exists)
            throws InterruptedException {
        verify(session, backup);
        var spec = specification(session, backup);
        var path = "/vms?start=" + !noStart;
        Answer answer;
        if (exists) {
            create(session, "/vms?dryRun=true", spec);
            if (backup.manifest().isEmpty()) {
                ImageReadCheck.of(backup, session.err());
            }
            answer = new VmReplacement(session, name).with(() -> create(session, path, spec));
        } else {
            answer = create(session, path, spec);
        }
        session.err().println("Created %s from the backup %s.".formatted(name, backup.path()));
        VmOutput.warn(session, answer.body());
        if (noStart) {
            session.err()
                    .println(
                            "Keep the backup until %s has started, because its disks are copied on first start."
                                    .formatted(name));
        }
        VmOutput.tell(
                session, noStart ? answer : waiting.until(VmStatus.RUNS, session, name, answer));
    }

    /** On a share of several clusters, the backups of different VMs have similar names. */
    private static void refuseForeign(Session session, BackupDirectory backup, String name)
            throws InterruptedException {
        var own =
                session.client()
                        .find("/cluster/version")
                        .map(answer -> answer.body().path("clusterId").textValue());
        var origin = backup.origin().map(BackupManifest.Origin::clusterId);
        if (own.isPresent() && origin.isPresent() && !own.equals(origin)) {
            throw new CliException(
                    "This backup is from another cluster (%s), so it may belong to a different VM. This cluster is %s. Nothing was changed."
                            .formatted(origin.get(), own.get()),
                    "If it is the right backup, restore it with --as <name>, or first run: belay vm delete %s --force"
                            .formatted(name));
        }
    }

    private static void verify(Session session, BackupDirectory backup) {
        var check = new BackupCheck(session.err());
        var found = check.verify(backup);
        switch (found.result()) {
            case INTACT -> {}
            case UNVERIFIABLE ->
                    session.err()
                            .println(
                                    "WARNING: This backup has no checksums, so damage cannot be detected. Belay 0.2.0 did not write checksums.");
            case DAMAGED ->
                    throw new CliException(
                            "The backup is damaged: %s. Nothing was changed."
                                    .formatted(String.join("; ", found.problems())),
                            "Remove or rename it, so that --keep does not count it. "
                                    + check.lastGood(backup));
        }
    }

    private Answer create(Session session, String path, ObjectNode spec)
            throws InterruptedException {
        try {
            return session.client().post(path, spec);
        } catch (CliException e) {
            if (e.code().equals("name-taken")) {
                throw nameTaken(spec.path("name").asText());
            }
            if (!Set.of("invalid-spec", "no-server-fits").contains(e.code())) {
                throw e;
            }
            // An installer ISO that is long gone must not prevent a restore.
            if (BackupDirectory.eject(spec)) {
                var answer = create(session, path, spec);
                session.err()
                        .println(
                                "WARNING: The VM was restored with empty CD drives. "
                                        + String.valueOf(e.getMessage())
                                                .replace(" Nothing was changed.", ""));
                return answer;
            }
            throw explained(e, spec);
        }
    }

    private CliException explained(CliException refusal, ObjectNode spec) {
        var original = folder.resolve(BackupDirectory.SPECIFICATION);
        var edit = "copy %s, edit the copy, and restore with -f <copy>.".formatted(original);
        for (int k = 0; k < spec.path("disks").size(); k++) {
            var disk = spec.path("disks").path(k);
            if (refusal.fields().contains("disks[%d].image".formatted(k))
                    && disk.path("path").isTextual()) {
                var image = disk.path("path").asText();
                return new CliException(
                        "The disk '%s' is not in the backup. It is based on the image '%s', which this cluster does not have. Nothing was changed."
                                .formatted(disk.path("name").asText(), image),
                        "Add the image: belay image add <file> --as %s. Or %s"
                                .formatted(image, edit));
            }
        }
        if (keepMacs && refusal.fields().stream().anyMatch(field -> field.endsWith(".mac"))) {
            return new CliException(
                    String.valueOf(refusal.getMessage()),
                    "Omit --keep-macs, or delete the VM that has the address.");
        }
        if (as.isPresent() && refusal.fields().contains("name")) {
            return new CliException(
                    String.valueOf(refusal.getMessage()), "Choose another name with --as.");
        }
        return new CliException(
                "This cluster cannot create the VM described in %s: %s"
                        .formatted(file.orElse(original), refusal.getMessage()),
                refusal.code().equals("no-server-fits")
                        ? "Add the missing resources to a server. Or " + edit
                        : "If the backup is from a newer version, update Belay. Otherwise " + edit);
    }

    private static CliException nameTaken(String name) {
        return new CliException(
                "The VM '%s' already exists. Nothing was changed.".formatted(name),
                "Add --replace to roll it back to this backup, or --as <name> to restore a second VM.");
    }

    private static ObjectNode read(Path edited) {
        var hint = "Specify an edited copy of the backup's vm.json.";
        try {
            if (ApiClient.MAPPER.readTree(edited.toFile()) instanceof ObjectNode spec) {
                return spec;
            }
            throw new CliException(edited + " is not a JSON object.", hint);
        } catch (JsonProcessingException e) {
            throw new CliException(
                    "%s is not valid JSON: %s".formatted(edited, e.getOriginalMessage()), hint);
        } catch (IOException e) {
            throw new CliException("Cannot read " + e.getMessage(), hint);
        }
    }

    private ObjectNode specification(Session session, BackupDirectory backup) {
        // The backup may have been moved, or be mounted elsewhere.
        var spec =
                backup.withImages(
                        file.map(VmRestoreCommand::read).or(backup::specification).orElseThrow(),
                        backup.path());
        var unused = backup.imagesNotIn(spec);
        if (!unused.isEmpty()) {
            throw new CliException(
                    "No mirrored disk in %s uses %s, so that data would not be restored. Nothing was changed."
                            .formatted(file.orElseThrow(), String.join(", ", unused)),
                    "Edit a copy of the backup's vm.json, and keep the image of each mirrored disk.");
        }

        as.filter(name -> !name.equals(spec.path("name").asText()))
                .ifPresent(name -> {
                    var config =
                            spec.at("/cloudInit/networkConfig").asText().toLowerCase(Locale.ROOT);
                    boolean isBound =
                            !spec.at("/cloudInit/refreshNetwork").asBoolean()
                                    || spec.path("nics").findValuesAsText("mac").stream()
                                            .anyMatch(config::contains);
                    if (!keepMacs && spec.hasNonNull("cloudInit") && isBound) {
                        session.err()
                                .println(
                                        "WARNING: This guest's network may be bound to its old MAC address. If it has no network, restore it with --keep-macs, or with -f and a new cloudInit.instance.");
                    }
                    BackupDirectory.rename(spec, name, keepMacs);
                });
        return spec;
    }
}
