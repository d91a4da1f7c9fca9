package dev.belay.decision;

import dev.belay.decision.DiskHistory.EpochRange;
import dev.belay.model.Epoch;
import dev.belay.model.VmName;
import java.util.Optional;

/**
 * Finds the disk copies that a server still stores under an earlier name of their VM. Each server
 * moves its copy only when it next needs it.
 *
 * @param epochs the first epochs of those copies, as that name counted them
 * @param offset what to add to such an epoch to get one of the current name
 */
public record FormerName(VmName vm, EpochRange epochs, long offset) {
    /** Returns the current name's epoch for a copy that is stored under the given name. */
    public Optional<Epoch> translate(VmName storedName, Epoch firstEpoch) {
        return storedName.equals(vm) && epochs.contains(firstEpoch)
                ? Optional.of(new Epoch(firstEpoch.value() + offset))
                : Optional.empty();
    }

    /** Follows a further rename. Returns empty if that does not include any of these copies. */
    public Optional<FormerName> followedBy(FormerName next) {
        long after = Math.max(epochs.after().value(), next.epochs.after().value() - offset);
        long upTo = Math.min(epochs.upTo().value(), next.epochs.upTo().value() - offset);
        return after < upTo
                ? Optional.of(
                        new FormerName(
                                vm,
                                new EpochRange(new Epoch(after), new Epoch(upTo)),
                                offset + next.offset))
                : Optional.empty();
    }
}
