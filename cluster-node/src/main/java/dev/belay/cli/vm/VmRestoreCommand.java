package dev.belay.cli.vm;

import dev.belay.backup.BackupDirectory;
import dev.belay.backup.BackupManifest;
import dev.belay.backup.ServerFiles;
import dev.belay.cli.backup.BackupPin;
import dev.belay.cli.backup.BackupVerifier;
import dev.belay.cli.backup.ImageReadCheck;
import dev.belay.cli.client.ApiClient;
import dev.belay.cli.client.ApiClient.Response;
import dev.belay.cli.client.ApiPaths;
import dev.belay.cli.client.CliException;
import dev.belay.cli.client.VmStatus;
import dev.belay.cli.common.Session;
import dev.belay.input.CheckedJson;
import dev.belay.input.CheckedJson.InvalidJsonException;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.Set;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ObjectNode;
import tools.jackson.databind.node.StringNode;

/** Implements {@code belay vm restore}, which creates a VM from a backup. */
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
    private Path backupPath;

    @Option(
            names = "--as",
            paramLabel = "<name>",
            description =
                    "Restore under this name, with new MAC addresses and a new UUID. Default: the original name")
    private Optional<String> newName = Optional.empty();

    @Option(
            names = "--keep-macs",
            description =
                    "With --as: keep the MAC addresses and the UUID, for a guest whose configuration depends on them")
    private boolean keepMacs;

    @Option(
            names = "--replace",
            description =
                    "Power off the existing VM, and roll back its disks and settings. The old disks are kept (see belay vm revert --undo)")
    private boolean replace;

    @Option(
            names = {"-f", "--file"},
            paramLabel = "<file>",
            description =
                    "Use this edited copy of the backup's vm.json, for example with another bridge")
    private Optional<Path> editedSpecFile = Optional.empty();

    @Option(
            names = "--no-start",
            description =
                    "Do not start the VM, for example to avoid an IP address conflict with the original")
    private boolean noStart;

    @Mixin private final StorageOption storage = new StorageOption();
    @Mixin private final CapacityOverride override = new CapacityOverride();
    @Mixin private final WaitOptions waitOptions = new WaitOptions();

    /** The current name of the backup's VM, if it has been renamed since. */
    private Optional<String> renamedTo = Optional.empty();

    @Override
    public Integer call() {
        return run(this::restore);
    }

    /**
     * Restores the VM. Refuses to replace an adopted VM, which is a libvirt VM that Belay protects
     * in place.
     */
    private void restore(Session session) throws IOException, InterruptedException {
        var backup = BackupVerifier.requireReadable(backupPath);
        if (!backup.looksLikeBackup()) {
            throw new CliException(
                    "There is no backup in %s: it has no vm.json.".formatted(backupPath),
                    "Specify the directory of a single backup, such as /backup/web-20261223-031500.");
        }
        renamedTo = findRenamedVm(session, backup);
        if (renamedTo.isPresent() && newName.isEmpty() && editedSpecFile.isEmpty()) {
            if (!replace
                    || session.client().getIfExists(ApiPaths.vm(backup.vmName())).isPresent()) {
                throw new CliException(
                        "This is a backup of the VM that is now named '%s'. Nothing was changed."
                                .formatted(renamedTo.get()),
                        "Add --replace --as %s to roll that VM back, or --as <name> to restore a second VM."
                                .formatted(renamedTo.get()));
            }
            newName = renamedTo;
        }
        // Check for a name conflict first, because verifying the backup may take a long time.
        var name =
                newName.or(() ->
                                editedSpecFile.map(
                                        specFile -> readSpec(specFile).path("name").asString("")))
                        .orElseGet(backup::vmName);
        var existingVm =
                name.isBlank()
                        ? Optional.<Response>empty()
                        : session.client().getIfExists(ApiPaths.vm(name));
        if (existingVm.isPresent() && !replace) {
            throw nameTakenError(name);
        }
        if (existingVm.isPresent()) {
            if (newName.isEmpty()
                    && editedSpecFile.isEmpty()
                    && backup.isNamedAfterOtherVmThan(name)) {
                throw new CliException(
                        "%s would replace the VM '%s', but is not named after it. Nothing was changed."
                                .formatted(backup.name(), name),
                        "The backup was renamed or edited. If that is the right VM, add --as "
                                + name);
            }
            if (existingVm.get().body().has("adopted")) {
                throw new CliException(
                        "Replacing '%s' would remove it from libvirt and change its hardware."
                                .formatted(name),
                        "Use belay vm revert, restore it under another name with --as, or delete it first.");
            }
            rejectIfFromOtherCluster(session, backup, name);
            if (findOwner(session, backup)
                    .filter(owner -> owner.hasNonNull("deleted"))
                    .isPresent()) {
                session.err()
                        .println(
                                "WARNING: This backup is from an earlier VM that was deleted, not from the current '%s'."
                                        .formatted(name));
            }
        }
        try (var _ = new BackupPin(session, backup.path())) {
            verifyAndRestore(session, backup, name, existingVm.isPresent());
        }
    }

    private static Optional<JsonNode> findOwner(Session session, BackupDirectory backup)
            throws InterruptedException {
        var origin = backup.origin();
        return origin.isEmpty()
                ? Optional.empty()
                : session.client()
                        .getIfExists("/backups/owner?vmId=" + ApiPaths.encode(origin.get().vmId()))
                        .map(Response::body);
    }

    private static Optional<String> findRenamedVm(Session session, BackupDirectory backup)
            throws InterruptedException {
        return findOwner(session, backup)
                .filter(owner -> !owner.hasNonNull("deleted"))
                .map(owner -> owner.path("vm").asString(""))
                .filter(name -> !name.equals(backup.vmName()));
    }

    private void verifyAndRestore(
            Session session, BackupDirectory backup, String name, boolean vmExists)
            throws IOException, InterruptedException {
        verifyBackup(session, backup);
        var savedSpec = buildSpec(session, backup);
        if (vmExists && !savedSpec.path("name").asString("").equals(name)) {
            throw new CliException(
                    "The backup's vm.json describes another VM than '%s'. Nothing was changed."
                            .formatted(name),
                    "The backup was edited. Choose another one.");
        }
        checkServerFiles(session, savedSpec, backup);
        if (vmExists && backup.manifest().isEmpty()) {
            ImageReadCheck.verify(backup, session.err());
        }
        var spec = writeSharedDisks(session, savedSpec, renamedTo.orElseGet(backup::vmName));
        var response =
                createVm(
                        session,
                        (vmExists ? ApiPaths.vm(name) + "/replace" : "/vms") + "?start=" + !noStart,
                        spec);
        session.err()
                .println(
                        (vmExists
                                        ? "Replaced %s with the backup %s."
                                        : "Created %s from the backup %s.")
                                .formatted(name, backup.path()));
        session.reportWarnings(response.body());
        if (noStart
                && spec.path("disks").findValues("image").stream()
                        .map(image -> image.asString(""))
                        .anyMatch(image -> image.startsWith("/"))) {
            session.err()
                    .println(
                            "Keep the backup until %s has started, because its disks are copied on first start."
                                    .formatted(name));
        }
        VmOutput.printStatus(
                session,
                noStart
                        ? response
                        : waitOptions.awaitState(VmStatus.RUNNING_STATES, session, name, response));
    }

    /** A guest must not get to read a private file before the operator has seen its name. */
    private void checkServerFiles(Session session, ObjectNode spec, BackupDirectory backup)
            throws IOException, InterruptedException {
        var originalName = renamedTo.orElseGet(backup::vmName);
        var originalVm =
                originalName.isBlank() || backup.isNamedAfterOtherVmThan(backup.vmName())
                        ? ""
                        : session.client()
                                .getIfExists(ApiPaths.vm(originalName))
                                .map(vm -> vm.body().toString())
                                .orElse("");
        var files =
                new ServerFiles(
                        spec, file -> originalVm.contains(StringNode.valueOf(file).toString()));
        if (!noStart && files.isAnyMissingHere()) {
            ejectIsosThatServersLack(session, spec);
        }
        var warning = files.warning();
        if (!noStart && files.mayBePrivate(backup)) {
            throw new CliException(
                    warning.orElseThrow()
                            + ". At least one is on the backup storage, is missing on this machine, or is not readable by all its users. Nothing was changed.",
                    "If they are right, restore with --no-start, and then start the VM.");
        }
        warning.ifPresent(text -> session.err().println("WARNING: " + text));
    }

    /** Throws if the servers lack another file. */
    private void ejectIsosThatServersLack(Session session, ObjectNode spec)
            throws InterruptedException {
        // The disks may go to shared storage, so they need not fit on a server.
        var trial = spec.deepCopy();
        BackupDirectory.backedUpDisks(trial)
                .forEach(disk -> disk.remove(List.of("image", "format")));
        createVm(session, "/vms?dryRun=true", trial);
        if (trial.has("cdroms")) {
            spec.set("cdroms", trial.get("cdroms"));
        }
    }

    /** Returns the specification with the disks that were put on shared storage, if any. */
    private ObjectNode writeSharedDisks(Session session, ObjectNode spec, String originalName)
            throws IOException, InterruptedException {
        boolean isOriginalShared =
                !originalName.isBlank()
                        && session.client()
                                .getIfExists(ApiPaths.vm(originalName))
                                .filter(vm ->
                                        vm.body()
                                                .path("disks")
                                                .valueStream()
                                                .anyMatch(disk ->
                                                        disk.path("kind")
                                                                        .asString("")
                                                                        .equals("SHARED")
                                                                && !disk.path("readOnly")
                                                                        .asBoolean(false)))
                                .isPresent();
        if (!isOriginalShared && storage.value().isEmpty()) {
            return spec;
        }
        var path = "/disks/shared?like=" + ApiPaths.encode(originalName) + storage.querySuffix();
        var lines =
                session.client()
                        .openStream("POST", path, Optional.of(ApiClient.Content.json(spec)));
        return session.followToCompletion(lines, "Writing the disks")
                .result()
                .withObjectProperty("specification");
    }

    /**
     * Prevents replacing a VM with a backup from another cluster. That mistake is easy to make when
     * clusters share their backup storage.
     */
    private static void rejectIfFromOtherCluster(
            Session session, BackupDirectory backup, String name) throws InterruptedException {
        var clusterId =
                session.client()
                        .getIfExists("/cluster/version")
                        .map(response -> response.body().path("clusterId").stringValue(null));
        var backupClusterId = backup.origin().map(BackupManifest.Origin::clusterId);
        if (clusterId.isPresent()
                && backupClusterId.isPresent()
                && !clusterId.equals(backupClusterId)) {
            throw new CliException(
                    "This backup is from another cluster (%s), so it may belong to a different VM. This cluster is %s. Nothing was changed."
                            .formatted(backupClusterId.get(), clusterId.get()),
                    "If it is the right backup, restore it with --as <name>, or first run: belay vm delete %s --force"
                            .formatted(name));
        }
    }

    private static void verifyBackup(Session session, BackupDirectory backup) {
        var verifier = new BackupVerifier(session.err());
        var verification = verifier.verify(backup);
        switch (verification.result()) {
            case INTACT -> {}
            case UNVERIFIABLE ->
                    session.err()
                            .println(
                                    "WARNING: This backup has no checksums, so damage cannot be detected. Snapshots made with reflinks and backups of Belay 0.2.0 have none.");
            case DAMAGED ->
                    throw new CliException(
                            "The backup is damaged: %s. Nothing was changed."
                                    .formatted(String.join("; ", verification.problems())),
                            BackupVerifier.unrecordedDamageHint(backup)
                                    + verifier.lastGoodBackupHint(backup));
        }
        backup.doubtWarning().ifPresent(warning -> session.err().println("WARNING: " + warning));
    }

    private Response createVm(Session session, String apiPath, ObjectNode spec)
            throws InterruptedException {
        try {
            return session.client().post(override.addTo(apiPath), spec);
        } catch (CliException e) {
            if (e.code().equals("unknown-path") && apiPath.contains("/replace?")) {
                throw new CliException(
                        "This node's version cannot replace a VM in one step. Nothing was changed.",
                        "Select an updated node with --api, or delete the VM first.");
            }
            if (e.code().equals("name-taken")) {
                throw nameTakenError(spec.path("name").asString(""));
            }
            if (!Set.of("invalid-spec", "no-server-fits").contains(e.code())) {
                throw e;
            }
            // The error may be caused by an ISO that no longer exists, so retry with empty CD
            // drives.
            if (BackupDirectory.ejectIsos(spec)) {
                var response = createVm(session, apiPath, spec);
                session.err()
                        .println(
                                "WARNING: The VM was restored with empty CD drives. "
                                        + String.valueOf(e.getMessage())
                                                .replace(" Nothing was changed.", ""));
                return response;
            }
            throw withRestoreHint(e, spec);
        }
    }

    private CliException withRestoreHint(CliException refusal, ObjectNode spec) {
        var originalSpecFile = backupPath.resolve(BackupDirectory.SPEC_FILE);
        var editHint =
                "copy %s, edit the copy, and restore with -f <copy>.".formatted(originalSpecFile);
        for (int i = 0; i < spec.path("disks").size(); i++) {
            var disk = spec.path("disks").path(i);
            if (refusal.invalidFields().contains("disks[%d].image".formatted(i))
                    && disk.path("path").isString()) {
                var image = disk.path("path").asString("");
                return new CliException(
                        "The disk '%s' is not in the backup. It is based on the image '%s', which this cluster does not have. Nothing was changed."
                                .formatted(disk.path("name").asString(""), image),
                        "Add the image: belay image add <file> --as %s. Or %s"
                                .formatted(image, editHint));
            }
        }
        if (keepMacs
                && refusal.invalidFields().stream().anyMatch(field -> field.endsWith(".mac"))) {
            return new CliException(
                    String.valueOf(refusal.getMessage()),
                    "Omit --keep-macs, or delete the VM that has the address.");
        }
        if (newName.isPresent() && refusal.invalidFields().contains("name")) {
            return new CliException(
                    String.valueOf(refusal.getMessage()), "Choose another name with --as.");
        }
        return new CliException(
                "This cluster cannot create the VM described in %s: %s"
                        .formatted(editedSpecFile.orElse(originalSpecFile), refusal.getMessage()),
                refusal.code().equals("no-server-fits")
                        ? "Add the missing resources to a server. Or " + editHint
                        : "If the backup is from a newer version, update Belay. Otherwise "
                                + editHint);
    }

    private static CliException nameTakenError(String name) {
        return new CliException(
                "The VM '%s' already exists. Nothing was changed.".formatted(name),
                "Add --replace to roll it back to this backup, or --as <name> to restore a second VM.");
    }

    private static ObjectNode readSpec(Path specFile) {
        var hint = "Specify an edited copy of the backup's vm.json.";
        try {
            if (CheckedJson.read(() -> ApiClient.MAPPER.readTree(specFile.toFile()))
                    instanceof ObjectNode spec) {
                return spec;
            }
            throw new CliException(specFile + " is not a JSON object.", hint);
        } catch (InvalidJsonException e) {
            throw new CliException(
                    "%s is not valid JSON: %s".formatted(specFile, e.getMessage()), hint);
        } catch (IOException e) {
            throw new CliException("Cannot read " + e.getMessage(), hint);
        }
    }

    private ObjectNode buildSpec(Session session, BackupDirectory backup) {
        // Update the image paths, because the backup may have been moved or mounted elsewhere.
        var spec =
                backup.specWithImagePaths(
                        editedSpecFile
                                .map(VmRestoreCommand::readSpec)
                                .or(backup::specification)
                                .orElseThrow(),
                        backup.path());
        var unusedImages = backup.imagesNotIn(spec);
        if (!unusedImages.isEmpty()) {
            throw new CliException(
                    "No mirrored disk in %s uses %s, so that data would not be restored. Nothing was changed."
                            .formatted(
                                    editedSpecFile.orElseThrow(), String.join(", ", unusedImages)),
                    "Edit a copy of the backup's vm.json, and keep the image of each mirrored disk.");
        }

        // A renamed VM still has the MAC addresses that its old name had.
        boolean keepsIdentity = keepMacs || (renamedTo.isPresent() && renamedTo.equals(newName));
        newName.filter(name ->
                        renamedTo.isPresent() || !name.equals(spec.path("name").asString("")))
                .ifPresent(name -> {
                    var networkConfig =
                            spec.at("/cloudInit/networkConfig")
                                    .asString("")
                                    .toLowerCase(Locale.ROOT);
                    boolean mayBeBoundToMac =
                            !spec.at("/cloudInit/refreshNetwork").asBoolean(false)
                                    || spec.path("nics").findValues("mac").stream()
                                            .flatMap(mac -> mac.stringValueOpt().stream())
                                            .anyMatch(networkConfig::contains);
                    if (!keepsIdentity && spec.hasNonNull("cloudInit") && mayBeBoundToMac) {
                        session.err()
                                .println(
                                        "WARNING: This guest's network may be bound to its old MAC address. If it has no network, restore it with --keep-macs, or with -f and a new cloudInit.instance.");
                    }
                    BackupDirectory.renameVmInSpec(spec, name, keepsIdentity);
                });
        return spec;
    }
}
