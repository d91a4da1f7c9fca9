package dev.belay.decision.vm.life;

import static dev.belay.decision.Samples.ALPHA;
import static dev.belay.decision.Samples.AT;
import static dev.belay.decision.Samples.BETA;
import static dev.belay.decision.Samples.BOTH;
import static dev.belay.decision.Samples.E7;
import static dev.belay.decision.Samples.E8;
import static dev.belay.decision.Samples.I2;
import static dev.belay.decision.Samples.MEMORY;
import static dev.belay.decision.Samples.MIRROR_SPEC;
import static dev.belay.decision.Samples.RIGHT;
import static dev.belay.decision.Samples.SECONDARY;
import static dev.belay.decision.Samples.accepted;
import static dev.belay.decision.Samples.after;
import static dev.belay.decision.Samples.copied;
import static dev.belay.decision.Samples.right;
import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.CopyStage;
import dev.belay.decision.Decision;
import dev.belay.decision.Decision.Accepted;
import dev.belay.decision.Decision.Ignored;
import dev.belay.decision.Decision.Rejected;
import dev.belay.decision.Past;
import dev.belay.decision.Remains;
import dev.belay.decision.Samples;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmState;
import dev.belay.decision.vm.state.VmState.Absent;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.decision.vm.state.VmState.Running;
import dev.belay.decision.vm.state.VmState.Stopped;
import dev.belay.decision.vm.state.VmState.Waiting;
import dev.belay.model.Adopted;
import dev.belay.model.CdromSpec;
import dev.belay.model.Desired;
import dev.belay.model.DiskKind;
import dev.belay.model.DiskSpec;
import dev.belay.model.Epoch;
import dev.belay.model.Level;
import dev.belay.model.Placement;
import dev.belay.model.VmName;
import dev.belay.model.VmSpec;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Test;

/** A VM gets another specification, and disks outlive the VM that had them. */
class VmChangesTest {
    private static final DiskSpec ROOT = MIRROR_SPEC.disks().getFirst();
    private static final DiskSpec DATA =
            new DiskSpec("data", DiskKind.MIRRORED, Optional.empty(), "raw", 64);

    /** With the disk root, whose newest bytes are on alpha. */
    private static final Vm REST = copied().desiring(Desired.STOPPED, false);

    private static final VmState STOPPED = new Stopped(REST);

    private static VmSpec with(DiskSpec... disks) {
        return MIRROR_SPEC.withDisks(List.of(disks));
    }

    private static VmSpec sized(int cpus, int memoryMiB, int priority) {
        return MIRROR_SPEC.withCpus(cpus).withMemoryMiB(memoryMiB).withPriority(priority);
    }

    private static Decision<VmEvent, VmAction> decide(VmState state, VmInput input) {
        return VmLife.decide(state, BOTH, input);
    }

    private static VmState take(VmState state, VmInput input) {
        var decision = decide(state, input);
        assertThat(decision).isInstanceOf(Accepted.class);
        return after(state, ((Accepted<VmEvent, VmAction>) decision).events());
    }

    private static Vm changed(VmState state, VmSpec spec) {
        return ((Present) take(state, new VmInput.Change(spec))).vm();
    }

    private static String refusal(VmState state, VmInput input) {
        var decision = decide(state, input);
        assertThat(decision).isInstanceOf(Rejected.class);
        return ((Rejected<VmEvent, VmAction>) decision).message();
    }

    /** It starts on alpha, runs, and is stopped. */
    private static Vm ranOnAlpha(Vm vm) {
        var right = right(vm.epoch().next(), ALPHA, I2);
        var state =
                after(
                        new Waiting(vm, List.of()),
                        List.of(
                                new VmEvent.RightGranted(AT, right),
                                new VmEvent.VmStarted(AT, right, ""),
                                new VmEvent.ReplicaEnded(AT, right, "", false),
                                new VmEvent.VmStopped(AT)));
        return ((Stopped) state).vm();
    }

