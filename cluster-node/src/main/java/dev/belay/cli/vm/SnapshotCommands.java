package dev.belay.cli.vm;

import static java.util.stream.Collectors.joining;

import dev.belay.cli.backup.BackupList;
import dev.belay.cli.client.ApiPaths;
import dev.belay.cli.client.CliException;
import dev.belay.cli.client.VmStatus;
import dev.belay.cli.common.Session;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;
import tools.jackson.databind.node.ObjectNode;

/**
 * Implements {@code belay vm snapshot}, {@code snapshots}, {@code revert} and {@code clone}. The
 * API treats a snapshot as a kind of backup.
 */
final class SnapshotCommands {
    private SnapshotCommands() {}

    @Command(
            name = "snapshot",
            description = {
                "Take a snapshot of a VM's disks. The VM keeps running.",
                "Memory is not included. The command returns as soon as the snapshot is taken. Its data is then saved in the background."
            })
    static final class TakeSnapshot extends VmSubcommand {
        private static final Set<String> LIST_WORDS = Set.of("list", "ls");

        @Spec private CommandSpec commandSpec;

        @Parameters(index = "0", paramLabel = "<name>", description = "VM name")
        private String vmName = "";

        @Parameters(
                index = "1",
                paramLabel = "<snapshot>",
                description = "Snapshot name, such as before-update")
        private String snapshot = "";

        @Option(names = "--wait", description = "Wait until the snapshot is saved")
        private boolean waitUntilSaved;

        @Override
        public Integer call() {
            if (LIST_WORDS.contains(snapshot)) {
                throw new ParameterException(
                        commandSpec.commandLine(),
                        "That would take a snapshot named '%s'. To list them: belay vm snapshots %s"
                                .formatted(snapshot, vmName));
            }
            return run(session -> {
                var path = ApiPaths.vm(vmName) + "/snapshots?as=" + ApiPaths.encode(snapshot);
                if (waitUntilSaved) {
                    var completion =
                            session.followToCompletion(
                                    session.client().openStream("POST", path), vmName);
                    session.println(
                            session.isJsonOutput()
                                    ? completion.toJson()
                                    : "Snapshot %s of %s is saved in %s on server %s."
                                            .formatted(
                                                    snapshot,
                                                    vmName,
                                                    completion.backupDirectory(),
                                                    completion.server()));
                } else {
                    session.printSummary(
                            session.client().startTask(path),
                            () ->
                                    "Snapshot %s of %s was taken and is being saved. You can revert to it once it is saved. To check the progress: belay tasks"
                                            .formatted(snapshot, vmName));
                }
            });
        }
    }

    @Command(name = "snapshots", description = "List or remove snapshots.")
    static final class ListOrRemoveSnapshots extends VmSubcommand {
        @Parameters(
                arity = "0..1",
                paramLabel = "<name>",
                description = "VM name. Default: all VMs")
        private Optional<String> vmName = Optional.empty();

        @Option(
                names = "--remove",
                paramLabel = "<snapshot>",
                description = "Remove this snapshot or backup of the VM, by name or directory")
        private Optional<String> snapshotToRemove = Optional.empty();

        @Option(
                names = "--deleted",
                description =
                        "Select the snapshots of deleted VMs, even if a new VM has the same name")
        private boolean forDeletedVms;

        @Option(
                names = "--all",
                description = "With --json: include pending, failed and unavailable snapshots")
        private boolean includeUnusable;

        @Override
        public Integer call() {
            return run(session -> {
                var backupList = new BackupList(session);
                boolean useDeletedVms =
                        forDeletedVms
                                || (vmName.isPresent()
                                        && backupList.isDeletedVmWithBackups(vmName.get()));
                if (snapshotToRemove.isEmpty()) {
                    backupList.print(
                            useDeletedVms
                                    ? backupList.listForDeletedVms(vmName)
                                    : listForExistingVms(backupList),
                            true,
                            includeUnusable);
                    return;
                }
                var path =
                        ApiPaths.vm(vmName.orElse(""))
                                + "/backups/"
                                + ApiPaths.encode(snapshotToRemove.get());
                session.printSummary(
                        useDeletedVms
                                ? backupList.remove(
                                        findSnapshotOfDeletedVm(backupList, snapshotToRemove.get()))
                                : session.client().sendWithoutBody("DELETE", path),
                        () -> snapshotToRemove.get() + " was removed.");
            });
        }

        private List<ObjectNode> listForExistingVms(BackupList backupList)
                throws InterruptedException {
            if (vmName.isPresent()) {
                return backupList.listForVm(vmName.get());
            }
            var rows = new ArrayList<ObjectNode>();
            for (var vm : backupList.session().client().get("/vms").body()) {
                rows.addAll(backupList.listForVm(vm.path("name").asString("")));
            }
            return rows;
        }

        private ObjectNode findSnapshotOfDeletedVm(BackupList backupList, String snapshot)
                throws InterruptedException {
            var matches =
                    BackupList.filterByNameOrDirectory(
                            backupList.listForDeletedVms(vmName), snapshot);
            if (matches.size() != 1) {
                throw new CliException(
                        "Deleted VMs with this name have %d snapshots or backups named '%s'. Nothing was changed."
                                .formatted(matches.size(), snapshot),
                        "Specify one of the directories listed by: belay vm backups %s --deleted"
                                .formatted(vmName.orElse("NAME")));
            }
            return matches.getFirst();
        }
    }

