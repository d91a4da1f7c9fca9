package dev.belay.qemu.pair;

import dev.belay.model.VmSpec;
import dev.belay.qemu.replica.QemuCommand;
import dev.belay.replica.HypervisorException;
import java.util.Optional;

/**
 * Sees whether UEFI writes a variable while the guest's memory is copied. QEMU does not copy its
 * flash memory again after such a write, and the other server would put the older bytes on the
 * disk: a VM with such a gap in its variables may never boot again. Blocks.
 */
final class FlashWriteDetector {
    private static final String BITMAP = "flash-written";

    private final PairQmp qmp;

    /** Empty: the VM has no such flash memory. */
    private final Optional<String> flashNode;

    FlashWriteDetector(PairQmp qmp, VmSpec spec) {
        this.qmp = qmp;
        this.flashNode = spec.flashDiskIndex().map(QemuCommand::topNodeName);
    }

    /** Call this before the first page is sent. A move that was given up has left its bitmap. */
    void start() {
        flashNode.ifPresent(flash -> {
            qmp.addBitmap(flash, BITMAP);
            qmp.run("block-dirty-bitmap-clear", PairQmp.bitmapRef(flash, BITMAP));
        });
    }

    /** Call this when the guest is paused for the last step. */
    void throwIfWritten() {
        if (flashNode.filter(flash -> qmp.dirtyBytes(flash).getOrDefault(BITMAP, 0L) > 0).isPresent()) {
            throw new HypervisorException(
                    "the firmware wrote a UEFI variable during the memory copy, which is normal while the guest is booting",
                    true);
        }
    }
}
