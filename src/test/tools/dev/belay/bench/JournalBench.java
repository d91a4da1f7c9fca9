package dev.belay.bench;

import com.typesafe.config.ConfigFactory;
import dev.belay.lab.LabException;
import dev.belay.persistence.raft.JournalSetup;
import dev.belay.persistence.raft.RaftJournal;
import dev.belay.persistence.raft.voter.JournalSettings;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;
import org.apache.pekko.Done;
import org.apache.pekko.actor.BootstrapSetup;
import org.apache.pekko.actor.setup.ActorSystemSetup;
import org.apache.pekko.actor.typed.ActorRef;
import org.apache.pekko.actor.typed.ActorSystem;
import org.apache.pekko.actor.typed.javadsl.AskPattern;
import org.apache.pekko.persistence.typed.PersistenceId;
import org.apache.pekko.persistence.typed.javadsl.CommandHandler;
import org.apache.pekko.persistence.typed.javadsl.EventHandler;
import org.apache.pekko.persistence.typed.javadsl.EventSourcedBehavior;

/**
 * Measures how long the journal (Belay's Raft log) takes to persist one event, and compares that
 * with a plain fsync. Three Raft voters run on this host and share one disk.
 */
public final class JournalBench {
    private static final int WARM_UP_EVENTS = 300;
    private static final int MEASURED_EVENTS = 1000;
    private static final int EVENT_BYTES = 300;
    private static final Duration TIMEOUT = Duration.ofSeconds(60);

    public record Latencies(Duration median, Duration p99, Duration max, List<Duration> samples) {
        private static Latencies of(List<Duration> samples) {
            var sorted = samples.stream().sorted().toList();
            return new Latencies(
                    sorted.get(sorted.size() / 2),
                    sorted.get(sorted.size() * 99 / 100),
                    sorted.getLast(),
                    sorted);
        }
    }

    /**
     * The results of one run.
     *
     * @param writes the latencies of sequential writes submitted on a follower
     * @param fsync the latencies of appending one event's bytes to a plain file and calling fsync
     */
    public record Report(int voterCount, int eventCount, Latencies writes, Latencies fsync) {}

    private JournalBench() {}

    static List<Metric> measureMetrics(Benchmark.Plan plan) {
        plan.progress().report("writing %d events sequentially".formatted(MEASURED_EVENTS));
        try {
            var report = run();
            return List.of(
                    metric("a journal write, three voters on this disk", report.writes()),
                    metric("... beside it: a bare fsync on this disk", report.fsync()));
        } catch (Exception e) {
            throw new LabException("cannot benchmark the cluster log: " + e.getMessage(), e);
        }
    }

    private static Metric metric(String label, Latencies latencies) {
        return Metric.of(
                label, "ms", latencies.samples().stream().map(JournalBench::millis).toList());
    }

    /** Runs the benchmark in a temporary directory. This takes about half a minute. */
    public static Report run() throws Exception {
        var directory = Files.createTempDirectory("belay-journal-bench");
        try {
            return run(directory);
        } finally {
            deleteRecursively(directory);
        }
    }

    /** Runs the benchmark in the given directory, which must exist. */
    public static Report run(Path directory) throws Exception {
        var fsyncLatencies = measureFsync(directory.resolve("fsync"));
        var addresses = allocateAddresses(List.of("a", "b", "c"));
        var journals = new ArrayList<RaftJournal>();
        try {
            for (var name : addresses.keySet()) {
                journals.add(
                        RaftJournal.start(
                                JournalSettings.of(name, addresses, directory.resolve(name)),
                                reason -> System.err.println(name + " stopped: " + reason)));
            }
            return new Report(
                    addresses.size(),
                    MEASURED_EVENTS,
                    measureWrites(awaitFollower(journals)),
                    fsyncLatencies);
        } finally {
            journals.forEach(RaftJournal::close);
        }
    }

    private static Map<String, String> allocateAddresses(List<String> names) throws IOException {
        var addresses = new LinkedHashMap<String, String>();
        var sockets = new ArrayList<ServerSocket>();
        for (var name : names) {
            var socket = new ServerSocket(0, 1, InetAddress.getLoopbackAddress());
            sockets.add(socket);
            addresses.put(name, "127.0.0.1:" + socket.getLocalPort());
        }
        for (var socket : sockets) {
            socket.close();
        }
        return addresses;
    }

    private static RaftJournal awaitFollower(List<RaftJournal> journals) {
        VoterLab.awaitTrue(
                () -> "a leader", () -> journals.stream().anyMatch(RaftJournal::isLeader));
        return journals.stream()
                .filter(journal -> !journal.isLeader())
                .findFirst()
                .orElse(journals.getFirst());
    }

