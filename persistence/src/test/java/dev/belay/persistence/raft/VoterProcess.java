package dev.belay.persistence.raft;

import dev.belay.model.Incarnation;
import dev.belay.model.ServerName;
import dev.belay.persistence.raft.voter.JournalSettings;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import java.util.stream.Collectors;

/**
 * Runs a voter in a separate process, which a test can pause and resume. When a server name is
 * written to its standard input, the process starts renewing that server's lease repeatedly. It
 * prints these lines:
 *
 * <pre>
 *  status OFFSET LEADER  the newest local event offset and the leader, whenever either changes
 *  problem TEXT          the voter has a problem
 *  fatal TEXT            the process is about to exit
 *  request NANOS         a lease renewal was requested at this System.nanoTime()
 *  reply NANOS VERDICT   the reply to that request has arrived
 * </pre>
 */
final class VoterProcess {
    /** Printed once the journal has started. */
    static final String STARTED_LINE = "up";

    private static final String CHANGE_VOTERS_PREFIX = "change ";

    private VoterProcess() {}

    /**
     * Starts a voter in a new JVM.
     *
     * @param onLine receives each line of output
     * @param commandPrefix a wrapper command, for example to enter a network namespace
     */
    static Process start(JournalSettings settings, Consumer<String> onLine, String... commandPrefix)
            throws IOException {
        var command = new ArrayList<>(List.of(commandPrefix));
        command.addAll(
                List.of(
                        ProcessHandle.current().info().command().orElseThrow(),
                        "-XX:+UseSerialGC",
                        "-XX:TieredStopAtLevel=1",
                        "-XX:+PerfDisableSharedMem",
                        "-cp",
                        System.getProperty(
                                "surefire.test.class.path", System.getProperty("java.class.path")),
                        VoterProcess.class.getName(),
                        settings.node(),
                        settings.directory().toString(),
                        settings.electionTimeoutMin().toString(),
                        settings.electionTimeoutMax().toString(),
                        settings.bootstrapMode().name()));
        settings.voters().forEach((name, address) -> command.add(name + "=" + address));
        var process =
                new ProcessBuilder(command).redirectError(ProcessBuilder.Redirect.INHERIT).start();
        Thread.ofVirtual().start(() -> readOutput(process, onLine));
        return process;
    }

    private static void readOutput(Process process, Consumer<String> onLine) {
        try (var lines = process.inputReader(StandardCharsets.UTF_8)) {
            for (var line = lines.readLine(); line != null; line = lines.readLine()) {
                onLine.accept(line);
            }
        } catch (IOException _) {
            // The process was killed.
        }
    }

    /**
     * Runs the voter.
     *
     * @param arguments the name, directory, minimum and maximum election timeout, bootstrap mode,
     *     and {@code name=host:port} of each voter
     */
    public static void main(String[] arguments) throws Exception {
        var voters = parseVoters(Arrays.copyOfRange(arguments, 5, arguments.length));
        var journal =
                RaftJournal.start(
                        JournalSettings.of(arguments[0], voters, Path.of(arguments[1]))
                                .withBootstrapMode(
                                        JournalSettings.BootstrapMode.valueOf(arguments[4]))
                                .withElectionTimeouts(
                                        Duration.parse(arguments[2]), Duration.parse(arguments[3])),
                        reason -> {
                            System.out.println("fatal " + reason);
                            System.out.flush();
                            Runtime.getRuntime().halt(3);
                        });
        System.out.println(STARTED_LINE);
        var timer = Executors.newSingleThreadScheduledExecutor();
        var lastStatus = new AtomicReference<>("");
        var _ =
                timer.scheduleAtFixedRate(
                        () -> printStatusIfChanged(journal, lastStatus),
                        0,
                        20,
                        TimeUnit.MILLISECONDS);
        // Standard input closes when the parent exits or is killed, which ends this process.
        new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8))
                .lines()
                .forEach(line -> {
                    if (line.startsWith(CHANGE_VOTERS_PREFIX)) {
                        var _ =
                                journal.changeVoters(
                                        parseVoters(
                                                line.substring(CHANGE_VOTERS_PREFIX.length())
                                                        .split(" ")));
                        return;
                    }
                    var _ =
                            timer.scheduleAtFixedRate(
                                    () -> renewLease(journal, line), 0, 20, TimeUnit.MILLISECONDS);
                });
        Runtime.getRuntime().halt(0);
    }

    private static Map<String, String> parseVoters(String[] voters) {
        return Arrays.stream(voters)
                .map(voter -> voter.split("=", 2))
                .collect(Collectors.toMap(parts -> parts[0], parts -> parts[1]));
    }

    /**
     * Returns a line for the process's standard input. If the process is the leader, the line makes
     * it perform the next Raft membership change toward the given voters.
     */
    static String changeVotersLine(Map<String, String> voters) {
        return voters.entrySet().stream()
                .map(voter -> voter.getKey() + "=" + voter.getValue())
                .collect(Collectors.joining(" ", CHANGE_VOTERS_PREFIX, "\n"));
    }

    private static void printStatusIfChanged(
            RaftJournal journal, AtomicReference<String> lastStatus) {
        var status =
                "status %d %s%s"
                        .formatted(
                                journal.newestOffset(),
                                journal.leader().orElse("none"),
                                journal.voterProblem().map("\nproblem "::concat).orElse(""));
        if (!lastStatus.getAndSet(status).equals(status)) {
            System.out.println(status);
        }
    }

    private static void renewLease(RaftJournal journal, String server) {
        long requestNanos = System.nanoTime();
        System.out.println("request " + requestNanos);
        var _ =
                journal.renew(new ServerName(server), new Incarnation(1))
                        .thenAccept(verdict ->
                                System.out.println("reply " + requestNanos + " " + verdict));
    }
}
