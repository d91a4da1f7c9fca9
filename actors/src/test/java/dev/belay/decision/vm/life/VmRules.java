package dev.belay.decision.vm.life;

import static dev.belay.decision.Samples.after;
import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.Decision.Accepted;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.vm.state.Rights;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmHistory;
import dev.belay.decision.vm.state.VmState;
import dev.belay.model.PairPurpose;
import dev.belay.model.RunRight;
import dev.belay.model.ServerName;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** What holds of each decision about a VM, whatever led to it. */
public final class VmRules {
    private VmRules() {}

    public static void check(VmState before, VmInput input, Accepted<VmEvent, VmAction> decision) {
        var state = before;
        Optional<RunRight> out = Rights.right(before);
        Optional<RunRight> granted = Optional.empty();
        for (var event : decision.events()) {
            var epoch = VmLife.last(state);
            var stateBefore = state;
            state = VmHistory.apply(state, event);
            switch (event) {
                case VmEvent.RightGranted(_, var right) -> {
                    var legs = newest(stateBefore);
                    assertThat(legs.isEmpty() || legs.contains(right.server()))
                            .as("%s finds its newest bytes on %s", right, legs)
                            .isTrue();
                    assertThat(out).as("a right is out while %s is granted", right).isEmpty();
                    assertThat(right.epoch()).as("one more").isEqualTo(epoch.next());
                    assertThat(VmLife.last(state)).isEqualTo(right.epoch());
                    out = Optional.of(right);
                    granted = out;
                }
                case VmEvent.ReplicaEnded(_, var right, _, _) -> {
                    assertThat(out).contains(right);
                    assertThat(toldOfItsEnd(input, right)).as("%s ends %s", input, right).isTrue();
                    assertOnlyThere(state, stateBefore, right);
                    out = Optional.empty();
                }
                case VmEvent.StartFailed(_, var right, _, _) -> {
                    assertThat(out).contains(right);
                    assertThat(input)
                            .isInstanceOfSatisfying(
                                    VmInput.ReplicaStartFailed.class,
                                    failed -> {
                                        assertThat(failed.right()).isEqualTo(right);
                                        assertThat(failed.neverRan()).isTrue();
                                    });
                    assertThat(newest(state)).isEqualTo(newest(stateBefore));
                    out = Optional.empty();
                }
                case VmEvent.FailoverBegan(_, _, _, var lost, var fencing)
                        when fencing
                                && (stateBefore instanceof VmState.Starting
                                        || stateBefore instanceof VmState.Stopping) ->
                        assertOnlyThere(state, stateBefore, lost);
                case VmEvent.VmStarted(_, var right, _) -> {
                    assertThat(mirror(stateBefore)).isEmpty();
                    assertOnlyThere(state, stateBefore, right);
                }
                case VmEvent.LossProved(_, var right, _) -> {
                    assertThat(out).contains(right);
                    assertThat(input)
                            .isInstanceOfSatisfying(
                                    VmInput.FenceProved.class,
                                    proved -> {
                                        assertThat(proved.server()).isEqualTo(right.server());
                                        assertThat(
                                                        right.incarnation()
                                                                .isAfter(proved.incarnation()))
                                                .isFalse();
                                    });
                    out = Optional.empty();
                }
                case VmEvent.PairGranted(_, var primary, var secondary) -> {
                    assertThat(VmLife.vm(state).isGrowing() && lender(stateBefore).isEmpty())
                            .as("a second copy of disks that still have to grow")
                            .isFalse();
                    assertThat(out).contains(primary);
                    // Or it follows its disks to the one that lends them.
                    assertThat(lender(stateBefore).orElse(secondary)).isEqualTo(secondary);
                    assertThat(secondary.epoch())
                            .isEqualTo(lender(stateBefore).isPresent() ? epoch : epoch.next());
                    assertThat(secondary.server()).isNotEqualTo(primary.server());
                }
                case VmEvent.LockstepReached(_, var primary, var secondary) ->
                        assertThat(input)
                                .isInstanceOfSatisfying(
                                        VmInput.LockstepSeen.class,
                                        seen -> {
                                            assertThat(seen.primary()).isEqualTo(primary);
                                            assertThat(seen.secondary()).isEqualTo(secondary);
                                        });
                case VmEvent.MirrorReached(_, var primary, var holder) -> {
                    assertThat(input).isEqualTo(new VmInput.LockstepSeen(primary, holder));
                    assertThat(stateBefore)
                            .isInstanceOfSatisfying(
                                    VmState.Copying.class,
                                    raising -> {
                                        assertThat(raising.purpose()).isEqualTo(PairPurpose.MIRROR);
                                        assertThat(raising.primary()).isEqualTo(primary);
                                        assertThat(raising.secondary()).isEqualTo(holder);
                                    });
                    assertThat(newest(state)).containsOnly(primary.server(), holder.server());
                    assertThat(mirror(state)).contains(holder);
                }
                // Or what writes to both may write to one.
                case VmEvent.MirrorEnded(_, var primary, var holder, _) -> {
                    assertThat(mirror(stateBefore)).contains(holder);
                    assertThat(mirror(state)).isEmpty();
                    assertThat(stateBefore)
                            .isInstanceOfAny(VmState.Waiting.class, VmState.FailingOver.class);
                    assertThat(newest(state)).isSubsetOf(primary.server(), holder.server());
                    assertThat(newest(state)).contains(holder.server());
                }
                case VmEvent.OwnDiskLeft(_, var primary, var holder, _) -> {
                    assertThat(out).contains(primary);
                    assertThat(mirror(stateBefore)).contains(holder);
                    assertThat(lender(stateBefore)).isEmpty();
                    assertThat(lender(state)).contains(holder);
                }
                case VmEvent.SoloGranted(_, var winner, var loser, _)
                        when lender(stateBefore).isPresent() -> {
                    assertThat(input).isEqualTo(new VmInput.GuestSent(loser, winner));
                    assertThat(out).contains(loser);
                    assertThat(lender(stateBefore)).contains(winner);
                    assertThat(newest(state)).isEqualTo(Set.of(winner.server()));
                    assertThat(VmLife.vm(state).ending()).contains(loser);
                    out = Optional.of(winner);
                }
                case VmEvent.SoloGranted(_, var winner, var loser, _)
                        when mirror(stateBefore).isPresent() -> {
                    assertThat(out).as("only what writes goes on").contains(winner);
                    assertThat(mirror(stateBefore)).contains(loser);
                    assertThat(newest(state)).isEqualTo(Set.of(winner.server()));
                    assertThat(VmLife.vm(state).ending()).contains(loser);
                }
                case VmEvent.SoloGranted(_, var winner, var loser, _)
                        when stateBefore instanceof VmState.Copying raising -> {
                    assertThat(raising.purpose()).isEqualTo(PairPurpose.MIGRATION);
                    assertThat(input).isEqualTo(new VmInput.LockstepSeen(loser, winner));
                    assertThat(winner).isEqualTo(raising.secondary());
                    assertThat(loser).isEqualTo(raising.primary());
                    assertThat(VmLife.vm(state).ending()).contains(loser);
                    out = Optional.of(winner);
                }
                case VmEvent.SoloGranted(_, var winner, var loser, _) -> {
                    assertThat(stateBefore)
                            .isInstanceOfSatisfying(
                                    VmState.Lockstep.class,
                                    pair ->
                                            assertThat(List.of(winner, loser))
                                                    .containsExactlyInAnyOrder(
                                                            pair.primary(), pair.secondary()));
                    assertThat(newest(state)).isEqualTo(Set.of(winner.server()));
                    out = Optional.of(winner);
                }
                case VmEvent.LoserEnded(_, var right, _) -> {
                    assertThat(VmLife.vm(stateBefore).ending()).contains(right);
                    assertThat(
                                    stateBefore instanceof VmState.FailingOver
                                            ? input.equals(new VmInput.Outlived(right))
                                            : toldOfItsEnd(input, right)
                                                    || isFollowed(input, right)
                                                    || input instanceof VmInput.ServerLost
                                                    || input instanceof VmInput.FenceProved)
                            .as("%s ends %s", input, right)
                            .isTrue();
                }
                case VmEvent.VmReverted _ -> {
                    assertThat(out).isEmpty();
                    assertThat(newest(state)).isEmpty();
                    assertThat(VmLife.vm(state).past().owns(epoch))
                            .as("an old copy still counts")
                            .isFalse();
                }
                case VmEvent.DiskGrowthEnded _ -> assertThat(newest(state)).hasSize(1);
                case VmEvent.FailoverEnded(_, var report) -> {
                    assertThat(report.steps()).isNotEmpty();
                    boolean unwanted = report.steps().getLast().what().startsWith("stop requested");
                    assertThat(report.endedAt().isPresent() && report.to().isPresent())
                            .as("an end: it runs again, or is not wanted any more: %s", report)
                            .isNotEqualTo(unwanted);
                }
                default -> assertThat(VmLife.last(state)).as("%s", event).isEqualTo(epoch);
            }
            assertThat(Rights.right(state))
                    .as("the right that is out after %s", event)
                    .isEqualTo(out);
            if (state instanceof VmState.Present present) {
                assertThat(
                                present.vm().mirror().isEmpty()
                                        || present instanceof VmState.Running
                                        || present instanceof VmState.Stopping
                                        || present instanceof VmState.FailingOver
                                        || present instanceof VmState.Pairing
                                        || (present instanceof VmState.Copying
                                                && lender(present).isPresent())
                                        || present instanceof VmState.Waiting)
                        .as("nothing writes to a mirror: %s", state)
                        .isTrue();
                assertThat(present.vm().ending())
                        .as("what lost never comes back: %s", state)
                        .noneMatch(right ->
                                Rights.right(present).filter(right::equals).isPresent()
                                        || Rights.secondary(present)
                                                .filter(right::equals)
                                                .isPresent());
            }
        }
        assertThat(mirror(state).isEmpty() || Rights.right(state).isPresent())
                .as("a mirror of what runs: %s", state)
                .isTrue();
        for (var action : decision.actions()) {
            switch (action) {
                case VmAction.StartReplica(var right, _, _) -> assertThat(granted).contains(right);
                case VmAction.StopReplica(var right, _) ->
                        assertThat(right.epoch().isAfter(VmLife.last(before))).isFalse();
                case VmAction.GoSolo(var winner, var loser) -> {
                    assertThat(out).as("%s", action).contains(winner);
                    assertThat(loser).isNotEqualTo(winner);
                    assertThat(Rights.secondary(state)).isNotEqualTo(Optional.of(loser));
                    assertThat(Rights.secondary(state).isEmpty() || mirror(state).isPresent())
                            .as("%s on %s", action, state)
                            .isTrue();
                }
                case VmAction.PrepareSecondary(var secondary, var primary, _, _, _) -> {
                    assertThat(out).contains(primary);
                    assertThat(Rights.secondary(state)).contains(secondary);
                }
                // Or its answer would not say that the primary has said so, too.
                case VmAction.AwaitLockstep(var secondary, var primary) ->
                        assertThat(input)
                                .isInstanceOfSatisfying(
                                        VmInput.PairRaised.class,
                                        raised -> {
                                            assertThat(raised.primary()).isEqualTo(primary);
                                            assertThat(raised.secondary()).isEqualTo(secondary);
                                        });
                case VmAction.RaisePair(var primary, var secondary, _) -> {
                    assertThat(out).contains(primary);
                    assertThat(Rights.secondary(state)).contains(secondary);
                }
                default -> {}
            }
        }
        assertThat(after(before, decision.events())).as("replay").isEqualTo(state);
    }

