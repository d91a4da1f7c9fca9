package dev.belay.cli.vm;

import com.fasterxml.jackson.databind.node.ObjectNode;
import dev.belay.cli.client.ApiClient;
import dev.belay.cli.client.ApiPaths;
import dev.belay.cli.client.VmStatus;
import dev.belay.cli.common.Session;
import dev.belay.cli.common.Table;
import java.util.List;
import java.util.Optional;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code belay vm snapshot}, {@code snapshots}, {@code revert} and {@code clone}. */
final class SnapshotCommands {
    private SnapshotCommands() {}

    @Command(
            name = "snapshot",
            description = {
                "Take a snapshot of a VM's mirrored disks. The VM keeps running.",
                "Memory is not included. The command returns once the point in time is fixed, and the snapshot is saved in the background."
            },
            mixinStandardHelpOptions = true)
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
            description = "List or remove snapshots.",
            mixinStandardHelpOptions = true)
    static final class Snapshots extends VmSubcommand {
        @Parameters(
                arity = "0..1",
                paramLabel = "<name>",
                description = "VM name. Default: all VMs")
        private Optional<String> name = Optional.empty();

        @Option(
                names = "--remove",
                paramLabel = "<snapshot>",
                description = "Remove this snapshot or backup of the VM")
        private Optional<String> remove = Optional.empty();

        @Override
        public Integer call() {
            return run(session -> {
                if (remove.isPresent()) {
                    var answer =
                            session.client()
                                    .change(
                                            "DELETE",
                                            ApiPaths.vm(name.orElse(""))
                                                    + "/backups/"
                                                    + ApiPaths.encoded(remove.get()));
                    session.printLine(answer, () -> remove.get() + " was removed.");
                } else {
                    list(
                            session,
                            name.isPresent()
                                    ? List.of(name.get())
                                    : session.client()
                                            .get("/vms")
                                            .body()
                                            .valueStream()
                                            .map(vm -> vm.path("name").asText())
                                            .toList(),
                            true);
                }
            });
        }
    }

    static void list(Session session, List<String> vms, boolean onlySnapshots)
            throws InterruptedException {
        var rows = ApiClient.MAPPER.createArrayNode();
        for (var vm : vms) {
            for (var backup : session.client().get(ApiPaths.vm(vm) + "/backups").body()) {
                if (!onlySnapshots || backup.path("snapshot").asBoolean()) {
                    rows.addObject().put("vm", vm).setAll((ObjectNode) backup);
                }
            }
        }
        if (session.json()) {
            session.println(rows.toString());
        } else if (rows.isEmpty()) {
            session.println(
                    "There are no %s on servers that are up."
                            .formatted(onlySnapshots ? "snapshots" : "backups or snapshots"));
        } else {
            rows.forEach(row ->
                    ((ObjectNode) row)
                            .put(
                                    "created",
                                    row.path("created").asText().replaceFirst("\\.\\d+", ""))
                            .put("sizeMiB", Math.ceilDiv(row.path("bytes").asLong(), 1 << 20))
                            .put("type", row.hasNonNull("parent") ? "incremental" : "full"));
            Table.print(
                    session.out(),
                    rows,
                    "vm",
                    "name",
                    "series",
                    "created",
                    "type",
                    "sizeMiB",
                    "servers",
                    "problem");
        }
    }

    @Command(
            name = "revert",
            description = {
                "Revert a VM's mirrored disks to a snapshot or backup.",
                "A running VM is powered off and started again. Its name, MAC addresses and settings stay. The replaced disks are kept until you remove them (see belay vm disks)."
            },
            mixinStandardHelpOptions = true)
    static final class Revert extends VmSubcommand {
        @Parameters(index = "0", paramLabel = "<name>", description = "VM name")
        private String name = "";

        @Parameters(
                index = "1",
                paramLabel = "<snapshot>",
                description = "Snapshot name, or the name or directory of one of this VM's backups")
        private String snapshot = "";

        @Option(
                names = {"-y", "--yes"},
                description = "Do not ask for confirmation")
        private boolean yes;

        @Mixin private final WaitOptions waiting = new WaitOptions();

        @Override
        public Integer call() {
            return run(session -> {
                var before = session.client().get(ApiPaths.vm(name)).body();
                if (!yes) {
                    session.confirm(
                            "Power off %s and discard all changes since %s?"
                                    .formatted(name, snapshot));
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
                        "Reverting %1$s to %2$s. The replaced disks are kept, and use space until you remove them: belay vm disks %1$s"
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
    }

    @Command(
            name = "clone",
            description = {
                "Create a stopped copy of a VM, with new MAC addresses and a new UUID.",
                "The original keeps running. Without --from, this takes a snapshot named clone-<new-name>-<time>."
            },
            mixinStandardHelpOptions = true)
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
