package dev.belay.lab;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.util.stream.Collectors.joining;
import static java.util.stream.Collectors.toMap;

import dev.belay.lab.LabPlan.Role;
import dev.belay.os.ClassPath;
import java.io.File;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.channels.FileChannel;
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

/**
 * Manages the directory of a node in a {@link Lab}, and launches the node. A supervisor script
 * restarts the node's JVM whenever the JVM exits.
 */
record NodeFiles(Path directory) {
    private static final String SUPERVISOR_SCRIPT = "supervise.sh";
    private static final String FENCE_AGENT_SCRIPT = "fence.sh";
    private static final String FAKE_SYSTEMCTL = "systemctl";
    private static final String FAKE_CLOCK_SOURCE = "clock.c";
    private static final String FAKE_CLOCK_LIBRARY = "clock.so";
    private static final int MAX_LAUNCH_POLLS = 3000;

    /** Tuned for low memory use, fast startup and no JVM warnings. */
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
                    "-XX:TrimNativeHeapInterval=60000",
                    "--enable-native-access=ALL-UNNAMED",
                    "--sun-misc-unsafe-memory-access=allow");

    /**
     * Returns the command that starts a node with the same JDK and Belay build as this process.
     *
     * <p>{@code BELAY_JAVA_OPTS} overrides JVM flags, and {@code BELAY_LIB} selects another jar
     * directory. The node uses the AOT cache {@code belay.aot} if that file exists next to the jar
     * directory. {@code BELAY_NODE_PROGRAM} replaces the whole command, and is split at whitespace.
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
        command.addAll(
                List.of("-cp", classPath(jarDirectory), "dev.belay.Main", "node", "--config"));
        return command;
    }

    /** Returns the command that runs {@code belay}, without arguments. */
    static List<String> cliCommand() {
        var command = nodeCommand();
        return command.subList(0, command.indexOf("dev.belay.Main") + 1);
    }

    /**
     * Sorts the jars like the {@code belay} launcher script, because the AOT cache is valid for
     * only one class path order.
     */
    private static String classPath(Path jarDirectory) {
        try (var files = Files.list(jarDirectory)) {
            return files.map(Path::toString)
                    .filter(file -> file.endsWith(".jar"))
                    .sorted()
                    .collect(joining(File.pathSeparator));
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
                    "Belay's jars were not found in "
                            + jarDirectory
                            + "; build them with `mvn package`");
        }
        return jarDirectory.toAbsolutePath().normalize();
    }

    private static Path configuredJarDirectory() {
        var value = System.getenv("BELAY_LIB");
        return value == null || value.isBlank() ? defaultJarDirectory() : Path.of(value);
    }

    private static Path defaultJarDirectory() {
        var source = ClassPath.entryOf(NodeFiles.class);
        // A directory of classes indicates a source build, whose jars are in target/lib.
        return Files.isDirectory(source)
                ? source.resolve("../../../target/lib")
                : source.resolveSibling(".");
    }

    Path logFile() {
        return directory.resolve("node.log");
    }

    Path dataDirectory() {
        return directory.resolve("data");
    }

    /** Returns the mount point of the node's dedicated VM disk, if it has one. */
    Optional<Path> diskMountPoint() {
        var disks = new LabDisks(Objects.requireNonNull(directory.getParent()));
        var name = String.valueOf(directory.getFileName());
        return disks.hasDisk(name) ? Optional.of(disks.mountPoint(name)) : Optional.empty();
    }

    Path runDirectory() {
        return directory.resolve("run");
    }

    Path configFile() {
        return directory.resolve("belay.conf");
    }

    /** Prepares the directory as after a reboot: the run directory is emptied, and data is kept. */
    void prepareBoot(LabState lab, LabState.Node node) {
        try {
            LabStore.deleteTree(runDirectory());
            Files.createDirectories(runDirectory());
            Files.createDirectories(dataDirectory());
            Files.writeString(configFile(), new NodeConfig(lab, node, this).render());
            Files.writeString(directory.resolve("boot_id"), node.bootId() + "\n");
            installResource(SUPERVISOR_SCRIPT);
            installResource(FENCE_AGENT_SCRIPT);
            installResource(FAKE_SYSTEMCTL);
            Files.deleteIfExists(stoppingMarker());
            Files.deleteIfExists(poweredOffMarker());
        } catch (IOException e) {
            throw new LabException(
                    "cannot prepare the directory for " + node.name() + ": " + e.getMessage(), e);
        }
    }

    private void installResource(String resource) throws IOException {
        try (InputStream in = NodeFiles.class.getResourceAsStream(resource)) {
            if (in == null) {
                throw new IllegalStateException(resource + " is not on the class path");
            }
            var file = directory.resolve(resource);
            Files.write(file, in.readAllBytes());
            Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rwxr-xr-x"));
        }
    }

    Path fenceAgentPath(FenceBehavior behavior) {
        return directory.resolve(
                behavior == FenceBehavior.MISSING ? "no-such-agent" : FENCE_AGENT_SCRIPT);
    }

    Path directoryOfOtherNode(String node) {
        return directory.resolveSibling(node);
    }

    private Path poweredOffMarker() {
        return directory.resolve("off");
    }

    boolean isPoweredOff() {
        return Files.exists(poweredOffMarker());
    }

    void markPoweredOff() {
        createMarker(poweredOffMarker());
    }

    private Path stoppingMarker() {
        return directory.resolve("stopping");
    }

    /**
     * Makes the node's fake {@code systemctl} report that the machine is shutting down. The next
     * boot resets this state.
     */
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

    /**
     * Returns the path of the fake clock library that the Belay package includes, because the
     * user's machine may have no compiler.
     */
    private static Path prebuiltClockLibrary() {
        return configuredJarDirectory()
                .toAbsolutePath()
                .normalize()
                .resolveSibling(FAKE_CLOCK_LIBRARY);
    }

    /** Gives the node an adjustable wall clock, effective at its next start. */
    void installFakeClock() {
        var library = directory.resolve(FAKE_CLOCK_LIBRARY);
        var prebuilt = prebuiltClockLibrary();
        try {
            Files.createDirectories(directory);
            if (Files.exists(prebuilt)) {
                Files.copy(prebuilt, library, StandardCopyOption.REPLACE_EXISTING);
            } else {
                installResource(FAKE_CLOCK_SOURCE);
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
                    directory.resolve(FAKE_CLOCK_SOURCE).toString(),
                    "-ldl");
        }
        setClockOffset(Duration.ZERO);
    }

    /** Writes the offset in place, because the node's processes have the file memory-mapped. */
    void setClockOffset(Duration offset) {
        var nanos =
                ByteBuffer.allocate(Long.BYTES)
                        .order(ByteOrder.nativeOrder())
                        .putLong(offset.toNanos())
                        .flip();
        try (var file =
                FileChannel.open(
                        clockOffsetFile(), StandardOpenOption.CREATE, StandardOpenOption.WRITE)) {
            file.write(nanos, 0);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    boolean hasFakeClock() {
        return Files.exists(clockOffsetFile());
    }

    private Path clockOffsetFile() {
        return directory.resolve("clock");
    }

    /** Starts the supervisor in the node's namespace. The supervisor then starts the JVM. */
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
                                directory.resolve(SUPERVISOR_SCRIPT).toString(),
                                directory.toString()));
        command.addAll(lab.nodeCommand());
        command.add(configFile().toString());
        Shell.startDetached(logFile(), lab.environment(), command);
        // Wait for the PID file, so that a subsequent start request finds the node running.
        for (int polls = 0; jvmPid().isEmpty(); polls++) {
            if (polls == MAX_LAUNCH_POLLS) {
                throw new LabException(
                        "the supervisor on " + node.name() + " did not start; see " + logFile());
            }
            Shell.sleep(10);
        }
    }

    OptionalLong supervisorPid() {
        return readNumber("supervisor.pid");
    }

    OptionalLong jvmPid() {
        return readNumber("jvm.pid");
    }

    /** Returns how many times the supervisor has started the JVM. */
    long startCount() {
        return readNumber("starts").orElse(0);
    }

    private OptionalLong readNumber(String file) {
        try {
            return OptionalLong.of(
                    Long.parseLong(Files.readString(directory.resolve(file)).strip()));
        } catch (IOException | NumberFormatException e) {
            return OptionalLong.empty();
        }
    }

    List<String> lastLogLines(int count) {
        try {
            var lines = Files.readString(logFile(), ISO_8859_1).lines().toList();
            return lines.subList(Math.max(0, lines.size() - count), lines.size());
        } catch (IOException e) {
            return List.of("(no log yet)");
        }
    }

    /**
     * Returns the environment variables for a lab's nodes. The lab stores them for nodes that start
     * later.
     */
    static Map<String, String> environment(Map<String, String> overrides) {
        var variables = new TreeMap<>(belayEnvironment());
        // Set the same locale as the launcher script. In the C locale, Java treats file names as
        // ASCII.
        variables.put("LC_ALL", "C.UTF-8");
        variables.putAll(overrides);
        return variables;
    }

    private static Map<String, String> belayEnvironment() {
        return System.getenv().entrySet().stream()
                .filter(entry -> entry.getKey().startsWith("BELAY_"))
                .collect(
                        toMap(
                                Map.Entry::getKey,
                                Map.Entry::getValue,
                                (first, _) -> first,
                                TreeMap::new));
    }
}