    @Nested
    class WhileItIsStopped {
        @Test
        void itsNextStartAsksForTheNewMemory() {
            var wish = sized(4, 2 * MEMORY, 0);
            var changed = take(STOPPED, new VmInput.Change(wish));

            assertThat(decide(changed, new VmInput.Start()))
                    .isInstanceOfSatisfying(
                            Accepted.class,
                            start ->
                                    assertThat(start.actions())
                                            .isEqualTo(
                                                    List.of(
                                                            new VmAction.Reserve(
                                                                    ALPHA, E8, 2 * MEMORY))));
            assertThat(((Present) changed).vm().spec()).isEqualTo(wish);
        }

        @Test
        void whatItIsAlreadyChangesNothing() {
            assertThat(decide(STOPPED, new VmInput.Change(MIRROR_SPEC)))
                    .isInstanceOf(Ignored.class);
        }

        /** Only its server has the other's newest bytes. */
        @Test
        void aNewDiskIsMadeWhereTheOthersAre() {
            var vm = changed(STOPPED, with(ROOT, DATA));
            assertThat(vm.legs()).containsExactly(ALPHA);
            assertThat(vm.past().fresh()).containsExactly("data");

            assertThat(ranOnAlpha(vm).past().fresh()).isEmpty();
        }

        @Test
        void oneThatIsTakenAwayAndComesBackHoldsWhatItHeld() {
            var both = ranOnAlpha(changed(STOPPED, with(ROOT, DATA)));
            var without = changed(new Stopped(both), with(ROOT));
            assertThat(without.past().kept())
                    .containsExactly(
                            new Remains(
                                    List.of(DATA),
                                    Set.of(ALPHA),
                                    List.of(new Past.Span(Epoch.NONE, both.epoch())),
                                    true));

            var again = changed(new Stopped(ranOnAlpha(without)), with(ROOT, DATA));
            assertThat(again.past().fresh()).isEmpty();
            assertThat(again.past().kept()).isEmpty();
            assertThat(again.legs()).containsExactly(ALPHA);
        }

        /** No server has the newest bytes of both. */
        @Test
        void oneThatStayedBehindDoesNotComeBack() {
            var without =
                    changed(
                            new Stopped(ranOnAlpha(changed(STOPPED, with(ROOT, DATA)))),
                            with(ROOT));
            var moved = new Stopped(without.newestOn(BETA));

            assertThat(refusal(moved, new VmInput.Change(with(ROOT, DATA))))
                    .contains("'data'", "on alpha", "now on beta", "different name");
        }

        @Test
        void aDiskGrowsAndNeverShrinks() {
            var larger = new DiskSpec("data", DiskKind.MIRRORED, Optional.empty(), "raw", 128);
            var both = new Stopped(ranOnAlpha(changed(STOPPED, with(ROOT, DATA))));

            assertThat(changed(both, with(ROOT, larger)).legs()).containsExactly(ALPHA);
            assertThat(
                            refusal(
                                    new Stopped(changed(both, with(ROOT, larger))),
                                    new VmInput.Change(with(ROOT, DATA))))
                    .contains("'data' is 128 MiB");
        }

        /** Who writes another image there expects its content. */
        @Test
        void aDiskWithDataDoesNotBecomeAnotherImage() {
            var other =
                    new DiskSpec("root", DiskKind.MIRRORED, Optional.of("/srv/new.raw"), "raw", 0);
            assertThat(refusal(STOPPED, new VmInput.Change(with(other))))
                    .contains("'root' contains data", "/srv/web.raw", "different name");
        }

        @Test
        void withNothingButNewDisksItStartsAnywhere() {
            assertThat(changed(STOPPED, with(DATA)).legs()).isEmpty();
        }

        /** It ended before anybody knew that it had started. */
        @Test
        void whereNewDisksRanForAMomentIsNotForgotten() {
            var right = right(E8, ALPHA, I2);
            var ran =
                    after(
                            new Waiting(changed(STOPPED, with(DATA)), List.of()),
                            List.of(
                                    new VmEvent.RightGranted(AT, right),
                                    new VmEvent.ReplicaEnded(AT, right, "", true),
                                    new VmEvent.VmStopped(AT)));
            var vm = changed(ran, with(DATA).withCpus(4));
            assertThat(vm.legs()).containsExactly(ALPHA);
            assertThat(changed(new Stopped(vm), with(ROOT)).past().kept().getFirst().disks())
                    .containsExactly(DATA);
            var deleted = (Absent) take(new Stopped(vm), new VmInput.Delete(false));
            assertThat(deleted.remains().getFirst().disks()).containsExactly(DATA);
        }

