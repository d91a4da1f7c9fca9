package dev.belay.cli;

import com.fasterxml.jackson.databind.JsonNode;
import dev.belay.cli.ApiClient.Answer;
import dev.belay.cli.ApiClient.Content;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.Set;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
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
            VmAddressesCommand.class,
            VmScreenCommand.class,
            VmScreenshotCommand.class,
            VmTerminalCommand.class
        },
        mixinStandardHelpOptions = true)
final class VmCommand {
    private static final String NAME = "VM name";
    private static final String DRIVE =
            "Drive name, as listed under 'cdroms' in the VM specification";

    /** The states in which the guest runs, whether or not a second server has the VM yet. */
    static final Set<String> RUNS = Set.of("Running", "Raising", "Lockstep", "GoingSolo");

    private static final Set<String> STOPPED = Set.of("Stopped");

    /**
     * The states that end a switchover. Whether a second server has the VM again is not waited for.
     */
    private static final Set<String> MOVED =
            Set.of("Running", "Raising", "Lockstep", "Stopped", "Stopping");

    enum Wished {
        // A VM that is stopped or stopping gets no further: its level counts from its next start.
        RESTART(Set.of("Running", "Stopped", "Stopping")),
        COMPONENT(Set.of("Running", "Stopped", "Stopping")),
        SYSTEM(Set.of("Lockstep", "Stopped", "Stopping"));

        private final Set<String> reached;

        Wished(Set<String> reached) {
            this.reached = reached;
        }

        static final class Word implements ITypeConverter<Wished> {
            @Override
            public Wished convert(String word) {
                return Arrays.stream(values())
                        .filter(level -> level.name().equalsIgnoreCase(word))
                        .findFirst()
                        .orElseThrow(() ->
                                new TypeConversionException(
                                        "must be restart, component or system, not '%s'"
                                                .formatted(word)));
            }
        }
    }

    @Mixin final Target target;

    VmCommand(Environment environment) {
        target = new Target(environment);
    }

    /** Whether to wait for the wished state, and how long. */
    static final class Waiting {
        private static final int USUAL = 120;

        @Option(names = "--wait", description = "Wait for completion and print progress to stderr")
        boolean wait;

        @Option(
                names = "--timeout",
                paramLabel = "<seconds>",
                converter = Durations.Seconds.class,
                description =
                        "Maximum time to wait. Default: "
                                + USUAL
                                + ", extended to cover the guest's shutdown timeout when stopping")
        @Nullable Integer seconds;

        /**
         * Waits until the VM is stopped. If the user set no limit, that is as long as the guest may
         * take, and a while for it to be killed.
         */
        Answer untilStopped(Session session, String name, Answer answer)
                throws InterruptedException {
            return afterShutdown(STOPPED, session, name, answer);
        }

        Answer afterShutdown(Set<String> states, Session session, String name, Answer answer)
                throws InterruptedException {
            if (seconds == null) {
                seconds = Math.max(USUAL, answer.body().path("shutdownSeconds").asInt() + 30);
            }
            return until(states, session, name, answer);
        }

        Answer until(Set<String> states, Session session, String name, Answer answer)
                throws InterruptedException {
            return until(states, _ -> true, session, name, answer);
        }

        private Answer until(
                Set<String> states,
                Predicate<Answer> also,
                Session session,
                String name,
                Answer answer)
                throws InterruptedException {
            return wait
                    ? new Progress(
                                    session,
                                    name,
                                    Duration.ofSeconds(seconds == null ? USUAL : seconds))
                            .until(states, also)
                    : answer;
        }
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

    /**
     * The file with a specification. It may stand without {@code -f}, as people leave that away.
     */
    static final class Source {
        @Option(
                names = {"-f", "--file"},
                paramLabel = "<file>",
                description = "VM specification. Use '-' for stdin")
        void option(String named) {
            file = named;
        }

        @Parameters(arity = "0..1", paramLabel = "<file>", description = "Same as --file")
        void word(String named) {
            file = named;
        }

        String file = "";
    }

