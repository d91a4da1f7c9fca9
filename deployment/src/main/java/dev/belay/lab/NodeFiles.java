package dev.belay.lab;

import dev.belay.lab.LabPlan.Role;
import java.io.File;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.TreeMap;
import java.util.stream.Collectors;

/** A node's folder in the lab, and how the node is started from it. */
record NodeFiles(Path directory) {
    private static final String SUPERVISOR = "supervise.sh";
    private static final String FENCE_AGENT = "fence.sh";
    private static final String SYSTEMCTL = "systemctl";
    private static final String CLOCK_SOURCE = "clock.c";
    private static final String CLOCK_LIBRARY = "clock.so";
    private static final int MAX_LAUNCH_POLLS = 3000;

    /** The flags that were best for a whole node: small, quick to start, with no warning lines. */
    private static final List<String> JAVA_FLAGS =
            List.of(
                    "-Xms48m",
                    "-Xmx160m",
                    "-Xmn12m",
                    "-XX:+UseSerialGC",
                    "-Xss512k",
                    "-XX:+UseCompactObjectHeaders",
                    "-XX:+UseTransparentHugePages",
                    "-Xlog:pagesize=off",
                    "-XX:+PerfDisableSharedMem",
                    "-XX:+UnlockDiagnosticVMOptions",
                    "-XX:+IgnoreUnrecognizedVMOptions",
                    "-XX:ArchiveRelocationMode=0",
                    "-XX:TieredStopAtLevel=1",
                    "-XX:SweeperThreshold=100",
                    "-XX:-AOTReplayTraining",
                    "-XX:+ExitOnOutOfMemoryError",
                    "--enable-native-access=ALL-UNNAMED",
                    "--sun-misc-unsafe-memory-access=allow");

    /**
     * The command of a real node: this JVM's own java on the jars beside this class.
     *
     * <p>{@code BELAY_JAVA_OPTS} come last among the flags, and win; {@code BELAY_LIB} names
     * another folder of jars; an AOT cache {@code belay.aot} beside that folder is used. {@code
     * BELAY_NODE_PROGRAM} replaces the whole command (words between blanks).
     */
    static List<String> nodeCommand() {
        var override = argsFromEnvironment("BELAY_NODE_PROGRAM");
        if (!override.isEmpty()) {
            return override;
        }
        var jarDirectory = requireJarDirectory();
        var command = new ArrayList<String>();
        command.add(Path.of(System.getProperty("java.home"), "bin", "java").toString());
        command.addAll(JAVA_FLAGS);
        var aotCache = jarDirectory.resolveSibling("belay.aot");
        if (Files.exists(aotCache)) {
            command.add("-XX:AOTCache=" + aotCache);
        }
        command.addAll(argsFromEnvironment("BELAY_JAVA_OPTS"));
        command.addAll(List.of("-cp", classPath(jarDirectory), "dev.belay.Main", "node", "--config"));
        return command;
    }

    /** The command line of that program; its words are to be added. */
    static List<String> cliCommand() {
        var command = nodeCommand();
        return command.subList(0, command.indexOf("dev.belay.Main") + 1);
    }

