package dev.belay.decision.cluster;

import dev.belay.model.ByteProgress;
import dev.belay.model.Since;
import java.util.Optional;

/**
 * The progress of a VM's data transfer. The byte count restarts at zero for each step, such as
 * hashing a disk or copying the memory.
 *
 * @param totalBytes 0 while the size is unknown
 * @param waitingFor the jobs that are ahead of the transfer in the queue
 * @param throttlePercent the share of its CPU time that the guest is losing to a memory copy
 * @param fallsBehind whether a memory copy is not expected to finish
 */
public record TransferProgress(
        long bytes,
        long totalBytes,
        Optional<String> waitingFor,
        @Since(5) int throttlePercent,
        @Since(5) boolean fallsBehind) {
    public static TransferProgress of(long bytes, long totalBytes) {
        return new TransferProgress(bytes, totalBytes, Optional.empty(), 0, false);
    }

    /** Returns only what release 0.4.0 knows. */
    public TransferProgress withoutThrottle() {
        return new TransferProgress(bytes, totalBytes, waitingFor, 0, false);
    }

    public static TransferProgress queued(String waitingFor) {
        return new TransferProgress(0, 0, Optional.of(waitingFor), 0, false);
    }

    /**
     * Returns a sentence to append to a message, including the leading space. It is empty if the
     * transfer has started but its size is unknown.
     */
    public String messageSuffix() {
        if (waitingFor.isPresent()) {
            return " Queued behind %s.".formatted(waitingFor.get());
        }
        return describeAmount()
                + (throttlePercent > 0
                        ? " The guest is slowed down by %d%%.".formatted(throttlePercent)
                        : "");
    }

    private String describeAmount() {
        if (fallsBehind) {
            return " The copy has sent %d MiB, but is not keeping up with the guest, and will be declined if that lasts."
                    .formatted(bytes >> 20);
        }
        return totalBytes == 0
                ? ""
                : " This step: %s.".formatted(new ByteProgress(bytes, totalBytes).text());
    }
}
