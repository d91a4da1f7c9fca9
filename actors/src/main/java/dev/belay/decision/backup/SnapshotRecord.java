package dev.belay.decision.backup;

import dev.belay.model.ServerName;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;

/**
 * What the cluster log knows of a snapshot, whether or not a server can read it now.
 *
 * @param id identifies one attempt to take it
 * @param node the server that stored it; until then, the node that runs its task
 * @param folder empty unless it is saved
 * @param error empty unless it failed
 */
public record SnapshotRecord(
        String id,
        String vmId,
        String name,
        Instant created,
        ServerName node,
        String folder,
        String error) {
    /** The cluster version that introduced these records. */
    public static final int SINCE = 4;

    private static final int MAX_ERROR_LENGTH = 400;
    private static final int MAX_FAILURES = 20;

    public boolean pending() {
        return folder.isEmpty() && error.isEmpty();
    }

    public boolean failed() {
        return !error.isEmpty();
    }

    public SnapshotRecord savedIn(ServerName server, String directory) {
        return new SnapshotRecord(id, vmId, name, created, server, directory, "");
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
                records.stream().anyMatch(old -> old.name.equals(name) && !old.failed());
        boolean wasPending = records.stream().anyMatch(old -> old.id.equals(id) && old.pending());
        if ((pending() && isNameTaken) || (failed() && !wasPending)) {
            return records;
        }
        var next = new ArrayList<>(records);
        next.removeIf(old -> old.id.equals(id) || old.isReplacedBy(name, folder));
        next.add(this);
        var failures = next.stream().filter(SnapshotRecord::failed).toList();
        if (failures.size() > MAX_FAILURES) {
            next.remove(failures.getFirst());
        }
        return List.copyOf(next);
    }

    /** Whether news about the snapshot with this name and directory makes this record obsolete. */
    public boolean isReplacedBy(String snapshot, String directory) {
        return name.equals(snapshot) && (failed() || folder.equals(directory));
    }
}
