package dev.belay.bench.scale;

import dev.belay.bench.scale.SimulatedNode.Reading;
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

/** A process of a {@link SimulatedNode}, and what it tells. */
public final class NodeProcess {
    private static final Duration PATIENCE = Duration.ofSeconds(60);

    /** The flags that {@code ./belay} gives a node, but for what only a build has. */
    private static final List<String> JAVA =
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
    private final Map<Reading, BlockingQueue<String>> readings =
            Stream.of(Reading.values())
                    .collect(
                            Collectors.toUnmodifiableMap(
                                    Function.identity(), _ -> new LinkedBlockingQueue<>()));
    private volatile boolean killed;

    private NodeProcess(Process process) {
        this.process = process;
    }

    static NodeProcess start(String name, Path config, Path log) {
        var words = new ArrayList<String>();
        words.add(Path.of(System.getProperty("java.home"), "bin", "java").toString());
        words.addAll(JAVA);
        words.add("-cp");
        words.add(
                System.getProperty(
                        "surefire.test.class.path", System.getProperty("java.class.path")));
        words.add(SimulatedNode.class.getName());
        words.add(config.toString());
        try {
            var node = new NodeProcess(new ProcessBuilder(words).redirectErrorStream(true).start());
            Thread.ofVirtual().name("listen-to-" + name).start(() -> node.listen(log));
            return node;
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private void listen(Path log) {
        try (var lines = new BufferedReader(process.inputReader(StandardCharsets.UTF_8));
                var copy =
                        Files.newBufferedWriter(
                                log, StandardOpenOption.CREATE, StandardOpenOption.APPEND)) {
            for (var line = lines.readLine(); line != null; line = lines.readLine()) {
                if (!isReading(line)) {
                    copy.write(line);
                    copy.newLine();
                    copy.flush();
                }
            }
        } catch (IOException e) {
            // The process was killed, or its folder is gone.
        }
    }

    private boolean isReading(String line) {
        for (var reading : readings.entrySet()) {
            var name = reading.getKey().name() + " ";
            if (line.startsWith(name)) {
                return reading.getValue().add(line.substring(name.length()));
            }
        }
        return false;
    }

    /** The VMs about which this node decides now; none while it is about to start, or has ended. */
    public Set<String> decided() {
        return process.isAlive()
                ? Stream.of(read(Reading.DECIDED).split(" ", -1))
                        .filter(name -> !name.isEmpty())
                        .collect(Collectors.toSet())
                : Set.of();
    }

    /** How many bytes of the heap are left after a collection. */
    public long heap() {
        return Long.parseLong(read(Reading.HEAP));
    }

    /** How many bytes the process has allocated since it began. */
    public long allocated() {
        return Long.parseLong(read(Reading.ALLOCATED));
    }

    private String read(Reading reading) {
        try {
            process.getOutputStream()
                    .write((reading.name() + "\n").getBytes(StandardCharsets.UTF_8));
            process.getOutputStream().flush();
            var value =
                    Objects.requireNonNull(readings.get(reading))
                            .poll(PATIENCE.toSeconds(), TimeUnit.SECONDS);
            if (value == null) {
                throw new IllegalStateException(
                        "Timed out waiting for the node to report %s".formatted(reading));
            }
            return value;
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IllegalStateException(e);
        }
    }

    /** How much processor time the process has used so far. */
    Duration processorTime() {
        return process.info().totalCpuDuration().orElseThrow();
    }

    /** Runs {@code then} when the process ends by itself. */
    void onFailure(Runnable then) {
        process.onExit()
                .thenRun(() -> {
                    if (!killed) {
                        then.run();
                    }
                });
    }

    void kill() {
        killed = true;
        process.destroyForcibly();
        try {
            process.waitFor(PATIENCE.toSeconds(), TimeUnit.SECONDS);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }
}