        @Test
        void aPlacementThatNeverFitsItsDisksIsRefused() {
            var elsewhere = placed(MIRROR_SPEC, BETA);
            assertThat(refusal(STOPPED, new VmInput.Change(elsewhere)))
                    .contains("on alpha", "placement.only");
        }
    }

    private static VmSpec placed(VmSpec spec, dev.belay.model.ServerName only) {
        return spec.withPlacement(new Placement(List.of(only), List.of(), List.of()));
    }

    @Nested
    class Otherwise {
        private final VmState running = new Running(copied(), RIGHT);

        @Test
        void whatItsGuestSeesWaitsForAStop() {
            assertThat(refusal(running, new VmInput.Change(sized(2, 2 * MEMORY, 5))))
                    .contains("memory, CPUs", "belay vm stop web");
        }

        @Test
        void itsPriorityChangesAtOnce() {
            assertThat(decide(running, new VmInput.Change(sized(1, MEMORY, 5))))
                    .isEqualTo(
                            accepted(
                                    List.of(new VmEvent.SpecChanged(AT, sized(1, MEMORY, 5))),
                                    List.of()));
        }

        private VmSpec reading(String medium) {
            return MIRROR_SPEC.withCdroms(
                    List.of(
                            new CdromSpec(
                                    "install", Optional.of(medium).filter(m -> !m.isEmpty()))));
        }

        private VmState with(VmState state, VmSpec spec) {
            return after(state, List.of(new VmEvent.SpecChanged(AT, spec)));
        }

        /** A mirror has no guest that could read anything else. */
        @Test
        void itsServerPutsInAnotherMedium() {
            var copying = new VmState.Copying(copied(), RIGHT, SECONDARY, CopyStage.MIRROR, 5);
            var wish = reading("/b.iso");
            for (var state : List.of(running, copying)) {
                assertThat(decide(with(state, reading("/a.iso")), new VmInput.Change(wish)))
                        .isEqualTo(
                                accepted(
                                        List.of(new VmEvent.SpecChanged(AT, wish)),
                                        List.of(new VmAction.SetMedia(RIGHT, wish.cdroms()))));
                assertThat(VmPending.pending(with(state, wish)))
                        .contains(new VmAction.SetMedia(RIGHT, wish.cdroms()));
            }
            assertThat(refusal(running, new VmInput.Change(wish))).contains("its CD drives");
        }

        @Test
        void noMediumChangesWhereTwoGuestsReadIt() {
            var pair = new VmState.Lockstep(copied(), RIGHT, SECONDARY);
            var moving = new VmState.Copying(copied(), RIGHT, SECONDARY, CopyStage.MIGRATION, 5);

            assertThat(refusal(with(pair, reading("/a.iso")), new VmInput.Change(reading(""))))
                    .contains("in lockstep", "belay vm protect web --level component");
            assertThat(refusal(with(moving, reading("/a.iso")), new VmInput.Change(reading(""))))
                    .contains("live-migrated");
            assertThat(VmPending.pending(with(pair, reading("/a.iso"))))
                    .noneMatch(VmAction.SetMedia.class::isInstance);
        }

        @Test
        void itsLevelChangesAsByProtect() {
            assertThat(decide(running, new VmInput.Change(MIRROR_SPEC.at(Level.SYSTEM))))
                    .isEqualTo(decide(running, new VmInput.Protect(Level.SYSTEM)));
        }

        @Test
        void itDoesNotLeaveItsServerByAPlacement() {
            assertThat(refusal(running, new VmInput.Change(placed(MIRROR_SPEC, BETA))))
                    .contains("currently on alpha");
        }

        /** It may wait because it is too large. */
        @Test
        void oneThatWaitsForRoomLooksAgain() {
            var waiting = new Waiting(copied(), List.of());
            assertThat(decide(waiting, new VmInput.Change(sized(1, MEMORY / 2, 0))))
                    .isInstanceOfSatisfying(
                            Accepted.class,
                            change ->
                                    assertThat(change.actions())
                                            .isEqualTo(
                                                    List.of(
                                                            new VmAction.Reserve(
                                                                    ALPHA, E8, MEMORY / 2))));
        }
    }

