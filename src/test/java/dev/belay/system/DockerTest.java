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

/** The image and the compose file, on a Docker engine that starts for them. */
@Tag("packaging")
class DockerTest {
    private static final Path MADE = Path.of("target/docker-test").toAbsolutePath();
    private static final Path PACKAGES = MADE.resolve("packages");

    /** What people type, and how a client of the VM sees it. */
    private static final String WORDS =
            """
            compose() { docker-compose -f %s/deployment/docker/compose.yaml "$@"; }
            belay() { docker exec belay-witness belay "$@"; }
            where() { belay vm list | awk '$1 == "hello" { print $6 }'; }
            other() { [ "$1" = alpha ] && echo bravo || echo alpha; }
            life() { timeout 2 head -n 1 </dev/tcp/10.94.1.100/9 2>/dev/null; }
            boot() { life | cut -d ' ' -f 1; }
            until_so() { for _ in $(seq 600); do eval "$1" && return; sleep 0.2; done; echo "never: $1"; belay vm show hello; exit 1; }
            why() {
              belay vm failovers hello
              for server in alpha bravo; do docker logs --tail 150 belay-$server 2>&1 | cut -c 1-400; done
            }
            trap '[ $? = 0 ] || why' EXIT
            docker load --quiet -i %s/belay-*-docker.tar.gz
            compose up --detach 2>&1
            until_so 'docker logs belay-guide 2>&1 | grep "docker kill"'
            docker exec belay-alpha belay vm create -f /usr/lib/belay/docker/hello.yaml --wait 2>&1
            until_so '[ -n "$(boot)" ] && belay vm list | grep "hello.*PROTECTED"'
            """
                    .formatted(Path.of("../..").toAbsolutePath().normalize(), PACKAGES);

    @BeforeAll
    static void makeTheImage() throws IOException {
        Script.needAJavaThatCanBePacked();
        remove(); // what a killed run has left
        // Beside an engine of its own there is no network to fetch it by.
        Script.run("../../deployment/docker/build.sh", "--system");
        Script.run("../../deployment/setup/wg.sh");
        Script.run(
                "resources/docker-engine.sh",
                MADE.resolve("builder").toString(),
                "%s/belay package --only image --out %s"
                        .formatted(Path.of("../..").toAbsolutePath().normalize(), PACKAGES));
    }

    @AfterAll
    static void remove() throws IOException {
        Script.run("rm", "-rf", "--one-file-system", MADE.toString());
    }

    @Test
    void aContainerIsAMachine() throws IOException {
        var shown =
                Script.run(
                        "resources/docker-engine.sh",
                        MADE.resolve("engine").toString(),
                        WORDS
                                + """
                                first=$(where)
                                until_so 'began=$(boot); [ -n "$began" ]'

                                docker exec belay-$first sh -c 'grep -ls "^Uid:.18........" /proc/[0-9]*/status' | wc -l | grep -vx '[01]'
                                docker exec belay-$first belay doctor | grep 'unprivileged and sandboxed'

                                # What is no configuration does not become one when it is read again.
                                status=0
                                docker run --rm -e BELAY_CONFIG=/etc/hostname belay || status=$?
                                [ $status = 78 ]

                                # The node's process dies: its VM does not notice.
                                docker exec belay-$first sh -c 'kill -9 $(pidof java)'
                                until_so 'belay server list | grep "^$first .* up "'
                                until_so '[ "$(boot)" = "$began" ]'
                                echo "a node's process died"

                                # A power cut.
                                docker kill belay-$first
                                until_so 'now=$(boot); [ -n "$now" ] && [ "$now" != "$began" ]'
                                until_so '[ "$(where)" = "$(other $first)" ]'
                                echo "a server was killed"

                                # It is back, and the other one is shut down: the VM leaves, and goes on.
                                docker start belay-$first
                                until_so 'belay vm list | grep "hello.*PROTECTED"'
                                until_so 'began=$(boot); [ -n "$began" ]'
                                docker stop belay-$(other $first)
                                until_so '[ "$(where)" = "$first" ]'
                                until_so '[ "$(boot)" = "$began" ]'
                                echo "a server was stopped"

                                # The fence agent cuts the power of one that runs.
                                printf 'action=off\\nplug=belay-%s\\nip=10.94.0.14\\n' $first |
                                  docker exec -i belay-witness /usr/lib/belay/docker/fence-container
                                [ "$(docker inspect -f '{{.State.Running}}' belay-$first)" = false ]
                                echo "a server was switched off"

                                compose down --volumes 2>&1
                                """);

        assertThat(shown)
                .contains(
                        "a node's process died",
                        "a server was killed",
                        "a server was stopped",
                        "a server was switched off");
    }

