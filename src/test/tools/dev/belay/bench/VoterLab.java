package dev.belay.bench;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import java.util.stream.IntStream;

/**
 * Runs a Raft group for benchmarks. Each voter is a {@link JournalVoter} process in its own network
 * namespace, and a bridge connects them. To simulate a partition, the bridge silently drops
 * packets. This class requires root.
 */
final class VoterLab implements AutoCloseable {
    /** A completed lease renewal or write. Times are based on {@link System#nanoTime}. */
    record CompletedRequest(
            String voter, String operation, long sentAtNanos, long latencyNanos, boolean ok) {}

    private static final int PORT = 7356;

    /**
     * Raises a voter's CPU priority, so that other load on the machine does not trigger elections.
     */
    private static final String RAISE_PRIORITY_SCRIPT =
            "echo -15 2>/dev/null >/proc/self/autogroup; exec \"$0\" \"$@\"";

    private static final Duration TIMEOUT = Duration.ofSeconds(90);
    private static final Duration STABLE_PERIOD = Duration.ofSeconds(3);
    private static final Duration MAX_STABLE_LATENCY = Duration.ofMillis(500);
    private static final int MAX_LOG_LINES = 80;

    /** Also serves as the prefix of the voters' namespaces. */
    private final String bridgeNamespace = "blyv" + ProcessHandle.current().pid() % 100_000;

    private final Path directory;
    private final Duration minElectionTimeout;
    private final Duration maxElectionTimeout;
    private final List<String> voterNames;
    private final Map<String, Process> processes = new TreeMap<>();
    private final Map<String, String> reportedLeaders = new ConcurrentSkipListMap<>();
    private boolean closed;
    private final List<CompletedRequest> completedRequests = new CopyOnWriteArrayList<>();
    private final List<String> logLines = new CopyOnWriteArrayList<>();

    VoterLab(
            Path directory,
            int voterCount,
            Duration minElectionTimeout,
            Duration maxElectionTimeout) {
        this.directory = directory;
        this.minElectionTimeout = minElectionTimeout;
        this.maxElectionTimeout = maxElectionTimeout;
        voterNames =
                IntStream.range(0, voterCount)
                        .mapToObj(i -> String.valueOf((char) ('a' + i)))
                        .toList();
        Runtime.getRuntime().addShutdownHook(new Thread(this::close));
        createNetwork();
        voterNames.forEach(this::start);
    }

    private void createNetwork() {
        var script =
                new StringBuilder(
                        """
                        set -e
                        ip netns add %1$s
                        ip -n %1$s link add sw type bridge stp_state 0 forward_delay 0
                        ip -n %1$s link set sw up
                        ip netns exec %1$s nft -f - <<'END'
                        table bridge cut {
                          set from { type ifname; }
                          set to { type ifname; }
                          chain cut {
                            type filter hook forward priority -300; policy accept;
                            iifname @from drop
                            oifname @to drop
                          }
                        }
                        END
                        """
                                .formatted(bridgeNamespace));
        for (var name : voterNames) {
            script.append(
                    """
                    ip netns add %2$s
                    ip -n %1$s link add p-%3$s type veth peer name eth0 netns %2$s
                    ip -n %1$s link set p-%3$s master sw
                    ip -n %1$s link set p-%3$s up
                    ip -n %2$s addr add %4$s/24 dev eth0
                    ip -n %2$s link set lo up
                    ip -n %2$s link set eth0 up
                    """
                            .formatted(bridgeNamespace, namespace(name), name, address(name)));
        }
        runScript(script.toString());
    }

    private String namespace(String name) {
        return bridgeNamespace + "-" + name;
    }

    private String address(String name) {
        return "10.89.0." + (voterNames.indexOf(name) + 1);
    }

