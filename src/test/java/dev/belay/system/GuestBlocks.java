package dev.belay.system;

import java.io.IOException;
import java.time.Duration;
import java.util.List;
import org.awaitility.Awaitility;

/**
 * Writes letters to scattered blocks of a guest's raw disks, each block with a request of its own.
 *
 * @param devices such as "vdb"
 */
record GuestBlocks(GuestClient guest, List<String> devices) {
    /** Below the 16 requests that NBD keeps in flight. */
    static final int PER_DISK = 10;

    /** Returns once the writes are acknowledged. */
    void write(char letter) throws IOException {
        guest.runShell(writeCommands(letter) + " wait");
    }

    /** Returns once every write has been sent to a storage that does not answer. */
    void queueWrites(char letter, Duration timeout) throws IOException {
        guest.runShell("(%s) >/dev/null </dev/null".formatted(writeCommands(letter)));
        for (var device : devices) {
            Awaitility.await()
                    .atMost(timeout)
                    .until(
                            () -> guest.runShell("cat /sys/block/%s/inflight".formatted(device)),
                            ("0 " + PER_DISK)::equals);
        }
    }

    private String writeCommands(char letter) {
        return "printf '%s%%4095s' '' >/tmp/block; for d in %s; do for n in $(seq %d); do dd if=/tmp/block of=/dev/$d bs=4096 seek=$((n * 2)) oflag=direct conv=fsync & done; done;"
                .formatted(letter, String.join(" ", devices), PER_DISK);
    }

    /** Returns the letters of all blocks, read past the guest's cache. */
    String read() throws IOException {
        return guest.runShell(
                "for d in %s; do dd if=/dev/$d bs=%d count=1 iflag=direct; done | tr -dc A-Z"
                        .formatted(String.join(" ", devices), 4096 * (2 * PER_DISK + 1)));
    }

    String all(char letter) {
        return String.valueOf(letter).repeat(PER_DISK * devices.size());
    }
}
