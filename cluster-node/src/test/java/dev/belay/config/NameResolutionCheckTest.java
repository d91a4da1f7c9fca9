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
    private static Optional<String> fault(Map<String, String> hosts, String... addresses) {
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
                .fault(new NodeDirectory(nodes.getFirst().name(), nodes));
    }

    @Test
    void aNameThatMeansOnlyThisMachineIsRefused() {
        var debian = Map.of("alpha", "127.0.1.1", "bravo", "10.0.0.12");

        assertThat(fault(debian, "alpha", "bravo"))
                .hasValueSatisfying(
                        why -> assertThat(why).contains("alpha", "127.0.1.1", "/etc/hosts"));
        assertThat(fault(debian, "alpha", "10.0.0.12")).isPresent();
    }

    @Test
    void namesThatLeadToTheNetworkOrAreNotKnownYetAreTaken() {
        assertThat(fault(Map.of("alpha", "10.0.0.11"), "alpha", "bravo")).isEmpty();
        assertThat(fault(Map.of(), "alpha", "bravo")).isEmpty();
        assertThat(fault(Map.of("alpha", "127.0.1.1"), "10.0.0.11", "alpha")).isEmpty();
    }

    @Test
    void aTrialOnOneMachineMayHaveInnerAddresses() {
        assertThat(fault(Map.of("alpha", "127.0.1.1"), "alpha")).isEmpty();
        assertThat(fault(Map.of("alpha", "127.0.1.1"), "alpha", "127.0.0.2")).isEmpty();
    }
}
