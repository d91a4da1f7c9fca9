package dev.belay.cli.vm;

import dev.belay.cli.backup.BackupList;
import dev.belay.cli.client.ApiPaths;
import dev.belay.cli.client.CliException;
import dev.belay.cli.common.Session;
import java.util.List;
import picocli.CommandLine.Option;
import tools.jackson.databind.node.ObjectNode;

/** The options of {@code belay vm delete} for removing the VM's backup schedule and snapshots. */
final class BackupCleanupOptions {
    @Option(names = "--remove-schedule", description = "Also remove the VM's backup schedule")
    private boolean removeSchedule;

    @Option(
            names = "--remove-snapshots",
            description = "Also remove the VM's snapshots, permanently. Backups are kept")
    private boolean removeSnapshots;

    /** Returns the snapshots to remove. Call this before the VM is deleted. */
    List<ObjectNode> snapshotsToRemove(Session session, String vmName) throws InterruptedException {
        return removeSnapshots
                ? new BackupList(session)
                        .listForVm(vmName).stream()
                                .filter(row -> row.path("snapshot").asBoolean(false))
                                .toList()
                : List.of();
    }

    /**
     * Removes the schedule and snapshots as requested. Call this only after the VM was deleted
     * successfully.
     */
    void cleanUp(Session session, String vmName, List<ObjectNode> snapshots)
            throws InterruptedException {
        if (removeSchedule && hasBackupSchedule(session, vmName)) {
            session.client().sendWithoutBody("DELETE", ApiPaths.vm(vmName) + "/backup/plan");
        }
        for (var snapshot : snapshots) {
            new BackupList(session).remove(snapshot);
        }
        try {
            reportRetainedBackups(session, vmName);
        } catch (CliException e) {
            // The deletion itself succeeded, so a failure to list the backups must not change the
            // exit code.
            session.err().println("WARNING: Cannot list the VM's backups: " + e.getMessage());
        }
    }

    private static boolean hasBackupSchedule(Session session, String vmName)
            throws InterruptedException {
        return session.client().get("/backups").body().findValuesAsString("vm").contains(vmName);
    }

    private void reportRetainedBackups(Session session, String vmName) throws InterruptedException {
        if (!removeSchedule && hasBackupSchedule(session, vmName)) {
            session.err()
                    .println(
                            "Its backup schedule is kept, and will apply to a new VM with the same name. To remove it: belay vm backup %s --every never"
                                    .formatted(vmName));
        }
        // The VM may still be listed as existing, because its deletion completes only after it has
        // stopped.
        var backupsResponse = session.client().getIfExists(ApiPaths.vm(vmName) + "/backups");
        if (backupsResponse.filter(response -> !response.body().isEmpty()).isPresent()
                || new BackupList(session).isDeletedVmWithBackups(vmName)) {
            session.err()
                    .println(
                            "To list the backups and snapshots that are kept: belay vm backups "
                                    + vmName);
        }
    }
}
