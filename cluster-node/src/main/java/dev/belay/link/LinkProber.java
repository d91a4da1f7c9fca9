package dev.belay.link;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static java.util.stream.Collectors.toMap;

import dev.belay.decision.link.LinkReport;
import dev.belay.decision.link.LinkReport.LinkPath;
import dev.belay.model.ServerName;
import dev.belay.os.Await;
import dev.belay.os.ProcessId;
import dev.belay.os.Tool;
import java.io.File;
import java.io.IOException;
import java.lang.ProcessBuilder.Redirect;
import java.net.DatagramPacket;
import java.net.DatagramSocket;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * Controls {@code belay-links}, the process that probes the links and switches routes. It outlives
 * the node process.
 */
record LinkProber(Path program, Path runDir, int port) {
    private static final Duration EXIT_TIMEOUT = Duration.ofSeconds(2);
    private static final int STATUS_TIMEOUT_MILLIS = 1000;
    private static final int QUICK_TIMEOUT_MILLIS = 60;
    private static final int MAX_STATUS_BYTES = 32 * 1024;
    private static final Pattern STATUS_LINE =
            Pattern.compile(
                    "(?m)^(\\S+) (\\S+) ([01]) ([01]) (\\d{1,18}) (\\d{1,3}) (\\d{1,9}) (\\d{1,9}) (\\d{1,18})$");
    private static final long DOWN_AFTER_MILLIS = 2000;

    /** The peer may start its prober a little later. */
    private static final long FIRST_ANSWER_MILLIS = 5000;

    private static final int LOSSY_PERCENT = 2;

    private Path pidFile() {
        return runDir.resolve("links.pid");
    }

    private Path logFile() {
        return runDir.resolve("links.log");
    }

    boolean isAlive() {
        return !commandOf(process()).isEmpty();
    }

    private ProcessId process() {
        try {
            var fields = Files.readString(pidFile()).split(" ", -1);
            return fields.length == 2
                    ? new ProcessId(Long.parseLong(fields[0]), Long.parseLong(fields[1]))
                    : ProcessId.NONE;
        } catch (IOException | NumberFormatException _) {
            return ProcessId.NONE;
        }
    }

    /** Returns an empty list if no prober runs. */
    private static List<String> commandOf(ProcessId process) {
        try {
            var command =
                    List.of(
                            Files.readString(
                                            Path.of(
                                                    "/proc",
                                                    Long.toString(process.pid()),
                                                    "cmdline"))
                                    .split("\0"));
            return process.isAlive()
                            && !command.isEmpty()
                            && command.getFirst().endsWith("belay-links")
                    ? command
                    : List.of();
        } catch (IOException _) {
            return List.of();
        }
    }

    private List<String> command(LinkPlan plan) {
        return Stream.concat(
                        Stream.of(program.toString(), Integer.toString(port)),
                        plan.proberArguments().stream())
                .toList();
    }

    boolean isRunning(LinkPlan plan) {
        return commandOf(process()).equals(command(plan));
    }

    void start(LinkPlan plan) throws IOException {
        Files.createDirectories(runDir);
        var process =
                Tool.of(command(plan))
                        .withRedirects(
                                Redirect.from(new File("/dev/null")),
                                Redirect.DISCARD,
                                Redirect.to(logFile().toFile()))
                        .spawn();
        try {
            var id = ProcessId.of(process.pid()).orElse(ProcessId.NONE);
            Files.writeString(pidFile(), id.pid() + " " + id.startTicks());
        } catch (IOException e) {
            process.destroyForcibly();
            throw e;
        }
        Await.until(EXIT_TIMEOUT, () -> !process.isAlive() || queryStatus().isPresent());
        if (!process.isAlive()) {
            throw new IOException("the link prober exited: " + Files.readString(logFile()).strip());
        }
    }

    /** Leaves the routes as they are. */
    void stop() throws IOException {
        var process = process();
        if (!commandOf(process).isEmpty()) {
            process.kill();
            Await.until(EXIT_TIMEOUT, () -> !process.isAlive());
        }
        Files.deleteIfExists(pidFile());
    }

    /** Returns empty if the prober does not answer. */
    Optional<String> queryStatus() {
        return queryStatus(STATUS_TIMEOUT_MILLIS);
    }

    /**
     * Returns the time since a link in use last did worse than another, or empty if the prober does
     * not answer at once.
     */
    Optional<Duration> timeSinceDisturbance() {
        return queryStatus(QUICK_TIMEOUT_MILLIS)
                .flatMap(status ->
                        STATUS_LINE
                                .matcher(status)
                                .results()
                                .map(line -> Duration.ofMillis(Long.parseLong(line.group(9))))
                                .min(Comparator.naturalOrder()));
    }

    private Optional<String> queryStatus(int timeoutMillis) {
        try (var socket = new DatagramSocket()) {
            socket.setSoTimeout(timeoutMillis);
            socket.connect(new InetSocketAddress(InetAddress.getLoopbackAddress(), port));
            socket.send(new DatagramPacket(new byte[1], 1));
            var reply = new DatagramPacket(new byte[MAX_STATUS_BYTES], MAX_STATUS_BYTES);
            socket.receive(reply);
            return Optional.of(new String(reply.getData(), 0, reply.getLength(), US_ASCII));
        } catch (IOException _) {
            return Optional.empty();
        }
    }

    static List<LinkPath> parseStatus(String status, ServerName self, LinkPlan plan) {
        return STATUS_LINE
                .matcher(status)
                .results()
                .flatMap(line ->
                        plan
                                .route(line.group(1), line.group(2))
                                .map(route -> toPath(self, route, line))
                                .stream())
                .toList();
    }

    /** Returns the index of the device on which probes last arrived, by the sender's address. */
    static Map<String, Integer> parseReceivingDevices(String status) {
        return STATUS_LINE
                .matcher(status)
                .results()
                .filter(line ->
                        line.group(4).equals("1")
                                && Long.parseLong(line.group(5)) < DOWN_AFTER_MILLIS)
                .collect(
                        toMap(
                                line -> line.group(2),
                                line -> Integer.parseInt(line.group(8)),
                                (first, _) -> first));
    }

    private static LinkPath toPath(ServerName self, LinkPlan.PeerRoute route, MatchResult line) {
        int lossPercent = Integer.parseInt(line.group(6));
        var state = state(line.group(4).equals("1"), Long.parseLong(line.group(5)), lossPercent);
        boolean isDown = state == LinkReport.State.DOWN;
        return new LinkPath(
                self.value(),
                route.peer().value(),
                route.link(),
                state,
                line.group(3).equals("1"),
                isDown ? 100 : lossPercent,
                isDown ? 0 : Integer.parseInt(line.group(7)));
    }

    private static LinkReport.State state(boolean hasAnswered, long silentMillis, int lossPercent) {
        if (silentMillis >= (hasAnswered ? DOWN_AFTER_MILLIS : FIRST_ANSWER_MILLIS)) {
            return LinkReport.State.DOWN;
        }
        if (!hasAnswered) {
            return LinkReport.State.UNKNOWN;
        }
        return lossPercent >= LOSSY_PERCENT ? LinkReport.State.LOSSY : LinkReport.State.UP;
    }
}
