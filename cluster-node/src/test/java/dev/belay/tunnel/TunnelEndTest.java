package dev.belay.tunnel;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.encryption.Encryption;
import dev.belay.decision.encryption.Encryption.NodeKey;
import dev.belay.model.ServerName;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.TreeSet;
import java.util.concurrent.ThreadLocalRandom;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** One node's end of the tunnel, with a kernel that is played. */
class TunnelEndTest {
    private static final ServerName ALPHA = new ServerName("alpha");
    private static final ServerName BRAVO = new ServerName("bravo");
    private static final List<ServerName> OTHERS = List.of(BRAVO);
    private static final String OWN = "127.0.0.1";
    private static final String OTHER = "127.0.0.2";
    private static final String KEY = "B".repeat(43) + "=";

    @TempDir private Path folder;

    /** What the kernel was told and asked. */
    private final List<String> told = new ArrayList<>();

    /** The device by which the kernel says that packets to the other node go. */
    private String way = "belay0";

    private boolean isClosed;

    private SystemTools.Printed run(String input, List<String> command) {
        told.add(String.join(" ", command) + "\n" + input);
        if (command.getFirst().equals("nft")) {
            isClosed = input.contains("chain in");
        }
        return new SystemTools.Printed(
                true,
                command.contains("dump")
                        ? "%s\t(none)\t%s:7354\t%s/32\t1700000000\t92\t92\t5\n"
                                .formatted(KEY, OTHER, OTHER)
                        : input.lines()
                                .filter(line -> line.matches("route get .* from .*"))
                                .map(line -> "%s from %s dev %s uid 0\n".formatted(OTHER, OWN, way))
                                .collect(Collectors.joining()));
    }

    private Tunnel tunnel(int port, int lifeline) {
        return new Tunnel(
                new Tunnel.Site(folder, () -> OWN, port, lifeline, 7360, "none"),
                this::run,
                new TunnelFirewall(
                        this::run,
                        new TunnelFirewall.Ports(
                                () -> OWN,
                                new TreeSet<>(List.of(7355)),
                                7359,
                                new TreeSet<>(List.of(7360))),
                        _ -> isClosed));
    }

    private Tunnel tunnel() {
        return tunnel(7354, 7357);
    }

    private void plan(boolean closed) throws IOException {
        new TunnelPlan(5, List.of(new TunnelPeer("bravo", OTHER, KEY, closed)), closed)
                .write(folder.resolve("peers"));
    }

    private static Encryption journal(Optional<NodeKey> own, List<ServerName> renewals) {
        var keys = new ArrayList<>(List.of(new NodeKey(BRAVO, OTHER, KEY, false, false)));
        own.ifPresent(keys::add);
        return new Encryption(9, true, false, keys, renewals);
    }

    /** The kernel gives whoever connects, or wants any port, only higher ones. */
    private static int freePort() {
        while (true) {
            int port = ThreadLocalRandom.current().nextInt(15_000, 32_000);
            try (var _ = new ServerSocket(port, 1, InetAddress.getByName(OWN))) {
                return port;
            } catch (IOException _) {
                // Somebody has it.
            }
        }
    }

    private long made() {
        return told.stream().filter(command -> command.startsWith("wg syncconf")).count();
    }

    /** As systemd-networkd does with the rules of others when it starts. */
    @Test
    void whatSomebodyTakesOutOfTheKernelIsMadeAgain() throws IOException {
        plan(true);
        var tunnel = tunnel();
        tunnel.start();
        tunnel.look();
        tunnel.look();
        assertThat(made()).isEqualTo(1);

        way = "eth0";
        tunnel.look();
        assertThat(made()).isEqualTo(2);

        way = "belay0";
        tunnel.look();
        assertThat(made()).isEqualTo(2);
    }

