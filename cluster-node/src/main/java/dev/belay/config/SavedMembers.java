package dev.belay.config;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigException;
import com.typesafe.config.ConfigFactory;
import com.typesafe.config.ConfigRenderOptions;
import com.typesafe.config.ConfigValueFactory;
import dev.belay.cluster.NodeDirectory.Node;
import dev.belay.cluster.NodeDirectory.Role;
import dev.belay.decision.membership.MemberList;
import dev.belay.decision.membership.MemberList.Member;
import dev.belay.model.ServerName;
import dev.belay.os.DurableFile;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.UUID;
import java.util.stream.Collectors;

/**
 * A node's local copy of the cluster's member list. The node needs this copy at startup, before it
 * can read the authoritative list in the journal (the cluster's Raft log).
 *
 * @param isFounding whether this node is creating the cluster and has not yet written the list to
 *     the journal (JSON key "founds")
 * @param raftId this node's current Raft ID, which may differ from its ID in {@code nodes}; empty
 *     if the node is not a voter (JSON key "vote")
 * @param revision the number of changes to the list before this copy was made (JSON key "changes")
 * @param recoveryId distinguishes a recovered cluster from its predecessor (safety rule 36)
 * @param movedNodes the nodes whose address an operator has changed in this copy. Such an address
 *     overrides the journal's until the two agree.
 */
public record SavedMembers(
        ServerName self,
        boolean isFounding,
        String raftId,
        long revision,
        List<Member> nodes,
        Optional<UUID> recoveryId,
        Set<ServerName> movedNodes) {
    private static final String FILE_NAME = "cluster.json";

    public SavedMembers {
        nodes = List.copyOf(nodes);
        movedNodes = Set.copyOf(movedNodes);
    }

    /** Returns the initial list for the first node of a new cluster. */
    public static SavedMembers forFounder(ServerName name, String address) {
        var raftId = name.value();
        return new SavedMembers(
                name,
                true,
                raftId,
                0,
                List.of(new Member(name, false, address, raftId)),
                Optional.empty(),
                Set.of());
    }

    public static SavedMembers fromJoinResponse(ServerName name, Config response) {
        var nodes =
                response.getConfigList("nodes").stream().map(SavedMembers::parseMember).toList();
        var raftId =
                nodes.stream()
                        .filter(node -> node.name().equals(name))
                        .map(Member::raftId)
                        .findFirst();
        return new SavedMembers(
                name,
                false,
                raftId.orElse(""),
                response.getLong("changes"),
                nodes,
                parseRecoveryId(response),
                Set.of());
    }

    static boolean existsIn(Path dataDir) {
        return Files.exists(dataDir.resolve(FILE_NAME));
    }

    /**
     * Reads the list. Returns empty if the node has not joined a cluster, or if its cluster has a
     * static node list.
     */
    public static Optional<SavedMembers> read(Path dataDir) throws IOException {
        var file = dataDir.resolve(FILE_NAME);
        if (!Files.exists(file)) {
            return Optional.empty();
        }
        try {
            var config = ConfigFactory.parseString(Files.readString(file));
            return Optional.of(
                    new SavedMembers(
                            new ServerName(config.getString("self")),
                            config.getBoolean("founds"),
                            config.getString("vote"),
                            config.getLong("changes"),
                            config.getConfigList("nodes").stream()
                                    .map(SavedMembers::parseMember)
                                    .toList(),
                            parseRecoveryId(config),
                            config.hasPath("moved")
                                    ? config.getStringList("moved").stream()
                                            .map(ServerName::new)
                                            .collect(Collectors.toSet())
                                    : Set.of()));
        } catch (ConfigException | IllegalArgumentException e) {
            throw new IOException("Invalid node list in %s: %s".formatted(file, e.getMessage()), e);
        }
    }

    private static Optional<UUID> parseRecoveryId(Config config) {
        return config.hasPath("recoveryId")
                ? Optional.of(UUID.fromString(config.getString("recoveryId")))
                : Optional.empty();
    }

    private static Member parseMember(Config node) {
        return new Member(
                new ServerName(node.getString("name")),
                node.getBoolean("witness"),
                node.getString("address"),
                node.getString("vote"));
    }

    /** Returns the Raft ID that the list assigns to a node, or "" if the node is not a voter. */
    public String raftIdOf(ServerName name) {
        return nodes.stream()
                .filter(node -> node.name().equals(name))
                .map(Member::raftId)
                .findFirst()
                .orElse("");
    }

    public Optional<String> addressOf(ServerName name) {
        return nodes.stream()
                .filter(node -> node.name().equals(name))
                .map(Member::address)
                .findFirst();
    }

    public SavedMembers withRaftId(String newRaftId) {
        return new SavedMembers(self, false, newRaftId, revision, nodes, recoveryId, movedNodes);
    }

    /** Returns a copy with addresses that override those in the journal. */
    public SavedMembers withAddresses(Map<ServerName, String> addresses) {
        var moved = new HashSet<>(movedNodes);
        moved.addAll(addresses.keySet());
        var updated =
                nodes.stream()
                        .map(node ->
                                node.withAddress(
                                        addresses.getOrDefault(node.name(), node.address())))
                        .toList();
        return new SavedMembers(self, isFounding, raftId, revision, updated, recoveryId, moved);
    }

    /**
     * Returns a copy of the journal's list, with the new addresses that the journal still lacks.
     */
    public SavedMembers updatedFrom(MemberList members) {
        var overrides =
                nodes.stream()
                        .filter(node -> movedNodes.contains(node.name()))
                        .filter(node ->
                                members.node(node.name())
                                        .filter(logged -> !logged.address().equals(node.address()))
                                        .isPresent())
                        .collect(Collectors.toMap(Member::name, Member::address));
        return new SavedMembers(
                        self,
                        false,
                        raftId,
                        members.version(),
                        members.nodes(),
                        recoveryId,
                        Set.of())
                .withAddresses(overrides);
    }

    /** Writes the list, and keeps the previous file under a name that includes the time. */
    public void writeWithBackup(Path dataDir) throws IOException {
        if (existsIn(dataDir)) {
            DurableFile.write(
                    dataDir.resolve(
                            FILE_NAME + ".before-" + Instant.now().truncatedTo(ChronoUnit.MILLIS)),
                    Files.readString(dataDir.resolve(FILE_NAME)));
        }
        write(dataDir);
    }

    /** Writes the list atomically and durably. */
    public void write(Path dataDir) throws IOException {
        DurableFile.write(dataDir.resolve(FILE_NAME), toJson());
    }

    private String toJson() {
        var entries =
                nodes.stream()
                        .map(node ->
                                Map.of(
                                        "name", node.name().value(),
                                        "witness", node.witness(),
                                        "address", node.address(),
                                        "vote", node.raftId()))
                        .toList();
        return ConfigValueFactory.fromMap(
                        Map.of(
                                "self", self.value(),
                                "founds", isFounding,
                                "vote", raftId,
                                "changes", revision,
                                "moved",
                                        movedNodes.stream()
                                                .map(ServerName::value)
                                                .sorted()
                                                .toList(),
                                "nodes", entries))
                .withValue(
                        "recoveryId",
                        ConfigValueFactory.fromAnyRef(recoveryId.map(UUID::toString).orElse(null)))
                .render(ConfigRenderOptions.concise().setFormatted(true));
    }

    public static List<Node> toNodes(List<Member> members, int port) {
        return members.stream()
                .map(member ->
                        new Node(
                                member.name(),
                                member.witness() ? Role.WITNESS : Role.SERVER,
                                member.address(),
                                port,
                                member.hasVote(),
                                ""))
                .toList();
    }
}
