package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assumptions.assumeThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests the Docker image and the Compose file on a dedicated Docker engine. */
@Tag("packaging")
class DockerTest {
    private static final String ENGINE_SCRIPT = "resources/docker-engine.sh";
    private static final Path WORK_DIRECTORY = Path.of("target/docker-test").toAbsolutePath();

    @BeforeAll
    static void buildImages() throws IOException {
        Script.assumeRelocatableJdk();
        removeWorkDirectory(); // An aborted test run may have left files behind.
        Script.run(
                "env",
                "IMAGES=" + WORK_DIRECTORY,
                ENGINE_SCRIPT,
                "--online",
                WORK_DIRECTORY.resolve("engine").toString(),
                "resources/docker/build.sh");
    }

    @AfterAll
    static void removeWorkDirectory() throws IOException {
        Script.run("rm", "-rf", "--one-file-system", WORK_DIRECTORY.toString());
    }

    /** Runs a test script, and asserts that all of its checks pass. */
    private static String runTestScript(String script) throws IOException {
        return Script.run(
                "env",
                "IMAGES=" + WORK_DIRECTORY,
                ENGINE_SCRIPT,
                WORK_DIRECTORY.resolve("engine").toString(),
                "resources/docker/" + script);
    }

    @Test
    void tutorialCommandsDoWhatThePageDescribes() throws IOException {
        runTestScript("tutorial.sh");

        var transcript = Files.readAllLines(Path.of("target/tutorial-transcript.txt"));
        var bootIds =
                transcript.stream()
                        .filter(line -> line.matches("[0-9a-f-]{36} [0-9.]+ [0-9]+"))
                        .map(line -> line.substring(0, line.indexOf(' ')))
                        .toList();
        assertThat(bootIds).hasSize(3);
        assertThat(bootIds.get(1)).as("boot ID after the restart").isNotEqualTo(bootIds.get(0));
        assertThat(bootIds.get(2)).as("boot ID after the takeover").isEqualTo(bootIds.get(1));
        assertThat(transcript).containsSubsequence("1 before", "2 after", "All invariants held.");
    }

    @Test
    void containerFailureIsHandledLikeMachineFailure() throws IOException {
        runTestScript("failures.sh");
    }

    @Test
    void capturedClusterTrafficContainsNoGuestDataOrSecrets() throws IOException {
        runTestScript("capture.sh");
    }

    @Test
    void containersJoinEncryptedClusterInstalledFromPackage() throws IOException {
        runTestScript("join.sh");
    }

    @Test
    void vmKeepsRunningWhileContainersAreUpdatedFromLastRelease() throws IOException {
        runTestScript("update.sh");
    }

    @Test
    void missingCapabilitiesCauseUnconfinedVmsAndDoctorWarning() throws IOException {
        assertThat(runTestScript("unconfined.sh"))
                .contains(
                        "missing capabilities: DAC_OVERRIDE, KILL, SETGID, SETPCAP, SETUID",
                        "--cap-add");
    }

    /**
     * Docker's firewall drops bridged traffic by default. Belay adds an exception to the chain that
     * Docker reserves for user rules.
     */
    @Test
    void clientsReachVmThroughDockerFirewall() throws IOException {
        var output =
                Script.run(
                        ENGINE_SCRIPT,
                        WORK_DIRECTORY.resolve("firewall").toString(),
                        """
                        # Attaches a simulated machine to a port of br0, and stores its process ID in $other.
                        connect() { # <port> <address>
                          unshare --net sleep 600 &
                          other=$!
                          until [ "$(readlink /proc/$other/ns/net)" != "$(readlink /proc/$$/ns/net)" ]; do sleep 0.1; done
                          ip link add "$1" type veth peer name eth0 netns $other
                          ip link set "$1" master br0 up
                          nsenter --net --target $other ip address add "$2/24" dev eth0
                          nsenter --net --target $other ip link set eth0 up
                        }
                        # The port is closed, so a connection is refused if the VM is reachable, and otherwise times out.
                        can_reach_vm() {
                          local status=0
                          nsenter --net --target $client timeout 3 bash -c '</dev/tcp/192.0.2.1/9' 2>/dev/null || status=$?
                          [ $status = 1 ]
                        }
                        await_vm() { for _ in $(seq 20); do can_reach_vm && return; sleep 0.1; done; return 1; }
                        ip link add br0 type bridge
                        ip link set br0 up
                        connect blytest.0 192.0.2.1
                        connect uplink 192.0.2.2
                        client=$other
                        # Docker may already have set the policy to DROP.
                        iptables -P FORWARD ACCEPT
                        await_vm
                        # Docker sets this policy if it has to enable IP forwarding itself.
                        iptables -P FORWARD DROP
                        if can_reach_vm; then echo "nothing filters bridges here"; exit; fi
                        %s
                        await_vm
                        echo "the client reaches the VM"
                        """
                                .formatted(SystemdUnitsTest.firewallCommand()));

        assumeThat(output).doesNotContain("nothing filters bridges here");
        assertThat(output).contains("the client reaches the VM");
    }
}
