package dev.belay.config;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.cluster.NodeDirectory;
import dev.belay.cluster.NodeDirectory.Node;
import dev.belay.cluster.NodeDirectory.Role;
import dev.belay.model.ServerName;
import java.net.InetAddress;
import java.util.Arrays;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class NameResolutionCheckTest {
    /** The first address is the local node's. */
    private static Optional<String> findProblem(Map<String, String> hosts, String... addresses) {
        var nodes =
                Arrays.stream(addresses)
                        .map(address ->
                                new Node(
                                        new ServerName("n-" + address.replaceAll("[^a-z0-9]", "-")),
                                        Role.SERVER,
                                        address,
                                        7355,
                                        true,
                                        ""))
                        .toList();
        return new NameResolutionCheck(
                        name -> Optional.ofNullable(hosts.get(name)).map(InetAddress::ofLiteral))
                .findProblem(new NodeDirectory(nodes.getFirst().name(), nodes));
    }

    @Test
    void rejectsOwnNameThatResolvesToLoopback() {
        var debianHosts = Map.of("alpha", "127.0.1.1", "bravo", "10.0.0.12");

        assertThat(findProblem(debianHosts, "alpha", "bravo"))
                .hasValueSatisfying(
                        error -> assertThat(error).contains("alpha", "127.0.1.1", "/etc/hosts"));
        assertThat(findProblem(debianHosts, "alpha", "10.0.0.12")).isPresent();
    }

    @Test
    void acceptsRoutableAndUnresolvedNames() {
        assertThat(findProblem(Map.of("alpha", "10.0.0.11"), "alpha", "bravo")).isEmpty();
        assertThat(findProblem(Map.of(), "alpha", "bravo")).isEmpty();
        assertThat(findProblem(Map.of("alpha", "127.0.1.1"), "10.0.0.11", "alpha")).isEmpty();
    }

    @Test
    void acceptsLoopbackAddressesInSingleMachineCluster() {
        assertThat(findProblem(Map.of("alpha", "127.0.1.1"), "alpha")).isEmpty();
        assertThat(findProblem(Map.of("alpha", "127.0.1.1"), "alpha", "127.0.0.2")).isEmpty();
    }
}
