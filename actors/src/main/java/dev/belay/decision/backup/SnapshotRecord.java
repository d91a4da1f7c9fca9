package dev.belay.decision.backup;

import dev.belay.model.WireName;
import dev.belay.model.ServerName;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;

/**
 * What the cluster log knows of a snapshot, whether or not a server can read it now.
 *
 * @param id identifies one attempt to take it
 * @param node the server that stored it; until then, the node that runs its task
 * @param directory empty unless it is saved
 * @param error empty unless it failed
 */
public record SnapshotRecord(
        String id,
        String vmId,
        String name,
        Instant created,
        ServerName node,
        @WireName("folder") String directory,
        String error) {
    /** The cluster version that introduced these records. */
    public static final int MIN_CLUSTER_VERSION = 4;

    private static final int MAX_ERROR_LENGTH = 400;
    private static final int MAX_FAILURES = 20;

    public boolean pending() {
        return directory.isEmpty() && error.isEmpty();
    }

    public boolean failed() {
        return !error.isEmpty();
    }

    public SnapshotRecord savedIn(ServerName server, String savedDirectory) {
        return new SnapshotRecord(id, vmId, name, created, server, savedDirectory, "");
    }

    public SnapshotRecord failedWith(String cause) {
        var text = cause.substring(0, Math.min(cause.length(), MAX_ERROR_LENGTH));
        return new SnapshotRecord(
                id, vmId, name, created, node, "", text.isEmpty() ? "Unknown error" : text);
    }

    /**
     * Returns a VM's records after this one. The first attempt in the log gets a name, and a late
     * failure does not replace a success.
     */
    public List<SnapshotRecord> appliedTo(List<SnapshotRecord> records) {
        boolean isNameTaken =
                records.stream().anyMatch(existing -> existing.name.equals(name) && !existing.failed());
        boolean wasPending = records.stream().anyMatch(existing -> existing.id.equals(id) && existing.pending());
        if ((pending() && isNameTaken) || (failed() && !wasPending)) {
            return records;
        }
        var updated = new ArrayList<>(records);
        updated.removeIf(existing -> existing.id.equals(id) || existing.isReplacedBy(name, directory));
        updated.add(this);
        var failures = updated.stream().filter(SnapshotRecord::failed).toList();
        if (failures.size() > MAX_FAILURES) {
            updated.remove(failures.getFirst());
        }
        return List.copyOf(updated);
    }

    /** Whether news about the snapshot with this name and directory makes this record obsolete. */
    public boolean isReplacedBy(String otherName, String otherDirectory) {
        return name.equals(otherName) && (failed() || directory.equals(otherDirectory));
    }
}
