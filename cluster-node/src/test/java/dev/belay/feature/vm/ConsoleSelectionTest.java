package dev.belay.feature.vm;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.vm.state.Rights;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmHistory;
import dev.belay.decision.vm.state.VmState;
import dev.belay.feature.vm.ConsoleSelection.Console;
import dev.belay.model.Desired;
import dev.belay.model.Epoch;
import dev.belay.model.Incarnation;
import dev.belay.model.RunRight;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.VmSpec;
import dev.belay.replica.ConsoleLog;
import java.time.Instant;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class ConsoleSelectionTest {
    private static final VmName WEB = new VmName("web");
    private static final ServerName ALPHA = new ServerName("alpha");
    private static final ServerName BRAVO = new ServerName("bravo");
    private static final VmSpec SPEC = VmSpec.of(WEB, 256).withPriority(0);
    private static final Vm VM =
            ((VmState.Present)
                            VmHistory.apply(
                                    VmHistory.NEW,
                                    new VmEvent.VmCreated(Instant.EPOCH, SPEC, Desired.RUNNING)))
                    .vm();

    private static Optional<Console> last(VmState.Present vm, Map<ServerName, ConsoleLog> logs) {
        return ConsoleSelection.newest(logs, Rights.right(vm).map(RunRight::server));
    }

    @Test
    void theServerThatRunsItIsHeardThenTheLastThatDid() {
        var both =
                Map.of(
                        ALPHA, new ConsoleLog(new Epoch(1), "first"),
                        BRAVO, new ConsoleLog(new Epoch(2), "second copy"));
        var runs =
                new VmState.Running(VM, new RunRight(WEB, new Epoch(1), ALPHA, new Incarnation(1)));

        assertThat(last(runs, both)).hasValue(new Console(ALPHA, "first"));
        assertThat(last(new VmState.Stopped(VM), both)).hasValue(new Console(BRAVO, "second copy"));
        assertThat(last(runs, Map.of(BRAVO, both.get(BRAVO))))
                .hasValue(new Console(BRAVO, "second copy"));
        assertThat(last(runs, Map.of())).isEmpty();
    }
}