    @Command(
            description = {
                "Create and start a VM from a YAML or JSON specification.",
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
            },
            mixinStandardHelpOptions = true)
    int create(
            @ArgGroup(multiplicity = "1") Source source,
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
            @Mixin Waiting waiting) {
        return target.run(session -> {
            var query =
                    "?start="
                            + !noStart
                            + (ifMissing ? "&ifMissing=true" : "")
                            + (disks.equals("new") ? "" : "&disks=" + ApiPaths.encoded(disks))
                            + other.map(vm -> "&of=" + ApiPaths.encoded(vm)).orElse("");
            var answer = session.client().send("POST", "/vms" + query, content(source.file));
            var vms =
                    answer.body().isArray()
                            ? answer.body().valueStream().toList()
                            : List.of(answer.body());
            vms.forEach(vm -> warn(session, vm));
            if (!answer.body().isArray()) {
                tell(session, created(answer.body(), waiting, noStart, session, answer));
                return;
            }
            var reached = ApiClient.MAPPER.createArrayNode();
            for (var vm : vms) {
                var one = new Answer(answer.status(), vm.toString(), vm, answer.current());
                reached.add(created(vm, waiting, noStart, session, one).body());
            }
            session.print(
                    new Answer(answer.status(), reached.toString(), reached, answer.current()),
                    () -> reached.forEach(vm -> session.out().println(line(vm))));
        });
    }

    static void warn(Session session, JsonNode vm) {
        vm.path("warnings")
                .forEach(warning -> session.err().println("WARNING: " + warning.asText()));
        session.err().flush();
    }

    /**
     * Waits for a VM that was created or, with {@code --if-missing}, was there already: somebody
     * may have stopped that one.
     */
    private static Answer created(
            JsonNode vm, Waiting waiting, boolean noStart, Session session, Answer answer)
            throws InterruptedException {
        boolean stopped = noStart || vm.path("desired").asText().equals("STOPPED");
        return waiting.until(stopped ? STOPPED : RUNS, session, vm.path("name").asText(), answer);
    }

    @Command(description = "List all VMs.", mixinStandardHelpOptions = true)
    int list() {
        return target.run(session -> {
            var answer = session.client().get("/vms");
            session.print(
                    answer,
                    () -> {
                        if (answer.body().isEmpty()) {
                            session.out()
                                    .println(
                                            "There are no VMs yet. To create one: belay vm create -f <file>");
                            return;
                        }
                        Table.print(
                                session.out(),
                                VmFields.withTurns(answer.body()),
                                "name",
                                "level",
                                "desired",
                                "state",
                                "protection",
                                "primary",
                                "secondary",
                                "address",
                                "failovers");
                        tellTroubles(session, answer.body());
                    });
        });
    }

    @Command(description = "Show a VM's details.", mixinStandardHelpOptions = true)
    int show(@Parameters(paramLabel = "<name>", description = NAME) String name) {
        return target.run(session -> {
            var answer = session.client().get(ApiPaths.vm(name));
            session.print(
                    answer,
                    () -> Table.printFields(session.out(), VmFields.readable(answer.body())));
        });
    }

    @Command(description = "Start a VM.", mixinStandardHelpOptions = true)
    int start(@Mixin WhichVms which, @Mixin Waiting waiting) {
        return target.run(session ->
                which.each(
                        session,
                        name -> session.client().change("POST", ApiPaths.vm(name) + "/start"),
                        (name, answer) ->
                                tell(session, waiting.until(RUNS, session, name, answer))));
    }

    @Command(description = "Shut down a VM.", mixinStandardHelpOptions = true)
    int stop(
            @Mixin WhichVms which,
            @Option(
                            names = "--kill",
                            description = "Power off immediately, without a guest shutdown")
                    boolean kill,
            @Mixin Waiting waiting) {
        return target.run(session ->
                which.each(
                        session,
                        name ->
                                session.client()
                                        .change("POST", ApiPaths.vm(name) + "/stop?kill=" + kill),
                        (name, answer) ->
                                tell(session, waiting.untilStopped(session, name, answer))));
    }

