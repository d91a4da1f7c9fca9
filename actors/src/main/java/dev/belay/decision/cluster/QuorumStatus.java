package dev.belay.decision.cluster;

import dev.belay.model.ServerName;
import java.util.List;
import java.util.Optional;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Who votes about all that the cluster decides. Without a majority no lease is renewed, and all VMs
 * stand still.
 *
 * @param unresponsive voters that do not answer now
 */
public record QuorumStatus(List<ServerName> voters, List<ServerName> unresponsive) {
    /** Nobody looked. */
    public static final QuorumStatus UNKNOWN = new QuorumStatus(List.of(), List.of());

    public QuorumStatus {
        voters = List.copyOf(voters);
        unresponsive = List.copyOf(unresponsive);
    }

    /** Whether enough of them answer to decide anything. */
    public boolean hasQuorum() {
        return voters.isEmpty() || 2 * (voters.size() - unresponsive.size()) > voters.size();
    }

    /** How many more may fail before all VMs stand still. */
    public int tolerableFailures() {
        return Math.max(0, voters.size() - unresponsive.size() - voters.size() / 2 - 1);
    }

    /** Gives the votes as if this node answered, or did not. */
    public QuorumStatus withResponding(ServerName node, boolean isResponding) {
        var others = unresponsive.stream().filter(name -> !name.equals(node));
        return new QuorumStatus(
                voters,
                isResponding || !voters.contains(node)
                        ? others.toList()
                        : Stream.concat(others, Stream.of(node)).toList());
    }

    /** Whether a majority is left without this node. */
    public boolean canLose(ServerName node) {
        return !voters.contains(node)
                || unresponsive.contains(node)
                || 2 * (voters.size() - unresponsive.size() - 1) > voters.size();
    }

    /** What comes of it if this node fails, too; a sentence. Empty: nothing. */
    public Optional<String> quorumLossWarning(ServerName node) {
        return canLose(node)
                ? Optional.empty()
                : Optional.of(
                        "Losing %s would break quorum and pause all VMs, because %s."
                                .formatted(node, describeCause()));
    }

    private String describeCause() {
        return unresponsive.isEmpty()
                ? "the cluster has too few voting nodes (%d). Add a witness"
                        .formatted(voters.size())
                : unresponsive.stream().map(ServerName::value).collect(Collectors.joining(" and "))
                        + (unresponsive.size() == 1 ? " is" : " are")
                        + " not responding";
    }
}
