package dev.belay.tunnel;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.belay.decision.encryption.Encryption;
import dev.belay.decision.encryption.Encryption.NodeKey;
import dev.belay.model.ServerName;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class TunnelPlanTest {
    private static final ServerName BRAVO = new ServerName("bravo");
    private static final ServerName CHARLIE = new ServerName("charlie");
    private static final List<ServerName> OTHERS = List.of(BRAVO, CHARLIE);

    @TempDir private Path folder;

    private static String key(ServerName node) {
        return (node.value() + "A".repeat(43)).substring(0, 43) + "=";
    }

    private static NodeKey told(ServerName node, boolean speaks, boolean closed) {
        return new NodeKey(node, "10.0.0.12", key(node), speaks, closed);
    }

    private static TunnelPeer peer(ServerName node, boolean speaks) {
        return new TunnelPeer(node.value(), "10.0.0.12", key(node), speaks);
    }

    @Test
    void aNodeSpeaksOnlyToThoseThatHaveAnswered() {
        var journal =
                new Encryption(
                        3,
                        true,
                        false,
                        List.of(told(BRAVO, false, false), told(CHARLIE, false, false)),
                        List.of());

        var hears = TunnelPlan.NONE.following(journal, OTHERS, List.of());
        assertThat(hears)
                .isEqualTo(
                        new TunnelPlan(
                                3, List.of(peer(BRAVO, false), peer(CHARLIE, false)), false));

        var speaks = hears.following(journal, OTHERS, List.of(key(BRAVO)));
        assertThat(speaks.peers()).containsExactly(peer(BRAVO, true), peer(CHARLIE, false));

        // It does not go back when a peer is silent for a while.
        assertThat(speaks.following(journal, OTHERS, List.of())).isEqualTo(speaks);
    }

    @Test
    void portsCloseWhenTheJournalSaysThatAllSpeak() {
        var journal =
                new Encryption(
                        9,
                        true,
                        true,
                        List.of(told(BRAVO, true, false), told(CHARLIE, true, true)),
                        List.of());

        assertThat(TunnelPlan.NONE.following(journal, OTHERS, List.of()))
                .isEqualTo(
                        new TunnelPlan(9, List.of(peer(BRAVO, true), peer(CHARLIE, true)), true));
    }

    /** Whoever joins before the journal has the founder's wish does not know it. */
    @Test
    void aFounderHearsAllUntilTheJournalSaysThatAllSpeakEncrypted() {
        var wished = new Encryption(1, true, false, List.of(), List.of());

        assertThat(TunnelPlan.OF_A_FOUNDER.following(wished, List.of(BRAVO), List.of()))
                .isEqualTo(new TunnelPlan(1, List.of(), false));
    }

    @Test
    void nobodySpeaksReadablyWhileSomeonesPortsAreClosed() {
        var before = new TunnelPlan(9, List.of(peer(BRAVO, true), peer(CHARLIE, true)), true);
        var oneIsClosed =
                new Encryption(
                        10,
                        false,
                        false,
                        List.of(told(BRAVO, true, true), told(CHARLIE, true, false)),
                        List.of());

        var opened = before.following(oneIsClosed, OTHERS, List.of());
        assertThat(opened.closed()).isFalse();
        assertThat(opened.peers()).allMatch(TunnelPeer::speaks);

        var allAreOpen =
                new Encryption(
                        11,
                        false,
                        false,
                        List.of(told(BRAVO, true, false), told(CHARLIE, true, false)),
                        List.of());
        var readable = opened.following(allAreOpen, OTHERS, List.of());
        // It still hears those who speak by the tunnel.
        assertThat(readable.peers()).hasSize(2).noneMatch(TunnelPeer::speaks);

        var over =
                new Encryption(
                        13,
                        false,
                        false,
                        List.of(told(BRAVO, false, false), told(CHARLIE, false, false)),
                        List.of());
        assertThat(readable.following(over, OTHERS, List.of()).peers()).isEmpty();
    }

    @Test
    void aNodeThatWasRemovedIsNoPeer() {
        var journal =
                new Encryption(
                        9,
                        true,
                        true,
                        List.of(told(BRAVO, true, true), told(CHARLIE, true, true)),
                        List.of());

        assertThat(TunnelPlan.NONE.following(journal, List.of(BRAVO), List.of()).peers())
                .containsExactly(peer(BRAVO, true));
    }

    /** Raft may still need its vote; but a new node on the same machine has its address. */
    @Test
    void aRemovedNodeIsKnownUntilAnotherOneHasItsAddress() {
        var delta = new ServerName("delta");
        var plan =
                new TunnelPlan(
                        9,
                        List.of(
                                peer(BRAVO, true),
                                new TunnelPeer("charlie", "10.0.0.13", key(CHARLIE), true)),
                        true);
        var bravo = told(BRAVO, true, true);

        assertThat(
                        plan.removed(
                                new Encryption(9, true, true, List.of(bravo), List.of()),
                                List.of(BRAVO)))
                .containsExactly(CHARLIE);
        assertThat(
                        plan.removed(
                                new Encryption(
                                        10,
                                        true,
                                        true,
                                        List.of(
                                                bravo,
                                                new NodeKey(
                                                        delta,
                                                        "10.0.0.13",
                                                        key(delta),
                                                        true,
                                                        true)),
                                        List.of()),
                                List.of(BRAVO, delta)))
                .isEmpty();
    }

    @Test
    void whoHasNotToldItsKeyYetKeepsTheOneThatCameWithTheWelcome() {
        var welcome = new TunnelPlan(0, List.of(peer(BRAVO, true), peer(CHARLIE, true)), true);
        var journal = new Encryption(2, true, false, List.of(told(BRAVO, true, true)), List.of());

        assertThat(welcome.following(journal, OTHERS, List.of()))
                .isEqualTo(new TunnelPlan(2, welcome.peers(), true));
    }

    /** In that moment the journal still has the old one. */
    @Test
    void aPeerThatIsHeardByItsNextKeyIsKnownByItFromThenOn() {
        var next = "N".repeat(43) + "=";
        var told = told(BRAVO, true, true);
        var journal =
                new Encryption(
                        9,
                        true,
                        true,
                        List.of(
                                new NodeKey(
                                        BRAVO,
                                        told.address(),
                                        told.key(),
                                        true,
                                        true,
                                        Optional.of(next))),
                        List.of());

        var before = TunnelPlan.NONE.following(journal, OTHERS, List.of());
        assertThat(before.peers())
                .singleElement()
                .extracting(TunnelPeer::next)
                .isEqualTo(Optional.of(next));
        assertThat(before.renewed(List.of(key(BRAVO)))).isEqualTo(before);

        var after = before.renewed(List.of(next));
        assertThat(after.peers())
                .containsExactly(new TunnelPeer("bravo", told.address(), next, true));
        assertThat(after.following(journal, OTHERS, List.of())).isEqualTo(after);
    }

    @Test
    void itIsReadAsItWasWritten() throws IOException {
        var file = folder.resolve("tunnel/peers");
        var renewed =
                new TunnelPeer("delta", "10.0.0.14", key(BRAVO), true, Optional.of(key(CHARLIE)));
        var plan =
                new TunnelPlan(12, List.of(peer(BRAVO, true), peer(CHARLIE, false), renewed), true);
        plan.write(file);

        assertThat(TunnelPlan.read(file)).isEqualTo(plan);
        assertThat(TunnelPlan.read(folder.resolve("none"))).isEqualTo(TunnelPlan.NONE);
    }

    @Test
    void aDamagedFileIsNotHalfBelieved() throws IOException {
        var file = folder.resolve("peers");
        Files.writeString(file, "changes 3\nbravo 10.0.0.12 AAAA speaks\n");

        assertThatThrownBy(() -> TunnelPlan.read(file)).hasMessageContaining("invalid line");
    }
}
