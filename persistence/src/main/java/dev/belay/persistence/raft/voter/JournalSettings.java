package dev.belay.persistence.raft.voter;

import io.soabase.recordbuilder.core.RecordBuilder;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.UUID;

/**
 * This node's settings for the Raft journal.
 *
 * @param node this node's name, or its Raft ID if membership is dynamic
 * @param voters each voter's Raft address ({@code host:port}), by name; identical on all nodes
 * @param directory where a voter keeps its log, store and snapshots
 * @param attemptTimeout how long to wait for one voter before trying the next
 * @param requestTimeout the limit for all attempts together. When it expires, a read fails and a
 *     write is reported as having an unknown outcome.
 * @param snapshotThreshold the number of Raft entries between snapshots
 * @param recoveryId the Raft group ID of a recovered cluster, which locks out its former nodes
 * @param beforePreVote may block to postpone an election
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
        long snapshotThreshold,
        Optional<UUID> recoveryId,
        Runnable beforePreVote) {

    /** Specifies how a voter without a log joins the Raft group. */
    public enum BootstrapMode {
        /** Membership is static: the settings of all nodes list the same voters. */
        STATIC,
        /** This node creates the journal as its only voter. More voters may be added later. */
        CREATE,
        /** This node waits for the leader to add it as a voter. See {@link VoterChangePlanner}. */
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

    /** Returns settings with the default timeouts. */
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
                20_000,
                Optional.empty(),
                () -> {});
    }

    public JournalSettings withElectionTimeouts(Duration min, Duration max) {
        return JournalSettingsBuilder.builder(this)
                .electionTimeoutMin(min)
                .electionTimeoutMax(max)
                .build();
    }

    public JournalSettings withRequestTimeouts(Duration attempt, Duration request) {
        return JournalSettingsBuilder.builder(this)
                .attemptTimeout(attempt)
                .requestTimeout(request)
                .build();
    }

    public JournalSettings withBeforePreVote(Runnable action) {
        return JournalSettingsBuilder.builder(this).beforePreVote(action).build();
    }

    public JournalSettings withSnapshotThreshold(long entries) {
        return JournalSettingsBuilder.builder(this).snapshotThreshold(entries).build();
    }

    public JournalSettings withRecoveryId(Optional<UUID> id) {
        return JournalSettingsBuilder.builder(this).recoveryId(id).build();
    }

    public JournalSettings withBootstrapMode(BootstrapMode mode) {
        return JournalSettingsBuilder.builder(this).bootstrapMode(mode).build();
    }

    /**
     * Returns whether voters can be added and removed at run time, in which case {@link #voters}
     * may be outdated.
     */
    public boolean hasDynamicVoters() {
        return bootstrapMode != BootstrapMode.STATIC;
    }

    public boolean isVoter() {
        return voters.containsKey(node);
    }
}
