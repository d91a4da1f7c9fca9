package dev.belay.persistence.raft;

import static org.awaitility.Awaitility.await;

import dev.belay.persistence.raft.codec.Command;
import dev.belay.persistence.raft.codec.Query;
import dev.belay.persistence.raft.codec.StoredEvent;
import dev.belay.persistence.raft.voter.JournalSettings;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.function.UnaryOperator;

/** Runs the voters a, b, c … of one journal in this JVM, on free loopback ports. */
public final class TestVoters implements AutoCloseable {
    static final Duration TIMEOUT = Duration.ofSeconds(90);
    private static final Set<Integer> ALLOCATED_PORTS = ConcurrentHashMap.newKeySet();

    private final Path directory;
    private final UnaryOperator<JournalSettings> settingsCustomizer;
    private final Map<String, String> addresses;
    private final Map<String, RaftJournal> journals = new ConcurrentSkipListMap<>();
    final List<String> fatalErrors = new CopyOnWriteArrayList<>();

    /** The messages of nodes that refused to start because their data was lost. */
    final List<String> dataLossErrors = new CopyOnWriteArrayList<>();

    final List<String> rolledBackNodes = new CopyOnWriteArrayList<>();

    private TestVoters(
            Path directory,
            Map<String, String> addresses,
            UnaryOperator<JournalSettings> settingsCustomizer) {
        this.directory = directory;
        this.settingsCustomizer = settingsCustomizer;
        this.addresses = addresses;
    }

    private static Map<String, String> loopbackAddresses(int count) {
        var addresses = new LinkedHashMap<String, String>();
        var ports = freePorts(count);
        for (int i = 0; i < count; i++) {
            addresses.put(String.valueOf((char) ('a' + i)), "127.0.0.1:" + ports.get(i));
        }
        return addresses;
    }

    static TestVoters start(Path directory, int count) {
        return start(directory, count, UnaryOperator.identity());
    }

    static TestVoters start(
            Path directory, int count, UnaryOperator<JournalSettings> settingsCustomizer) {
        var testVoters = new TestVoters(directory, loopbackAddresses(count), settingsCustomizer);
        testVoters.addresses.keySet().forEach(testVoters::startVoter);
        // Ratis ignores the vote of a voter whose log is still empty. A test that stopped the
        // leader too early would therefore never get a new one.
        await().atMost(TIMEOUT).until(testVoters::haveAllFollowersCaughtUp);
        return testVoters;
    }

    private boolean haveAllFollowersCaughtUp() {
        return journals.values().stream()
                .anyMatch(journal -> journal.leaderCandidates().size() == journals.size() - 1);
    }

    public static TestVoters createUnstarted(
            Path directory, int count, UnaryOperator<JournalSettings> settingsCustomizer) {
        return new TestVoters(directory, loopbackAddresses(count), settingsCustomizer);
    }

    static TestVoters createUnstartedAt(
            Path directory,
            Map<String, String> addresses,
            UnaryOperator<JournalSettings> settingsCustomizer) {
        return new TestVoters(directory, addresses, settingsCustomizer);
    }

    /**
     * Returns free ports below the kernel's ephemeral range. No port is returned twice, so a
     * stopped voter's port is still free when the voter restarts.
     */
    static List<Integer> freePorts(int count) {
        var ports = new ArrayList<Integer>();
        while (ports.size() < count) {
            int port = ThreadLocalRandom.current().nextInt(15_000, 32_000);
            if (ALLOCATED_PORTS.add(port) && isFree(port)) {
                ports.add(port);
            }
        }
        return ports;
    }

    /**
     * Binds without listening. A process that another test starts meanwhile briefly inherits the
     * socket, and would block the port if the socket were listening.
     */
    private static boolean isFree(int port) {
        try (var socket = new Socket()) {
            socket.setReuseAddress(true);
            socket.bind(new InetSocketAddress(InetAddress.getLoopbackAddress(), port));
            return true;
        } catch (IOException e) {
            return false;
        }
    }

