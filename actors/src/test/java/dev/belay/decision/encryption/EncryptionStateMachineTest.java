package dev.belay.decision.encryption;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.Decision.Accepted;
import dev.belay.decision.Decision.Ignored;
import dev.belay.decision.Decision.Rejected;
import dev.belay.decision.encryption.EncryptionState.NodeKey;
import dev.belay.model.ServerName;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class EncryptionStateMachineTest {
    private static final Instant NOW = Instant.parse("2026-01-01T00:00:00Z");
    private static final ServerName ALPHA = new ServerName("alpha");
    private static final ServerName BRAVO = new ServerName("bravo");
    private static final String KEY = "A".repeat(43) + "=";
    private static final String OTHER_KEY = "B".repeat(43) + "=";

    private EncryptionState state = EncryptionState.INITIAL;

    private void assertAccepted(EncryptionInput input) {
        assertThat(EncryptionStateMachine.decide(state, NOW, input)).isInstanceOf(Accepted.class);
        if (EncryptionStateMachine.decide(state, NOW, input)
                instanceof Accepted<EncryptionEvent, Void>(var events, _)) {
            events.forEach(event -> state = EncryptionStateMachine.apply(state, event));
        }
    }

    private void assertIgnored(EncryptionInput input) {
        assertThat(EncryptionStateMachine.decide(state, NOW, input)).isInstanceOf(Ignored.class);
    }

    private static EncryptionInput publishKey(ServerName name, String key, boolean sendsEncrypted) {
        return new EncryptionInput.PublishKey(
                new NodeKey(name, "10.0.0.11", key, sendsEncrypted, false));
    }

    @Test
    void closesPlaintextPortsOnlyAfterAllNodesEncrypt() {
        var close = new EncryptionInput.ClosePlaintextPorts(List.of(ALPHA, BRAVO));
        assertAccepted(new EncryptionInput.SetEnabled(true));
        assertAccepted(publishKey(ALPHA, KEY, true));
        assertIgnored(close);
        assertAccepted(publishKey(BRAVO, OTHER_KEY, false));
        assertIgnored(close);
        assertAccepted(publishKey(BRAVO, OTHER_KEY, true));
        assertAccepted(close);

        assertThat(state.plaintextClosed()).isTrue();
        assertThat(state.version()).isEqualTo(5);
    }

    @Test
    void defaultDoesNotOverrideExplicitChoice() {
        assertAccepted(new EncryptionInput.EnableByDefault());
        assertThat(state.enabled()).isTrue();
        assertAccepted(new EncryptionInput.SetEnabled(false));
        assertIgnored(new EncryptionInput.EnableByDefault());
        assertIgnored(new EncryptionInput.SetEnabled(false));
    }

    @Test
    void reopensPlaintextPortsWhenEncryptionIsDisabled() {
        assertAccepted(new EncryptionInput.SetEnabled(true));
        assertAccepted(publishKey(ALPHA, KEY, true));
        assertAccepted(new EncryptionInput.ClosePlaintextPorts(List.of(ALPHA)));
        assertAccepted(new EncryptionInput.SetEnabled(false));

        assertThat(state.plaintextClosed()).isFalse();
        assertIgnored(new EncryptionInput.ClosePlaintextPorts(List.of(ALPHA)));
    }

    /** A node that has lost its key cannot decrypt traffic, so it needs the plaintext ports. */
    @Test
    void forgettingKeyDisablesEncryption() {
        assertAccepted(new EncryptionInput.SetEnabled(true));
        assertAccepted(publishKey(ALPHA, KEY, true));
        assertAccepted(publishKey(BRAVO, OTHER_KEY, true));
        assertAccepted(new EncryptionInput.ClosePlaintextPorts(List.of(ALPHA, BRAVO)));
        assertAccepted(new EncryptionInput.ForgetKey(BRAVO));

        assertThat(state.enabled()).isFalse();
        assertThat(state.keyOf(BRAVO)).isEmpty();
        assertThat(state.keyOf(ALPHA)).isPresent();
    }

    @Test
    void rejectsDuplicateOrMalformedKey() {
        assertAccepted(publishKey(ALPHA, KEY, false));
        assertIgnored(publishKey(ALPHA, KEY, false));

        assertThat(EncryptionStateMachine.decide(state, NOW, publishKey(BRAVO, KEY, false)))
                .isInstanceOf(Rejected.class);
        assertThat(EncryptionStateMachine.decide(state, NOW, publishKey(BRAVO, "none", false)))
                .isInstanceOf(Rejected.class);
    }

    /**
     * The join token is sent in plaintext and stays valid for retries, so an eavesdropper could
     * replay it.
     */
    @Test
    void replayedJoinCannotReplaceKey() {
        assertAccepted(new EncryptionInput.SetEnabled(true));
        assertAccepted(new EncryptionInput.Admit(BRAVO, "10.0.0.12", KEY));
        assertIgnored(new EncryptionInput.Admit(BRAVO, "10.0.0.12", KEY));

        assertThat(
                        EncryptionStateMachine.decide(
                                state,
                                NOW,
                                new EncryptionInput.Admit(BRAVO, "10.0.0.12", OTHER_KEY)))
                .isInstanceOf(Rejected.class);
        assertThat(state.keyOf(BRAVO)).map(NodeKey::key).contains(KEY);
    }

    /**
     * While the plaintext ports are open, some node may still lack WireGuard, so a new node must be
     * able to use plaintext.
     */
    @Test
    void newNodeStartsEncryptedOnlyIfPlaintextPortsAreClosed() {
        assertAccepted(new EncryptionInput.SetEnabled(true));
        assertAccepted(new EncryptionInput.Admit(BRAVO, "10.0.0.12", KEY));
        assertThat(state.keyOf(BRAVO)).contains(new NodeKey(BRAVO, "10.0.0.12", KEY, false, false));

        assertAccepted(publishKey(BRAVO, KEY, true));
        assertAccepted(new EncryptionInput.ClosePlaintextPorts(List.of(BRAVO)));
        assertAccepted(new EncryptionInput.Admit(ALPHA, "10.0.0.11", OTHER_KEY));
        assertThat(state.keyOf(ALPHA))
                .contains(new NodeKey(ALPHA, "10.0.0.11", OTHER_KEY, true, true));
    }

    @Test
    void publishesNextKeyBeforeUsingIt() {
        assertThat(EncryptionStateMachine.decide(state, NOW, new EncryptionInput.RenewKey(ALPHA)))
                .isInstanceOf(Rejected.class);
        assertAccepted(publishKey(ALPHA, KEY, true));
        assertAccepted(new EncryptionInput.RenewKey(ALPHA));
        assertIgnored(new EncryptionInput.RenewKey(ALPHA));
        assertThat(state.pendingRenewals()).containsExactly(ALPHA);

        assertAccepted(
                new EncryptionInput.PublishKey(
                        new NodeKey(ALPHA, "10.0.0.11", KEY, true, false, Optional.of(OTHER_KEY))));
        assertIgnored(new EncryptionInput.RenewKey(ALPHA));
        assertThat(state.pendingRenewals()).isEmpty();
        assertThat(EncryptionStateMachine.decide(state, NOW, publishKey(BRAVO, OTHER_KEY, false)))
                .isInstanceOf(Rejected.class);

        assertAccepted(publishKey(ALPHA, OTHER_KEY, true));
        assertThat(state.keyOf(ALPHA).flatMap(NodeKey::nextKey)).isEmpty();
        assertAccepted(new EncryptionInput.RenewKey(ALPHA));
    }

    @Test
    void newKeyReplacesOldKey() {
        assertAccepted(publishKey(ALPHA, KEY, false));
        assertAccepted(publishKey(ALPHA, OTHER_KEY, false));

        assertThat(state.keys()).hasSize(1);
        assertThat(state.keyOf(ALPHA)).map(NodeKey::key).contains(OTHER_KEY);
    }
}
