package dev.belay.decision.site;

import dev.belay.decision.MirrorStep;
import dev.belay.decision.Replication;
import dev.belay.decision.vm.state.SiteRights;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmState;
import dev.belay.model.spec.DiskKind;
import java.time.Duration;
import java.time.Instant;
import java.util.Optional;
import java.util.function.Function;

/**
 * What a site says about a VM. It may be outdated, so it never permits a start.
 *
 * @param attempt the latest takeover that the site knows
 * @param hasDisks false for a source that has not run yet
 * @param mustStopToBeRead whether the VM runs on the fast path, and has no mirror to be read from
 * @param ageSeconds of a standby's newest point; empty if it has none, or its server is down
 * @param idleSeconds since a standby last received data or a point; empty if its server is down
 * @param percent the progress of a running transfer
 */
public record Claim(
        String id,
        String vm,
        long term,
        Replication.Role role,
        int intervalSeconds,
        long attempt,
        boolean stopped,
        boolean hasDisks,
        boolean mustStopToBeRead,
        Optional<Integer> ageSeconds,
        Optional<Integer> idleSeconds,
        Optional<Integer> percent,
        String problem,
        String obstacle) {
    /** Far from an overflow, whatever the other site sends. */
    public static final long MAX_TERM = 1L << 40;

    public Claim {
        if (term < 1 || term > MAX_TERM || !isValidInterval(intervalSeconds)) {
            throw new IllegalArgumentException("the term or interval is out of range");
        }
    }

    public static boolean isValidInterval(int seconds) {
        return seconds == 0
                || (seconds >= Replication.MIN_INTERVAL_SECONDS
                        && seconds <= Replication.MAX_INTERVAL_SECONDS);
    }

    public static Claim of(VmState.Present state, Optional<StandbyStatus> status, Instant now) {
        var own = state.vm().replication().orElseThrow();
        Function<Instant, Integer> secondsSince =
                at -> Math.clamp(Duration.between(at, now).toSeconds(), 0, Integer.MAX_VALUE);
        return new Claim(
                own.id(),
                state.name().value(),
                own.term(),
                own.role(),
                own.intervalSeconds(),
                own.takeover().attempt(),
                state instanceof VmState.Stopped,
                hasDisks(state.vm()),
                mustStopToBeRead(state),
                status.flatMap(StandbyStatus::pointAt).map(secondsSince),
                status.flatMap(StandbyStatus::activeAt).map(secondsSince),
                status.flatMap(StandbyStatus::percent),
                status.map(StandbyStatus::problem).orElse(""),
                status.map(StandbyStatus::obstacle).orElse(""));
    }

    private static boolean mustStopToBeRead(VmState.Present state) {
        boolean hasReadableMirror =
                state.vm().mirror().isPresent()
                        && !(state instanceof VmState.Syncing syncing
                                && syncing.isAt(MirrorStep.COPY));
        return state.spec().disks().stream()
                        .anyMatch(disk -> disk.fastPath() && disk.kind() == DiskKind.MIRRORED)
                && !hasReadableMirror
                && (state instanceof VmState.Running
                        || state instanceof VmState.Pairing
                        || state instanceof VmState.Syncing);
    }

    public static boolean hasDisks(Vm vm) {
        return vm.diskHistory().hasVmRun() || SiteRights.firstServer(vm).isPresent();
    }
}