    @Test
    void withTheCapabilitiesOfTheLastReleaseVmsRunAndDoctorSaysWhatIsMissing() throws IOException {
        var source = Path.of("../../deployment/docker").toAbsolutePath().normalize();
        var old = Files.createDirectories(MADE.resolve("old"));
        Files.copy(source.resolve("belay.conf"), old.resolve("belay.conf"));
        Files.writeString(
                old.resolve("compose.yaml"),
                Files.readString(source.resolve("compose.yaml"))
                        .replaceAll(" +- (DAC_OVERRIDE|KILL|SET\\w+)\n", ""));

        var shown =
                Script.run(
                        "resources/docker-engine.sh",
                        MADE.resolve("engine").toString(),
                        WORDS.replace(source.toString(), old.toString())
                                + "docker exec belay-alpha belay doctor --json || true");

        assertThat(shown)
                .contains(
                        "missing capabilities: DAC_OVERRIDE, KILL, SETGID, SETPCAP, SETUID",
                        "--cap-add");
    }

    /** Docker drops what bridges forward, and has a place for the machine's own rules. */
    @Test
    void clientsHearAVmThroughDockersFirewall() throws IOException {
        var shown =
                Script.run(
                        "resources/docker-engine.sh",
                        MADE.resolve("firewall").toString(),
                        """
                        # Another machine, by a port of br0. Its process is $other then.
                        connect() { # <port> <address>
                          unshare --net sleep 600 &
                          other=$!
                          until [ "$(readlink /proc/$other/ns/net)" != "$(readlink /proc/$$/ns/net)" ]; do sleep 0.1; done
                          ip link add "$1" type veth peer name eth0 netns $other
                          ip link set "$1" master br0 up
                          nsenter --net --target $other ip address add "$2/24" dev eth0
                          nsenter --net --target $other ip link set eth0 up
                        }
                        # Nothing listens there: who is heard is refused at once, and else hears nothing.
                        hears_vm() {
                          local status=0
                          nsenter --net --target $client timeout 3 bash -c '</dev/tcp/192.0.2.1/9' 2>/dev/null || status=$?
                          [ $status = 1 ]
                        }
                        await_vm() { for _ in $(seq 20); do hears_vm && return; sleep 0.1; done; return 1; }
                        ip link add br0 type bridge
                        ip link set br0 up
                        connect blytest.0 192.0.2.1
                        connect uplink 192.0.2.2
                        client=$other
                        # Docker may have had it drop all already.
                        iptables -P FORWARD ACCEPT
                        await_vm
                        # As Docker does where it is the first to switch forwarding on.
                        iptables -P FORWARD DROP
                        if hears_vm; then echo "nothing filters bridges here"; exit; fi
                        %s
                        await_vm
                        echo "the client hears the VM"
                        """
                                .formatted(UnitsTest.firewall()));

        assumeThat(shown).doesNotContain("nothing filters bridges here");
        assertThat(shown).contains("the client hears the VM");
    }

    /** As docker.md says, one machine after the other. */
    @Test
    void aVmRunsOnWhileAllContainersGetAnotherImage() throws IOException {
        var shown =
                Script.run(
                        "resources/docker-engine.sh",
                        MADE.resolve("engine").toString(),
                        WORDS
                                + """
                                began=$(boot)
                                docker create --name next belay
                                docker cp /etc/hostname next:/next
                                docker commit next belay:latest
                                docker rm next

                                for server in alpha bravo; do
                                  docker exec belay-$server belay server maintenance $server &&
                                    compose up -d --wait --no-deps $server &&
                                    docker exec belay-$server belay server activate $server
                                  docker exec belay-$server cat /next >/dev/null
                                  until_so 'belay vm list | grep "hello.*PROTECTED"'
                                done
                                compose up -d --wait --no-deps witness
                                docker exec belay-witness cat /next >/dev/null
                                until_so 'belay vm list | grep "hello.*PROTECTED"'
                                [ "$(boot)" = "$began" ]
                                echo "the VM runs on"

                                compose down --volumes 2>&1
                                """);

        assertThat(shown).contains("the VM runs on");
    }
}
