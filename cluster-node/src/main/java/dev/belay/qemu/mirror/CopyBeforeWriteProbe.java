package dev.belay.qemu.mirror;

import com.fasterxml.jackson.databind.node.ObjectNode;
import dev.belay.qemu.qmp.QmpClient;
import dev.belay.qemu.qmp.QmpException;
import dev.belay.qemu.replication.PairQmp;

/**
 * Checks that a backup job's copy-before-write snapshot is intact. The job copies each block before
 * the guest overwrites it. If such a copy fails, QEMU (11.1) lets later writes pass without
 * copying, yet the job ends without an error, leaving stale blocks on the target. The failure is
 * visible only by reading the snapshot. All methods block.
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
     * @param filterNode the job's copy-before-write node, which exists until the job is finalized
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
     * Tests whether the snapshot is readable by trying to open it as a Bochs image, which makes
     * QEMU read its first bytes. That format cannot refer to other files, so opening
     * guest-controlled data is safe.
     */
    boolean isSnapshotIntact() {
        var image = imageOptions();
        image.putObject("file")
                .put("driver", "snapshot-access")
                .put("read-only", true)
                .put("file", filterNode);
        return isReadable(qmp, image);
    }

    /** Returns whether the image's first bytes can be read, regardless of their content. */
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
