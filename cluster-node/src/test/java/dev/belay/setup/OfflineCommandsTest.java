package dev.belay.setup;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.config.SavedMembers;
import dev.belay.decision.membership.MemberList;
import dev.belay.decision.membership.MemberList.Member;
import dev.belay.decision.membership.MembershipEvent;
import dev.belay.decision.membership.MembershipStateMachine;
import dev.belay.model.ServerName;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import picocli.CommandLine;

/** Tests {@code set-address}, and the refusals of {@code recover}. */
class OfflineCommandsTest {
    private static final ServerName ALPHA = new ServerName("alpha");
    private static final ServerName BRAVO = new ServerName("bravo");
    private static final List<Member> MEMBERS =
            List.of(
                    new Member(ALPHA, false, "127.0.0.81", "alpha"),
                    new Member(BRAVO, false, "127.0.0.82", "bravo.2"));

    @TempDir Path directory;

    @BeforeEach
    void createNode() throws IOException {
        configure("");
        new SavedMembers(ALPHA, false, "alpha", 3, MEMBERS, Optional.empty(), Set.of())
                .write(directory);
    }

    private void configure(String settings) throws IOException {
        Files.writeString(
                directory.resolve("belay.conf"),
                "belay.node { data-dir = \"%1$s\", run-dir = \"%1$s\" }%n%2$s"
                        .formatted(directory, settings));
    }

    private String run(Object command, int exitCode, String arguments) {
        var output = new StringWriter();
        var commandLine =
                new CommandLine(command)
                        .setOut(new PrintWriter(output))
                        .setErr(new PrintWriter(output));
        int actual =
                commandLine.execute(
                        (arguments + " -c " + directory.resolve("belay.conf")).split(" ", -1));
        assertThat(actual).as(output.toString()).isEqualTo(exitCode);
        return output.toString();
    }

    private String setAddress(int exitCode, String arguments) {
        return run(
                new SetAddressCommand(Set.of("127.0.0.81", "192.0.2.1")::contains),
                exitCode,
                arguments);
    }

    @ParameterizedTest
    @CsvSource({
        "-y bravo, Expected <node>=<address>",
        "-y charlie=192.0.2.2, The nodes are alpha",
        "-y bravo=192.0.2.2/24, without a prefix length",
        "-y bravo=192.0.2.2 bravo=192.0.2.3, listed twice",
        "-y alpha=192.0.2.1 bravo=192.0.2.1, would both have",
        "-y alpha=192.0.2.9, not assigned to this machine",
        "bravo=192.0.2.2, add --yes"
    })
    void refusedAddressChangesNothing(String arguments, String message) throws IOException {
        assertThat(setAddress(1, arguments)).contains(message);
        assertThat(SavedMembers.read(directory).orElseThrow().nodes()).isEqualTo(MEMBERS);
    }

    @Test
    void newAddressesOverrideClusterLogUntilItAgrees() throws IOException {
        setAddress(0, "-y alpha=192.0.2.1 bravo=192.0.2.2");
        assertThat(directory).isDirectoryContaining("glob:**/cluster.json.before-*");
        assertThat(setAddress(0, "-y bravo=192.0.2.2")).contains("already");

        var logged =
                MembershipStateMachine.apply(
                        new MemberList(3, MEMBERS, 2, 3, List.of(), List.of()),
                        new MembershipEvent.NodeAddressChanged(Instant.EPOCH, ALPHA, "192.0.2.1"));
        var saved = SavedMembers.read(directory).orElseThrow().updatedFrom(logged);
        assertThat(saved.nodes())
                .extracting(Member::address)
                .containsExactly("192.0.2.1", "192.0.2.2");
        assertThat(saved.movedNodes()).containsExactly(BRAVO);
    }

    @Test
    void recoveryIsRefusedWhileAnotherMachineResponds() throws IOException {
        try (var watchdog = new ServerSocket(0, 5, InetAddress.ofLiteral("127.0.0.82"))) {
            configure("belay.cluster.replica-lifeline-port = " + watchdog.getLocalPort());
            assertThat(run(new RecoverCommand(), 1, "-y --wiped bravo"))
                    .contains("still running Belay or its VMs");
        }
        assertThat(run(new RecoverCommand(), 1, "-y")).contains("add --wiped bravo");
        assertThat(run(new RecoverCommand(), 1, "-y --wiped bravo"))
                .contains("no copy of the cluster log");
    }
}
