package dev.belay.qemu.migration;

import dev.belay.model.spec.VmSpec;
import dev.belay.qemu.replica.QemuCommand;
import dev.belay.qemu.replication.PairQmp;
import dev.belay.replica.HypervisorException;
import java.util.Optional;

/**
 * Detects whether UEFI writes a variable to its flash memory while the guest's RAM is being copied
 * to a target server. QEMU does not resend the flash memory after such a write. The target would
 * then store stale flash contents on disk, and the VM might never boot again. All methods block.
 */
final class FlashWriteDetector {
    private static final String BITMAP = "flash-written";

    private final PairQmp qmp;

    /** Empty if the VM has no UEFI flash. */
    private final Optional<String> flashNode;

    FlashWriteDetector(PairQmp qmp, VmSpec spec) {
        this.qmp = qmp;
        this.flashNode = spec.uefiVariablesDiskIndex().map(QemuCommand::topNodeName);
    }

    /**
     * Starts tracking, clearing any bitmap left by an aborted migration. Call this before the first
     * page is sent.
     */
    void startTracking() {
        flashNode.ifPresent(flash -> {
            qmp.addBitmap(flash, BITMAP);
            qmp.run("block-dirty-bitmap-clear", PairQmp.bitmapRef(flash, BITMAP));
        });
    }

    /** Throws if the flash was written. Call this once the guest is paused for the switchover. */
    void throwIfWritten() {
        if (flashNode
                .filter(flash -> qmp.dirtyBytesByBitmap(flash).getOrDefault(BITMAP, 0L) > 0)
                .isPresent()) {
            throw new HypervisorException(
                    "the firmware wrote a UEFI variable during the memory copy, which is normal while the guest is booting",
                    true);
        }
    }
}
