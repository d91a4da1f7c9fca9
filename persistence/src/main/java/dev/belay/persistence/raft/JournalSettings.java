package dev.belay.persistence.raft;

import io.soabase.recordbuilder.core.RecordBuilder;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;

/**
 * How this node takes part in the journal.
 *
 * @param node this node's name, or its Raft id where voters come and go; it is a voter if {@code
 *     voters} has it
 * @param voters name → {@code host:port} of every voter's Raft port, the same on all nodes
 * @param bootstrapMode how this node comes to its vote
 * @param directory where a voter keeps log, store and snapshots
 * @param electionTimeoutMin a follower that hears nothing for a random time from here …
 * @param electionTimeoutMax … to here stands for election
 * @param attemptTimeout how long one voter is waited for before the next is asked
 * @param requestTimeout after this a write's outcome is unknown, and a read failed
 * @param snapshotThreshold Raft entries between two snapshot files
 */
@RecordBuilder
public record JournalSettings(
        String node,
        Map<String, String> voters,
        BootstrapMode bootstrapMode,
        Path directory,
        Duration electionTimeoutMin,
        Duration electionTimeoutMax,
        Duration attemptTimeout,
        Duration requestTimeout,
        long snapshotThreshold) {

    /** How a voter without a log comes to one. */
    public enum BootstrapMode {
        /** The settings name the same voters on all nodes, for ever. */
        STATIC,
        /** This node founds the journal, alone. Others may get votes later. */
        CREATE,
        /** Voters come and go: the leader counts this one when it is there, see VoterStep. */
        JOIN
    }

    public JournalSettings {
        voters = Map.copyOf(voters);
        if (voters.isEmpty()) {
            throw new IllegalArgumentException("At least one voter is required");
        }
        if (electionTimeoutMin.compareTo(electionTimeoutMax) >= 0) {
            throw new IllegalArgumentException(
                    "Invalid election timeout range: %s to %s"
                            .formatted(electionTimeoutMin, electionTimeoutMax));
        }
        if (snapshotThreshold < 1) {
            throw new IllegalArgumentException(
                    "The snapshot threshold must be at least 1, but is " + snapshotThreshold);
        }
    }

    /** Settings with the default times. */
    public static JournalSettings of(String node, Map<String, String> voters, Path directory) {
        return new JournalSettings(
                node,
                voters,
                BootstrapMode.STATIC,
                directory,
                Duration.ofMillis(200),
                Duration.ofMillis(400),
                Duration.ofSeconds(1),
                Duration.ofSeconds(5),
                20_000);
    }

    /** The same with other election time-outs. */
    public JournalSettings withElectionTimeouts(Duration min, Duration max) {
        return JournalSettingsBuilder.builder(this)
                .electionTimeoutMin(min)
                .electionTimeoutMax(max)
                .build();
    }

    /** The same with other time-outs of one attempt and of a whole request. */
    public JournalSettings withRequestTimeouts(Duration attempt, Duration request) {
        return JournalSettingsBuilder.builder(this)
                .attemptTimeout(attempt)
                .requestTimeout(request)
                .build();
    }

    /** The same with another number of entries between snapshot files. */
    public JournalSettings withSnapshotThreshold(long entries) {
        return JournalSettingsBuilder.builder(this).snapshotThreshold(entries).build();
    }

    /** The same for a journal whose voters come and go. */
    public JournalSettings withBootstrapMode(BootstrapMode mode) {
        return JournalSettingsBuilder.builder(this).bootstrapMode(mode).build();
    }

    /** Whether voters may be others than the settings name. */
    boolean hasDynamicVoters() {
        return bootstrapMode != BootstrapMode.STATIC;
    }

    public boolean isVoter() {
        return voters.containsKey(node);
    }
}
