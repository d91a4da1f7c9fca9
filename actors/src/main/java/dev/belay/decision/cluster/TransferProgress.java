package dev.belay.decision.cluster;

import dev.belay.model.ByteProgress;
import java.util.Optional;

/**
 * The progress of a VM's data transfer. The byte count restarts at zero for each step, such as
 * hashing a disk or copying the memory.
 *
 * @param totalBytes 0 while the size is unknown
 * @param waitingFor the jobs that are ahead of the transfer in the queue
 */
public record TransferProgress(long bytes, long totalBytes, Optional<String> waitingFor) {
    public static TransferProgress of(long bytes, long totalBytes) {
        return new TransferProgress(bytes, totalBytes, Optional.empty());
    }

    public static TransferProgress queued(String waitingFor) {
        return new TransferProgress(0, 0, Optional.of(waitingFor));
    }

    /**
     * Returns a sentence to append to a message, including the leading space. It is empty if the
     * transfer has started but its size is unknown.
     */
    public String messageSuffix() {
        if (waitingFor.isPresent()) {
            return " Queued behind %s.".formatted(waitingFor.get());
        }
        return totalBytes == 0
                ? ""
                : " This step: %s.".formatted(new ByteProgress(bytes, totalBytes).text());
    }
}
