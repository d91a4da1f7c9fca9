package dev.belay.persistence.raft.store;

import dev.belay.persistence.raft.codec.WireReader;
import dev.belay.persistence.raft.codec.WireReader.MalformedException;
import dev.belay.persistence.raft.codec.WireWriter;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.UUID;
import java.util.function.Supplier;

/**
 * Implements {@link dev.belay.cluster.ClusterFormation}, which decides whether a node may found a
 * new Pekko cluster. The table records the phase of each node's latest process: booted, founded a
 * cluster, or joined a cluster. Founding is allowed only if a majority of the Raft voters have
 * booted but not joined. Each founding starts a new <em>generation</em>.
 *
 * <p>A voter counts toward that majority only if it booted after the last founding. Suppose that
 * three voters boot together and the first founds a cluster. Without this rule, the other two would
 * still form a majority, and could found a second cluster.
 */
final class FormationTable {
    private static final String GENERATION_KEY = "generation";
    private static final int MAX_EARLIER_RUN_IDS = 8;

    private enum Phase {
        BOOTED,
        FOUNDED,
        JOINED
    }

    /**
     * A node's latest process.
     *
     * @param runId identifies the process
     * @param generation the cluster generation when the process entered its current phase
     */
    private record NodeProcess(
            UUID runId, Phase phase, long generation, List<UUID> earlierRunIds) {}

    private final JournalStore store;
    private final Supplier<Collection<String>> voters;

    /**
     * Creates the table.
     *
     * @param voters supplies the names of the voting nodes as of the last applied entry
     */
    FormationTable(JournalStore store, Supplier<Collection<String>> voters) {
        this.store = store;
        this.voters = voters;
    }

    long generation() {
        return store.counter(GENERATION_KEY);
    }

    void recordBoot(String node, UUID runId) {
        var latestProcess = findProcess(node);
        // Ignore duplicates, including delayed retries from an earlier process.
        if (latestProcess.isPresent()
                && (latestProcess.get().runId().equals(runId)
                        || latestProcess.get().earlierRunIds().contains(runId))) {
            return;
        }
        var earlierRunIds = latestProcess.map(FormationTable::recentRunIds).orElse(List.of());
        saveProcess(node, new NodeProcess(runId, Phase.BOOTED, generation(), earlierRunIds));
    }

    private static List<UUID> recentRunIds(NodeProcess process) {
        var runIds = new ArrayList<UUID>();
        runIds.add(process.runId());
        runIds.addAll(process.earlierRunIds());
        return runIds.subList(0, Math.min(MAX_EARLIER_RUN_IDS, runIds.size()));
    }

    JournalReply requestFounding(String node, UUID runId, boolean requireAllVoters) {
        var latestProcess = findProcess(node);
        if (latestProcess.isEmpty() || !latestProcess.get().runId().equals(runId)) {
            return new JournalReply.FoundingRefused("this process is not the newest of " + node);
        }
        var process = latestProcess.get();
        return switch (process.phase()) {
            case JOINED -> new JournalReply.FoundingRefused(node + " joined already");
            // The founder is retrying because the reply was lost.
            case FOUNDED ->
                    process.generation() == generation()
                            ? new JournalReply.FoundingGranted(generation())
                            : new JournalReply.FoundingRefused("a newer cluster was founded since");
            case BOOTED -> grantIfEnoughVotersBooted(node, process, requireAllVoters);
        };
    }

    private JournalReply grantIfEnoughVotersBooted(
            String node, NodeProcess process, boolean requireAllVoters) {
        var currentVoters = voters.get();
        long bootedCount = currentVoters.stream().filter(this::hasBootedSinceFounding).count();
        int requiredCount = requireAllVoters ? currentVoters.size() : currentVoters.size() / 2 + 1;
        if (bootedCount < requiredCount) {
            return new JournalReply.FoundingRefused(
                    "%d of %d voters booted since cluster generation %d was founded, %d are needed"
                            .formatted(
                                    bootedCount,
                                    currentVoters.size(),
                                    generation(),
                                    requiredCount));
        }
        long nextGeneration = generation() + 1;
        store.setCounter(GENERATION_KEY, nextGeneration);
        saveProcess(
                node,
                new NodeProcess(
                        process.runId(), Phase.FOUNDED, nextGeneration, process.earlierRunIds()));
        return new JournalReply.FoundingGranted(nextGeneration);
    }

    private boolean hasBootedSinceFounding(String voter) {
        return findProcess(voter)
                .filter(process ->
                        process.phase() == Phase.BOOTED && process.generation() == generation())
                .isPresent();
    }

    void recordJoin(String node, UUID runId) {
        findProcess(node)
                .filter(process -> process.runId().equals(runId))
                .ifPresent(process ->
                        saveProcess(
                                node,
                                new NodeProcess(
                                        runId,
                                        Phase.JOINED,
                                        generation(),
                                        process.earlierRunIds())));
    }

    private Optional<NodeProcess> findProcess(String node) {
        var row = store.map(Table.FORMATION).get(node);
        if (row == null) {
            return Optional.empty();
        }
        var in = new WireReader(row);
        return Optional.of(
                new NodeProcess(in.uuid(), decodePhase(in.u8()), in.i64(), in.list(16, in::uuid)));
    }

    private void saveProcess(String node, NodeProcess process) {
        var out = new WireWriter().uuid(process.runId()).u8(encodePhase(process.phase()));
        out.i64(process.generation()).i32(process.earlierRunIds().size());
        process.earlierRunIds().forEach(out::uuid);
        store.map(Table.FORMATION).put(node, out.toBytes());
    }

    private static int encodePhase(Phase phase) {
        return switch (phase) {
            case BOOTED -> 1;
            case FOUNDED -> 2;
            case JOINED -> 3;
        };
    }

    private static Phase decodePhase(int code) {
        return switch (code) {
            case 1 -> Phase.BOOTED;
            case 2 -> Phase.FOUNDED;
            case 3 -> Phase.JOINED;
            default -> throw new MalformedException("Unknown phase " + code);
        };
    }
}
