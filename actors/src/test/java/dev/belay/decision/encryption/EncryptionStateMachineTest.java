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

    private void applySuccessfully(EncryptionInput input) {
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
        var closePorts = new EncryptionInput.ClosePlaintextPorts(List.of(ALPHA, BRAVO));
        applySuccessfully(new EncryptionInput.SetEnabled(true));
        applySuccessfully(publishKey(ALPHA, KEY, true));
        assertIgnored(closePorts);
        applySuccessfully(publishKey(BRAVO, OTHER_KEY, false));
        assertIgnored(closePorts);
        applySuccessfully(publishKey(BRAVO, OTHER_KEY, true));
        applySuccessfully(closePorts);

        assertThat(state.mayClosePlaintextPorts()).isTrue();
        assertThat(state.version()).isEqualTo(5);
    }

    @Test
    void defaultDoesNotOverrideExplicitChoice() {
        applySuccessfully(new EncryptionInput.EnableByDefault());
        assertThat(state.enabled()).isTrue();
        applySuccessfully(new EncryptionInput.SetEnabled(false));
        assertIgnored(new EncryptionInput.EnableByDefault());
        assertIgnored(new EncryptionInput.SetEnabled(false));
    }

    @Test
    void reopensPlaintextPortsWhenEncryptionIsDisabled() {
        applySuccessfully(new EncryptionInput.SetEnabled(true));
        applySuccessfully(publishKey(ALPHA, KEY, true));
        applySuccessfully(new EncryptionInput.ClosePlaintextPorts(List.of(ALPHA)));
        applySuccessfully(new EncryptionInput.SetEnabled(false));

        assertThat(state.mayClosePlaintextPorts()).isFalse();
        assertIgnored(new EncryptionInput.ClosePlaintextPorts(List.of(ALPHA)));
    }

    /** A node that has lost its key cannot decrypt traffic, so it needs the plaintext ports. */
    @Test
    void forgettingKeyDisablesEncryption() {
        applySuccessfully(new EncryptionInput.SetEnabled(true));
        applySuccessfully(publishKey(ALPHA, KEY, true));
        applySuccessfully(publishKey(BRAVO, OTHER_KEY, true));
        applySuccessfully(new EncryptionInput.ClosePlaintextPorts(List.of(ALPHA, BRAVO)));
        applySuccessfully(new EncryptionInput.ForgetKey(BRAVO));

        assertThat(state.enabled()).isFalse();
        assertThat(state.keyOf(BRAVO)).isEmpty();
        assertThat(state.keyOf(ALPHA)).isPresent();
    }

    @Test
    void rejectsDuplicateOrMalformedKey() {
        applySuccessfully(publishKey(ALPHA, KEY, false));
        assertIgnored(publishKey(ALPHA, KEY, false));

        assertThat(EncryptionStateMachine.decide(state, NOW, publishKey(BRAVO, KEY, false)))
                .isInstanceOf(Rejected.class);
        assertThat(EncryptionStateMachine.decide(state, NOW, publishKey(BRAVO, "none", false)))
                .isInstanceOf(Rejected.class);
    }

    /** A join token stays valid for retries, so anyone who obtains it could replay the join. */
    @Test
    void replayedJoinCannotReplaceKey() {
        applySuccessfully(new EncryptionInput.SetEnabled(true));
        applySuccessfully(new EncryptionInput.Admit(BRAVO, "10.0.0.12", KEY));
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
     * While the plaintext ports are open, a new node may need plaintext to reach a node that lacks
     * WireGuard.
     */
    @Test
    void newNodeStartsEncryptedOnlyIfPlaintextPortsAreClosed() {
        applySuccessfully(new EncryptionInput.SetEnabled(true));
        applySuccessfully(new EncryptionInput.Admit(BRAVO, "10.0.0.12", KEY));
        assertThat(state.keyOf(BRAVO)).contains(new NodeKey(BRAVO, "10.0.0.12", KEY, false, false));

        applySuccessfully(publishKey(BRAVO, KEY, true));
        applySuccessfully(new EncryptionInput.ClosePlaintextPorts(List.of(BRAVO)));
        applySuccessfully(new EncryptionInput.Admit(ALPHA, "10.0.0.11", OTHER_KEY));
        assertThat(state.keyOf(ALPHA))
                .contains(new NodeKey(ALPHA, "10.0.0.11", OTHER_KEY, true, true));
    }

    @Test
    void rotationPublishesNextKeyBeforeUsingIt() {
        assertThat(EncryptionStateMachine.decide(state, NOW, new EncryptionInput.RotateKey(ALPHA)))
                .isInstanceOf(Rejected.class);
        applySuccessfully(publishKey(ALPHA, KEY, true));
        applySuccessfully(new EncryptionInput.RotateKey(ALPHA));
        assertIgnored(new EncryptionInput.RotateKey(ALPHA));
        assertThat(state.pendingRotations()).containsExactly(ALPHA);

        applySuccessfully(
                new EncryptionInput.PublishKey(
                        new NodeKey(ALPHA, "10.0.0.11", KEY, true, false, Optional.of(OTHER_KEY))));
        assertIgnored(new EncryptionInput.RotateKey(ALPHA));
        assertThat(state.pendingRotations()).isEmpty();
        assertThat(EncryptionStateMachine.decide(state, NOW, publishKey(BRAVO, OTHER_KEY, false)))
                .isInstanceOf(Rejected.class);

        applySuccessfully(publishKey(ALPHA, OTHER_KEY, true));
        assertThat(state.keyOf(ALPHA).flatMap(NodeKey::nextKey)).isEmpty();
        applySuccessfully(new EncryptionInput.RotateKey(ALPHA));
    }

    @Test
    void newKeyReplacesOldKey() {
        applySuccessfully(publishKey(ALPHA, KEY, false));
        applySuccessfully(publishKey(ALPHA, OTHER_KEY, false));

        assertThat(state.keys()).hasSize(1);
        assertThat(state.keyOf(ALPHA)).map(NodeKey::key).contains(OTHER_KEY);
    }
}
