package dev.belay.backup;

import static java.nio.charset.StandardCharsets.US_ASCII;

import dev.belay.decision.backup.BackupParameters;
import dev.belay.input.Mappers;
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
import java.util.function.Consumer;
import tools.jackson.databind.node.ObjectNode;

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
        Files.write(writer.imagePath("root"), header().array());
        return writer;
    }

    /** Returns the first sector of a qcow2 image that names no other file. */
    static ByteBuffer header() {
        return ByteBuffer.allocate(512)
                .putInt(0x514649fb)
                .putInt(3)
                .putLong(24, 64 << 20)
                .putInt(100, 104);
    }

    static ByteBuffer headerWithBackingFile(String file, String format) {
        return header().putLong(8, 256)
                .putInt(16, file.length())
                .put(256, file.getBytes(US_ASCII))
                .putInt(104, 0xe2792aca)
                .putInt(108, format.length())
                .put(112, format.getBytes(US_ASCII));
    }

    /** Changes four bytes, as failing storage would: the size and the modification time stay. */
    public static void corrupt(Path file) throws IOException {
        var modifiedAt = Files.getLastModifiedTime(file);
        var bytes = Files.readAllBytes(file);
        for (int i = bytes.length - 4; i < bytes.length; i++) {
            bytes[i] = (byte) ~bytes[i];
        }
        Files.setLastModifiedTime(Files.write(file, bytes), modifiedAt);
    }

    /** Makes a backup's manifest match a file that was edited. */
    public static void updateChecksum(Path file) throws IOException {
        var checksum = Checksum.of(file, _ -> {});
        editManifest(
                file.resolveSibling(""),
                manifest ->
                        manifest.withObjectProperty("files")
                                .putObject(String.valueOf(file.getFileName()))
                                .put("bytes", checksum.bytes())
                                .put("sha256", checksum.sha256()));
    }

    static void editManifest(Path backup, Consumer<ObjectNode> edit) throws IOException {
        var file = backup.resolve(BackupDirectory.MANIFEST_FILE);
        var manifest = (ObjectNode) Mappers.PLAIN.readTree(file.toFile());
        edit.accept(manifest);
        Files.writeString(file, manifest.toString());
    }

    public BackupSeries.PruneResult saveAndPrune(
            String name, BackupContext context, int keepCount, String... protectedDirectories)
            throws IOException {
        var writer = begin(name, context, keepCount, protectedDirectories);
        writer.removeAbandonedBackups();
        writer.complete(512, _ -> {});
        return writer.prune(RemovalGuard.NONE, _ -> {});
    }

    public List<String> backupNames() throws IOException {
        return new BackupDirectory(target).fileNames();
    }
}
