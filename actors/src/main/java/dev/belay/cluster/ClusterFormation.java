package dev.belay.cluster;

import dev.belay.model.ServerName;
import java.util.UUID;
import java.util.concurrent.CompletionStage;

/**
 * The journal's word on who may found a new Pekko cluster. Every process of a node says that it
 * booted, later that it joined. Founding is granted only while a majority of the voters are booted
 * and not joined; the grant itself counts as joined, so two nodes can never found side by side.
 */
public interface ClusterFormation {
    sealed interface FoundingResult {
        /** Found the cluster: you are its first member. */
        record Granted(long generation) implements FoundingResult {}

        /** Another node founded it, or may still do so: keep looking for members. */
        record Refused(String reason) implements FoundingResult {}
    }

    /** A fresh process ({@code runId}) of this node is up and in no cluster. Repeats are harmless. */
    CompletionStage<Void> recordBoot(ServerName node, UUID runId);

    /**
     * May this process found a cluster? Refused also for a run that is not the node's newest.
     *
     * @param requireAllVoters granted only while every voter is booted and not joined: then there is no cluster
     *     to be looked for first
     */
    CompletionStage<FoundingResult> requestFounding(ServerName node, UUID runId, boolean requireAllVoters);

    /** This process is a member of the cluster of the newest generation. */
    CompletionStage<Void> recordJoin(ServerName node, UUID runId);

    /**
     * The generation of the cluster that was founded last, as far as this node's copy of the
     * journal knows; 0: none was ever founded.
     */
    long newestGeneration();
}
