package dev.belay.cli.vm;

import dev.belay.cli.client.ApiClient;
import dev.belay.cli.client.ApiClient.Content;
import dev.belay.cli.client.ApiClient.Response;
import dev.belay.cli.client.ApiPaths;
import dev.belay.cli.client.CliException;
import dev.belay.cli.client.VmStatus;
import dev.belay.cli.common.ApiCommand;
import dev.belay.cli.common.Environment;
import dev.belay.cli.common.Session;
import dev.belay.cli.common.TextTable;
import dev.belay.cli.common.UsageTable;
import dev.belay.spec.SpecYaml;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.Set;
import java.util.function.Predicate;
import picocli.CommandLine.ArgGroup;
import picocli.CommandLine.Command;
import picocli.CommandLine.ITypeConverter;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;
import picocli.CommandLine.TypeConversionException;
import tools.jackson.databind.JsonNode;

/** Implements {@code belay vm}, which creates and manages VMs. */
@Command(name = "vm", description = "Create and manage VMs.", addMethodSubcommands = false)
public final class VmCommand extends ApiCommand {
    private static final String NAME_HELP = "VM name";
    private static final String DRIVE_HELP =
            "Drive name, as listed under 'cdroms' in the VM specification";

    /**
     * The states in which a switchover or migration is complete. They include {@code Raising}, the
     * API's name for syncing, because a VM that has just migrated may already be syncing to a new
     * secondary.
     */
    private static final Set<String> MIGRATED_STATES =
            Set.of("Running", "Raising", "Lockstep", "Stopped", "Stopping");

    /** A protection level, with the VM states in which a change to that level is complete. */
    enum Level {
        // The stopped states count as complete, because the new level takes effect at the next
        // start.
        RESTART(Set.of("Running", "Stopped", "Stopping")),
        COMPONENT(Set.of("Running", "Stopped", "Stopping")),
        SYSTEM(Set.of("Lockstep", "Stopped", "Stopping"));

        private final Set<String> targetStates;

        Level(Set<String> targetStates) {
            this.targetStates = targetStates;
        }

        static final class Converter implements ITypeConverter<Level> {
            @Override
            public Level convert(String text) {
                for (var level : values()) {
                    if (level.name().equalsIgnoreCase(text)) {
                        return level;
                    }
                }
                throw new TypeConversionException(
                        "must be restart, component or system, not '%s'".formatted(text));
            }
        }
    }

    @Spec private CommandSpec commandSpec;

    public VmCommand(Environment environment) {
        super(environment);
    }

    /**
     * Validates the optional value of {@code --with-old-disks}, so that a file name after the
     * option is not mistaken for its value. Valid values are an epoch such as e7, "kept" (the
     * option has no value) and "new" (the option is absent).
     */
    static final class OldDisksConverter implements ITypeConverter<String> {
        @Override
        public String convert(String text) {
            if (text.matches("new|kept|e[0-9]{1,18}")) {
                return text;
            }
            throw new TypeConversionException(
                    "must be an epoch such as e7, not '%s'. Put -f before a file name"
                            .formatted(text));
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
                            converter = OldDisksConverter.class,
                            description =
                                    "Reuse the mirrored disks of the last deleted VM with this name. If several deleted VMs left disks behind, select one by its latest epoch")
                    String oldDisks,
            @Option(
                            names = "--with-disks-of",
                            paramLabel = "<name>",
                            description =
                                    "Reuse the mirrored disks of a deleted VM with another name")
                    Optional<String> deletedVmName,
            @Option(
                            names = "--if-missing",
                            description =
                                    "Succeed without changes if the VM already exists with this specification")
                    boolean ifMissing,
            @Mixin CapacityOverride override,
            @Mixin WaitOptions waitOptions) {
        return connection.run(session -> {
            var query =
                    "?start="
                            + !noStart
                            + (ifMissing ? "&ifMissing=true" : "")
                            + (oldDisks.equals("new") ? "" : "&disks=" + ApiPaths.encode(oldDisks))
                            + deletedVmName.map(vm -> "&of=" + ApiPaths.encode(vm)).orElse("");
            var response =
                    session.client()
                            .send(
                                    "POST",
                                    override.addTo("/vms" + query),
                                    flags.isAnySet()
                                            ? flags.toSpecification(source.asVmName())
                                            : SpecFile.read(source.file));
            var vms =
                    response.body().isArray()
                            ? response.body().valueStream().toList()
                            : List.of(response.body());
            vms.forEach(vm -> session.reportWarnings(vm));
            if (!response.body().isArray()) {
                VmOutput.printStatus(
                        session,
                        awaitDesiredState(
                                response.body(), waitOptions, noStart, session, response));
                return;
            }
            var results = ApiClient.MAPPER.createArrayNode();
            for (var vm : vms) {
                var vmResponse =
                        new Response(response.status(), vm.toString(), vm, response.isUpToDate());
                results.add(
                        awaitDesiredState(vm, waitOptions, noStart, session, vmResponse).body());
            }
            session.print(
                    new Response(
                            response.status(), results.toString(), results, response.isUpToDate()),
                    () -> results.forEach(vm -> session.println(VmOutput.statusLine(vm))));
        });
    }

