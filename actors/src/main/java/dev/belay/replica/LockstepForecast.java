package dev.belay.replica;

import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import java.util.Optional;

/**
 * What a running VM can expect from lockstep, judging by its load at this moment.
 *
 * @param writeBytesPerSecond how fast the guest changes memory pages
 * @param entrySeconds empty if the memory copy would probably be declined
 * @param throttlePercent by how much the guest is slowed down near the end of that copy
 * @param stallMillis the longest that clients then usually wait
 * @param speedPercent the share of its speed that the link leaves the guest, if whole pages are
 *     sent
 * @param summary all of this for an operator
 */
public record LockstepForecast(
        ServerName server,
        long usedMemoryBytes,
        long writeBytesPerSecond,
        long linkBytesPerSecond,
        Optional<Long> entrySeconds,
        int throttlePercent,
        long stallMillis,
        int speedPercent,
        String summary) {

    /**
     * Asks for a forecast with the secondary on this server.
     *
     * @param diskBytes the size of the disks that the server does not have yet
     */
    public record Request(VmName vm, ServerName server, String address, long diskBytes) {}
}
