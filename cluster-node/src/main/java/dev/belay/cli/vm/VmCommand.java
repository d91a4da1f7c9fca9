package dev.belay.cli.vm;

import com.fasterxml.jackson.databind.JsonNode;
import dev.belay.cli.client.ApiClient;
import dev.belay.cli.client.ApiClient.Answer;
import dev.belay.cli.client.ApiClient.Content;
import dev.belay.cli.client.ApiPaths;
import dev.belay.cli.client.CliException;
import dev.belay.cli.client.VmStatus;
import dev.belay.cli.common.ApiCommand;
import dev.belay.cli.common.Environment;
import dev.belay.cli.common.LoadTable;
import dev.belay.cli.common.Session;
import dev.belay.cli.common.Table;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.Set;
import java.util.function.Predicate;
import picocli.CommandLine.ArgGroup;
import picocli.CommandLine.Command;
import picocli.CommandLine.ITypeConverter;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.TypeConversionException;

/** {@code belay vm …}. */
@Command(
        name = "vm",
        description = "Create and manage VMs.",
        subcommands = {
            VmChangeCommand.class,
            VmDisksCommand.class,
            VmBackupCommand.class,
            VmBackupsCommand.class,
            VmRestoreCommand.class,
            SnapshotCommands.Snapshot.class,
            SnapshotCommands.Snapshots.class,
            SnapshotCommands.Revert.class,
            SnapshotCommands.Clone.class,
            VmImportCommand.class,
            AdoptionCommands.Adopt.class,
            AdoptionCommands.Release.class,
            VmVerifyCommand.class,
            VmAddressesCommand.class,
            VmScreenCommand.class,
            VmScreenshotCommand.class,
            VmTerminalCommand.class
        })
public final class VmCommand extends ApiCommand {
    private static final String NAME = "VM name";
    private static final String DRIVE =
            "Drive name, as listed under 'cdroms' in the VM specification";

    /**
     * The states that end a switchover. Whether a second server has the VM again is not waited for.
     */
    private static final Set<String> MOVED =
            Set.of("Running", "Raising", "Lockstep", "Stopped", "Stopping");

    enum Level {
        // A VM that is stopped or stopping gets no further: its level counts from its next start.
        RESTART(Set.of("Running", "Stopped", "Stopping")),
        COMPONENT(Set.of("Running", "Stopped", "Stopping")),
        SYSTEM(Set.of("Lockstep", "Stopped", "Stopping"));

        private final Set<String> reached;

        Level(Set<String> reached) {
            this.reached = reached;
        }

        static final class Converter implements ITypeConverter<Level> {
            @Override
            public Level convert(String word) {
                for (var level : values()) {
                    if (level.name().equalsIgnoreCase(word)) {
                        return level;
                    }
                }
                throw new TypeConversionException(
                        "must be restart, component or system, not '%s'".formatted(word));
            }
        }
    }

    public VmCommand(Environment environment) {
        super(environment);
    }

    /** Takes only epochs, as a file's name behind the option would be taken for its value. */
    static final class OldEpoch implements ITypeConverter<String> {
        @Override
        public String convert(String word) {
            if (word.matches("new|kept|e[0-9]{1,18}")) {
                return word;
            }
            throw new TypeConversionException(
                    "must be an epoch such as e7, not '%s'. Put -f before a file name"
                            .formatted(word));
        }
    }

