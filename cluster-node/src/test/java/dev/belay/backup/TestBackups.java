package dev.belay.backup;

import dev.belay.decision.backup.BackupParameters;
import dev.belay.model.BackupContext;
import dev.belay.model.BackupOptions;
import dev.belay.model.spec.DiskKind;
import dev.belay.model.spec.DiskSpec;
import dev.belay.replica.RemovalGuard;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.Set;

/**
 * Writes small backups of the VM "web" to a target directory, with the same steps that a server
 * uses.
 */
public record TestBackups(Path target) {
    public static final String SPEC =
            """
            {"name": "web", "memoryMiB": 64, "disks": [{"name": "root", "kind": "MIRRORED", "image": "root.qcow2", "format": "qcow2", "sizeMiB": 0}]}
            """;

    public static final DiskSpec DISK =
            new DiskSpec("root", DiskKind.MIRRORED, Optional.empty(), "raw", 0);

    public static BackupContext context(String clusterId, String vmId, String series) {
        return new BackupContext(
                clusterId, vmId, new BackupOptions(series, false), List.of(), List.of(), List.of());
    }

    /** Begins a backup whose disk image consists only of a qcow2 header. */
    public BackupWriter begin(
            String name, BackupContext context, int keepCount, String... protectedDirectories)
            throws IOException {
        var writer =
                new BackupWriter(
                        "web",
                        new BackupParameters(
                                target.resolve(name).toString(),
                                SPEC,
                                keepCount,
                                Set.of(protectedDirectories)),
                        context);
        writer.assignSequenceNumber();
        Files.write(
                writer.imagePath("root"),
                ByteBuffer.allocate(512).putInt(0x514649fb).putLong(24, 64 << 20).array());
        return writer;
    }

    public BackupSeries.PruneResult saveAndPrune(
            String name, BackupContext context, int keepCount, String... protectedDirectories)
            throws IOException {
        var writer = begin(name, context, keepCount, protectedDirectories);
        writer.removeAbandonedBackups();
        writer.complete(512, _ -> {});
        return writer.prune(RemovalGuard.NONE);
    }

    public List<String> backupNames() throws IOException {
        return new BackupDirectory(target).fileNames();
    }
}