    /** A rule of the administrator's may lead all packets by the wire, the trial's too. */
    @Test
    void whoAnswersByTheWireHasNotAnsweredByTheTunnel() throws IOException {
        plan(false);
        try (var other = new ServerSocket(0, 5, InetAddress.getByName(OTHER))) {
            var tunnel = tunnel(freePort(), other.getLocalPort());
            tunnel.start();
            tunnel.look();

            way = "eth0";
            tunnel.follow(ALPHA, journal(Optional.empty(), List.of()), OTHERS, true);
            assertThat(tunnel.told(ALPHA, 1, true)).map(NodeKey::speaks).contains(false);

            way = "belay0";
            tunnel.follow(ALPHA, journal(Optional.empty(), List.of()), OTHERS, true);
            assertThat(tunnel.told(ALPHA, 1, true)).map(NodeKey::speaks).contains(true);
        }
    }

    /** Whoever is off for a moment has not read it, and would not hear this node any more. */
    @Test
    void aNodeKeepsItsKeyUntilAllOthersHadTheTimeToReadTheNextOne() throws IOException {
        plan(true);
        var tunnel = tunnel();
        tunnel.start();
        tunnel.follow(ALPHA, journal(Optional.empty(), List.of(ALPHA)), OTHERS, true);
        var before = tunnel.told(ALPHA, 1, true);
        assertThat(before.flatMap(NodeKey::next)).isPresent();

        var asked = journal(before, List.of());
        for (int i = 0; i < 100; i++) {
            tunnel.follow(ALPHA, asked, OTHERS, i % 10 != 0);
        }
        assertThat(tunnel.told(ALPHA, 1, true).map(NodeKey::key))
                .isEqualTo(before.map(NodeKey::key));

        for (int i = 0; i < 20; i++) {
            tunnel.follow(ALPHA, asked, OTHERS, true);
        }
        assertThat(tunnel.told(ALPHA, 1, true).map(NodeKey::key))
                .isEqualTo(before.flatMap(NodeKey::next));
    }

    /** Its data folder was emptied, say, and the machine did not boot since. */
    @Test
    void aNodeWithoutAPlanTakesAwayWhatAnotherOneLeft() {
        isClosed = true;

        var tunnel = tunnel();
        tunnel.start();
        tunnel.look();

        assertThat(told).anyMatch(command -> command.contains("link del belay0"));
        assertThat(isClosed).isFalse();
    }

    @ParameterizedTest
    @ValueSource(strings = {"peers", "key"})
    void aNodeWithADamagedFileKeepsItsPortsClosed(String file) throws IOException {
        plan(true);
        Files.writeString(folder.resolve(file), "damaged");

        var tunnel = tunnel();
        tunnel.start();
        tunnel.look();

        assertThat(isClosed).isTrue();
    }

    @Test
    void theOnlyNodeSpeaksEncryptedOnlyWhileThatIsWanted() {
        var tunnel = tunnel();
        tunnel.start();
        tunnel.follow(ALPHA, new Encryption(9, true, true, List.of(), List.of()), List.of(), true);
        assertThat(tunnel.told(ALPHA, 0, true)).map(NodeKey::speaks).contains(true);

        tunnel.follow(
                ALPHA, new Encryption(10, false, false, List.of(), List.of()), List.of(), true);

        assertThat(tunnel.told(ALPHA, 0, false)).map(NodeKey::speaks).contains(false);
    }

    @Test
    void aNodeThatWasRemovedLeavesNothingBehind() throws IOException {
        plan(true);
        var tunnel = tunnel();
        tunnel.start();
        tunnel.look();
        assertThat(isClosed).isTrue();

        tunnel.end();
        tunnel.look();
        tunnel.follow(ALPHA, journal(Optional.empty(), List.of()), OTHERS, true);

        assertThat(isClosed).isFalse();
        assertThat(made()).isEqualTo(1);
        assertThat(TunnelPlan.read(folder.resolve("peers"))).isEqualTo(TunnelPlan.NONE);
    }
}
