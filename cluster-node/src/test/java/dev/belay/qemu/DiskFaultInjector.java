package dev.belay.qemu;

import dev.belay.qemu.qmp.QmpClient;
import dev.belay.qemu.replication.PairQmp;
import tools.jackson.databind.node.ObjectNode;

/**
 * Injects I/O errors into a VM's disk by inserting a {@code blkdebug} block node in the QEMU
 * storage daemon that serves the disk.
 */
final class DiskFaultInjector {
    private static final int EIO = 5;
    private static final int SECTOR_BYTES = 512;

    private DiskFaultInjector() {}

    /** Makes all further requests of the given I/O type, such as "read", fail. */
    static void failAll(PairQmp storageQmp, int diskIndex, String ioType) {
        inject(storageQmp, diskIndex, errorRule(ioType));
    }

    /** Makes all further reads of one sector fail. */
    static void failSectorReads(PairQmp storageQmp, int diskIndex, long sector) {
        inject(storageQmp, diskIndex, errorRule("read").put("sector", sector));
    }

    private static ObjectNode errorRule(String ioType) {
        return QmpClient.arguments().put("event", "none").put("iotype", ioType).put("errno", EIO);
    }

    /**
     * Inserts the blkdebug node between the disk's raw-format node (named "legN") and its child
     * (named "lockN").
     */
    private static void inject(PairQmp storageQmp, int diskIndex, ObjectNode errorRule) {
        var blkdebugOptions =
                QmpClient.arguments()
                        .put("driver", "blkdebug")
                        .put("node-name", "bad" + diskIndex)
                        .put("image", "lock" + diskIndex);
        blkdebugOptions.putArray("inject-error").add(errorRule);
        storageQmp.run("blockdev-add", blkdebugOptions);
        var reopenArgs = QmpClient.arguments();
        reopenArgs
                .putArray("options")
                .addObject()
                .put("driver", "raw")
                .put("node-name", "leg" + diskIndex)
                .put("file", "bad" + diskIndex)
                .put("discard", "unmap");
        storageQmp.run("blockdev-reopen", reopenArgs);
    }

    /**
     * Makes QEMU read a sector as the guest would. A read error is printed by QEMU and is not
     * reported to the caller.
     */
    static void readSector(PairQmp guestQmp, int diskIndex, long sector) {
        var command = "qemu-io vd%d \"read %d %d\"";
        guestQmp.run(
                "human-monitor-command",
                QmpClient.arguments()
                        .put(
                                "command-line",
                                command.formatted(diskIndex, sector * SECTOR_BYTES, SECTOR_BYTES)));
    }
}
