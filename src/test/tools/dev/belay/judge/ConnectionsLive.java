package dev.belay.judge;

import dev.belay.judge.Question.Loss;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * At level {@code system} no connection is lost while the faults since the last word that it is
 * protected touch one server; at level {@code component} not while a disk of it fails, and at none
 * while it is another server's fault, or one that a VM may live through anywhere.
 */
final class ConnectionsLive implements Rule {
    /** The faults that a VM lives through at any level, even on the server where it runs. */
    private static final Set<String> LIVED_THROUGH =
            Set.of(
                    "node-killed",
                    "maintained",
                    "update",
                    "remove",
                    "cut-between",
                    "wire-slow",
                    "wire-loses");

    private static final String NAME = "connections survive covered failures";

    @Override
    public List<Violation> broken(History history) {
        // A connection that is just being opened may hang, see docs/levels.md.
        var inUse =
                history.questions().stream()
                        .filter(question -> question.answer().isPresent())
                        .map(Question::connection)
                        .collect(Collectors.toSet());
        return history.questions().stream()
                .filter(question -> inUse.contains(question.connection()))
                .filter(question -> question.from().equals(Question.OUTSIDE))
                .flatMap(question ->
                        question.lost().flatMap(loss -> broken(history, question, loss)).stream())
                .toList();
    }

    private static Optional<Violation> broken(History history, Question question, Loss loss) {
        var covered = history.lastClaim(question.vm(), question.asked()).filter(Claim::isFull);
        if (covered.isEmpty() || history.stoodStill(covered.get().at(), loss.at())) {
            return Optional.empty();
        }
        var faults =
                history.faults().stream()
                        .filter(fault -> fault.goesOnWithin(covered.get().at(), loss.at()))
                        .toList();
        return isPromised(covered.get(), faults)
                ? Optional.of(
                        new Violation(
                                NAME,
                                loss.at(),
                                question.vm(),
                                "%s, at level %s, with %s"
                                        .formatted(
                                                loss.why(),
                                                covered.get().level(),
                                                faults.isEmpty()
                                                        ? "no active fault"
                                                        : faults.getFirst().kind()
                                                                + " on "
                                                                + faults.getFirst().on())))
                : Optional.empty();
    }

    private static boolean isPromised(Claim claim, List<Fault> faults) {

        long servers =
                faults.stream()
                        .filter(fault -> fault.of().isEmpty())
                        .filter(fault -> !isNoFailure(fault))
                        .flatMap(fault -> fault.on().stream())
                        .distinct()
                        .count();
        // A VM has no second copy while its disk grows.
        var harmless =
                servers == 0 ? Set.of("snapshot", "backup", "grow") : Set.of("snapshot", "backup");
        boolean ofGuest =
                faults.stream()
                        .anyMatch(fault ->
                                fault.of().contains(claim.vm())
                                        && !harmless.contains(fault.kind()));
        return !ofGuest
                && servers <= 1
                && (claim.level().equals("SYSTEM")
                        || faults.stream()
                                .allMatch(fault ->
                                        isLivedThrough(fault, claim)
                                                || (claim.level().equals("COMPONENT")
                                                        && fault.kind().startsWith("disk-"))));
    }

    /** Whether this is no failure at all: a cluster has to live with such things at any time. */
    private static boolean isNoFailure(Fault fault) {
        return fault.kind().startsWith("clock-") || Set.of("load", "join").contains(fault.kind());
    }

    /** Whether a VM lives through this fault at every level. */
    private static boolean isLivedThrough(Fault fault, Claim claim) {
        return isNoFailure(fault)
                || !fault.of().isEmpty()
                || !fault.on().contains(claim.on())
                || fault.kind().startsWith("uplink-")
                || LIVED_THROUGH.contains(fault.kind());
    }
}
