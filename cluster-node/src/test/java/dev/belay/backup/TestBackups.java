package dev.belay.backup;

import dev.belay.decision.backup.BackupOrder;
import dev.belay.model.BackupContext;
import dev.belay.model.BackupOptions;
import dev.belay.replica.RemovalGuard;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.Set;

/** Writes small backups as a server does. */
public record TestBackups(Path target) {
    public static final String SPEC =
            """
            {"name": "web", "memoryMiB": 64, "disks": [{"name": "root", "kind": "MIRRORED", "image": "root.qcow2", "format": "qcow2", "sizeMiB": 0}]}
            """;

    public static BackupContext history(String cluster, String vmId, String series) {
        return new BackupContext(
                cluster, vmId, new BackupOptions(series, false), List.of(), List.of(), List.of());
    }

    public BackupWriter begin(String name, BackupContext history, int keep, String... needed)
            throws IOException {
        var writer =
                new BackupWriter(
                        "web",
                        new BackupOrder(
                                target.resolve(name).toString(), SPEC, keep, Set.of(needed)),
                        Optional.of(history));
        writer.assignSequence();
        Files.write(
                writer.image("root"),
                ByteBuffer.allocate(512).putInt(0x514649fb).putLong(24, 64 << 20).array());
        return writer;
    }

    public BackupSeries.Pruned save(String name, BackupContext history, int keep, String... needed)
            throws IOException {
        var writer = begin(name, history, keep, needed);
        writer.removeAbandoned();
        writer.complete(512, _ -> {});
        return writer.prune(RemovalGuard.NONE);
    }

    public List<String> names() throws IOException {
        return new BackupDirectory(target).files();
    }
}