    /**
     * The desired state may be STOPPED even without {@code --no-start}, because {@code
     * --if-missing} may return an existing VM.
     */
    private static Response awaitDesiredState(
            JsonNode vm,
            WaitOptions waitOptions,
            boolean noStart,
            Session session,
            Response response)
            throws InterruptedException {
        boolean expectsStopped = noStart || vm.path("desired").asString("").equals("STOPPED");
        return waitOptions.awaitState(
                expectsStopped ? WaitOptions.STOPPED_STATES : VmStatus.RUNNING_STATES,
                session,
                vm.path("name").asString(""),
                response);
    }

    @Command(aliases = "ls", description = "List all VMs.")
    int list(
            @Option(
                            names = "--tag",
                            paramLabel = "<tag>",
                            description = "List only the VMs with this tag")
                    Optional<String> tag) {
        return connection.run(session -> {
            var all = session.client().get("/vms");
            var vms = ApiClient.MAPPER.createArrayNode();
            all.body()
                    .valueStream()
                    .filter(vm ->
                            tag.isEmpty()
                                    || vm.path("tags")
                                            .valueStream()
                                            .anyMatch(each -> each.asString("").equals(tag.get())))
                    .forEach(vms::add);
            session.print(
                    tag.isEmpty()
                            ? all
                            : new Response(all.status(), vms.toString(), vms, all.isUpToDate()),
                    () -> {
                        if (vms.isEmpty() && tag.isPresent()) {
                            session.println("No VM has the tag '%s'.".formatted(tag.get()));
                        } else {
                            VmOutput.printList(session, vms);
                        }
                    });
        });
    }

    @Command(aliases = "config", description = "Show a VM's details.")
    int show(
            @Parameters(paramLabel = "<name>", description = NAME_HELP) String name,
            @Option(
                            names = "--yaml",
                            description =
                                    "Print the specification as YAML, for belay apply or vm change. Same as -o yaml")
                    boolean yaml) {
        return connection.run(session -> {
            var response = session.client().get(ApiPaths.vm(name));
            session.print(
                    response,
                    yaml
                            ? () -> session.out().print(SpecYaml.forEditing(response.body()))
                            : () ->
                                    TextTable.printFields(
                                            session.out(), VmOutput.forDisplay(response.body())));
        });
    }

    @Command(
            description = {
                "Rename a stopped VM. It keeps its disks, hardware and backup schedule.",
                "Its backups and snapshots stay under the old name, like those of a deleted VM."
            })
    int rename(
            @Parameters(paramLabel = "<name>", description = NAME_HELP) String name,
            @Parameters(paramLabel = "<new-name>", description = "New name") String newName) {
        return connection.run(session -> {
            var response =
                    session.client()
                            .sendWithoutBody(
                                    "POST",
                                    ApiPaths.vm(name) + "/rename?to=" + ApiPaths.encode(newName));
            session.reportWarnings(response.body());
            VmOutput.printStatus(session, response);
        });
    }

    @Command(description = "Show a VM's CPU, memory, disk and network load.")
    int load(
            @Parameters(paramLabel = "<name>", description = NAME_HELP) String name,
            @Mixin UsageTable table) {
        return connection.run(session -> table.print(session, ApiPaths.vm(name)));
    }