    /** All jars, in the launcher's order: the AOT cache fits no other. */
    private static String classPath(Path jarDirectory) {
        try (var files = Files.list(jarDirectory)) {
            return files.map(Path::toString)
                    .filter(file -> file.endsWith(".jar"))
                    .sorted()
                    .collect(Collectors.joining(File.pathSeparator));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static List<String> argsFromEnvironment(String variable) {
        var value = System.getenv(variable);
        return value == null || value.isBlank() ? List.of() : List.of(value.strip().split("\\s+"));
    }

    private static Path requireJarDirectory() {
        var jarDirectory = configuredJarDirectory();
        if (!Files.isDirectory(jarDirectory)) {
            throw new LabException(
                    "Belay's jars were not found in " + jarDirectory + "; build them with `mvn package`");
        }
        return jarDirectory.toAbsolutePath().normalize();
    }

    private static Path configuredJarDirectory() {
        var value = System.getenv("BELAY_LIB");
        return value == null || value.isBlank() ? defaultJarDirectory() : Path.of(value);
    }

    private static Path defaultJarDirectory() {
        try {
            var source =
                    Path.of(
                            NodeFiles.class
                                    .getProtectionDomain()
                                    .getCodeSource()
                                    .getLocation()
                                    .toURI());
            // A folder of classes: a build from the sources, whose jars go to target/lib.
            return Files.isDirectory(source)
                    ? source.resolve("../../../target/lib")
                    : source.resolveSibling(".");
        } catch (java.net.URISyntaxException e) {
            throw new IllegalStateException(e);
        }
    }

    Path log() {
        return directory.resolve("node.log");
    }

    Path dataDirectory() {
        return directory.resolve("data");
    }

    /** Where the disks of the node's VMs are, if they have a disk of their own. */
    Optional<Path> diskMountPoint() {
        var disks = new LabDisks(Objects.requireNonNull(directory.getParent()));
        var name = String.valueOf(directory.getFileName());
        return disks.hasDisk(name) ? Optional.of(disks.mountPoint(name)) : Optional.empty();
    }

    Path runDirectory() {
        return directory.resolve("run");
    }

    Path config() {
        return directory.resolve("belay.conf");
    }

    /** Does to the folder what a machine's boot does: /run is empty, the rest as it was. */
    void prepareBoot(LabState lab, LabState.Node node) {
        try {
            LabStore.deleteTree(runDirectory());
            Files.createDirectories(runDirectory());
            Files.createDirectories(dataDirectory());
            Files.writeString(config(), new NodeConfig(lab, node, this).render());
            Files.writeString(directory.resolve("boot_id"), node.bootId() + "\n");
            install(SUPERVISOR);
            install(FENCE_AGENT);
            install(SYSTEMCTL);
            Files.deleteIfExists(stoppingMarker());
            Files.deleteIfExists(offMarker());
        } catch (IOException e) {
            throw new LabException(
                    "cannot prepare the directory for " + node.name() + ": " + e.getMessage(), e);
        }
    }

    private void install(String resource) throws IOException {
        try (InputStream in = NodeFiles.class.getResourceAsStream(resource)) {
            if (in == null) {
                throw new IllegalStateException(resource + " is not on the class path");
            }
            var file = directory.resolve(resource);
            Files.write(file, in.readAllBytes());
            Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rwxr-xr-x"));
        }
    }

    /** Where this node finds the agents that fence the others. */
    Path fenceAgent(FenceBehavior fence) {
        return directory.resolve(fence == FenceBehavior.MISSING ? "no-such-agent" : FENCE_AGENT);
    }

    /** Another node's folder. */
    Path directoryOf(String node) {
        return directory.resolveSibling(node);
    }

    private Path offMarker() {
        return directory.resolve("off");
    }

    /** Whether its power is cut, by {@code lab kill} or by a fence agent. */
    boolean isOff() {
        return Files.exists(offMarker());
    }

    void markOff() {
        createMarker(offMarker());
    }

    private Path stoppingMarker() {
        return directory.resolve("stopping");
    }

    /** From now on the node's systemd says that the machine stops, until it boots. */
    void markStopping() {
        createMarker(stoppingMarker());
    }

    private static void createMarker(Path file) {
        try {
            Files.writeString(file, "");
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    static boolean supportsFakeClock() {
        return Files.exists(prebuiltClockLibrary()) || Shell.isInstalled("gcc");
    }

    /** The library of an installed copy, as its machine may have no compiler. */
    private static Path prebuiltClockLibrary() {
        return configuredJarDirectory().toAbsolutePath().normalize().resolveSibling(CLOCK_LIBRARY);
    }

    /** Gives the node, from its next start on, a wall clock that can be {@link #setClockOffset set}. */
    void installFakeClock() {
        var library = directory.resolve(CLOCK_LIBRARY);
        var prebuilt = prebuiltClockLibrary();
        try {
            Files.createDirectories(directory);
            if (Files.exists(prebuilt)) {
                Files.copy(prebuilt, library, StandardCopyOption.REPLACE_EXISTING);
            } else {
                install(CLOCK_SOURCE);
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        if (!Files.exists(prebuilt)) {
            Shell.run(
                    "gcc",
                    "-shared",
                    "-fPIC",
                    "-O2",
                    "-o",
                    library.toString(),
                    directory.resolve(CLOCK_SOURCE).toString(),
                    "-ldl");
        }
        setClockOffset(Duration.ZERO);
    }

    /**
     * Sets the node's clock. That writes the file in place, as the node's processes have it mapped.
     */
    void setClockOffset(Duration offset) {
        var nanos =
                ByteBuffer.allocate(Long.BYTES)
                        .order(ByteOrder.nativeOrder())
                        .putLong(offset.toNanos())
                        .flip();
        try (var file =
                FileChannel.open(clockOffsetFile(), StandardOpenOption.CREATE, StandardOpenOption.WRITE)) {
            file.write(nanos, 0);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Whether the node was started with a clock of its own. */
    boolean hasFakeClock() {
        return Files.exists(clockOffsetFile());
    }

    private Path clockOffsetFile() {
        return directory.resolve("clock");
    }

    /** Starts the supervisor, and with it the node, in the node's namespace. */
    void launch(LabState lab, LabState.Node node) {
        try {
            Files.deleteIfExists(directory.resolve("supervisor.pid"));
            Files.deleteIfExists(directory.resolve("jvm.pid"));
            Files.deleteIfExists(directory.resolve("starts"));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        var hideDisksScript =
                new LabDisks(Objects.requireNonNull(directory.getParent()))
                        .scriptToHideOtherDisks(
                                node.name(),
                                lab.nodes().stream()
                                        .filter(member -> member.role() == Role.SERVER)
                                        .map(member -> member.name())
                                        .toList());
        var command =
                new ArrayList<>(
                        List.of(
                                "ip",
                                "netns",
                                "exec",
                                LabPlan.namespace(lab.name(), node.name()),
                                "bash",
                                "-ec",
                                hideDisksScript + "exec bash \"$@\"",
                                "bash",
                                directory.resolve(SUPERVISOR).toString(),
                                directory.toString()));
        command.addAll(lab.program());
        command.add(config().toString());
        Shell.startDetached(log(), lab.environment(), command);
        // From here on the node counts as started, so that a second start sees the first.
        for (int polls = 0; jvmPid().isEmpty(); polls++) {
            if (polls == MAX_LAUNCH_POLLS) {
                throw new LabException(
                        "the supervisor on " + node.name() + " did not start; see " + log());
            }
            Shell.sleep(10);
        }
    }

    /** The process that keeps the JVM running. */
    OptionalLong supervisorPid() {
        return readNumber("supervisor.pid");
    }

    OptionalLong jvmPid() {
        return readNumber("jvm.pid");
    }

    /** How often the JVM was started since the node was. */
    long startCount() {
        return readNumber("starts").orElse(0);
    }

    private OptionalLong readNumber(String file) {
        try {
            return OptionalLong.of(Long.parseLong(Files.readString(directory.resolve(file)).strip()));
        } catch (IOException | NumberFormatException e) {
            return OptionalLong.empty();
        }
    }

    List<String> lastLogLines(int count) {
        try {
            var lines = Files.readString(log(), StandardCharsets.ISO_8859_1).lines().toList();
            return lines.subList(Math.max(0, lines.size() - count), lines.size());
        } catch (IOException e) {
            return List.of("(no log yet)");
        }
    }

    /** The environment of a node. One that is started later finds the same as the first one did. */
    static Map<String, String> environment(Map<String, String> overrides) {
        var variables = new java.util.TreeMap<>(belayEnvironment());
        // The launcher does so, too: in the locale C Java takes files' names for ASCII.
        variables.put("LC_ALL", "C.UTF-8");
        variables.putAll(overrides);
        return variables;
    }

    private static Map<String, String> belayEnvironment() {
        return System.getenv().entrySet().stream()
                .filter(entry -> entry.getKey().startsWith("BELAY_"))
                .collect(
                        Collectors.toMap(
                                Map.Entry::getKey,
                                Map.Entry::getValue,
                                (first, _) -> first,
                                TreeMap::new));
    }
}
