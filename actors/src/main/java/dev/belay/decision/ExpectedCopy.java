package dev.belay.decision;

import java.util.List;
import java.util.Optional;

/**
 * What the cluster log knows about one server's copy of a VM's disks. The server judges its files
 * against it (safety rule 46).
 *
 * @param counter the copy's stamp has had this counter
 * @param suspicion why the copy is suspect. A start that carries it was placed in that knowledge
 * @param isChosen whether an operator has accepted the copy as it is
 * @param mustBeKept whether the copy may be better than the one in use, so that a sync has to set
 *     it aside
 * @param wasEqual whether only the running guest's writes can explain a difference from its copy
 * @param disputed where the copy was found to differ from the other one
 */
public record ExpectedCopy(
        long counter,
        Optional<String> suspicion,
        boolean isChosen,
        boolean mustBeKept,
        boolean wasEqual,
        List<DiskRange> disputed) {
    public static final ExpectedCopy UNKNOWN =
            new ExpectedCopy(0, Optional.empty(), false, false, false, List.of());

    public ExpectedCopy {
        disputed = List.copyOf(disputed);
    }
}
