package dev.belay.decision.cluster;

import static java.util.stream.Collectors.joining;

import dev.belay.model.ServerName;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * Lists the cluster's voters and those among them that are not responding. Without a majority of
 * voters, servers cannot renew their leases, and their VMs pause. Only lockstep pairs can keep
 * running (safety rule 14).
 */
public record QuorumStatus(List<ServerName> voters, List<ServerName> unresponsive) {
    /** Used when the voters were not queried. */
    public static final QuorumStatus UNKNOWN = new QuorumStatus(List.of(), List.of());

    public QuorumStatus {
        voters = List.copyOf(voters);
        unresponsive = List.copyOf(unresponsive);
    }

    public boolean hasQuorum() {
        return voters.isEmpty() || 2 * (voters.size() - unresponsive.size()) > voters.size();
    }

    /** Returns how many more voters can fail without losing quorum. */
    public int tolerableFailures() {
        return Math.max(0, voters.size() - unresponsive.size() - voters.size() / 2 - 1);
    }

    public QuorumStatus withResponding(ServerName node, boolean isResponding) {
        var otherUnresponsive = unresponsive.stream().filter(name -> !name.equals(node));
        return new QuorumStatus(
                voters,
                isResponding || !voters.contains(node)
                        ? otherUnresponsive.toList()
                        : Stream.concat(otherUnresponsive, Stream.of(node)).toList());
    }

    public boolean canAffordToLose(ServerName node) {
        return !voters.contains(node)
                || unresponsive.contains(node)
                || 2 * (voters.size() - unresponsive.size() - 1) > voters.size();
    }

    public Optional<String> quorumLossWarning(ServerName node) {
        return canAffordToLose(node)
                ? Optional.empty()
                : Optional.of(
                        "Losing %s would break quorum and pause VMs, because %s."
                                .formatted(node, describeCause()));
    }

    private String describeCause() {
        return unresponsive.isEmpty()
                ? "the cluster has too few voting nodes (%d). Add a witness"
                        .formatted(voters.size())
                : unresponsive.stream().map(ServerName::value).collect(joining(" and "))
                        + (unresponsive.size() == 1 ? " is" : " are")
                        + " not responding";
    }
}