    @Command(
            description = {
                "Create and start a VM from a YAML or JSON specification, or from options: belay vm create web --memory 4G --iso debian --network br0",
                "A file can define several VMs, as a list or separated by ---. Either all of them are created or none. The output of vm show --json is also accepted."
            },
            footer = {
                "",
                "Example specification:",
                "  name: web",
                "  memoryMiB: 2048",
                "  cpus: 2",
                "  level: restart               # or system: lockstep on two servers",
                "  disks:",
                "    - {name: root, kind: mirrored, image: /srv/images/web.qcow2}",
                "  nics:",
                "    - {bridge: br0}",
                "",
                "Disk kinds: mirrored, shared, ephemeral, local."
            })
    int create(
            @ArgGroup(multiplicity = "1") SpecFile source,
            @Mixin VmFlags flags,
            @Option(names = "--no-start", description = "Do not start the VM") boolean noStart,
            @Option(
                            names = "--with-old-disks",
                            arity = "0..1",
                            fallbackValue = "kept",
                            defaultValue = "new",
                            paramLabel = "e<N>",
                            converter = OldEpoch.class,
                            description =
                                    "Reuse the mirrored disks of the last deleted VM with this name. If several left disks behind, select one by its latest epoch")
                    String disks,
            @Option(
                            names = "--with-disks-of",
                            paramLabel = "<name>",
                            description =
                                    "Reuse the mirrored disks of a deleted VM with another name. Use this to rename a VM")
                    Optional<String> other,
            @Option(
                            names = "--if-missing",
                            description =
                                    "Succeed without changes if the VM already exists with this specification")
                    boolean ifMissing,
            @Mixin WaitOptions waiting) {
        return target.run(session -> {
            var query =
                    "?start="
                            + !noStart
                            + (ifMissing ? "&ifMissing=true" : "")
                            + (disks.equals("new") ? "" : "&disks=" + ApiPaths.encoded(disks))
                            + other.map(vm -> "&of=" + ApiPaths.encoded(vm)).orElse("");
            var answer =
                    session.client()
                            .send(
                                    "POST",
                                    "/vms" + query,
                                    flags.areGiven()
                                            ? flags.specification(source.name())
                                            : SpecFile.read(source.file));
            var vms =
                    answer.body().isArray()
                            ? answer.body().valueStream().toList()
                            : List.of(answer.body());
            vms.forEach(vm -> VmOutput.warn(session, vm));
            if (!answer.body().isArray()) {
                VmOutput.tell(session, created(answer.body(), waiting, noStart, session, answer));
                return;
            }
            var reached = ApiClient.MAPPER.createArrayNode();
            for (var vm : vms) {
                var one = new Answer(answer.status(), vm.toString(), vm, answer.current());
                reached.add(created(vm, waiting, noStart, session, one).body());
            }
            session.print(
                    new Answer(answer.status(), reached.toString(), reached, answer.current()),
                    () -> reached.forEach(vm -> session.println(VmOutput.line(vm))));
        });
    }

    /**
     * Waits for a VM that was created or, with {@code --if-missing}, was there already: somebody
     * may have stopped that one.
     */
    private static Answer created(
            JsonNode vm, WaitOptions waiting, boolean noStart, Session session, Answer answer)
            throws InterruptedException {
        boolean stopped = noStart || vm.path("desired").asText().equals("STOPPED");
        return waiting.until(
                stopped ? WaitOptions.STOPPED : VmStatus.RUNS,
                session,
                vm.path("name").asText(),
                answer);
    }

    @Command(aliases = "ls", description = "List all VMs.")
    int list() {
        return target.run(session -> {
            var answer = session.client().get("/vms");
            session.print(answer, () -> VmOutput.printList(session, answer.body()));
        });
    }

    @Command(description = "Show a VM's details.")
    int show(@Parameters(paramLabel = "<name>", description = NAME) String name) {
        return target.run(session -> {
            var answer = session.client().get(ApiPaths.vm(name));
            session.print(
                    answer,
                    () -> Table.printFields(session.out(), VmOutput.readable(answer.body())));
        });
    }

    @Command(
            description = "Show a VM's CPU, memory, disk and network load.")
    int load(
            @Parameters(paramLabel = "<name>", description = NAME) String name,
            @Mixin LoadTable table) {
        return target.run(session -> table.print(session, ApiPaths.vm(name)));
    }

    @Command(description = "Start a VM.")
    int start(
            @Mixin VmSelection which,
            @Option(
                            names = "--boot-from",
                            paramLabel = "<drive>",
                            description = "Boot once from the ISO in this CD drive")
                    Optional<String> drive,
            @Mixin WaitOptions waiting) {
        var query = drive.map(name -> "?bootFrom=" + ApiPaths.encoded(name)).orElse("");
        return target.run(session ->
                which.each(
                        session,
                        name ->
                                session.client()
                                        .change("POST", ApiPaths.vm(name) + "/start" + query),
                        (name, answer) ->
                                VmOutput.tell(
                                        session,
                                        waiting.until(VmStatus.RUNS, session, name, answer))));
    }

