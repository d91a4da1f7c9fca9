package dev.belay.bench.scale;

import dev.belay.bench.scale.SimulatedNode.Statistic;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Runs a {@link SimulatedNode} as a child process, and queries its statistics through standard
 * input and output.
 */
public final class NodeProcess {
    private static final Duration TIMEOUT = Duration.ofSeconds(60);

    /**
     * The JVM options that {@code ./belay} uses for a node, except those that require a packaged
     * build.
     */
    private static final List<String> JVM_OPTIONS =
            List.of(
                    "-XX:+UseSerialGC",
                    "-XX:+UseCompactObjectHeaders",
                    "-XX:+PerfDisableSharedMem",
                    "--enable-native-access=ALL-UNNAMED",
                    "--sun-misc-unsafe-memory-access=allow",
                    "-Xms48m",
                    "-Xmx160m",
                    "-Xmn12m",
                    "-Xss512k",
                    "-XX:TieredStopAtLevel=1",
                    "-XX:+ExitOnOutOfMemoryError");

    private final Process process;
    private final Map<Statistic, BlockingQueue<String>> replyQueues =
            Stream.of(Statistic.values())
                    .collect(
                            Collectors.toUnmodifiableMap(
                                    Function.identity(), _ -> new LinkedBlockingQueue<>()));
    private volatile boolean killed;

    private NodeProcess(Process process) {
        this.process = process;
    }

    static NodeProcess start(String name, Path configFile, Path logFile) {
        var command = new ArrayList<String>();
        command.add(Path.of(System.getProperty("java.home"), "bin", "java").toString());
        command.addAll(JVM_OPTIONS);
        command.add("-cp");
        command.add(
                System.getProperty(
                        "surefire.test.class.path", System.getProperty("java.class.path")));
        command.add(SimulatedNode.class.getName());
        command.add(configFile.toString());
        try {
            var node =
                    new NodeProcess(new ProcessBuilder(command).redirectErrorStream(true).start());
            Thread.ofVirtual().name("listen-to-" + name).start(() -> node.readOutput(logFile));
            return node;
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private void readOutput(Path logFile) {
        try (var reader = new BufferedReader(process.inputReader(StandardCharsets.UTF_8));
                var logWriter =
                        Files.newBufferedWriter(
                                logFile, StandardOpenOption.CREATE, StandardOpenOption.APPEND)) {
            for (var line = reader.readLine(); line != null; line = reader.readLine()) {
                if (!enqueueIfReply(line)) {
                    logWriter.write(line);
                    logWriter.newLine();
                    logWriter.flush();
                }
            }
        } catch (IOException e) {
            // The process was killed, or its directory was deleted.
        }
    }

    private boolean enqueueIfReply(String line) {
        for (var entry : replyQueues.entrySet()) {
            var prefix = entry.getKey() + " ";
            if (line.startsWith(prefix)) {
                return entry.getValue().add(line.substring(prefix.length()));
            }
        }
        return false;
    }

    /**
     * Returns the names of the VMs whose supervisor actor runs on this node, which makes the node
     * their coordinator. The set is empty if the node is starting or has exited.
     */
    public Set<String> coordinatedVms() {
        return process.isAlive()
                ? Stream.of(query(Statistic.COORDINATED_VMS).split(" ", -1))
                        .filter(name -> !name.isEmpty())
                        .collect(Collectors.toSet())
                : Set.of();
    }

    /** Returns the heap usage after a garbage collection. */
    public long liveHeapBytes() {
        return Long.parseLong(query(Statistic.USED_HEAP_BYTES));
    }

    public long allocatedBytes() {
        return Long.parseLong(query(Statistic.ALLOCATED_BYTES));
    }

    private String query(Statistic statistic) {
        try {
            process.getOutputStream().write((statistic + "\n").getBytes(StandardCharsets.UTF_8));
            process.getOutputStream().flush();
            var value =
                    Objects.requireNonNull(replyQueues.get(statistic))
                            .poll(TIMEOUT.toSeconds(), TimeUnit.SECONDS);
            if (value == null) {
                throw new IllegalStateException(
                        "Timed out waiting for the node to report %s".formatted(statistic));
            }
            return value;
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IllegalStateException(e);
        }
    }

    Duration cpuTime() {
        return process.info().totalCpuDuration().orElseThrow();
    }

    void onUnexpectedExit(Runnable action) {
        process.onExit()
                .thenRun(() -> {
                    if (!killed) {
                        action.run();
                    }
                });
    }

    void kill() {
        killed = true;
        process.destroyForcibly();
        try {
            process.waitFor(TIMEOUT.toSeconds(), TimeUnit.SECONDS);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }
}
