package dev.belay.feature.vm;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.vm.state.ReplicaIds;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmEventHandler;
import dev.belay.decision.vm.state.VmState;
import dev.belay.feature.vm.ConsoleSelection.Console;
import dev.belay.model.DesiredState;
import dev.belay.model.Epoch;
import dev.belay.model.Incarnation;
import dev.belay.model.ReplicaId;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.spec.VmSpec;
import dev.belay.replica.ConsoleLog;
import java.time.Instant;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/** Tests which server's console log is shown for a VM. A log with a higher epoch is newer. */
class ConsoleSelectionTest {
    private static final VmName WEB = new VmName("web");
    private static final ServerName ALPHA = new ServerName("alpha");
    private static final ServerName BRAVO = new ServerName("bravo");
    private static final VmSpec SPEC = VmSpec.of(WEB, 256).withPriority(0);
    private static final Vm VM =
            ((VmState.Present)
                            VmEventHandler.apply(
                                    VmEventHandler.INITIAL_STATE,
                                    new VmEvent.VmCreated(
                                            Instant.EPOCH, SPEC, DesiredState.RUNNING)))
                    .vm();

    private static Optional<Console> select(VmState.Present vm, Map<ServerName, ConsoleLog> logs) {
        return ConsoleSelection.select(logs, ReplicaIds.current(vm).map(ReplicaId::server));
    }

    @Test
    void prefersLogOfCurrentServerOverNewestLog() {
        var logs =
                Map.of(
                        ALPHA, new ConsoleLog(new Epoch(1), "first"),
                        BRAVO, new ConsoleLog(new Epoch(2), "second copy"));
        var runningVm =
                new VmState.Running(
                        VM, new ReplicaId(WEB, new Epoch(1), ALPHA, new Incarnation(1)));

        assertThat(select(runningVm, logs)).hasValue(new Console(ALPHA, "first"));
        assertThat(select(new VmState.Stopped(VM), logs))
                .hasValue(new Console(BRAVO, "second copy"));
        assertThat(select(runningVm, Map.of(BRAVO, logs.get(BRAVO))))
                .hasValue(new Console(BRAVO, "second copy"));
        assertThat(select(runningVm, Map.of())).isEmpty();
    }
}
