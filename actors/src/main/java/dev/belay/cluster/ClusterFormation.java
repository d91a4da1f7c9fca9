package dev.belay.cluster;

import dev.belay.model.ServerName;
import java.util.UUID;
import java.util.concurrent.CompletionStage;

/**
 * Uses the journal to decide which node may be the founder (first member) of a new Pekko cluster.
 * Each new cluster gets the next generation number.
 *
 * <p>Each node process, identified by a run ID, records that it has booted, and later that it has
 * joined. A node may become the founder only while a majority of the voting nodes have booted but
 * not joined. Only boots since the last founding count, so the same majority can never found a
 * second cluster.
 */
public interface ClusterFormation {
    sealed interface FoundingResult {
        /** The caller should create the cluster as its first member. */
        record Granted(long generation) implements FoundingResult {}

        /**
         * Another node has created the cluster or may still do so. The caller should keep searching
         * for members.
         */
        record Refused(String reason) implements FoundingResult {}
    }

    /**
     * Records that a new process of the node has started and is not in a cluster. This method is
     * idempotent.
     */
    CompletionStage<Void> recordBoot(ServerName node, UUID runId);

    /**
     * Requests permission to create a cluster. Only the node's latest process can receive
     * permission.
     *
     * @param requireAllVoters whether all voters, not just a majority, must be waiting to join. A
     *     grant then proves that no cluster exists, so the caller does not have to search for a
     *     cluster first.
     */
    CompletionStage<FoundingResult> requestFounding(
            ServerName node, UUID runId, boolean requireAllVoters);

    /** Records that the process is a member of the newest cluster generation. */
    CompletionStage<Void> recordJoin(ServerName node, UUID runId);

    /**
     * Returns the generation of the newest cluster, or 0 if there is none. The value comes from the
     * local copy of the journal.
     */
    long newestGeneration();
}
