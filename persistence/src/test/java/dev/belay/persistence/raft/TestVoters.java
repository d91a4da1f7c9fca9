package dev.belay.persistence.raft;

import static org.awaitility.Awaitility.await;

import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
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

/** Voters a, b, c … of one journal in this JVM, on free loopback ports. */
final class TestVoters implements AutoCloseable {
    static final Duration TIMEOUT = Duration.ofSeconds(90);
    private static final Set<Integer> ALLOCATED_PORTS = ConcurrentHashMap.newKeySet();

    private final Path directory;
    private final UnaryOperator<JournalSettings> customizer;
    private final Map<String, String> voters;
    private final Map<String, RaftJournal> journals = new ConcurrentSkipListMap<>();
    final List<String> fatalErrors = new CopyOnWriteArrayList<>();

    /** What the nodes said that were not started because their folders were empty. */
    final List<String> dataLossErrors = new CopyOnWriteArrayList<>();

    /** Nodes that were told that their folder is an older copy of itself. */
    final List<String> rolledBackNodes = new CopyOnWriteArrayList<>();

    private TestVoters(Path directory, Map<String, String> voters, UnaryOperator<JournalSettings> customizer) {
        this.directory = directory;
        this.customizer = customizer;
        this.voters = voters;
    }

    private static Map<String, String> loopbackAddresses(int count) {
        var voters = new LinkedHashMap<String, String>();
        var ports = freePorts(count);
        for (int i = 0; i < count; i++) {
            voters.put(String.valueOf((char) ('a' + i)), "127.0.0.1:" + ports.get(i));
        }
        return voters;
    }

    static TestVoters start(Path directory, int count) {
        return start(directory, count, UnaryOperator.identity());
    }

    static TestVoters start(Path directory, int count, UnaryOperator<JournalSettings> customizer) {
        var testVoters = new TestVoters(directory, loopbackAddresses(count), customizer);
        testVoters.voters.keySet().forEach(testVoters::start);
        return testVoters;
    }

    /** None of them runs yet. */
    static TestVoters createUnstarted(Path directory, int count, UnaryOperator<JournalSettings> customizer) {
        return new TestVoters(directory, loopbackAddresses(count), customizer);
    }

    /** Voters at these addresses, of which none runs yet. */
    static TestVoters withAddresses(
            Path directory, Map<String, String> voters, UnaryOperator<JournalSettings> customizer) {
        return new TestVoters(directory, voters, customizer);
    }

    /**
     * Each is handed out once: a voter that is off for a while keeps its own. The kernel gives
     * whoever connects, or wants any port, only higher ones.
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

    private static boolean isFree(int port) {
        try (var _ = new ServerSocket(port, 1, InetAddress.getLoopbackAddress())) {
            return true;
        } catch (IOException e) {
            return false;
        }
    }

    JournalSettings settings(String name) {
        // A busy build machine may need longer for an election than a request should wait.
        return customizer.apply(
                JournalSettings.of(name, voters, directory(name))
                        .withRequestTimeouts(Duration.ofSeconds(1), Duration.ofSeconds(60)));
    }

    Path directory(String name) {
        return directory.resolve(name);
    }

    RaftJournal start(String name) {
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

    void stop(String name) {
        var journal = journals.remove(name);
        if (journal != null) {
            journal.close();
        }
    }

    void stopAll() {
        var journalsToClose = List.copyOf(journals.values());
        journals.clear();
        // Side by side: each waits for its connections to end.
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
        return List.copyOf(voters.keySet());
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
     * Hands over until this one leads. An election may go otherwise: on a busy machine, or when
     * Ratis stores the newest commit in its log just then, which the next leader lacks.
     */
    void forceLeader(String name) {
        await().atMost(TIMEOUT)
                .ignoreExceptions()
                .until(() -> {
                    journals.values().stream()
                            .filter(leader -> leader.leaderCandidates().contains(name))
                            .forEach(leader -> get(leader.transferLeadership(name)));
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

    static <T> T get(CompletionStage<T> stage) {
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

    /** An append of one event, listed, without guards. */
    static Command.Append event(String id, long sequenceNr, String text) {
        return event(id, sequenceNr, text.getBytes(java.nio.charset.StandardCharsets.UTF_8));
    }

    static Command.Append event(String id, long sequenceNr, byte[] bytes) {
        return new Command.Append(
                id, "writer", true, List.of(new StoredEvent(sequenceNr, bytes)), List.of());
    }

    static List<String> readEventTexts(RaftJournal journal, String id) {
        return get(journal.events(new Query.Events(id, 1, Long.MAX_VALUE, 100_000, 1 << 24)))
                .stream()
                .map(event -> new String(event.bytes(), java.nio.charset.StandardCharsets.UTF_8))
                .toList();
    }

    @Override
    public void close() {
        stopAll();
    }
}