    /**
     * Its guest may have written there, so no other copy may ever be started from, but the one that
     * got all that it wrote.
     */
    private static void assertOnlyThere(VmState state, VmState before, RunRight right) {
        if (VmLife.vm(state).spec().isMirrored()) {
            var there =
                    Stream.concat(
                                    lender(before).isPresent() ? Stream.of() : Stream.of(right),
                                    mirror(before).stream())
                            .map(RunRight::server)
                            .collect(Collectors.toSet());
            assertThat(newest(state)).as("%s may have written", right).isEqualTo(there);
        }
    }

    private static Optional<RunRight> lender(VmState state) {
        return state instanceof VmState.Present present ? present.vm().lender() : Optional.empty();
    }

    private static Optional<RunRight> mirror(VmState state) {
        return state instanceof VmState.Present present ? present.vm().mirror() : Optional.empty();
    }

    private static Set<ServerName> newest(VmState state) {
        return state instanceof VmState.Present present ? present.vm().legs() : Set.of();
    }

    private static boolean isFollowed(VmInput input, RunRight right) {
        return input instanceof VmInput.ReplicaStarted(var newer, _, _)
                && newer.server().equals(right.server())
                && newer.incarnation().equals(right.incarnation())
                && newer.epoch().isAfter(right.epoch());
    }

    private static boolean toldOfItsEnd(VmInput input, RunRight right) {
        return switch (input) {
            case VmInput.ReplicaGone(var gone, _, _) -> gone.equals(right);
            case VmInput.ReplicaStartFailed(var failed, _, _, _) -> failed.equals(right);
            default -> false;
        };
    }
}
