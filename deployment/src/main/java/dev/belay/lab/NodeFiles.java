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
record NodeFiles(Path folder) {
    private static final String SUPERVISOR = "supervise.sh";
    private static final String FENCE_AGENT = "fence.sh";
    private static final String SYSTEMCTL = "systemctl";
    private static final String CLOCK = "clock.c";
    private static final String CLOCK_LIBRARY = "clock.so";
    private static final int LAUNCH_TRIES = 3000;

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
    static List<String> installedProgram() {
        var whole = words("BELAY_NODE_PROGRAM");
        if (!whole.isEmpty()) {
            return whole;
        }
        var lib = lib();
        var command = new ArrayList<String>();
        command.add(Path.of(System.getProperty("java.home"), "bin", "java").toString());
        command.addAll(JAVA_FLAGS);
        var cache = lib.resolveSibling("belay.aot");
        if (Files.exists(cache)) {
            command.add("-XX:AOTCache=" + cache);
        }
        command.addAll(words("BELAY_JAVA_OPTS"));
        command.addAll(List.of("-cp", jars(lib), "dev.belay.Main", "node", "--config"));
        return command;
    }

    /** The command line of that program; its words are to be added. */
    static List<String> commandLine() {
        var node = installedProgram();
        return node.subList(0, node.indexOf("dev.belay.Main") + 1);
    }