    @Command(description = "Start a VM.")
    int start(
            @Mixin VmSelection selection,
            @Option(
                            names = "--boot-from",
                            paramLabel = "<drive>",
                            description = "Boot once from the ISO in this CD drive")
                    Optional<String> bootDrive,
            @Mixin OutdatedCopyOptions outdatedCopy,
            @Mixin CapacityOverride override,
            @Mixin WaitOptions waitOptions) {
        var bootQuery = bootDrive.map(name -> "?bootFrom=" + ApiPaths.encode(name)).orElse("");
        return connection.run(session -> {
            boolean usesOutdatedCopy = outdatedCopy.validate(selection, bootDrive.isPresent());
            selection.sendToEach(
                    session,
                    name -> {
                        var query =
                                usesOutdatedCopy ? outdatedCopy.confirm(session, name) : bootQuery;
                        return session.client()
                                .sendWithoutBody(
                                        "POST",
                                        override.addTo(ApiPaths.vm(name) + "/start" + query));
                    },
                    (name, response) ->
                            VmOutput.printStatus(
                                    session,
                                    waitOptions.awaitState(
                                            VmStatus.RUNNING_STATES, session, name, response)));
        });
    }

    @Command(
            description =
                    "Shut down a VM. Without --kill, a running backup, snapshot or verification finishes first.")
    int stop(
            @Mixin VmSelection selection,
            @Option(
                            names = "--kill",
                            description = "Power off immediately, without a guest shutdown")
                    boolean kill,
            @Mixin WaitOptions waitOptions) {
        return connection.run(session ->
                selection.sendToEach(
                        session,
                        name ->
                                session.client()
                                        .sendWithoutBody(
                                                "POST", ApiPaths.vm(name) + "/stop?kill=" + kill),
                        (name, response) -> {
                            session.reportWarnings(response.body());
                            VmOutput.printStatus(
                                    session, waitOptions.awaitStopped(session, name, response));
                        }));
    }

    @Command(description = "Shut down a VM and start it again.")
    int reboot(
            @Parameters(paramLabel = "<name>", description = NAME_HELP) String name,
            @Option(names = "--kill", description = "Hard reset, without a guest shutdown")
                    boolean kill,
            @Mixin CapacityOverride override,
            @Mixin WaitOptions waitOptions) {
        return connection.run(session -> {
            if (waitOptions.wait) {
                // The response comes only once the shutdown has begun.
                session.report(Duration.ZERO, name + ": requesting the reboot");
            }
            var response =
                    session.client()
                            .sendWithoutBody(
                                    "POST",
                                    override.addTo(ApiPaths.vm(name) + "/reboot?kill=" + kill));
            VmOutput.printStatus(
                    session,
                    waitOptions.awaitStateAfterShutdown(
                            VmStatus.RUNNING_STATES, session, name, response));
        });
    }

    @Command(
            description = {
                "Change a VM's protection level without interrupting the guest or its connections.",
                "restart, component: the VM restarts on another server if its server fails. With component, the VM also keeps running if a disk or uplink fails.%nsystem: the VM runs in lockstep on two servers and keeps running if one fails.%nIn lockstep, each new TCP connection waits for one checkpoint, typically tens of milliseconds.",
                "For level system, first prints how long entering lockstep will take, and what stalls to expect."
            })
    int protect(
            @Parameters(paramLabel = "<name>", description = NAME_HELP) String name,
            @Option(
                            names = "--level",
                            required = true,
                            paramLabel = "<level>",
                            converter = Level.Converter.class,
                            description = "restart, component or system")
                    Level level,
            @Option(
                            names = "--dry-run",
                            description =
                                    "Only print the forecast for level system: the time to enter lockstep, and the stalls to expect")
                    boolean dryRun,
            @Mixin CapacityOverride override,
            @Mixin WaitOptions waitOptions) {
        if (dryRun && level != Level.SYSTEM) {
            throw new ParameterException(
                    commandSpec.subcommands().get("protect"),
                    "Only level system has a forecast. Omit --dry-run, or use --level system.");
        }
        return connection.run(session -> {
            if (dryRun) {
                printForecast(session, name);
                return;
            }
            if (level == Level.SYSTEM) {
                reportForecast(session, name);
            }
            var path =
                    override.addTo(
                            ApiPaths.vm(name)
                                    + "/protect?level="
                                    + level.name().toLowerCase(Locale.ROOT));
            var response = session.client().sendWithoutBody("POST", path);
            VmOutput.printStatus(
                    session, waitOptions.awaitState(level.targetStates, session, name, response));
        });
    }