    private record PersistEvent(String event, ActorRef<Done> replyTo) {}

    private static final class Writer extends EventSourcedBehavior<PersistEvent, String, Integer> {
        private Writer() {
            super(PersistenceId.of("vm", "journal-bench"));
        }

        @Override
        public Integer emptyState() {
            return 0;
        }

        @Override
        public CommandHandler<PersistEvent, String, Integer> commandHandler() {
            return (_, command) ->
                    Effect()
                            .persist(command.event())
                            .thenReply(command.replyTo(), _ -> Done.done());
        }

        @Override
        public EventHandler<Integer, String> eventHandler() {
            return (eventCount, _) -> eventCount + 1;
        }
    }

    private static Latencies measureWrites(RaftJournal journal) throws Exception {
        var config =
                ConfigFactory.parseString(
                                """
                                pekko.actor.provider = local
                                pekko.loglevel = WARNING
                                pekko.persistence.journal.plugin = "belay.persistence.journal"
                                pekko.persistence.snapshot-store.plugin = "belay.persistence.snapshot-store"
                                pekko.coordinated-shutdown.run-by-jvm-shutdown-hook = off
                                """)
                        .withFallback(ConfigFactory.load());
        ActorSystem<PersistEvent> system =
                ActorSystem.create(
                        new Writer(),
                        "JournalBench",
                        ActorSystemSetup.create(
                                BootstrapSetup.create(config), new JournalSetup(journal)));
        try {
            var event = "e".repeat(EVENT_BYTES);
            return measureLatencies(() ->
                    AskPattern.<PersistEvent, Done>ask(
                                    system,
                                    replyTo -> new PersistEvent(event, replyTo),
                                    TIMEOUT,
                                    system.scheduler())
                            .toCompletableFuture()
                            .get(TIMEOUT.toSeconds(), TimeUnit.SECONDS));
        } finally {
            system.terminate();
            system.getWhenTerminated()
                    .toCompletableFuture()
                    .get(TIMEOUT.toSeconds(), TimeUnit.SECONDS);
        }
    }

    static List<Double> measureFsyncMillis(Path directory) {
        var file = directory.resolve("fsync-" + ProcessHandle.current().pid());
        try {
            return measureFsync(file).samples().stream().map(JournalBench::millis).toList();
        } catch (Exception e) {
            throw new LabException("cannot measure an fsync in " + directory + ": " + e, e);
        } finally {
            var _ = file.toFile().delete();
        }
    }

    private static Latencies measureFsync(Path file) throws Exception {
        try (var channel =
                FileChannel.open(file, StandardOpenOption.CREATE_NEW, StandardOpenOption.WRITE)) {
            return measureLatencies(() -> {
                channel.write(ByteBuffer.wrap(new byte[EVENT_BYTES]));
                channel.force(false);
                return file;
            });
        }
    }

    private static Latencies measureLatencies(Callable<?> operation) throws Exception {
        var latencies = new ArrayList<Duration>();
        for (int i = 0; i < WARM_UP_EVENTS + MEASURED_EVENTS; i++) {
            long startNanos = System.nanoTime();
            var _ = operation.call();
            if (i >= WARM_UP_EVENTS) {
                latencies.add(Duration.ofNanos(System.nanoTime() - startNanos));
            }
        }
        return Latencies.of(latencies);
    }

    private static void deleteRecursively(Path directory) throws IOException {
        try (var paths = Files.walk(directory)) {
            for (var path : paths.sorted(Comparator.reverseOrder()).toList()) {
                Files.delete(path);
            }
        }
    }

    /** Prints the measurements. The optional argument is a directory on the disk to benchmark. */
    public static void main(String[] arguments) throws Exception {
        var report = arguments.length > 0 ? run(Path.of(arguments[0])) : run();
        System.out.printf(
                "%d sequential events of %d bytes, %d voters%n",
                report.eventCount(), EVENT_BYTES, report.voterCount());
        System.out.println("              median ms    p99 ms  longest ms");
        print("log write", report.writes());
        print("bare fsync", report.fsync());
    }

    private static void print(String label, Latencies latencies) {
        System.out.printf(
                Locale.ROOT,
                "%-13s %9.2f %9.2f %11.2f%n",
                label,
                millis(latencies.median()),
                millis(latencies.p99()),
                millis(latencies.max()));
    }

    private static double millis(Duration duration) {
        return duration.toNanos() / 1e6;
    }
}
