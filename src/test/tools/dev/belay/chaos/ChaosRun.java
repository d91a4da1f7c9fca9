package dev.belay.chaos;

import dev.belay.chaos.Talk.Manner;
import dev.belay.chaos.TestedCluster.Guest;
import dev.belay.judge.Judge;
import dev.belay.judge.Judge.Verdict;
import dev.belay.lab.LabException;
import dev.belay.lab.LabOptions.Progress;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Locale;

/** A run: clients of a cluster's VMs, faults by a seed, and the judge's verdict. */
final class ChaosRun {
    static final String HISTORY = "history";
    private static final Duration LONGEST = Duration.ofSeconds(120);

    /** A guest that boots anew says nothing to whoever waits for the old one. */
    private static final Duration SHORT = Duration.ofSeconds(10);

    /** Longer than any failover that keeps connections. */
    private static final Duration LONG = Duration.ofSeconds(60);

    /**
     * @param time how long faults are made; the end takes some minutes more
     * @param folder gets the history and, if something is wrong, all logs
     * @param only the words of the faults that are made; empty: all that the cluster can have
     */
    record Plan(long seed, Duration time, Path folder, List<String> only) {
        Plan(long seed, Duration time, Path folder) {
            this(seed, time, folder, List.of());
        }

        /**
         * Those kinds of a cluster's faults that are made.
         *
         * @throws LabException if a word is none of theirs
         */
        List<FaultKind> of(Collection<FaultKind> possible) {
            var words = possible.stream().map(FaultKind::word).toList();
            only.stream()
                    .filter(word -> !words.contains(word))
                    .findFirst()
                    .ifPresent(word -> {
                        throw new LabException(
                                "fault %s is unknown or unavailable. Available faults: %s"
                                        .formatted(word, String.join(", ", words)));
                    });
            return possible.stream()
                    .filter(kind -> only.isEmpty() || only.contains(kind.word()))
                    .toList();
        }
    }

    record Result(Verdict verdict, long faults) {
        boolean isGood() {
            return verdict.isGood();
        }
    }

    /** Brings the cluster up, or finds it. */
    interface Ground {
        TestedCluster open() throws IOException;
    }

    private final Plan plan;
    private final Ground ground;
    private final Progress progress;
    private final Patience patience = new Patience();

    ChaosRun(Plan plan, Ground ground, Progress progress) {
        this.plan = plan;
        this.ground = ground;
        this.progress = progress;
    }

    /**
     * The history of the earlier run in this folder.
     *
     * @throws LabException if there is none
     */
    static Path history(Path folder) {
        var history = folder.resolve(HISTORY);
        if (!Files.isRegularFile(history)) {
            throw new LabException(
                    "%s contains no history. Specify the --out directory of an earlier run"
                            .formatted(folder));
        }
        return history;
    }

    /** Ends the run early: mends what is broken, and judges what has been seen until now. */
    void end() {
        patience.end();
    }

    Result run() throws IOException {
        Files.createDirectories(plan.folder());
        var history = plan.folder().resolve(HISTORY);
        try (var recorder = new Recorder(history);
                var _ = new Standstills(recorder, plan.folder());
                var cluster = ground.open()) {
            recorder.note("chaos", "seed", "number", plan.seed(), "wall", Instant.now());
            var result = new Inside(cluster, recorder).run(history);
            if (!result.isGood()) {
                cluster.keepLogs(plan.folder());
                Chronicle.write(plan.folder(), result.verdict());
            }
            return result;
        }
    }

    private final class Inside {
        private final TestedCluster cluster;
        private final Recorder recorder;
        private final String begun = Long.toString(Instant.now().getEpochSecond(), 36);
        private final List<Talk> clients = new ArrayList<>();
        private final List<AddressWatch> watches = new ArrayList<>();

        Inside(TestedCluster cluster, Recorder recorder) {
            this.cluster = cluster;
            this.recorder = recorder;
        }

        Result run(Path history) throws IOException {
            if (cluster.isInUse()) {
                cluster.guests().forEach(Inside::expectTestGuest);
            }
            var names = cluster.guests().stream().map(Guest::name).toList();
            long faults = 0;
            try (var claims = new Claims(recorder, cluster, names)) {
                progress.say("waiting until all VMs are protected");
                if (!patience.await(LONGEST, () -> claims.areFull(Duration.ofSeconds(2)))) {
                    throw new LabException(
                            "cannot start until all of these VMs are protected: %s. Run belay vm list for details"
                                    .formatted(String.join(", ", names)));
                }
                for (var guest : cluster.guests()) {
                    DiskReader.noteLength(recorder, guest);
                    talk(guest);
                    AddressWatch.of(recorder, guest).ifPresent(watches::add);
                }
                var rounds = new Rounds(cluster, names, claims, recorder, patience, progress);
                var schedule = new Schedule(plan.seed(), names.size(), plan.of(cluster.faults()));
                var end = System.nanoTime() + plan.time().toNanos();
                while (System.nanoTime() < end && !patience.isOver()) {
                    if (!rounds.run(schedule.next()) && !patience.isOver()) {
                        progress.say("protection was not restored for all VMs");
                        if (cluster.isInUse()) {
                            break;
                        }
                    }
                }
                rounds.settle();
                faults = rounds.faults();
                clients.forEach(Talk::close);
                if (!patience.isOver()) {
                    readDisks(claims);
                }
            } finally {
                clients.forEach(Talk::close);
                watches.forEach(AddressWatch::close);
            }
            recorder.close();
            return new Result(Judge.judge(history), faults);
        }

        /**
         * Refuses a guest that is not the test guest: a name that was mistyped is somebody's VM.
         */
        private static void expectTestGuest(Guest guest) {
            if (!Talk.isTestGuest(guest.address())) {
                throw new LabException(
                        "VM '%s' at %s does not respond like Belay's test guest and was not touched. See docs/developer/chaos.md to create a test VM"
                                .formatted(guest.name(), guest.address()));
            }
        }

        /**
         * Reads what is on the disks. If that fails, it is a doubt, and the rest is judged all the
         * same.
         */
        private void readDisks(Claims claims) {
            try {
                new DiskReader(cluster, claims, recorder, patience, progress).read();
            } catch (LabException | NotDone e) {
                progress.say("cannot read the disks: " + e.getMessage());
            }
        }

        private void talk(Guest guest) {
            var silence = isRestarted(guest) ? SHORT : LONG;
            for (var manner : Manner.values()) {
                talk(guest, manner, "outside", silence);
            }
            // Clients in the servers' own networks see copies that are cut off from all others.
            cluster.servers().forEach(server -> talk(guest, Manner.LOOKS, server, silence));
        }

        private void talk(Guest guest, Manner manner, String from, Duration silence) {
            // The name is new in each run, as the disk also has the lines of earlier ones.
            var name =
                    "%s-%s-%s-%s"
                            .formatted(
                                    guest.name(),
                                    manner.name().toLowerCase(Locale.ROOT),
                                    from,
                                    begun);
            clients.add(
                    new Talk(
                            recorder,
                            name,
                            guest,
                            from,
                            manner,
                            silence,
                            // This is done each time, as a server comes back from a power cut with
                            // a new namespace.
                            () -> from.equals("outside") || cluster.enter(from)));
        }

        private boolean isRestarted(Guest guest) {
            return cluster.get("/api/v1/vms/" + guest.name())
                    .filter(vm -> vm.path("level").asText().equals("RESTART"))
                    .isPresent();
        }
    }
}
