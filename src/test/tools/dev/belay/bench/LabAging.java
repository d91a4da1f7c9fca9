package dev.belay.bench;

import com.typesafe.config.ConfigFactory;
import dev.belay.lab.Lab;
import dev.belay.os.Directories;
import dev.belay.persistence.raft.OfflineJournal;
import dev.belay.persistence.raft.voter.JournalSettings;
import dev.belay.persistence.raft.voter.RaftLogCopy;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.Map;
import java.util.function.Consumer;
import java.util.function.IntConsumer;

/** Changes the cluster log of a lab while all its nodes are off. */
public final class LabAging {
    public interface Change {
        void apply(OfflineJournal journal) throws IOException;
    }

    private LabAging() {}

    /** Opens a voter's directory, which need not exist. */
    public static RaftLogCopy read(Path journalDirectory) throws IOException {
        return RaftLogCopy.read(settingsFor(journalDirectory));
    }

    public static OfflineJournal open(RaftLogCopy log) {
        return new OfflineJournal(
                log, ConfigFactory.parseResources("belay-defaults.conf").resolve());
    }

    private static JournalSettings settingsFor(Path directory) {
        return JournalSettings.of("voter", Map.of("voter", "127.0.0.1:1"), directory);
    }

    /** Adds this many hours of backups of 50 VMs, up to now. */
    public static Change backups(int hours) {
        return journal -> addBackups(journal, hours, _ -> {});
    }

    static void addBackups(OfflineJournal journal, int hours, IntConsumer afterHour)
            throws IOException {
        var start = Instant.now().truncatedTo(ChronoUnit.HOURS).minus(Duration.ofHours(hours));
        var history = new SyntheticHistory(AgeBench.VM_COUNT, journal::append);
        if (!journal.history().entities().persistenceIds().contains("vm|aged0")) {
            history.begin(start);
        }
        for (int hour = 0; hour < hours; hour++) {
            history.addHour(start.plus(Duration.ofHours(hour)));
            afterHour.accept(hours - hour - 1);
        }
    }

    /**
     * Cuts the power, gives every node the changed log as a snapshot, and starts the nodes again.
     */
    public static void change(Lab lab, Change... changes) throws IOException {
        replaceLogs(lab, lab::cutPower, changes);
        lab.powerOnAll();
    }

    /**
     * Like {@link #change}, but stops only the node processes, so servers keep their incarnations.
     */
    public static void changeWithoutReboot(Lab lab, Change... changes) throws IOException {
        replaceLogs(lab, lab::crashWithoutRestart, changes);
        lab.nodes().forEach(lab::start);
    }

    private static void replaceLogs(Lab lab, Consumer<String> stop, Change... changes)
            throws IOException {
        // A cluster with accounts does not name its leader, so it must have only one node.
        var leader =
                lab.get("/api/v1/health/ready")
                        .orElseThrow()
                        .path("journalLeader")
                        .asString(lab.nodes().getFirst());
        lab.nodes().forEach(stop);
        var source =
                Files.move(
                        lab.dataDirectory(leader).resolve("journal"),
                        lab.dataDirectory(leader).resolve("aging"));
        try (var log = read(source);
                var journal = open(log)) {
            for (var change : changes) {
                change.apply(journal);
            }
            for (var node : lab.nodes()) {
                var directory = lab.dataDirectory(node).resolve("journal");
                Directories.delete(directory);
                log.saveAs(settingsFor(directory));
            }
        }
        Directories.delete(source);
    }
}