    @Nested
    class AfterADeletion {
        private final VmState deleted = take(STOPPED, new VmInput.Delete(false));
        private final VmInput.Create anew = new VmInput.Create(MIRROR_SPEC, false);

        private VmInput withDisks(VmState state, Epoch... of) {
            return new VmInput.CreateWithDisks(
                    MIRROR_SPEC,
                    false,
                    List.of(of).stream().findFirst(),
                    new VmInput.Left(MIRROR_SPEC.name(), ((Absent) state).remains()));
        }

        @Test
        void aNewVmGoesOnWithTheOldDisks() {
            var vm = ((Stopped) take(deleted, withDisks(deleted))).vm();

            assertThat(vm.legs()).containsExactly(ALPHA);
            assertThat(vm.past().ran()).isTrue();
            assertThat(vm.past().before()).isEqualTo(E7);
            assertThat(vm.past().owns(E7)).isTrue();
            assertThat(vm.past().kept()).isEmpty();
        }

        @Test
        void orItBeginsAnewAndTheyAreKept() {
            var vm = ((Stopped) take(deleted, anew)).vm();

            assertThat(vm.legs()).isEmpty();
            assertThat(vm.past().owns(E7)).isFalse();
            assertThat(vm.past().kept()).hasSize(1);
        }

        /** Whoever reads only then how to go on with the old ones. */
        @Test
        void theyCanStillBeHadAfterAnotherVm() {
            var second = ranOnAlpha(((Stopped) take(deleted, anew)).vm());
            var again = take(new Stopped(second), new VmInput.Delete(false));

            assertThat(refusal(again, withDisks(again))).contains("e8 (root on alpha)", "e7 (root");
            var vm = ((Stopped) take(again, withDisks(again, E7))).vm();
            assertThat(vm.past().owns(E7)).isTrue();
            assertThat(vm.past().owns(E8)).isFalse();
            assertThat(vm.past().kept()).hasSize(1);
        }

        /** Its epochs mean nothing there: they are those of the other name. */
        @Test
        void aVmOfAnotherNameGoesOnWithThem() {
            var left = new VmInput.Left(new VmName("old"), ((Absent) deleted).remains());
            var wish = new VmInput.CreateWithDisks(MIRROR_SPEC, false, Optional.empty(), left);
            var vm = ((Stopped) take(new Absent(Epoch.NONE), wish)).vm();

            assertThat(vm.legs()).containsExactly(ALPHA);
            assertThat(vm.past().legacy().orElseThrow().began(E7)).isTrue();
            assertThat(vm.past().heirTo()).isEmpty();
            assertThat(ranOnAlpha(vm).past().legacy()).isEmpty();
        }

        /** Its failed start may have taken them over, so that they are under its name now. */
        @Test
        void anHeirThatNeverRanLeavesThem() {
            var left = new VmInput.Left(new VmName("old"), ((Absent) deleted).remains());
            var wish = new VmInput.CreateWithDisks(MIRROR_SPEC, false, Optional.empty(), left);
            var heir = take(new Absent(Epoch.NONE), wish);
            assertThat(((Absent) take(heir, new VmInput.Delete(false))).remains()).isEmpty();

            var right = right(new Epoch(1), ALPHA, I2);
            var failed =
                    after(
                            new Waiting(((Stopped) heir).vm(), List.of()),
                            List.of(
                                    new VmEvent.RightGranted(AT, right),
                                    new VmEvent.StartFailed(AT, right, "", true),
                                    new VmEvent.VmStopped(AT)));
            var again = take(failed, new VmInput.Delete(false));
            assertThat(((Absent) again).remains().getFirst().began(new Epoch(1))).isTrue();
            assertThat(((Stopped) take(again, withDisks(again))).vm().legs())
                    .containsExactly(ALPHA);
        }

        @Test
        void whereNothingIsLeftThatIsSaid() {
            assertThat(refusal(new Absent(E7), withDisks(new Absent(E7))))
                    .contains("No orphaned disks", "'web'");
        }
    }