    @Command(description = "Shut down a VM and start it again.", mixinStandardHelpOptions = true)
    int reboot(
            @Parameters(paramLabel = "<name>", description = NAME) String name,
            @Option(names = "--kill", description = "Hard reset, without a guest shutdown")
                    boolean kill,
            @Mixin Waiting waiting) {
        return target.run(session ->
                tell(
                        session,
                        waiting.afterShutdown(
                                RUNS,
                                session,
                                name,
                                session.client()
                                        .change(
                                                "POST",
                                                ApiPaths.vm(name) + "/reboot?kill=" + kill))));
    }

    @Command(
            description = {
                "Change a VM's protection level without interrupting the guest or its connections.",
                "restart: the VM restarts on another server if its server fails.%nsystem: the VM runs in lockstep on two servers and keeps running if one fails.%nAt level system, IPv6 and VLAN-tagged traffic is dropped, because lockstep compares only IPv4. Set net.ipv4.tcp_syncookies=2 in the guest so that connections opened just before a failover also survive the next one. On outbound connections, the first data waits for a checkpoint. If a failover comes first, the guest must reconnect."
            },
            mixinStandardHelpOptions = true)
    int protect(
            @Parameters(paramLabel = "<name>", description = NAME) String name,
            @Option(
                            names = "--level",
                            required = true,
                            paramLabel = "<level>",
                            converter = Wished.Word.class,
                            description = "restart, component or system")
                    Wished level,
            @Mixin Waiting waiting) {
        return target.run(session -> {
            var answer =
                    session.client()
                            .change(
                                    "POST",
                                    ApiPaths.vm(name)
                                            + "/protect?level="
                                            + level.name().toLowerCase(Locale.ROOT));
            tell(session, waiting.until(level.reached, session, name, answer));
        });
    }

    @Command(
            description =
                    "Switch a VM at level system over to its secondary and stop the old primary.",
            mixinStandardHelpOptions = true)
    int switchover(
            @Parameters(paramLabel = "<name>", description = NAME) String name,
            @Mixin Waiting waiting) {
        return target.run(session -> {
            var from = session.client().find(ApiPaths.vm(name)).map(VmCommand::primary);
            var answer = session.client().change("POST", ApiPaths.vm(name) + "/switchover");
            // The node that answers may not have read yet what was decided.
            Predicate<Answer> moved = now -> !from.equals(Optional.of(primary(now)));
            tell(session, waiting.until(MOVED, moved, session, name, answer));
        });
    }