    @Command(
            name = "revert",
            description = {
                "Revert a VM's disks to a snapshot or backup.",
                "A running VM is powered off and started again. Its name, MAC addresses and settings do not change. The replaced disks are kept until you remove them (for mirrored disks, see belay vm disks)."
            })
    static final class Revert extends VmSubcommand {
        @Parameters(index = "0", paramLabel = "<name>", description = "VM name")
        private String vmName = "";

        @Parameters(
                index = "1",
                arity = "0..1",
                paramLabel = "<snapshot>",
                description = "Snapshot name, or the name or directory of one of this VM's backups")
        private String snapshot = "";

        @Option(
                names = "--undo",
                description =
                        "Return to the disks that the last revert replaced. The VM must be stopped, and its current disks are kept")
        private boolean undo;

        @Spec private CommandSpec commandSpec;

        @Option(
                names = {"-y", "--yes"},
                description = "Do not ask for confirmation")
        private boolean skipConfirmation;

        @Mixin private final StorageOption storage = new StorageOption();
        @Mixin private final WaitOptions waitOptions = new WaitOptions();

        @Override
        public Integer call() {
            if (undo != snapshot.isEmpty()) {
                throw new ParameterException(
                        commandSpec.commandLine(), "Specify either <snapshot> or --undo");
            }
            if (undo) {
                return run(this::undoRevert);
            }
            return run(session -> {
                var vmBefore = session.client().get(ApiPaths.vm(vmName)).body();
                if (!skipConfirmation) {
                    session.requireConfirmation(confirmationPrompt(session));
                }
                session.followToCompletion(
                        session.client()
                                .openStream(
                                        "POST",
                                        ApiPaths.vm(vmName)
                                                + "/revert?to="
                                                + ApiPaths.encode(snapshot)
                                                + storage.querySuffix()),
                        "Verifying " + snapshot);
                session.report(
                        "Reverting %1$s to %2$s. The replaced disks are kept, and use space until you remove them (mirrored ones: belay vm disks %1$s). To return to them: belay vm revert %1$s --undo"
                                .formatted(vmName, snapshot));
                boolean shouldRun = vmBefore.path("desired").asString("").equals("RUNNING");
                VmOutput.printStatus(
                        session,
                        waitOptions.awaitState(
                                shouldRun ? VmStatus.RUNNING_STATES : WaitOptions.STOPPED_STATES,
                                session,
                                vmName,
                                session.client().get(ApiPaths.vm(vmName))));
            });
        }

        private String confirmationPrompt(Session session) throws InterruptedException {
            var disksToDetach =
                    BackupList.filterByNameOrDirectory(
                                    new BackupList(session).listForVm(vmName), snapshot)
                            .stream()
                            .flatMap(row -> row.path("detaches").valueStream())
                            .map(item -> item.asString(""))
                            .collect(joining(", "));
            return "Power off %s and discard all changes since %s%s?"
                    .formatted(
                            vmName,
                            snapshot,
                            disksToDetach.isEmpty()
                                    ? ""
                                    : ", detaching the disks that were added later ("
                                            + disksToDetach
                                            + ")");
        }

        private void undoRevert(Session session) throws InterruptedException {
            var response =
                    session.client().sendWithoutBody("DELETE", ApiPaths.vm(vmName) + "/revert");
            session.reportWarnings(response.body());
            session.printSummary(
                    response,
                    () ->
                            "%1$s has its disks from before the revert again. To start it: belay vm start %1$s"
                                    .formatted(vmName));
        }
    }

    @Command(
            name = "clone",
            description = {
                "Create a stopped copy of a VM, with new MAC addresses and a new UUID.",
                "The original keeps running. Without --from, this takes a snapshot named clone-<new-name>-<time>."
            })
    static final class Clone extends VmSubcommand {
        @Parameters(index = "0", paramLabel = "<name>", description = "VM name")
        private String vmName = "";

        @Parameters(index = "1", paramLabel = "<new-name>", description = "Name of the copy")
        private String cloneName = "";

        @Option(
                names = "--from",
                paramLabel = "<snapshot>",
                description = "Copy this snapshot or backup instead of the current disks")
        private Optional<String> sourceSnapshot = Optional.empty();

        @Mixin private final StorageOption storage = new StorageOption();

        @Override
        public Integer call() {
            return run(session -> {
                var path =
                        ApiPaths.vm(vmName)
                                + "/clone?as="
                                + ApiPaths.encode(cloneName)
                                + storage.querySuffix()
                                + sourceSnapshot
                                        .map(snapshot -> "&from=" + ApiPaths.encode(snapshot))
                                        .orElse("");
                session.followToCompletion(session.client().openStream("POST", path), vmName);
                session.printSummary(
                        session.client().get(ApiPaths.vm(cloneName)),
                        () ->
                                "%1$s was created and is stopped. If the guest has a static IP address, it will conflict with %2$s. To start it: belay vm start %1$s"
                                        .formatted(cloneName, vmName));
            });
        }
    }
}
