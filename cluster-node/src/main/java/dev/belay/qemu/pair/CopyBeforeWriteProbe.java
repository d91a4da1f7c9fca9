package dev.belay.qemu.pair;

import com.fasterxml.jackson.databind.node.ObjectNode;
import dev.belay.qemu.qmp.QmpClient;
import dev.belay.qemu.qmp.QmpException;

/**
 * The blocks that a copy needs as they were when it began, while the guest writes over them. If one
 * of them could not be copied in time, QEMU (11.1) lets later writes pass without copying what they
 * replace, and its job still ends without an error: old blocks are then where new ones should be.
 * Only who reads what was kept hears of it. Blocks.
 */
final class CopyBeforeWriteProbe {
    private static final String PROBE_NODE = "probe";
    private static final String FORMAT = "bochs";
    private static final String WRONG_FORMAT_ERROR = "not in Bochs format";

    private final PairQmp qmp;
    private final String filterNode;

    /**
     * @param filterNode the node by which the job keeps them; it is there until the job is finalized
     */
    CopyBeforeWriteProbe(PairQmp qmp, String filterNode) {
        this.qmp = qmp;
        this.filterNode = filterNode;
    }

    /** Whether this QEMU can be asked. One that was built without the format cannot. */
    static boolean isSupported(PairQmp qmp) {
        var image = imageOptions();
        image.putObject("file").put("driver", "null-co").put("read-zeroes", true);
        return isReadable(qmp, image);
    }

    private static ObjectNode imageOptions() {
        return QmpClient.arguments()
                .put("driver", FORMAT)
                .put("node-name", PROBE_NODE)
                .put("read-only", true);
    }

    /**
     * To open a disk as an image means to read its first bytes. This format names no other files,
     * whatever a guest may have written there.
     */
    boolean isSnapshotIntact() {
        var image = imageOptions();
        image.putObject("file")
                .put("driver", "snapshot-access")
                .put("read-only", true)
                .put("file", filterNode);
        return isReadable(qmp, image);
    }

    /** Whether the first bytes can be read; what they are makes no difference. */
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
