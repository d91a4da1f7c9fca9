package dev.belay.decision.cluster;

import dev.belay.model.ByteCount;
import java.util.Optional;

/**
 * The progress of a copy that a VM waits for. Each step, such as hashing a disk or copying the
 * memory, counts from zero.
 *
 * @param totalBytes 0 while it is not known
 * @param waitingFor the jobs behind which the copy is queued
 */
public record TransferProgress(long bytes, long totalBytes, Optional<String> waitingFor) {
    public static TransferProgress of(long bytes, long totalBytes) {
        return new TransferProgress(bytes, totalBytes, Optional.empty());
    }

    public static TransferProgress queued(String waitingFor) {
        return new TransferProgress(0, 0, Optional.of(waitingFor));
    }

    /** Returns a sentence to append to another, or nothing while the size is unknown. */
    public String messageSuffix() {
        if (waitingFor.isPresent()) {
            return " Queued behind %s.".formatted(waitingFor.get());
        }
        return totalBytes == 0
                ? ""
                : " This step: %s.".formatted(new ByteCount(bytes, totalBytes).text());
    }
}
