package dev.belay.feature.vm;

import dev.belay.model.ServerName;
import java.time.Instant;
import java.util.List;
import java.util.Optional;

/**
 * The outdated copies of a VM's disks, as the API shows them.
 *
 * @param refusal why the VM cannot start from any of them now
 * @param copies newest first
 */
public record OutdatedCopiesView(Optional<String> refusal, List<Copy> copies) {
    /**
     * One server's copy.
     *
     * @param outdatedSince empty if the cluster log does not tell
     * @param explanation what a start from this copy would lose, or why it is impossible
     */
    public record Copy(
            ServerName server,
            Optional<Instant> outdatedSince,
            boolean usable,
            String explanation) {}
}
