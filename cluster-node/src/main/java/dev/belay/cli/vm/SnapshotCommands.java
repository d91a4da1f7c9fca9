package dev.belay.cli.vm;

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
import java.util.stream.Collectors;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** {@code belay vm snapshot}, {@code snapshots}, {@code revert} and {@code clone}. */
final class SnapshotCommands {
    private SnapshotCommands() {}

    @Command(
            name = "snapshot",
            description = {
                "Take a snapshot of a VM's mirrored disks. The VM keeps running.",
                "Memory is not included. The command returns once the point in time is fixed, and the snapshot is saved in the background."
            })
    static final class Snapshot extends VmSubcommand {
        @Parameters(index = "0", paramLabel = "<name>", description = "VM name")
        private String name = "";

        @Parameters(
                index = "1",
                paramLabel = "<snapshot>",
                description = "Snapshot name, such as before-update")
        private String snapshot = "";

        @Option(names = "--wait", description = "Wait until the snapshot is saved")
        private boolean wait;

        @Override
        public Integer call() {
            return run(session -> {
                var path = ApiPaths.vm(name) + "/snapshots?as=" + ApiPaths.encoded(snapshot);
                if (wait) {
                    var done = session.finish(session.client().lines("POST", path), name);
                    session.println(
                            session.json()
                                    ? done.text()
                                    : "Snapshot %s of %s is saved in %s on server %s."
                                            .formatted(
                                                    snapshot, name, done.folder(), done.server()));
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

    @Command(
            name = "snapshots",
            description = "List or remove snapshots.")
    static final class Snapshots extends VmSubcommand {
        @Parameters(
                arity = "0..1",
                paramLabel = "<name>",
                description = "VM name. Default: all VMs")
        private Optional<String> name = Optional.empty();

        @Option(
                names = "--remove",
                paramLabel = "<snapshot>",
                description = "Remove this snapshot or backup of the VM, by name or directory")
        private Optional<String> remove = Optional.empty();

        @Option(
                names = "--deleted",
                description = "Those of deleted VMs, even if a new VM has the name")
        private boolean deleted;

        @Option(
                names = "--all",
                description = "With --json: include pending, failed and unavailable snapshots")
        private boolean all;

        @Override
        public Integer call() {
            return run(session -> {
                var list = new BackupList(session);
                boolean isDeleted = deleted || (name.isPresent() && list.isDeleted(name.get()));
                if (remove.isEmpty()) {
                    list.print(isDeleted ? list.ofDeleted(name) : ofExisting(list), true, all);
                    return;
                }
                var path =
                        ApiPaths.vm(name.orElse("")) + "/backups/" + ApiPaths.encoded(remove.get());
                session.printLine(
                        isDeleted
                                ? list.remove(findDeleted(list, remove.get()))
                                : session.client().change("DELETE", path),
                        () -> remove.get() + " was removed.");
            });
        }

        private List<ObjectNode> ofExisting(BackupList list) throws InterruptedException {
            if (name.isPresent()) {
                return list.ofExisting(name.get());
            }
            var rows = new ArrayList<ObjectNode>();
            for (var vm : list.session().client().get("/vms").body()) {
                rows.addAll(list.ofExisting(vm.path("name").asText()));
            }
            return rows;
        }

        private ObjectNode findDeleted(BackupList list, String snapshot)
                throws InterruptedException {
            var matches = BackupList.named(list.ofDeleted(name), snapshot);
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

        @Spec
        private CommandSpec command;

        @Option(
                names = {"-y", "--yes"},
                description = "Do not ask for confirmation")
        private boolean yes;

        @Mixin private final WaitOptions waiting = new WaitOptions();

        @Override
        public Integer call() {
            if (undo != snapshot.isEmpty()) {
                throw new ParameterException(
                        command.commandLine(), "Specify either <snapshot> or --undo");
            }
            if (undo) {
                return run(this::undo);
            }
            return run(session -> {
                var before = session.client().get(ApiPaths.vm(name)).body();
                if (!yes) {
                    session.confirm(question(session));
                }
                session.finish(
                        session.client()
                                .lines(
                                        "POST",
                                        ApiPaths.vm(name)
                                                + "/revert?to="
                                                + ApiPaths.encoded(snapshot)),
                        "Verifying " + snapshot);
                session.report(
                        "Reverting %1$s to %2$s. The replaced disks are kept, and use space until you remove them (belay vm disks %1$s). To return to them: belay vm revert %1$s --undo"
                                .formatted(name, snapshot));
                boolean runs = before.path("desired").asText().equals("RUNNING");
                VmOutput.tell(
                        session,
                        waiting.until(
                                runs ? VmStatus.RUNS : WaitOptions.STOPPED,
                                session,
                                name,
                                session.client().get(ApiPaths.vm(name))));
            });
        }

        private String question(Session session) throws InterruptedException {
            var detached =
                    BackupList.named(new BackupList(session).ofExisting(name), snapshot).stream()
                            .flatMap(row -> row.path("detaches").valueStream())
                            .map(JsonNode::asText)
                            .collect(Collectors.joining(", "));
            return "Power off %s and discard all changes since %s%s?"
                    .formatted(
                            name,
                            snapshot,
                            detached.isEmpty()
                                    ? ""
                                    : ", detaching the disks added since (" + detached + ")");
        }

        private void undo(Session session) throws InterruptedException {
            var answer = session.client().change("DELETE", ApiPaths.vm(name) + "/revert");
            VmOutput.warn(session, answer.body());
            session.printLine(
                    answer,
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
        private String copy = "";

        @Option(
                names = "--from",
                paramLabel = "<snapshot>",
                description = "Copy this snapshot or backup instead of the current disks")
        private Optional<String> from = Optional.empty();

        @Override
        public Integer call() {
            return run(session -> {
                var path =
                        ApiPaths.vm(name)
                                + "/clone?as="
                                + ApiPaths.encoded(copy)
                                + from.map(text -> "&from=" + ApiPaths.encoded(text)).orElse("");
                session.finish(session.client().lines("POST", path), name);
                session.printLine(
                        session.client().get(ApiPaths.vm(copy)),
                        () ->
                                "%1$s was created and is stopped. If the guest has a static IP address, it will conflict with %2$s. To start it: belay vm start %1$s"
                                        .formatted(copy, name));
            });
        }
    }
}
