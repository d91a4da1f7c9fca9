package dev.belay.decision.encryption;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.Decision.Accepted;
import dev.belay.decision.Decision.Ignored;
import dev.belay.decision.Decision.Rejected;
import dev.belay.decision.encryption.Encryption.NodeKey;
import dev.belay.model.ServerName;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class EncryptionLifeTest {
    private static final Instant AT = Instant.parse("2026-01-01T00:00:00Z");
    private static final ServerName ALPHA = new ServerName("alpha");
    private static final ServerName BRAVO = new ServerName("bravo");
    private static final String KEY = "A".repeat(43) + "=";
    private static final String OTHER = "B".repeat(43) + "=";

    private Encryption state = Encryption.NEW;

    private void tell(EncryptionInput input) {
        assertThat(EncryptionLife.decide(state, AT, input)).isInstanceOf(Accepted.class);
        if (EncryptionLife.decide(state, AT, input)
                instanceof Accepted<EncryptionEvent, Void>(var events, _)) {
            events.forEach(event -> state = EncryptionLife.apply(state, event));
        }
    }

    private void ignores(EncryptionInput input) {
        assertThat(EncryptionLife.decide(state, AT, input)).isInstanceOf(Ignored.class);
    }

    private static EncryptionInput node(ServerName name, String key, boolean speaks) {
        return new EncryptionInput.Tell(new NodeKey(name, "10.0.0.11", key, speaks, false));
    }

    @Test
    void portsCloseOnlyOnceAllNodesSpeakEncrypted() {
        var close = new EncryptionInput.Close(List.of(ALPHA, BRAVO));
        tell(new EncryptionInput.Choose(true));
        tell(node(ALPHA, KEY, true));
        ignores(close);
        tell(node(BRAVO, OTHER, false));
        ignores(close);
        tell(node(BRAVO, OTHER, true));
        tell(close);

        assertThat(state.closed()).isTrue();
        assertThat(state.changes()).isEqualTo(5);
    }

    @Test
    void whoeverChoseBeforeIsNotOverruledByAFirstNodeThatStartsAgain() {
        tell(new EncryptionInput.Begin());
        assertThat(state.wanted()).isTrue();
        tell(new EncryptionInput.Choose(false));
        ignores(new EncryptionInput.Begin());
        ignores(new EncryptionInput.Choose(false));
    }

    @Test
    void portsOpenWithTheEndOfEncryption() {
        tell(new EncryptionInput.Choose(true));
        tell(node(ALPHA, KEY, true));
        tell(new EncryptionInput.Close(List.of(ALPHA)));
        tell(new EncryptionInput.Choose(false));

        assertThat(state.closed()).isFalse();
        ignores(new EncryptionInput.Close(List.of(ALPHA)));
    }

    /** Its ports cannot be closed, and what others say to it encrypted nobody reads. */
    @Test
    void whoLostItsKeyIsSpokenToReadably() {
        tell(new EncryptionInput.Choose(true));
        tell(node(ALPHA, KEY, true));
        tell(node(BRAVO, OTHER, true));
        tell(new EncryptionInput.Close(List.of(ALPHA, BRAVO)));
        tell(new EncryptionInput.ForgetKey(BRAVO));

        assertThat(state.wanted()).isFalse();
        assertThat(state.of(BRAVO)).isEmpty();
        assertThat(state.of(ALPHA)).isPresent();
    }

    @Test
    void twoNodesNeverHaveOneKey() {
        tell(node(ALPHA, KEY, false));
        ignores(node(ALPHA, KEY, false));

        assertThat(EncryptionLife.decide(state, AT, node(BRAVO, KEY, false)))
                .isInstanceOf(Rejected.class);
        assertThat(EncryptionLife.decide(state, AT, node(BRAVO, "none", false)))
                .isInstanceOf(Rejected.class);
    }

    /** The token crosses the network readably, and is good for the same answer again. */
    @Test
    void whoOverheardAMachineJoinDoesNotTakeItsPlace() {
        tell(new EncryptionInput.Choose(true));
        tell(new EncryptionInput.Admit(BRAVO, "10.0.0.12", KEY));
        ignores(new EncryptionInput.Admit(BRAVO, "10.0.0.12", KEY));

        assertThat(
                        EncryptionLife.decide(
                                state, AT, new EncryptionInput.Admit(BRAVO, "10.0.0.12", OTHER)))
                .isInstanceOf(Rejected.class);
        assertThat(state.of(BRAVO)).map(NodeKey::key).contains(KEY);
    }

    /** Another node may have no WireGuard: whoever joins then has to speak readably to it. */
    @Test
    void aMachineThatJoinsSpeaksEncryptedFromTheStartOnlyIfAllOthersDo() {
        tell(new EncryptionInput.Choose(true));
        tell(new EncryptionInput.Admit(BRAVO, "10.0.0.12", KEY));
        assertThat(state.of(BRAVO)).contains(new NodeKey(BRAVO, "10.0.0.12", KEY, false, false));

        tell(node(BRAVO, KEY, true));
        tell(new EncryptionInput.Close(List.of(BRAVO)));
        tell(new EncryptionInput.Admit(ALPHA, "10.0.0.11", OTHER));
        assertThat(state.of(ALPHA)).contains(new NodeKey(ALPHA, "10.0.0.11", OTHER, true, true));
    }

    @Test
    void othersKnowANodesNextKeyBeforeItTakesIt() {
        assertThat(EncryptionLife.decide(state, AT, new EncryptionInput.RenewKey(ALPHA)))
                .isInstanceOf(Rejected.class);
        tell(node(ALPHA, KEY, true));
        tell(new EncryptionInput.RenewKey(ALPHA));
        ignores(new EncryptionInput.RenewKey(ALPHA));
        assertThat(state.renewals()).containsExactly(ALPHA);

        tell(
                new EncryptionInput.Tell(
                        new NodeKey(ALPHA, "10.0.0.11", KEY, true, false, Optional.of(OTHER))));
        ignores(new EncryptionInput.RenewKey(ALPHA));
        assertThat(state.renewals()).isEmpty();
        assertThat(EncryptionLife.decide(state, AT, node(BRAVO, OTHER, false)))
                .isInstanceOf(Rejected.class);

        tell(node(ALPHA, OTHER, true));
        assertThat(state.of(ALPHA).flatMap(NodeKey::next)).isEmpty();
        tell(new EncryptionInput.RenewKey(ALPHA));
    }

    @Test
    void aNewKeyTakesTheOldOnesPlace() {
        tell(node(ALPHA, KEY, false));
        tell(node(ALPHA, OTHER, false));

        assertThat(state.keys()).hasSize(1);
        assertThat(state.of(ALPHA)).map(NodeKey::key).contains(OTHER);
    }
}
