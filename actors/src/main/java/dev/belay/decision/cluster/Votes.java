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
 * @param silent voters that do not answer now
 */
public record Votes(List<ServerName> voters, List<ServerName> silent) {
    /** Nobody looked. */
    public static final Votes UNKNOWN = new Votes(List.of(), List.of());

    public Votes {
        voters = List.copyOf(voters);
        silent = List.copyOf(silent);
    }

    /** Whether enough of them answer to decide anything. */
    public boolean areEnough() {
        return voters.isEmpty() || 2 * (voters.size() - silent.size()) > voters.size();
    }

    /** How many more may fail before all VMs stand still. */
    public int toSpare() {
        return Math.max(0, voters.size() - silent.size() - voters.size() / 2 - 1);
    }

    /** Gives the votes as if this node answered, or did not. */
    public Votes with(ServerName node, boolean answers) {
        var others = silent.stream().filter(name -> !name.equals(node));
        return new Votes(
                voters,
                answers || !voters.contains(node)
                        ? others.toList()
                        : Stream.concat(others, Stream.of(node)).toList());
    }

    /** Whether a majority is left without this node. */
    public boolean canSpare(ServerName node) {
        return !voters.contains(node)
                || silent.contains(node)
                || 2 * (voters.size() - silent.size() - 1) > voters.size();
    }

    /** What comes of it if this node fails, too; a sentence. Empty: nothing. */
    public Optional<String> without(ServerName node) {
        return canSpare(node)
                ? Optional.empty()
                : Optional.of(
                        "Losing %s would break quorum and pause all VMs, because %s."
                                .formatted(node, why()));
    }

    private String why() {
        return silent.isEmpty()
                ? "the cluster has too few voting nodes (%d). Add a witness"
                        .formatted(voters.size())
                : silent.stream().map(ServerName::value).collect(Collectors.joining(" and "))
                        + (silent.size() == 1 ? " is" : " are")
                        + " not responding";
    }
}
