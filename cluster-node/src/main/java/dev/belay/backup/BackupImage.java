package dev.belay.backup;

import static java.nio.charset.StandardCharsets.US_ASCII;

import dev.belay.decision.backup.BackupSources;
import dev.belay.os.FileHandle;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * A backup's disk image with its chain, opened so that qemu-img can read nothing else (safety rule
 * 50). Whoever can write to the backup storage can replace a file or rewrite its header after any
 * check, and qemu-img has no option to refuse an external data file. It therefore sees neither the
 * files' names nor their headers. Each layer is a VMDK descriptor in memory, which joins a checked
 * copy of the header to the rest of the open file. All methods block.
 */
public final class BackupImage implements AutoCloseable {
    /**
     * One image of the chain. Both paths are valid until the chain is closed.
     *
     * @param qemuName what to pass to qemu-img for this image and those below it
     */
    public record Layer(Path file, String qemuName) {}

    private final List<FileHandle> handles = new ArrayList<>();
    private final List<Layer> layers = new ArrayList<>();

    private BackupImage() {}

    /** Returns whether a disk's source image must be treated as part of a backup. */
    public static boolean isInBackup(String image) {
        return BackupSources.isBackupImagePath(image)
                || new BackupDirectory(Path.of(image).resolveSibling("")).manifest().isPresent();
    }

    /** Throws with the reason if any image of the chain is missing or names another file. */
    public static BackupImage open(Path image) throws IOException {
        var opened = new BackupImage();
        try {
            opened.openLayers(
                    new BackupDirectory(image.resolveSibling("")),
                    String.valueOf(image.getFileName()),
                    1);
            return opened;
        } catch (IOException | RuntimeException e) {
            opened.close();
            throw e;
        }
    }

    private void openLayers(BackupDirectory backup, String name, int depth) throws IOException {
        if (depth > BackupChain.MAX_LENGTH) {
            throw new IOException("its chain is circular or too long");
        }
        Path file;
        Qcow2Header header;
        try (var directory = FileHandle.openDirectory(backup.path())) {
            file = retain(directory.openRegularFile(name));
            header = readHeader(backup, name, file);
        } catch (IOException e) {
            throw depth == 1
                    ? e
                    : new IOException(
                            BackupVerification.ancestorProblem(
                                    backup, String.valueOf(e.getMessage())),
                            e);
        }
        if (header.hasBackingFile()) {
            openLayers(
                    backup.parentBackup()
                            .orElseThrow(() -> new IOException("its manifest has just changed")),
                    name,
                    depth + 1);
        }
        var descriptor = retain(FileHandle.createInMemory());
        long dataSectors = Math.ceilDiv(Files.size(file), Qcow2Header.SECTOR_BYTES) - 1;
        Files.write(
                descriptor,
                ByteBuffer.allocate(2 * Qcow2Header.SECTOR_BYTES)
                        .put(describe(descriptor, file, dataSectors).getBytes(US_ASCII))
                        .put(
                                Qcow2Header.SECTOR_BYTES,
                                header.toSector(layers.stream().findFirst().map(Layer::qemuName)))
                        .array());
        layers.addFirst(new Layer(file, qemuNameOf(descriptor)));
    }

    /** The header is the second sector of the descriptor's own file. */
    private static String describe(Path descriptor, Path file, long dataSectors) {
        return """
        version=1
        CID=fffffffe
        parentCID=ffffffff
        createType="monolithicFlat"
        RW 1 FLAT "%s" 1
        RW %d FLAT "%s" 1
        """
                .formatted(descriptor, dataSectors, file);
    }

    private static String qemuNameOf(Path descriptor) {
        return """
        json:{"driver":"qcow2","file":{"driver":"vmdk","file":{"driver":"file","filename":"%s"}}}\
        """
                .formatted(descriptor);
    }

    private Path retain(FileHandle handle) {
        handles.add(handle);
        return handle.path();
    }

    private static Qcow2Header readHeader(BackupDirectory backup, String name, Path file)
            throws IOException {
        var parent = backup.parentBackup();
        if (parent.filter(earlier -> !backup.mayBuildOn(earlier)).isPresent()) {
            throw new IOException(
                    "%s names the parent %s, which is not in its series"
                            .formatted(BackupDirectory.MANIFEST_FILE, parent.get().name()));
        }
        return Qcow2Header.read(
                file, name, parent.map(earlier -> "../%s/%s".formatted(earlier.name(), name)));
    }

    /** Returns why {@link #open} would refuse this one image, without looking at those below it. */
    static Optional<String> findProblem(BackupDirectory backup, String name) {
        try (var directory = FileHandle.openDirectory(backup.path());
                var file = directory.openRegularFile(name)) {
            var _ = readHeader(backup, name, file.path());
            return Optional.empty();
        } catch (IOException e) {
            return Optional.of(String.valueOf(e.getMessage()));
        }
    }

    /** Returns the image and those that it depends on, newest first. */
    public List<Layer> layers() {
        return List.copyOf(layers);
    }

    /** Returns every path that QEMU opens for {@link #qemuName}. */
    public List<Path> openPaths() {
        return handles.stream().map(FileHandle::path).toList();
    }

    public String qemuName() {
        return layers.getFirst().qemuName();
    }

    @Override
    public void close() {
        handles.forEach(FileHandle::close);
    }
}
