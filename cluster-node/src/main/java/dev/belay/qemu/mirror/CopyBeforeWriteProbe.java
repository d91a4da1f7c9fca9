package dev.belay.qemu.mirror;

import dev.belay.qemu.qmp.QmpClient;
import dev.belay.qemu.qmp.QmpException;
import dev.belay.qemu.replication.PairQmp;
import tools.jackson.databind.node.ObjectNode;

/**
 * Checks that a backup job's copy-before-write snapshot is intact. All methods are blocking.
 *
 * <p>The job copies each block before the guest overwrites it. Once such a copy has failed, QEMU
 * 11.1 skips the copy for all later writes, which leaves stale blocks in the backup. The job
 * reports no error, so only reading the snapshot reveals the failure.
 */
final class CopyBeforeWriteProbe {
    private static final String PROBE_NODE = "probe";
    private static final String PROBE_FORMAT = "bochs";
    private static final String WRONG_FORMAT_ERROR = "not in Bochs format";

    private final PairQmp qmp;
    private final String filterNode;

    /**
     * Creates a probe for one job.
     *
     * @param filterNode the job's copy-before-write block node, which exists until the job is
     *     finalized
     */
    CopyBeforeWriteProbe(PairQmp qmp, String filterNode) {
        this.qmp = qmp;
        this.filterNode = filterNode;
    }

    /** Returns whether QEMU was built with the image format that the probe needs. */
    static boolean isSupported(PairQmp qmp) {
        var image = imageOptions();
        image.putObject("file").put("driver", "null-co").put("read-zeroes", true);
        return isReadable(qmp, image);
    }

    private static ObjectNode imageOptions() {
        return QmpClient.arguments()
                .put("driver", PROBE_FORMAT)
                .put("node-name", PROBE_NODE)
                .put("read-only", true);
    }

    /**
     * Tests whether the snapshot is readable. To make QEMU read the first bytes, this method tries
     * to open the snapshot as a Bochs image. The Bochs format cannot refer to other files, so it is
     * safe for guest-controlled data.
     */
    boolean isSnapshotIntact() {
        var image = imageOptions();
        image.putObject("file")
                .put("driver", "snapshot-access")
                .put("read-only", true)
                .put("file", filterNode);
        return isReadable(qmp, image);
    }

    /**
     * Returns whether the image's first bytes can be read. A wrong-format error counts as success,
     * because it shows that QEMU has read them.
     */
    private static boolean isReadable(PairQmp qmp, ObjectNode image) {
        try {
            qmp.run("blockdev-add", image);
        } catch (QmpException e) {
            if (e.kind() != QmpException.Kind.REFUSED) {
                throw e;
            }
            return String.valueOf(e.getMessage()).contains(WRONG_FORMAT_ERROR);
        }
        qmp.run("blockdev-del", QmpClient.arguments().put("node-name", PROBE_NODE));
        return true;
    }
}
