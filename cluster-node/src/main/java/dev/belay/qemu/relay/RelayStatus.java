package dev.belay.qemu.relay;

import java.io.IOException;
import java.time.Duration;
import java.util.Optional;

/**
 * The relay's one-line reply to a command. A relay outlives an update of the node, so later
 * releases must understand this format.
 *
 * @param checkpoints how many checkpoints the secondary has loaded
 * @param onDemandCheckpoints how many of them started early because output was waiting
 * @param longestCheckpoint the longest that one has kept clients waiting since the previous reply,
 *     including one in progress
 * @param failure why lockstep has ended
 */
public record RelayStatus(
        long checkpoints,
        long onDemandCheckpoints,
        long sentBytes,
        Duration longestCheckpoint,
        Optional<String> failure) {
    public static final RelayStatus INITIAL =
            new RelayStatus(0, 0, 0, Duration.ZERO, Optional.empty());

    private static final int FIELD_COUNT = 5;

    String format() {
        return String.join(
                " ",
                Long.toString(checkpoints),
                Long.toString(onDemandCheckpoints),
                Long.toString(sentBytes),
                Long.toString(longestCheckpoint.toMillis()),
                failure.orElse(""));
    }

    public static RelayStatus parse(String line) throws IOException {
        var fields = line.split(" ", FIELD_COUNT);
        try {
            return new RelayStatus(
                    Long.parseLong(fields[0]),
                    Long.parseLong(fields[1]),
                    Long.parseLong(fields[2]),
                    Duration.ofMillis(Long.parseLong(fields[3])),
                    Optional.of(fields[4]).filter(reason -> !reason.isEmpty()));
        } catch (NumberFormatException | IndexOutOfBoundsException e) {
            throw new IOException("unexpected reply from the relay: " + line, e);
        }
    }
}