    public JournalSettings settings(String name) {
        // On a busy build machine, an election may take longer than the default request timeout.
        return settingsCustomizer.apply(
                JournalSettings.of(name, addresses, directory(name))
                        .withRequestTimeouts(Duration.ofSeconds(1), Duration.ofSeconds(60)));
    }

    Path directory(String name) {
        return directory.resolve(name);
    }

    RaftJournal startVoter(String name) {
        try {
            var journal =
                    RaftJournal.start(
                            settings(name),
                            reason -> fatalErrors.add(name + ": " + reason),
                            dataLossErrors::add,
                            () -> rolledBackNodes.add(name));
            journals.put(name, journal);
            return journal;
        } catch (IOException e) {
            throw new IllegalStateException(e);
        }
    }

    void stopVoter(String name) {
        var journal = journals.remove(name);
        if (journal != null) {
            journal.close();
        }
    }

    void stopAll() {
        var journalsToClose = List.copyOf(journals.values());
        journals.clear();
        // Close in parallel, because each journal waits for its connections to close.
        try (var executor = java.util.concurrent.Executors.newVirtualThreadPerTaskExecutor()) {
            journalsToClose.forEach(journal -> executor.execute(journal::close));
        }
    }

    RaftJournal journal(String name) {
        var journal = journals.get(name);
        if (journal == null) {
            throw new IllegalStateException(name + " is not running");
        }
        return journal;
    }

    List<String> names() {
        return List.copyOf(addresses.keySet());
    }

    List<String> runningNames() {
        return List.copyOf(journals.keySet());
    }

    String awaitLeader() {
        return await().atMost(TIMEOUT)
                .until(
                        () ->
                                journals.entrySet().stream()
                                        .filter(entry -> entry.getValue().isLeader())
                                        .map(Map.Entry::getKey)
                                        .findFirst(),
                        Optional::isPresent)
                .orElseThrow();
    }

    /**
     * Retries a leadership transfer until the given voter is the leader. A transfer can fail on a
     * busy machine, or if the leader has just appended an internal entry that has not reached the
     * given voter.
     */
    void forceLeader(String name) {
        await().atMost(TIMEOUT)
                .ignoreExceptions()
                .until(() -> {
                    journals.values().stream()
                            .filter(voter -> voter.leaderCandidates().contains(name))
                            .forEach(leader -> awaitResult(leader.transferLeadership(name)));
                    return journals.values().stream()
                            .allMatch(journal -> journal.leader().equals(Optional.of(name)));
                });
    }

    RaftJournal anyJournalExcept(String name) {
        return journals.entrySet().stream()
                .filter(entry -> !entry.getKey().equals(name))
                .findFirst()
                .orElseThrow()
                .getValue();
    }

    static <T> T awaitResult(CompletionStage<T> stage) {
        try {
            return stage.toCompletableFuture().get(TIMEOUT.toSeconds(), TimeUnit.SECONDS);
        } catch (java.util.concurrent.ExecutionException e) {
            throw e.getCause() instanceof RuntimeException failure
                    ? failure
                    : new IllegalStateException(e.getCause());
        } catch (InterruptedException | java.util.concurrent.TimeoutException e) {
            throw new IllegalStateException(e);
        }
    }

    static Command.Append appendCommand(String persistenceId, long sequenceNr, String text) {
        return appendCommand(
                persistenceId, sequenceNr, text.getBytes(java.nio.charset.StandardCharsets.UTF_8));
    }

    public static Command.Append appendCommand(
            String persistenceId, long sequenceNr, byte[] bytes) {
        return new Command.Append(
                persistenceId,
                "writer",
                true,
                List.of(new StoredEvent(sequenceNr, bytes)),
                List.of());
    }

    static List<String> readEventTexts(RaftJournal journal, String persistenceId) {
        return awaitResult(
                        journal.events(
                                new Query.Events(
                                        persistenceId, 1, Long.MAX_VALUE, 100_000, 1 << 24)))
                .stream()
                .map(event -> new String(event.bytes(), java.nio.charset.StandardCharsets.UTF_8))
                .toList();
    }

    @Override
    public void close() {
        stopAll();
    }
}
