package dev.belay.cli.vm;

import static java.util.stream.Collectors.joining;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import dev.belay.cli.backup.BackupList;
import dev.belay.cli.client.ApiPaths;
import dev.belay.cli.client.CliException;
import dev.belay.cli.client.VmStatus;
import dev.belay.cli.common.Session;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** Implements {@code belay vm snapshot}, {@code snapshots}, {@code revert} and {@code clone}. */
final class SnapshotCommands {
    private SnapshotCommands() {}

    @Command(
            name = "snapshot",
            description = {
                "Take a snapshot of a VM's mirrored disks. The VM keeps running.",
                "Memory is not included. The command returns once the point in time is fixed, and the snapshot is saved in the background."
            })
    static final class TakeSnapshot extends VmSubcommand {
        @Parameters(index = "0", paramLabel = "<name>", description = "VM name")
        private String name = "";

        @Parameters(
                index = "1",
                paramLabel = "<snapshot>",
                description = "Snapshot name, such as before-update")
        private String snapshot = "";

        @Option(names = "--wait", description = "Wait until the snapshot is saved")
        private boolean waitUntilSaved;

        @Override
        public Integer call() {
            return run(session -> {
                var path = ApiPaths.vm(name) + "/snapshots?as=" + ApiPaths.encode(snapshot);
                if (waitUntilSaved) {
                    var completion =
                            session.followToCompletion(
                                    session.client().openStream("POST", path), name);
                    session.println(
                            session.json()
                                    ? completion.toJson()
                                    : "Snapshot %s of %s is saved in %s on server %s."
                                            .formatted(
                                                    snapshot,
                                                    name,
                                                    completion.backupDirectory(),
                                                    completion.server()));
                } else {
                    session.printLine(
                            session.client().startTask(path),
                            () ->
                                    "Snapshot %s of %s is taken, and is being saved. You can revert to it once that has finished: belay tasks"
                                            .formatted(snapshot, name));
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
        private Optional<String> name = Optional.empty();

        @Option(
                names = "--remove",
                paramLabel = "<snapshot>",
                description = "Remove this snapshot or backup of the VM, by name or directory")
        private Optional<String> snapshotToRemove = Optional.empty();

        @Option(
                names = "--deleted",
                description = "Those of deleted VMs, even if a new VM has the name")
        private boolean forDeletedVms;

        @Option(
                names = "--all",
                description = "With --json: include pending, failed and unavailable snapshots")
        private boolean includeUnusable;

        @Override
        public Integer call() {
            return run(session -> {
                var backups = new BackupList(session);
                boolean useDeletedVms =
                        forDeletedVms || (name.isPresent() && backups.isDeletedVm(name.get()));
                if (snapshotToRemove.isEmpty()) {
                    backups.print(
                            useDeletedVms
                                    ? backups.listForDeletedVms(name)
                                    : listForExistingVms(backups),
                            true,
                            includeUnusable);
                    return;
                }
                var path =
                        ApiPaths.vm(name.orElse(""))
                                + "/backups/"
                                + ApiPaths.encode(snapshotToRemove.get());
                session.printLine(
                        useDeletedVms
                                ? backups.remove(
                                        findSnapshotOfDeletedVm(backups, snapshotToRemove.get()))
                                : session.client().sendWithoutBody("DELETE", path),
                        () -> snapshotToRemove.get() + " was removed.");
            });
        }

        private List<ObjectNode> listForExistingVms(BackupList backups)
                throws InterruptedException {
            if (name.isPresent()) {
                return backups.listForVm(name.get());
            }
            var rows = new ArrayList<ObjectNode>();
            for (var vm : backups.session().client().get("/vms").body()) {
                rows.addAll(backups.listForVm(vm.path("name").asText()));
            }
            return rows;
        }

        private ObjectNode findSnapshotOfDeletedVm(BackupList backups, String snapshot)
                throws InterruptedException {
            var matches = BackupList.filterByName(backups.listForDeletedVms(name), snapshot);
            if (matches.size() != 1) {
                throw new CliException(
                        "Deleted VMs with this name have %d snapshots or backups named '%s'. Nothing was changed."
                                .formatted(matches.size(), snapshot),
                        "Specify a folder from: belay vm backups %s --deleted"
                                .formatted(name.orElseThrow()));
            }
            return matches.getFirst();
        }
    }

    @Command(
            name = "revert",
            description = {
                "Revert a VM's mirrored disks to a snapshot or backup.",
                "A running VM is powered off and started again. Its name, MAC addresses and settings stay. The replaced disks are kept until you remove them (see belay vm disks)."
            })
    static final class Revert extends VmSubcommand {
        @Parameters(index = "0", paramLabel = "<name>", description = "VM name")
        private String name = "";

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

        @Spec private CommandSpec spec;

        @Option(
                names = {"-y", "--yes"},
                description = "Do not ask for confirmation")
        private boolean skipConfirmation;

        @Mixin private final WaitOptions waitOptions = new WaitOptions();

        @Override
        public Integer call() {
            if (undo != snapshot.isEmpty()) {
                throw new ParameterException(
                        spec.commandLine(), "Specify either <snapshot> or --undo");
            }
            if (undo) {
                return run(this::undo);
            }
            return run(session -> {
                var vmBefore = session.client().get(ApiPaths.vm(name)).body();
                if (!skipConfirmation) {
                    session.confirm(confirmationPrompt(session));
                }
                session.followToCompletion(
                        session.client()
                                .openStream(
                                        "POST",
                                        ApiPaths.vm(name)
                                                + "/revert?to="
                                                + ApiPaths.encode(snapshot)),
                        "Verifying " + snapshot);
                session.report(
                        "Reverting %1$s to %2$s. The replaced disks are kept, and use space until you remove them (belay vm disks %1$s). To return to them: belay vm revert %1$s --undo"
                                .formatted(name, snapshot));
                boolean shouldRun = vmBefore.path("desired").asText().equals("RUNNING");
                VmOutput.printStatus(
                        session,
                        waitOptions.awaitState(
                                shouldRun ? VmStatus.RUNNING_STATES : WaitOptions.STOPPED_STATES,
                                session,
                                name,
                                session.client().get(ApiPaths.vm(name))));
            });
        }

        private String confirmationPrompt(Session session) throws InterruptedException {
            var disksToDetach =
                    BackupList.filterByName(new BackupList(session).listForVm(name), snapshot)
                            .stream()
                            .flatMap(row -> row.path("detaches").valueStream())
                            .map(JsonNode::asText)
                            .collect(joining(", "));
            return "Power off %s and discard all changes since %s%s?"
                    .formatted(
                            name,
                            snapshot,
                            disksToDetach.isEmpty()
                                    ? ""
                                    : ", detaching the disks added since (" + disksToDetach + ")");
        }

        private void undo(Session session) throws InterruptedException {
            var response =
                    session.client().sendWithoutBody("DELETE", ApiPaths.vm(name) + "/revert");
            VmOutput.printWarnings(session, response.body());
            session.printLine(
                    response,
                    () ->
                            "%1$s has its disks from before the revert again. To start it: belay vm start %1$s"
                                    .formatted(name));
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
        private String name = "";

        @Parameters(index = "1", paramLabel = "<new-name>", description = "Name of the copy")
        private String cloneName = "";

        @Option(
                names = "--from",
                paramLabel = "<snapshot>",
                description = "Copy this snapshot or backup instead of the current disks")
        private Optional<String> sourceSnapshot = Optional.empty();

        @Override
        public Integer call() {
            return run(session -> {
                var path =
                        ApiPaths.vm(name)
                                + "/clone?as="
                                + ApiPaths.encode(cloneName)
                                + sourceSnapshot
                                        .map(text -> "&from=" + ApiPaths.encode(text))
                                        .orElse("");
                session.followToCompletion(session.client().openStream("POST", path), name);
                session.printLine(
                        session.client().get(ApiPaths.vm(cloneName)),
                        () ->
                                "%1$s was created and is stopped. If the guest has a static IP address, it will conflict with %2$s. To start it: belay vm start %1$s"
                                        .formatted(cloneName, name));
            });
        }
    }
}
