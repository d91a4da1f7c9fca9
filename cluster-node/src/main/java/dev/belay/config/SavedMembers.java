package dev.belay.config;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigException;
import com.typesafe.config.ConfigFactory;
import com.typesafe.config.ConfigRenderOptions;
import com.typesafe.config.ConfigValueFactory;
import dev.belay.cluster.NodeDirectory.Node;
import dev.belay.cluster.NodeDirectory.Role;
import dev.belay.decision.membership.MemberList.Member;
import dev.belay.model.ServerName;
import dev.belay.os.DurableFile;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * What a node knows of its cluster's list of nodes when it starts, in its data folder. The list
 * itself is in the journal.
 *
 * @param founds whether this node is the first one, and the journal does not have the list yet
 * @param vote the Raft id with which this node votes now, whatever the list says; empty: none
 * @param changes how often the list had changed
 */
public record SavedMembers(
        ServerName self, boolean founds, String vote, long changes, List<Member> nodes) {
    private static final String FILE = "cluster.json";

    public SavedMembers {
        nodes = List.copyOf(nodes);
    }

    /** What the first node knows before there is a journal. */
    public static SavedMembers founder(ServerName name, String address) {
        var vote = name.value();
        return new SavedMembers(
                name, true, vote, 0, List.of(new Member(name, false, address, vote)));
    }

    /**
     * Of a node that has just joined.
     *
     * @param welcome what the cluster answered
     */
    public static SavedMembers joined(ServerName name, Config welcome) {
        var nodes = welcome.getConfigList("nodes").stream().map(SavedMembers::seat).toList();
        var vote =
                nodes.stream()
                        .filter(node -> node.name().equals(name))
                        .map(Member::vote)
                        .findFirst();
        return new SavedMembers(name, false, vote.orElse(""), welcome.getLong("changes"), nodes);
    }

    static boolean isIn(Path dataDir) {
        return Files.exists(dataDir.resolve(FILE));
    }

    /** Empty: this node is in no cluster, or in one whose list is in the configuration. */
    public static Optional<SavedMembers> read(Path dataDir) throws IOException {
        var file = dataDir.resolve(FILE);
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
                                    .map(SavedMembers::seat)
                                    .toList()));
        } catch (ConfigException | IllegalArgumentException e) {
            throw new IOException("Invalid node list in %s: %s".formatted(file, e.getMessage()), e);
        }
    }

    private static Member seat(Config node) {
        return new Member(
                new ServerName(node.getString("name")),
                node.getBoolean("witness"),
                node.getString("address"),
                node.getString("vote"));
    }

    /** The vote that a node shall have; empty: none. */
    public String voteOf(ServerName name) {
        return nodes.stream()
                .filter(node -> node.name().equals(name))
                .map(Member::vote)
                .findFirst()
                .orElse("");
    }

    /** Writes it whole or not at all; it is on the disk when this returns. */
    public void write(Path dataDir) throws IOException {
        DurableFile.write(dataDir.resolve(FILE), text());
    }

    private String text() {
        var all =
                nodes.stream()
                        .map(node ->
                                Map.of(
                                        "name", node.name().value(),
                                        "witness", node.witness(),
                                        "address", node.address(),
                                        "vote", node.vote()))
                        .toList();
        return ConfigValueFactory.fromMap(
                        Map.of(
                                "self", self.value(),
                                "founds", founds,
                                "vote", vote,
                                "changes", changes,
                                "nodes", all))
                .render(ConfigRenderOptions.concise().setFormatted(true));
    }

    /** The nodes as all parts of Belay know them. */
    public static List<Node> nodes(List<Member> seats, int port) {
        return seats.stream()
                .map(seat ->
                        new Node(
                                seat.name(),
                                seat.witness() ? Role.WITNESS : Role.SERVER,
                                seat.address(),
                                port,
                                seat.votes(),
                                ""))
                .toList();
    }
}