    @Command(
            description =
                    "Shut down a VM. Without --kill, a running backup, snapshot or verification finishes first.")
    int stop(
            @Mixin VmSelection which,
            @Option(
                            names = "--kill",
                            description = "Power off immediately, without a guest shutdown")
                    boolean kill,
            @Mixin WaitOptions waiting) {
        return target.run(session ->
                which.each(
                        session,
                        name ->
                                session.client()
                                        .change("POST", ApiPaths.vm(name) + "/stop?kill=" + kill),
                        (name, answer) -> {
                            VmOutput.warn(session, answer.body());
                            VmOutput.tell(session, waiting.untilStopped(session, name, answer));
                        }));
    }

    @Command(description = "Shut down a VM and start it again.")
    int reboot(
            @Parameters(paramLabel = "<name>", description = NAME) String name,
            @Option(names = "--kill", description = "Hard reset, without a guest shutdown")
                    boolean kill,
            @Mixin WaitOptions waiting) {
        return target.run(session -> {
            var answer =
                    session.client().change("POST", ApiPaths.vm(name) + "/reboot?kill=" + kill);
            VmOutput.tell(session, waiting.afterShutdown(VmStatus.RUNS, session, name, answer));
        });
    }

    @Command(
            description = {
                "Change a VM's protection level without interrupting the guest or its connections.",
                "restart: the VM restarts on another server if its server fails.%nsystem: the VM runs in lockstep on two servers and keeps running if one fails.%nAt level system, frames that the guest tags itself are dropped, and so is IPv6 unless the NIC has ipv6: held, because lockstep compares only IPv4. Set net.ipv4.tcp_syncookies=2 in the guest so that connections opened just before a failover also survive the next one. On outbound connections, the first data waits for a checkpoint. If a failover comes first, the guest must reconnect."
            })
    int protect(
            @Parameters(paramLabel = "<name>", description = NAME) String name,
            @Option(
                            names = "--level",
                            required = true,
                            paramLabel = "<level>",
                            converter = Level.Converter.class,
                            description = "restart, component or system")
                    Level level,
            @Mixin WaitOptions waiting) {
        return target.run(session -> {
            var path =
                    ApiPaths.vm(name) + "/protect?level=" + level.name().toLowerCase(Locale.ROOT);
            var answer = session.client().change("POST", path);
            VmOutput.tell(session, waiting.until(level.reached, session, name, answer));
        });
    }

    @Command(
            description =
                    "Switch a VM at level system over to its secondary and stop the old primary.")
    int switchover(
            @Parameters(paramLabel = "<name>", description = NAME) String name,
            @Mixin WaitOptions waiting) {
        return target.run(session -> {
            var from = session.client().find(ApiPaths.vm(name)).map(VmCommand::primary);
            var answer = session.client().change("POST", ApiPaths.vm(name) + "/switchover");
            // The node that answers may not have read yet what was decided.
            Predicate<Answer> moved = now -> !from.equals(Optional.of(primary(now)));
            VmOutput.tell(session, waiting.until(MOVED, moved, session, name, answer));
        });
    }

    @Command(
            aliases = "migrate",
            description = {
                "Live-migrate a VM to another server. Connections stay open.",
                "A VM with mirrored disks drops its mirror first and gets a new one afterward."
            })
    int move(
            @Parameters(paramLabel = "<name>", description = NAME) String name,
            @Parameters(paramLabel = "<server>", description = "Target server") String server,
            @Mixin WaitOptions waiting) {
        return target.run(session -> {
            var asked =
                    session.client()
                            .change(
                                    "POST",
                                    ApiPaths.vm(name) + "/move?to=" + ApiPaths.encoded(server));
            Predicate<Answer> isOver =
                    now -> now.body().path("movingTo").isNull() || primary(now).equals(server);
            var answer = waiting.until(MOVED, isOver, session, name, asked);
            if (waiting.wait && !primary(answer).equals(server)) {
                throw new CliException(
                        "%s was not migrated. %s"
                                .formatted(name, answer.body().path("explanation").asText()),
                        "For details: belay events " + name);
            }
            VmOutput.tell(session, answer);
        });
    }

    @Command(
            description = {
                "Insert an ISO into a CD drive of a running or stopped VM.",
                "Any ISO already in the drive is ejected by force, so unmount it in the guest first."
            })
    int insert(
            @Parameters(paramLabel = "<name>", description = NAME) String name,
            @Parameters(paramLabel = "<drive>", description = DRIVE) String drive,
            @Parameters(
                            paramLabel = "<file>",
                            description =
                                    "ISO: an image name, or an absolute path that is the same on every server")
                    String file) {
        var medium = ApiClient.MAPPER.createObjectNode().put("image", file);
        return target.run(session -> {
            var answer = session.client().send("PUT", drivePath(name, drive), Content.json(medium));
            VmOutput.warn(session, answer.body());
            VmOutput.tell(session, answer);
        });
    }