    /** All jars, in the launcher's order: the AOT cache fits no other. */
    private static String jars(Path lib) {
        try (var files = Files.list(lib)) {
            return files.map(Path::toString)
                    .filter(file -> file.endsWith(".jar"))
                    .sorted()
                    .collect(Collectors.joining(File.pathSeparator));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static List<String> words(String variable) {
        var given = System.getenv(variable);
        return given == null || given.isBlank() ? List.of() : List.of(given.strip().split("\\s+"));
    }

    private static Path lib() {
        var lib = expectedLib();
        if (!Files.isDirectory(lib)) {
            throw new LabException(
                    "Belay's jars were not found in " + lib + "; build them with `mvn package`");
        }
        return lib.toAbsolutePath().normalize();
    }

    private static Path expectedLib() {
        var given = System.getenv("BELAY_LIB");
        return given == null || given.isBlank() ? besideThisClass() : Path.of(given);
    }

    private static Path besideThisClass() {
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
        return folder.resolve("node.log");
    }

    Path data() {
        return folder.resolve("data");
    }

    /** Where the disks of the node's VMs are, if they have a disk of their own. */
    Optional<Path> disks() {
        var disks = new LabDisks(Objects.requireNonNull(folder.getParent()));
        var name = String.valueOf(folder.getFileName());
        return disks.has(name) ? Optional.of(disks.folder(name)) : Optional.empty();
    }

    Path run() {
        return folder.resolve("run");
    }

    Path config() {
        return folder.resolve("belay.conf");
    }

    /** Does to the folder what a machine's boot does: /run is empty, the rest as it was. */
    void boot(LabState lab, LabState.Node node) {
        try {
            LabStore.deleteTree(run());
            Files.createDirectories(run());
            Files.createDirectories(data());
            Files.writeString(config(), new NodeConfig(lab, node, this).text());
            Files.writeString(folder.resolve("boot_id"), node.bootId() + "\n");
            install(SUPERVISOR);
            install(FENCE_AGENT);
            install(SYSTEMCTL);
            Files.deleteIfExists(stopping());
            Files.deleteIfExists(off());
        } catch (IOException e) {
            throw new LabException(
                    "cannot prepare the directory for " + node.name() + ": " + e.getMessage(), e);
        }
    }

    private void install(String script) throws IOException {
        try (InputStream text = NodeFiles.class.getResourceAsStream(script)) {
            if (text == null) {
                throw new IllegalStateException(script + " is not on the class path");
            }
            var file = folder.resolve(script);
            Files.write(file, text.readAllBytes());
            Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rwxr-xr-x"));
        }
    }

    /** Where this node finds the agents that fence the others. */
    Path fenceAgent(Fence fence) {
        return folder.resolve(fence == Fence.MISSING ? "no-such-agent" : FENCE_AGENT);
    }

    /** Another node's folder. */
    Path beside(String node) {
        return folder.resolveSibling(node);
    }

    private Path off() {
        return folder.resolve("off");
    }

    /** Whether its power is cut, by {@code lab kill} or by a fence agent. */
    boolean isOff() {
        return Files.exists(off());
    }

    void markOff() {
        mark(off());
    }

    private Path stopping() {
        return folder.resolve("stopping");
    }

    /** From now on the node's systemd says that the machine stops, until it boots. */
    void markStopping() {
        mark(stopping());
    }

    private static void mark(Path file) {
        try {
            Files.writeString(file, "");
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    static boolean canMakeClocks() {
        return Files.exists(builtClock()) || Shell.isInstalled("gcc");
    }

    /** The library of an installed copy, as its machine may have no compiler. */
    private static Path builtClock() {
        return expectedLib().toAbsolutePath().normalize().resolveSibling(CLOCK_LIBRARY);
    }

    /** Gives the node, from its next start on, a wall clock that can be {@link #setClock set}. */
    void makeClock() {
        var library = folder.resolve(CLOCK_LIBRARY);
        var built = builtClock();
        try {
            Files.createDirectories(folder);
            if (Files.exists(built)) {
                Files.copy(built, library, StandardCopyOption.REPLACE_EXISTING);
            } else {
                install(CLOCK);
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        if (!Files.exists(built)) {
            Shell.run(
                    "gcc",
                    "-shared",
                    "-fPIC",
                    "-O2",
                    "-o",
                    library.toString(),
                    folder.resolve(CLOCK).toString(),
                    "-ldl");
        }
        setClock(Duration.ZERO);
    }

    /**
     * Sets the node's clock. That writes the file in place, as the node's processes have it mapped.
     */
    void setClock(Duration ahead) {
        var nanos =
                ByteBuffer.allocate(Long.BYTES)
                        .order(ByteOrder.nativeOrder())
                        .putLong(ahead.toNanos())
                        .flip();
        try (var file =
                FileChannel.open(clock(), StandardOpenOption.CREATE, StandardOpenOption.WRITE)) {
            file.write(nanos, 0);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Whether the node was started with a clock of its own. */
    boolean hasClock() {
        return Files.exists(clock());
    }

    private Path clock() {
        return folder.resolve("clock");
    }

    /** Starts the supervisor, and with it the node, in the node's namespace. */
    void launch(LabState lab, LabState.Node node) {
        try {
            Files.deleteIfExists(folder.resolve("supervisor.pid"));
            Files.deleteIfExists(folder.resolve("jvm.pid"));
            Files.deleteIfExists(folder.resolve("starts"));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        var hideDisks =
                new LabDisks(Objects.requireNonNull(folder.getParent()))
                        .hideFrom(
                                node.name(),
                                lab.nodes().stream()
                                        .filter(other -> other.role() == Role.SERVER)
                                        .map(other -> other.name())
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
                                hideDisks + "exec bash \"$@\"",
                                "bash",
                                folder.resolve(SUPERVISOR).toString(),
                                folder.toString()));
        command.addAll(lab.program());
        command.add(config().toString());
        Shell.detach(log(), lab.environment(), command);
        // From here on the node counts as started, so that a second start sees the first.
        for (int tries = 0; jvm().isEmpty(); tries++) {
            if (tries == LAUNCH_TRIES) {
                throw new LabException(
                        "the supervisor on " + node.name() + " did not start; see " + log());
            }
            Shell.pause(10);
        }
    }

    /** The process that keeps the JVM running. */
    OptionalLong supervisor() {
        return number("supervisor.pid");
    }

    OptionalLong jvm() {
        return number("jvm.pid");
    }

    /** How often the JVM was started since the node was. */
    long starts() {
        return number("starts").orElse(0);
    }

    private OptionalLong number(String file) {
        try {
            return OptionalLong.of(Long.parseLong(Files.readString(folder.resolve(file)).strip()));
        } catch (IOException | NumberFormatException e) {
            return OptionalLong.empty();
        }
    }

    List<String> lastLines(int count) {
        try {
            var lines = Files.readString(log(), StandardCharsets.ISO_8859_1).lines().toList();
            return lines.subList(Math.max(0, lines.size() - count), lines.size());
        } catch (IOException e) {
            return List.of("(no log yet)");
        }
    }

    /** The environment of a node. One that is started later finds the same as the first one did. */
    static Map<String, String> environment(Map<String, String> more) {
        var all = new java.util.TreeMap<>(belayEnvironment());
        // The launcher does so, too: in the locale C Java takes files' names for ASCII.
        all.put("LC_ALL", "C.UTF-8");
        all.putAll(more);
        return all;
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
