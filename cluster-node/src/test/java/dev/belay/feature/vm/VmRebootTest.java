package dev.belay.feature.vm;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.belay.decision.DiskJob;
import dev.belay.decision.VmInput;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmEventHandler;
import dev.belay.decision.vm.state.VmState;
import dev.belay.model.DesiredState;
import dev.belay.model.Epoch;
import dev.belay.model.Incarnation;
import dev.belay.model.ReplicaId;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.spec.VmSpec;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Checks the response to a reboot whose shutdown does not begin at once. */
class VmRebootTest {
    private static final ReplicaId GUEST =
            new ReplicaId(
                    new VmName("web"), new Epoch(1), new ServerName("alpha"), new Incarnation(1));
    private static final VmState.Present RUNNING =
            new VmState.Running(
                    Vm.create(VmSpec.of(GUEST.vm(), 256), DesiredState.RUNNING, Epoch.NONE), GUEST);
    private static final VmState.Present STOP_REQUESTED =
            after(
                    RUNNING,
                    new VmEvent.DesiredStateChanged(Instant.EPOCH, DesiredState.STOPPED, false));
    private static final VmState.Present PENDING =
            after(STOP_REQUESTED, new VmEvent.RebootRequested(Instant.EPOCH));
    private static final VmState.Present STOPPING =
            after(RUNNING, new VmEvent.StopBegan(Instant.EPOCH, GUEST, false, false, ""));

    private final List<VmInput.Request> sent = new ArrayList<>();

    private static VmState.Present after(VmState state, VmEvent event) {
        return (VmState.Present) VmEventHandler.apply(state, event);
    }

    private VmState reboot(boolean isOneRequest, VmState.Present... lookups) {
        var states = new ArrayList<>(List.of(lookups));
        return new VmReboot(
                        RUNNING.name(),
                        (_, request) -> {
                            sent.add(request);
                            return request instanceof VmInput.Reboot ? PENDING : RUNNING;
                        },
                        () -> states.size() > 1 ? states.removeFirst() : states.getFirst(),
                        isOneRequest)
                .run(false);
    }

    @Test
    void stateFromBeforeTheRebootDoesNotEndTheWait() {
        assertThat(reboot(true, RUNNING, RUNNING, PENDING, STOPPING)).isEqualTo(STOPPING);
        assertThat(sent).containsExactly(new VmInput.Reboot(false));
    }

    @Test
    void laterStopIsReportedAndNotUndone() {
        assertThatThrownBy(() -> reboot(true, RUNNING, STOP_REQUESTED))
                .hasMessageContaining("another request is stopping");
        assertThat(sent).containsExactly(new VmInput.Reboot(false));
    }

    @Test
    void rebootThatCannotBeginIsCanceled() {
        var job = new DiskJob(DiskJob.Kind.BACKUP, GUEST, Instant.EPOCH);
        var waiting = after(PENDING, new VmEvent.DiskJobBegan(Instant.EPOCH, job));

        assertThatThrownBy(() -> reboot(true, RUNNING, waiting))
                .hasMessageContaining("was canceled");
        assertThat(sent).containsExactly(new VmInput.Reboot(false), new VmInput.CancelReboot());
    }

    @Test
    void olderNodeGetsAStopAndThenAStart() {
        reboot(false, RUNNING, STOP_REQUESTED, STOPPING);

        assertThat(sent).containsExactly(new VmInput.Stop(false), new VmInput.Start());
    }
}