    @Command(
            description = {
                "Eject the ISO from a CD drive of a running or stopped VM.",
                "The ISO is ejected by force, so unmount it in the guest first."
            })
    int eject(
            @Parameters(paramLabel = "<name>", description = NAME) String name,
            @Parameters(paramLabel = "<drive>", description = DRIVE) String drive) {
        return target.run(session ->
                VmOutput.tell(session, session.client().change("DELETE", drivePath(name, drive))));
    }

    private static String drivePath(String name, String drive) {
        return ApiPaths.vm(name) + "/cdroms/" + ApiPaths.encoded(drive);
    }

    private static String primary(Answer answer) {
        return answer.body().path("primary").asText();
    }

    @Command(
            aliases = "rm",
            description = {
                "Delete a stopped VM. Its disks are kept.",
                "Use 'belay vm disks' to list or remove its mirrored disks, or 'belay vm create --with-old-disks' to reuse them.",
                "An adopted VM is also removed from libvirt; 'belay vm release' keeps it there."
            })
    int delete(
            @Parameters(paramLabel = "<name>", description = NAME) String name,
            @Option(names = "--force", description = "Power off the VM first if it is running")
                    boolean force,
            @Mixin DeleteBackupOptions backups) {
        return target.run(session -> {
            var snapshots = backups.snapshots(session, name);
            var mirrored = session.client().find(ApiPaths.vm(name)).filter(VmCommand::isMirrored);
            var answer = session.client().change("DELETE", ApiPaths.vm(name) + "?force=" + force);
            VmOutput.warn(session, answer.body());
            if (isGone(answer)) {
                session.printLine(answer, () -> name + ": deleted.");
            } else {
                VmOutput.tell(session, answer);
            }
            if (mirrored.isPresent()) {
                session.err()
                        .println(
                                mirrored.get().body().path("epoch").asLong() == 0
                                        ? "The VM never started, so any disks that were imported for it are removed."
                                        : mirrored.get().body().hasNonNull("adopted")
                                                ? "The VM's mirrored disks were kept; their original files are outdated. To get it back, see 'Undo a deletion' in docs/libvirt.md."
                                                : "The VM's mirrored disks were kept. To reuse them: belay vm create -f <file> --with-old-disks. To list or remove them: belay vm disks %s."
                                                        .formatted(name));
            }
            backups.cleanUp(session, name, snapshots);
        });
    }

    private static boolean isGone(Answer answer) {
        return answer.body().path("state").asText().equals("Absent");
    }

    private static boolean isMirrored(Answer vm) {
        return VmStatus.of(vm.body()).diskKinds().stream().anyMatch("mirrored"::equalsIgnoreCase);
    }

    @Command(
            aliases = "console",
            description = {
                "Show a VM's recent serial console output, from the server it last ran on.",
                "For an interactive session, use belay vm terminal."
            })
    int logs(
            @Parameters(paramLabel = "<name>", description = NAME) String name,
            @Option(
                            names = {"-n", "--lines"},
                            paramLabel = "<number>",
                            defaultValue = "100",
                            description = "Maximum number of lines. Default: ${DEFAULT-VALUE}")
                    int lines) {
        return target.run(session ->
                ConsoleLog.print(
                        session,
                        name,
                        session.client().text(ApiPaths.vm(name) + "/console?lines=" + lines)));
    }

    @Command(
            description = "Show a timeline of each of a VM's failovers.")
    int failovers(@Parameters(paramLabel = "<name>", description = NAME) String name) {
        return target.run(session -> {
            var answer = session.client().get(ApiPaths.vm(name) + "/failovers");
            // A VM that never ran has had no failover, but there is a reason why it does not run.
            var failing =
                    session.json()
                            ? Optional.<Answer>empty()
                            : session.client()
                                    .find(ApiPaths.vm(name))
                                    .filter(vm -> vm.body().path("failures").asInt() > 0);
            session.print(
                    answer,
                    () -> {
                        FailoverTimeline.print(session.out(), name, answer.body());
                        failing.ifPresent(vm -> session.println(VmOutput.line(vm.body())));
                    });
        });
    }
}
