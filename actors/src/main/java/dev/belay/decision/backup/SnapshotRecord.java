package dev.belay.decision.backup;

import dev.belay.model.ServerName;
import dev.belay.model.WireName;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;

/**
 * The journal's record of a VM snapshot. The record is available even if no server can currently
 * read the snapshot.
 *
 * @param id identifies one attempt to take the snapshot
 * @param node the server that stored the snapshot. For a pending snapshot, this is the node that
 *     runs the task.
 * @param directory the path of the snapshot, or an empty string until it is saved
 * @param error an empty string unless the attempt failed
 */
public record SnapshotRecord(
        String id,
        String vmId,
        String name,
        Instant created,
        ServerName node,
        @WireName("folder") String directory,
        String error) {
    private static final int MAX_ERROR_LENGTH = 400;
    private static final int MAX_FAILED_RECORDS = 20;

    public boolean pending() {
        return directory.isEmpty() && error.isEmpty();
    }

    public boolean failed() {
        return !error.isEmpty();
    }

    public SnapshotRecord asSaved(ServerName server, String savedDirectory) {
        return new SnapshotRecord(id, vmId, name, created, server, savedDirectory, "");
    }

    public SnapshotRecord asFailed(String cause) {
        var text = cause.substring(0, Math.min(cause.length(), MAX_ERROR_LENGTH));
        return new SnapshotRecord(
                id, vmId, name, created, node, "", text.isEmpty() ? "Unknown error" : text);
    }

    /**
     * Returns a VM's records with this record merged in. If two attempts use the same name, the
     * first in the journal wins. A late failure does not replace a success.
     */
    public List<SnapshotRecord> mergeInto(List<SnapshotRecord> records) {
        boolean isNameTaken =
                records.stream()
                        .anyMatch(existing -> existing.name.equals(name) && !existing.failed());
        boolean wasPending =
                records.stream().anyMatch(existing -> existing.id.equals(id) && existing.pending());
        if ((pending() && isNameTaken) || (failed() && !wasPending)) {
            return records;
        }
        var updated = new ArrayList<>(records);
        updated.removeIf(
                existing -> existing.id.equals(id) || existing.isReplacedBy(name, directory));
        updated.add(this);
        var failures = updated.stream().filter(SnapshotRecord::failed).toList();
        if (failures.size() > MAX_FAILED_RECORDS) {
            updated.remove(failures.getFirst());
        }
        return List.copyOf(updated);
    }

    /**
     * Returns whether a later journal event with the given snapshot name and directory makes this
     * record obsolete.
     */
    public boolean isReplacedBy(String otherName, String otherDirectory) {
        return name.equals(otherName) && (failed() || directory.equals(otherDirectory));
    }
}