    @Command(
            description = {
                "Live-migrate a VM to another server. Connections stay open.",
                "A VM with mirrored disks drops its mirror first and gets a new one afterward."
            },
            mixinStandardHelpOptions = true)
    int move(
            @Parameters(paramLabel = "<name>", description = NAME) String name,
            @Parameters(paramLabel = "<server>", description = "Target server") String server,
            @Mixin Waiting waiting) {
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
            tell(session, answer);
        });
    }

    @Command(
            description = {
                "Insert an ISO into a CD drive of a running or stopped VM.",
                "Any ISO already in the drive is ejected by force, so unmount it in the guest first."
            },
            mixinStandardHelpOptions = true)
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
            warn(session, answer.body());
            tell(session, answer);
        });
    }

    @Command(
            description = {
                "Eject the ISO from a CD drive of a running or stopped VM.",
                "The ISO is ejected by force, so unmount it in the guest first."
            },
            mixinStandardHelpOptions = true)
    int eject(
            @Parameters(paramLabel = "<name>", description = NAME) String name,
            @Parameters(paramLabel = "<drive>", description = DRIVE) String drive) {
        return target.run(session ->
                tell(session, session.client().change("DELETE", drivePath(name, drive))));
    }

    private static String drivePath(String name, String drive) {
        return ApiPaths.vm(name) + "/cdroms/" + ApiPaths.encoded(drive);
    }

    private static String primary(Answer answer) {
        return answer.body().path("primary").asText();
    }

    @Command(
            description = {
                "Delete a stopped VM. Its disks are kept.",
                "Use 'belay vm disks' to list or remove its mirrored disks, or 'belay vm create --with-old-disks' to reuse them."
            },
            mixinStandardHelpOptions = true)
    int delete(
            @Parameters(paramLabel = "<name>", description = NAME) String name,
            @Option(names = "--force", description = "Power off the VM first if it is running")
                    boolean force) {
        return target.run(session -> {
            var mirrored =
                    session.client()
                            .find(ApiPaths.vm(name))
                            .filter(vm ->
                                    vm.body()
                                            .path("disks")
                                            .valueStream()
                                            .anyMatch(VmCommand::isMirrored));
            var answer = session.client().change("DELETE", ApiPaths.vm(name) + "?force=" + force);
            if (isGone(answer)) {
                session.printLine(answer, () -> name + ": deleted.");
            } else {
                tell(session, answer);
            }
            if (mirrored.isPresent()) {
                session.err()
                        .println(
                                "The VM's mirrored disks were kept. To reuse them: belay vm create -f <file> --with-old-disks. To list or remove them: belay vm disks %s."
                                        .formatted(name));
            }
        });
    }

    private static boolean isGone(Answer answer) {
        return answer.body().path("state").asText().equals("Absent");
    }

    private static boolean isMirrored(JsonNode disk) {
        return disk.path("kind").asText().equalsIgnoreCase("mirrored");
    }

    @Command(
            aliases = "console",
            description = {
                "Show a VM's recent serial console output, from the server it last ran on.",
                "For an interactive session, use belay vm terminal."
            },
            mixinStandardHelpOptions = true)
    int logs(
            @Parameters(paramLabel = "<name>", description = NAME) String name,
            @Option(
                            names = {"-n", "--lines"},
                            paramLabel = "<number>",
                            defaultValue = "100",
                            description = "Maximum number of lines. Default: ${DEFAULT-VALUE}")
                    int lines) {
        return target.run(session ->
                ConsoleText.print(
                        session,
                        name,
                        session.client().text(ApiPaths.vm(name) + "/console?lines=" + lines)));
    }

    @Command(
            description = "Show a timeline of each of a VM's failovers.",
            mixinStandardHelpOptions = true)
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
                        Timeline.print(session.out(), name, answer.body());
                        failing.ifPresent(vm -> session.out().println(line(vm.body())));
                    });
        });
    }

    static void tell(Session session, Answer answer) {
        session.printLine(answer, () -> line(answer.body()));
    }

    private static String line(JsonNode vm) {
        var state = vm.path("state").asText();
        return "%s: %s. %s%s"
                .formatted(
                        vm.path("name").asText(),
                        state,
                        vm.path("explanation").asText(),
                        state.equals("Raising") ? " The sync continues in the background." : "");
    }

    /** Adds a line for each VM that is not well, and for each of which only old news are known. */
    private static void tellTroubles(Session session, JsonNode vms) {
        for (var vm : vms) {
            boolean isOld = vm.path("current").isBoolean() && !vm.path("current").asBoolean();
            boolean isUnwell =
                    vm.path("desired").asText().equals("RUNNING") && vm.path("trouble").isTextual();
            if (isOld || isUnwell) {
                session.out()
                        .println(
                                "%s: %s"
                                        .formatted(
                                                vm.path("name").asText(),
                                                vm.path(isOld ? "explanation" : "trouble")
                                                        .asText()));
            }
        }
    }

    static Content content(String file) throws IOException {
        // JSON is YAML too; only its errors are told better when it is read as JSON.
        var type = file.endsWith(".json") ? "application/json" : "application/yaml";
        if (file.equals("-")) {
            return new Content(type, System.in.readAllBytes());
        }
        try {
            return new Content(type, Files.readAllBytes(Path.of(file)));
        } catch (NoSuchFileException e) {
            throw new CliException(
                    "File not found: " + file + ".", "For the file format: belay vm create --help");
        } catch (IOException e) {
            throw new CliException(
                    "Cannot read %s: %s.".formatted(file, e.getMessage()),
                    "Pass a VM specification file. For the format: belay vm create --help");
        }
    }
}
