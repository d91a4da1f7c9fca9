package dev.belay.decision.vm.life;

import static dev.belay.decision.Samples.AT;
import static dev.belay.decision.Samples.BOTH;
import static dev.belay.decision.Samples.E8;
import static dev.belay.decision.Samples.RIGHT;
import static dev.belay.decision.Samples.SECONDARY;
import static dev.belay.decision.Samples.SPEC;
import static dev.belay.decision.Samples.after;
import static dev.belay.decision.Samples.paired;
import static dev.belay.decision.Samples.wanted;
import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.Decision.Accepted;
import dev.belay.decision.Decision.Ignored;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.VmInput.Cause;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmState;
import dev.belay.decision.vm.state.VmState.Lockstep;
import dev.belay.decision.vm.state.VmState.Running;
import dev.belay.decision.vm.state.VmState.Starting;
import dev.belay.decision.vm.state.VmState.Stopped;
import dev.belay.decision.vm.state.VmState.Stopping;
import dev.belay.decision.vm.words.Explanation;
import dev.belay.model.Desired;
import dev.belay.model.Epoch;
import dev.belay.model.OnPowerOff;
import dev.belay.model.Shutdown;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Test;

/** A VM whose guest switches itself off, or is of no use although it runs. */
class VmGuestTest {
    private static final Running RUNNING = new Running(wanted(), RIGHT);
    private static final Lockstep LOCKSTEP = new Lockstep(paired().at(E8), RIGHT, SECONDARY);
    private static final VmInput OFF =
            new VmInput.ReplicaGone(RIGHT, Cause.POWERED_OFF, "the guest powered off");

    private static Accepted<VmEvent, VmAction> decided(VmState state, VmInput input) {
        var decision = VmLife.decide(state, BOTH, input);
        assertThat(decision).as("%s on %s", input, state).isInstanceOf(Accepted.class);
        return (Accepted<VmEvent, VmAction>) decision;
    }

    private static VmState hears(VmState state, VmInput input) {
        return after(state, decided(state, input).events());
    }

    private static Vm startsAgain() {
        return Vm.created(
                        SPEC.withShutdown(new Shutdown(OnPowerOff.RESTART, 600)),
                        Desired.RUNNING,
                        new Epoch(6))
                .at(RIGHT.epoch())
                .hasRun();
    }

    @Nested
    class ThatSwitchesItselfOff {
        @Test
        void staysOffAndHasNotFailed() {
            var off = hears(RUNNING, OFF);

            assertThat(off)
                    .isInstanceOfSatisfying(
                            Stopped.class,
                            s -> {
                                assertThat(s.vm().desired()).isEqualTo(Desired.STOPPED);
                                assertThat(s.vm().failures()).isZero();
                                assertThat(s.vm().failoverCount()).isZero();
                            });
            assertThat(Explanation.of(off, BOTH.view()))
                    .startsWith("Stopped at " + AT + ": the guest powered off.");
        }

        @Test
        void startsAgainWhenItsUserSaysSo() {
            var started = hears(off(), new VmInput.Start());

            assertThat(VmLife.vm(started).isWanted()).isTrue();
            assertThat(VmLife.vm(started).trouble()).isEmpty();
        }

        private static VmState off() {
            return hears(RUNNING, OFF);
        }

        @Test
        void startsAgainByItselfWhereItsSpecificationSaysSo() {
            var again = hears(new Running(startsAgain(), RIGHT), OFF);

            assertThat(again).isInstanceOf(Starting.class);
            assertThat(VmLife.vm(again).failoverCount()).as("nothing failed").isZero();
            assertThat(VmLife.vm(again).failures()).as("for the pauses").isEqualTo(1);
        }

        @Test
        void endsBothOfAPair() {
            var decision = decided(LOCKSTEP, new VmInput.GuestSwitchedOff(RIGHT));
            var ending = after(LOCKSTEP, decision.events());

            assertThat(decision.actions())
                    .containsExactly(
                            new VmAction.StopReplica(SECONDARY, true),
                            new VmAction.StopReplica(RIGHT, true));
            assertThat(ending).isInstanceOf(Stopping.class);
            assertThat(VmLife.vm(ending).failoverCount()).isZero();
            assertThat(hears(ending, new VmInput.ReplicaGone(RIGHT, Cause.STOPPED, "killed")))
                    .isInstanceOf(Stopped.class);
        }

        @Test
        void endsBothOfAPairWhoseFirstQemuIsGoneAlready() {
            assertThat(hears(LOCKSTEP, OFF)).isInstanceOf(Stopped.class);
        }

        /** The second one may be ahead of what clients have heard. */
        @Test
        void isNotBelievedOfTheSecondOfAPair() {
            assertThat(VmLife.decide(LOCKSTEP, BOTH, new VmInput.GuestSwitchedOff(SECONDARY)))
                    .isInstanceOf(Ignored.class);
        }
    }

    @Nested
    class InTrouble {
        private static final Optional<String> WHAT = Optional.of("its disk 'data' has no room");

        @Test
        void isToldOnceUntilItIsWell() {
            var seen = new VmInput.TroubleSeen(RIGHT, WHAT);
            var ill = hears(RUNNING, seen);

            assertThat(ill).isInstanceOf(Running.class);
            assertThat(Explanation.of(ill, BOTH.view()))
                    .startsWith("Since " + AT + ": its disk 'data' has no room. Running on");
            assertThat(Explanation.protection(RUNNING, BOTH.view()))
                    .isEqualTo(Explanation.Protection.PROTECTED);
            assertThat(Explanation.protection(ill, BOTH.view()))
                    .isEqualTo(Explanation.Protection.DEGRADED);
            assertThat(VmLife.decide(ill, BOTH, seen)).isInstanceOf(Ignored.class);
            assertThat(VmPending.pending(ill)).contains(new VmAction.AskTrouble(RIGHT));

            var well = hears(ill, new VmInput.TroubleSeen(RIGHT, Optional.empty()));
            assertThat(well).isEqualTo(RUNNING);
            assertThat(VmPending.pending(well)).doesNotContain(new VmAction.AskTrouble(RIGHT));
        }

        @Test
        void ofAnEarlierRunIsOver() {
            assertThat(VmLife.decide(RUNNING, BOTH, new VmInput.TroubleSeen(SECONDARY, WHAT)))
                    .isInstanceOf(Ignored.class);
        }

        @Test
        void saysThatItHadToBeKilled() {
            var killed = "killed after 600 s: its guest had not switched itself off";
            var stopping = hears(RUNNING, new VmInput.Stop(false));
            var told = hears(stopping, new VmInput.TroubleSeen(RIGHT, Optional.of(killed)));
            var gone = decided(told, new VmInput.ReplicaGone(RIGHT, Cause.STOPPED, killed));

            assertThat(gone.events()).contains(new VmEvent.ReplicaEnded(AT, RIGHT, killed, false));
            assertThat(Explanation.of(after(told, gone.events()), BOTH.view()))
                    .startsWith("Stopped at " + AT + ": " + killed);
        }
    }

    @Test
    void aStopWithoutTroubleIsAsDesired() {
        var stopping = hears(RUNNING, new VmInput.Stop(false));
        var stopped = hears(stopping, new VmInput.ReplicaGone(RIGHT, Cause.STOPPED, "stopped"));

        assertThat(Explanation.of(stopped, BOTH.view())).startsWith("Stopped as requested.");
        assertThat(VmPending.pending(stopped)).isEqualTo(List.of());
    }
}