    /** It was made from a specification that somebody else has changed since. */
    @Test
    void aChangeOfWhatIsNotSoAnyMoreIsRefused() {
        var seen = ((Present) STOPPED).vm().spec();
        var now = seen.withPriority(seen.priority() + 1);
        var state = take(STOPPED, new VmInput.Change(now));
        var late = seen.withCpus(seen.cpus() + 1);

        assertThat(refusal(state, new VmInput.Change(late, Optional.of(seen))))
                .contains("changed by someone else");
    }

    @Test
    void aRunningVmGrowsItsDiskOnlyIfItCanResync() {
        var running = new VmState.Running(copied(), Samples.RIGHT);
        var grow = new VmInput.Change(with(ROOT.withSizeMiB(500)));

        assertThat(VmLife.vm(take(running, grow)).isGrowing()).isTrue();
        assertThat(VmLife.decide(running, Samples.DISARMED, grow))
                .isInstanceOf(Rejected.class)
                .asString()
                .contains("disarmed");
    }

    @Test
    void anUndoSwapsTheRevertedDisksForTheReplacedOnes() {
        var before = ranOnAlpha(REST);
        var saved = with(ROOT.withPath("/b/web-1/root.qcow2"));
        var reverted =
                ranOnAlpha(
                        VmLife.vm(
                                take(
                                        new Stopped(before),
                                        new VmInput.Revert(saved, before.spec()))));
        var undo = new VmInput.UndoRevert(before.spec(), saved, reverted.past().kept().getFirst());

        var undone = VmLife.vm(take(new Stopped(reverted), undo));

        assertThat(undone.legs()).isEqualTo(before.legs());
        assertThat(undone.past().owns(before.epoch())).isTrue();
        assertThat(undone.past().owns(reverted.epoch())).isFalse();
        assertThat(undone.past().kept().getFirst().began(reverted.epoch())).isTrue();
        assertThat(refusal(new Stopped(undone), undo)).contains("just changed");
        assertThat(refusal(new VmState.Running(reverted, Samples.RIGHT), undo))
                .contains("stopped first");
    }

    @Test
    void aRevertMustNotForgetWhereALocalDiskIs() {
        var vm =
                changed(
                        STOPPED,
                        with(
                                ROOT,
                                new DiskSpec(
                                        "own",
                                        DiskKind.LOCAL,
                                        Optional.of("/srv/own.raw"),
                                        "raw",
                                        0)));

        assertThat(refusal(new Stopped(vm), new VmInput.Revert(vm.spec(), vm.spec())))
                .contains("local disk");
    }

    @Test
    void aResetIsNoFailure() {
        var rebooting =
                take(
                        take(new VmState.Running(copied(), Samples.RIGHT), new VmInput.Stop(true)),
                        new VmInput.Start());

        var next =
                take(rebooting, new VmInput.ReplicaGone(Samples.RIGHT, VmInput.Cause.STOPPED, ""));

        assertThat(next).isInstanceOf(VmState.Starting.class);
        assertThat(VmLife.vm(next).failures()).isZero();
    }

    @Test
    void anAdoptedVmsHardwareChangesOnlyWithItsDefinition() {
        var spec =
                MIRROR_SPEC.withAdopted(
                        Optional.of(new Adopted(Adopted.Driver.QEMU, "web", "id", "<old/>", 0)));
        var stopped = after(STOPPED, List.of(new VmEvent.SpecChanged(AT, spec)));
        var edited =
                spec.withCpus(9)
                        .withAdopted(
                                Optional.of(
                                        new Adopted(
                                                Adopted.Driver.QEMU, "web", "id", "<new/>", 0)));

        assertThat(refusal(stopped, new VmInput.Change(spec.withCpus(9))))
                .contains("--from-libvirt");
        assertThat(refusal(stopped, new VmInput.Change(MIRROR_SPEC))).contains("--from-libvirt");
        assertThat(changed(stopped, spec.withPriority(7)).spec().priority()).isEqualTo(7);
        assertThat(changed(stopped, edited).spec()).isEqualTo(edited);
        assertThat(take(stopped, new VmInput.Start()))
                .as("before any trial start")
                .isInstanceOf(Waiting.class);
    }
}
