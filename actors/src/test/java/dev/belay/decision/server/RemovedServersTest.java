package dev.belay.decision.server;

import static dev.belay.decision.Samples.ALPHA;
import static dev.belay.decision.Samples.ALPHA_REPLICA;
import static dev.belay.decision.Samples.BETA;
import static dev.belay.decision.Samples.EPOCH_7;
import static dev.belay.decision.Samples.INCARNATION_1;
import static dev.belay.decision.Samples.INCARNATION_2;
import static dev.belay.decision.Samples.NOW;
import static dev.belay.decision.Samples.WEB;
import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.Decision;
import dev.belay.decision.Samples;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.vm.lifecycle.VmStateMachine;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmState;
import dev.belay.model.Incarnation;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class RemovedServersTest {
    private static final ServerState LIVE =
            new ServerState.Live(
                    new ServerState.Server(ALPHA, INCARNATION_2, "boot", 1024, Optional.empty()),
                    Map.of(),
                    FailureHistory.NONE,
                    Optional.empty());

    private static Optional<ServerInput.Lost> lossAfterQuery(Incarnation incarnation) {
        var query = new ServerInput.QueryIncarnationStatus(WEB, incarnation);
        return RemovedServers.lossShownBy(query, LIVE, true, NOW);
    }

    @Test
    void onlyQuestionAboutLastIncarnationShowsLoss() {
        assertThat(lossAfterQuery(INCARNATION_2)).isPresent();
        assertThat(lossAfterQuery(INCARNATION_1)).isEmpty();
    }

    @Test
    void vmDoesNotRestartOnRemovedServer() {
        var backingOff =
                new VmState.BackingOff(
                        Samples.vmThatShouldRun(), ALPHA_REPLICA, Duration.ofSeconds(4));
        var withoutAlpha = Samples.context(Samples.upServer(BETA, INCARNATION_1, 4096));

        var decision =
                VmStateMachine.decide(
                        backingOff, withoutAlpha, new VmInput.BackOffElapsed(EPOCH_7));

        assertThat(
                        Samples.applyEvents(
                                backingOff,
                                ((Decision.Accepted<VmEvent, VmAction>) decision).events()))
                .isInstanceOfSatisfying(
                        VmState.Placing.class,
                        placing -> assertThat(placing.candidate()).isEqualTo(BETA));
    }
}