    void start(String name) {
        var command =
                new ArrayList<>(
                        List.of(
                                "ip",
                                "netns",
                                "exec",
                                namespace(name),
                                "setsid",
                                "--wait",
                                "sh",
                                "-c",
                                RAISE_PRIORITY_SCRIPT,
                                Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                                "-XX:+UseSerialGC",
                                "-XX:+UseCompactObjectHeaders",
                                "-XX:+PerfDisableSharedMem",
                                "--enable-native-access=ALL-UNNAMED",
                                "--sun-misc-unsafe-memory-access=allow",
                                "-Xms64m",
                                "-Xmx160m",
                                "-XX:TieredStopAtLevel=1",
                                // Logs election candidates and results.
                                "-Dbelay.log.ratis=INFO",
                                "-cp",
                                System.getProperty(
                                        "surefire.test.class.path",
                                        System.getProperty("java.class.path")),
                                JournalVoter.class.getName(),
                                name,
                                directory.resolve(name).toString(),
                                String.valueOf(minElectionTimeout.toMillis()),
                                String.valueOf(maxElectionTimeout.toMillis())));
        voterNames.forEach(voter -> command.add(voter + "=" + address(voter) + ":" + PORT));
        try {
            var process =
                    new ProcessBuilder(command)
                            .redirectError(ProcessBuilder.Redirect.DISCARD)
                            .start();
            processes.put(name, process);
            Thread.ofVirtual().start(() -> readOutput(name, process));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private void readOutput(String name, Process process) {
        try (var reader = process.inputReader(StandardCharsets.UTF_8)) {
            for (var line = reader.readLine(); line != null; line = reader.readLine()) {
                var fields = line.split(" ", -1);
                switch (fields[0]) {
                    case "renewed", "wrote" ->
                            completedRequests.add(
                                    new CompletedRequest(
                                            name,
                                            fields[0],
                                            Long.parseLong(fields[1]),
                                            Long.parseLong(fields[2]),
                                            fields[3].equals("ok")));
                    case "leader" -> reportedLeaders.put(name, fields[2]);
                    default -> recordLogLine(name, line);
                }
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        } finally {
            reportedLeaders.remove(name);
        }
    }

    private void recordLogLine(String name, String line) {
        // Omit stack frames.
        if (!line.startsWith("\t")) {
            logLines.add(name + ": " + line);
        }
    }

    List<String> voterNames() {
        return voterNames;
    }

    List<String> recentLogLines() {
        var lines = List.copyOf(logLines);
        return lines.subList(Math.max(0, lines.size() - MAX_LOG_LINES), lines.size());
    }

    List<CompletedRequest> completedRequests() {
        return List.copyOf(completedRequests);
    }

    /** Waits until all voters agree on a leader and have responded promptly for a while. */
    String awaitStableLeader() {
        awaitTrue(
                () ->
                        "all voters to respond and agree on a leader; their logs:\n"
                                + String.join("\n", recentLogLines()),
                this::isStable);
        return reportedLeaders.getOrDefault(voterNames.getFirst(), "");
    }

    private boolean isStable() {
        return reportedLeaders.size() == voterNames.size()
                && reportedLeaders.values().stream().distinct().count() == 1
                && voterNames.contains(reportedLeaders.get(voterNames.getFirst()))
                && voterNames.stream().allMatch(this::isResponsive);
    }

    private boolean isResponsive(String voter) {
        long sinceNanos = System.nanoTime() - STABLE_PERIOD.toNanos();
        var recentRequests =
                completedRequests().stream()
                        .filter(request -> request.voter().equals(voter))
                        .filter(request ->
                                request.sentAtNanos() + request.latencyNanos() > sinceNanos)
                        .toList();
        // At least a third of the expected number of renewals must have completed.
        return recentRequests.size()
                        >= STABLE_PERIOD.toMillis() / 3 / JournalVoter.RENEW_INTERVAL.toMillis()
                && recentRequests.stream()
                        .allMatch(request ->
                                request.ok()
                                        && request.latencyNanos() < MAX_STABLE_LATENCY.toNanos());
    }

    static void awaitTrue(Supplier<String> description, BooleanSupplier condition) {
        long deadlineNanos = System.nanoTime() + TIMEOUT.toNanos();
        while (!condition.getAsBoolean()) {
            if (System.nanoTime() > deadlineNanos) {
                throw new IllegalStateException(
                        "Timed out after %s waiting for %s".formatted(TIMEOUT, description.get()));
            }
            sleep(Duration.ofMillis(20));
        }
    }

    static void sleep(Duration duration) {
        try {
            Thread.sleep(duration);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IllegalStateException(e);
        }
    }

    /** Sends SIGKILL, after which the kernel resets and refuses the voter's connections. */
    void kill(String name) {
        var process = processes.remove(name);
        if (process == null) {
            throw new IllegalStateException(name + " is not running");
        }
        process.destroyForcibly();
        try {
            process.waitFor(TIMEOUT.toSeconds(), TimeUnit.SECONDS);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    void isolate(String name) {
        updateDropRules("add", name);
    }

    void endIsolation(String name) {
        updateDropRules("delete", name);
    }

    private void updateDropRules(String action, String name) {
        runScript(
                "ip netns exec %1$s nft '%2$s element bridge cut from { p-%3$s }; %2$s element bridge cut to { p-%3$s }'"
                        .formatted(bridgeNamespace, action, name));
    }

    private static void runScript(String script) {
        try {
            var process =
                    new ProcessBuilder("bash", "-c", script).redirectErrorStream(true).start();
            var output =
                    new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
            if (process.waitFor() != 0) {
                throw new IllegalStateException("Failed: " + output + "\n" + script);
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    /** Kills the voters and removes their namespaces. Also runs as a shutdown hook. */
    @Override
    public synchronized void close() {
        if (closed) {
            return;
        }
        closed = true;
        List.copyOf(processes.keySet()).forEach(this::kill);
        voterNames.forEach(name -> runScript("ip netns del " + namespace(name)));
        runScript("ip netns del " + bridgeNamespace);
    }
}