    private static void printForecast(Session session, String name) throws InterruptedException {

        var response = session.client().get(ApiPaths.vm(name) + "/lockstep-forecast");
        session.printSummary(response, () -> response.body().path("summary").asString(""));
    }

    private static void reportForecast(Session session, String name) throws InterruptedException {
        try {
            session.report(
                    session.client()
                            .get(ApiPaths.vm(name) + "/lockstep-forecast")
                            .body()
                            .path("summary")
                            .asString(""));
        } catch (CliException _) {
            // The level can be changed without a forecast, and that request explains any refusal.
        }
    }

    @Command(description = "Switch a lockstep VM over to its secondary and stop the old primary.")
    int switchover(
            @Parameters(paramLabel = "<name>", description = NAME_HELP) String name,
            @Mixin WaitOptions waitOptions) {
        return connection.run(session -> {
            var oldPrimary =
                    session.client().getIfExists(ApiPaths.vm(name)).map(VmCommand::primaryServer);
            var response =
                    session.client().sendWithoutBody("POST", ApiPaths.vm(name) + "/switchover");
            // A lagging node may report the state from before the request, so also wait for the
            // primary to change.
            Predicate<Response> hasSwitched =
                    status -> !oldPrimary.equals(Optional.of(primaryServer(status)));
            VmOutput.printStatus(
                    session,
                    waitOptions.awaitState(MIGRATED_STATES, hasSwitched, session, name, response));
        });
    }

    @Command(
            aliases = "migrate",
            description = {
                "Live-migrate a VM to another server. Connections stay open.",
                "A VM with mirrored disks keeps a mirror meanwhile. A guest that writes memory faster than the link carries it is slowed down, or the migration is declined."
            })
    int move(
            @Parameters(paramLabel = "<name>", description = NAME_HELP) String name,
            @Parameters(
                            arity = "0..1",
                            paramLabel = "<server>",
                            description = "Target server. Default: the best one")
                    Optional<String> target,
            @Mixin CapacityOverride override,
            @Mixin WaitOptions waitOptions) {
        return connection.run(session -> {
            var initialResponse =
                    session.client()
                            .sendWithoutBody(
                                    "POST",
                                    override.addTo(
                                            ApiPaths.vm(name)
                                                    + "/move"
                                                    + target.map(to -> "?to=" + ApiPaths.encode(to))
                                                            .orElse("")));
            var server =
                    target.orElseGet(() -> initialResponse.body().path("movingTo").asString(""));
            Predicate<Response> isFinished =
                    status ->
                            status.body().path("movingTo").isNull()
                                    || primaryServer(status).equals(server);
            var response =
                    waitOptions.awaitState(
                            MIGRATED_STATES, isFinished, session, name, initialResponse);
            if (waitOptions.wait && !primaryServer(response).equals(server)) {
                throw new CliException(
                        "%s was not migrated. %s"
                                .formatted(name, response.body().path("explanation").asString("")),
                        "For details: belay events " + name);
            }
            VmOutput.printStatus(session, response);
        });
    }

    @Command(
            description = {
                "Insert an ISO into a CD drive of a running or stopped VM.",
                "Any ISO already in the drive is ejected by force, so unmount it in the guest first."
            })
    int insert(
            @Parameters(paramLabel = "<name>", description = NAME_HELP) String name,
            @Parameters(paramLabel = "<drive>", description = DRIVE_HELP) String drive,
            @Parameters(
                            paramLabel = "<file>",
                            description =
                                    "ISO: an image name, or an absolute path that is the same on every server")
                    String file) {
        var body = ApiClient.MAPPER.createObjectNode().put("image", file);
        return connection.run(session -> {
            var response = session.client().send("PUT", drivePath(name, drive), Content.json(body));
            session.reportWarnings(response.body());
            VmOutput.printStatus(session, response);
        });
    }

    @Command(
            description = {
                "Eject the ISO from a CD drive of a running or stopped VM.",
                "The ISO is ejected by force, so unmount it in the guest first."
            })
    int eject(
            @Parameters(paramLabel = "<name>", description = NAME_HELP) String name,
            @Parameters(paramLabel = "<drive>", description = DRIVE_HELP) String drive) {
        return connection.run(session ->
                VmOutput.printStatus(
                        session,
                        session.client().sendWithoutBody("DELETE", drivePath(name, drive))));
    }

