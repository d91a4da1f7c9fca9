package dev.belay.judge;

import dev.belay.judge.History.Span;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;

/** Once all is mended, each VM is protected again soon, and stays so. */
final class BackAtItsLevel implements Rule {
    private static final String NAME = "protection is restored";
    static final Duration SOON = Duration.ofSeconds(60);

    /** A pair whose wire was cut waits longer before it tries again. */
    static final Duration AFTER_A_CUT = Duration.ofSeconds(150);

    /**
     * For each second that the machine stood still a cluster gets so many more: it may cost a
     * failover.
     */
    private static final long PER_STANDSTILL = 10;

    static final Duration LASTS = Duration.ofSeconds(5);
    private static final Duration BETWEEN_CLAIMS = Duration.ofSeconds(3);

    /**
     * A span without faults.
     *
     * @param after the kinds of the faults before it
     */
    private record Quiet(Span span, List<String> after) {
        long limit() {
            return (after.stream().anyMatch(kind -> kind.startsWith("cut")) ? AFTER_A_CUT : SOON)
                    .toNanos();
        }
    }

    @Override
    public List<Violation> broken(History history) {
        var found = new ArrayList<Violation>();
        for (var quiet : quiet(history)) {
            long begin = quiet.span().from();
            long last = begin + quiet.limit();
            last += PER_STANDSTILL * history.stillFor(begin, last);
            if (quiet.span().to() < last + LASTS.toNanos()) {
                continue;
            }
            for (var vm : history.vms()) {
                if (!isBack(history, vm, quiet.span(), last)) {
                    found.add(
                            new Violation(
                                    NAME,
                                    last,
                                    vm,
                                    "not protected for %d consecutive seconds within %d s after %s"
                                            .formatted(
                                                    LASTS.toSeconds(),
                                                    Duration.ofNanos(quiet.limit()).toSeconds(),
                                                    String.join(", ", quiet.after()))));
                }
            }
        }
        return found;
    }

    /** The spans without faults that follow some. */
    private static List<Quiet> quiet(History history) {
        var faults = history.faults().stream().sorted(Comparator.comparing(Fault::from)).toList();
        var found = new ArrayList<Quiet>();
        var round = new ArrayList<String>();
        long mended = Long.MIN_VALUE;
        for (int next = 0; next <= faults.size(); next++) {
            var fault =
                    next < faults.size() ? Optional.of(faults.get(next)) : Optional.<Fault>empty();
            long from = fault.map(Fault::from).orElse(history.end());
            if (!round.isEmpty() && from > mended) {
                found.add(new Quiet(new Span(mended, from), List.copyOf(round)));
                round.clear();
            }
            if (fault.isPresent()) {
                round.add(fault.get().kind());
                mended = Math.max(mended, fault.get().to());
            }
        }
        return found;
    }

    private static boolean isBack(History history, String vm, Span quiet, long last) {
        long since = Long.MAX_VALUE;
        long before = Long.MIN_VALUE;
        for (var claim : history.claimsOf(vm)) {
            if (claim.at() < quiet.from() || claim.at() > quiet.to()) {
                continue;
            }
            boolean goesOn = claim.at() - before <= BETWEEN_CLAIMS.toNanos();
            if (!claim.isFull()) {
                since = Long.MAX_VALUE;
            } else if (since == Long.MAX_VALUE || !goesOn) {
                since = claim.at();
            }
            before = claim.at();
            if (since > last && since != Long.MAX_VALUE) {
                return false;
            }
            if (since != Long.MAX_VALUE && claim.at() - since >= LASTS.toNanos()) {
                return true;
            }
        }
        return false;
    }
}