    private static String drivePath(String name, String drive) {
        return ApiPaths.vm(name) + "/cdroms/" + ApiPaths.encode(drive);
    }

    private static String primaryServer(Response response) {
        return response.body().path("primary").asString("");
    }

    @Command(
            aliases = "rm",
            description = {
                "Delete a stopped VM. Its disks are kept.",
                "Use 'belay vm disks' to list or remove its mirrored disks, or 'belay vm create --with-old-disks' to reuse them.",
                "An adopted VM is also removed from libvirt. To keep it in libvirt, use 'belay vm release' instead."
            })
    int delete(
            @Parameters(paramLabel = "<name>", description = NAME_HELP) String name,
            @Option(
                            names = "--force",
                            description =
                                    "Power off the VM first if it is running. Also needed for a standby, whose disks are removed")
                    boolean force,
            @Mixin BackupCleanupOptions backupOptions) {
        return connection.run(session -> {
            var snapshots = backupOptions.snapshotsToRemove(session, name);
            var mirroredVm =
                    session.client()
                            .getIfExists(ApiPaths.vm(name))
                            .filter(VmCommand::hasMirroredDisk);
            var response =
                    session.client()
                            .sendWithoutBody("DELETE", ApiPaths.vm(name) + "?force=" + force);
            session.reportWarnings(response.body());
            if (isDeleted(response)) {
                session.printSummary(response, () -> name + ": deleted.");
            } else {
                VmOutput.printStatus(session, response);
            }
            if (mirroredVm.filter(vm -> vm.body().has("standbyOf")).isPresent()) {
                session.report(
                        "The standby's disks are removed. Unless its source has stopped the replication, it is copied again.");
            } else if (mirroredVm.isPresent()) {
                session.err()
                        .println(
                                mirroredVm.get().body().path("epoch").asLong(0) == 0
                                        ? "The VM never started, so any disks that were imported for it are removed."
                                        : mirroredVm.get().body().hasNonNull("adopted")
                                                ? "The VM's mirrored disks were kept; their original files are outdated. To get the VM back, see 'Undo a deletion' in docs/libvirt.md."
                                                : "The VM's mirrored disks were kept. To reuse them: belay vm create -f <file> --with-old-disks. To list or remove them: belay vm disks %s."
                                                        .formatted(name));
            }
            backupOptions.cleanUp(session, name, snapshots);
        });
    }

    private static boolean isDeleted(Response response) {
        return response.body().path("state").asString("").equals("Absent");
    }

    private static boolean hasMirroredDisk(Response vm) {
        return VmStatus.of(vm.body()).diskKinds().stream().anyMatch("mirrored"::equalsIgnoreCase);
    }

    @Command(
            aliases = "console",
            description = {
                "Show a VM's recent serial console output, from the server it last ran on.",
                "For an interactive session, use belay vm terminal."
            })
    int logs(
            @Parameters(paramLabel = "<name>", description = NAME_HELP) String name,
            @Option(
                            names = {"-n", "--lines"},
                            paramLabel = "<number>",
                            defaultValue = "100",
                            description = "Maximum number of lines. Default: ${DEFAULT-VALUE}")
                    int lines) {
        return connection.run(session ->
                ConsoleLogPrinter.print(
                        session,
                        name,
                        session.client().getText(ApiPaths.vm(name) + "/console?lines=" + lines)));
    }

    @Command(description = "Show a timeline of each of a VM's failovers.")
    int failovers(@Parameters(paramLabel = "<name>", description = NAME_HELP) String name) {
        return connection.run(session -> {
            var response = session.client().get(ApiPaths.vm(name) + "/failovers");
            // Failed starts are not listed as failovers, so also show the status of a VM that keeps
            // failing to start.
            var failingVm =
                    session.isJsonOutput()
                            ? Optional.<Response>empty()
                            : session.client()
                                    .getIfExists(ApiPaths.vm(name))
                                    .filter(vm -> vm.body().path("failures").asInt(0) > 0);
            session.print(
                    response,
                    () -> {
                        FailoverTimeline.print(session.out(), name, response.body());
                        failingVm.ifPresent(vm -> session.println(VmOutput.statusLine(vm.body())));
                    });
        });
    }
}
