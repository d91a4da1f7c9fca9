package dev.belay.lab;

import static dev.belay.lab.FileExtent.BLOCK_BYTES;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;

/**
 * A backing file system for a {@link CachedDrive} that can have unreadable sectors.
 *
 * <p>The file system is XFS, and its last block belongs to the file {@code bad-block}. After the
 * mount, the loop device is shortened by that block, so the kernel fails every read of it. To make
 * a sector unreadable, that block is cloned into the drive's image. Writing to a cloned block
 * allocates a new one, just as a drive remaps a sector. No process is involved, and the clone
 * survives a power cut.
 *
 * <p>As on a drive with 4 KiB sectors, a write to only a part of an unreadable block fails.
 */
record BadSectors(Path backingImage, Path backingMountPoint, long imageBytes) {
    private static final String BAD_BLOCK_FILE = "bad-block";

    /** XFS keeps some of the space that it reports as free: on Linux 7.3, nearly 1%. */
    private static final int ALLOCATION_MARGIN_DIVISOR = 64;

    static void requireTools() {
        if (!Shell.isInstalled("mkfs.xfs") || !Shell.isInstalled("xfs_io")) {
            throw new LabException(
                    "bad sectors require `mkfs.xfs` and `xfs_io` on the PATH (Debian: apt-get install xfsprogs)");
        }
    }

    private Path badBlockFile() {
        return backingMountPoint.resolve(BAD_BLOCK_FILE);
    }

    /** Creates the file system, and leaves it unmounted. */
    void format() throws IOException {
        resize(backingImage, imageBytes);
        Shell.run(
                "mkfs.xfs",
                "-q",
                "-K",
                "-m",
                "reflink=1",
                "-l",
                "size=64m",
                backingImage.toString());
        mountWhole();
        allocateLastBlock();
        Shell.run("umount", backingMountPoint.toString());
    }

    /**
     * XFS cannot be asked for a certain block, but it continues a file where the file ends. This
     * method therefore takes nearly all space, keeps the block that is closest to the end, and
     * extends the file from there.
     */
    private void allocateLastBlock() throws IOException {
        var file = badBlockFile();
        long freeBytes = Files.getFileStore(backingMountPoint).getUsableSpace();
        long marginBytes = imageBytes / ALLOCATION_MARGIN_DIVISOR;
        fallocate("--offset=0", (freeBytes - marginBytes) / BLOCK_BYTES * BLOCK_BYTES);
        var highest =
                FileExtent.listAll(file).stream()
                        .max(Comparator.comparingLong(FileExtent::deviceEnd))
                        .orElseThrow();
        resize(file, highest.fileEnd());
        freeAllButLastBlock();
        long gapBytes = imageBytes - highest.deviceEnd();
        if (gapBytes > 0) {
            fallocate("--offset=" + highest.fileEnd(), gapBytes);
            freeAllButLastBlock();
        }
        FileBytes.invert(file, badBlockOffset(), BLOCK_BYTES);
        var extents = FileExtent.listAll(file);
        if (extents.size() != 1 || extents.getFirst().deviceEnd() != imageBytes) {
            throw new LabException(
                    "cannot prepare bad sectors, because XFS did not allocate its last block: "
                            + extents);
        }
    }

    private void freeAllButLastBlock() throws IOException {
        fallocate("--punch-hole", badBlockOffset());
    }

    private long badBlockOffset() throws IOException {
        return Files.size(badBlockFile()) - BLOCK_BYTES;
    }

    private void fallocate(String option, long length) {
        Shell.run("fallocate", option, "--length=" + length, badBlockFile().toString());
    }

    private static void resize(Path file, long bytes) {
        Shell.run("truncate", "--size=" + bytes, file.toString());
    }

    /** Mounts the file system, and then removes the bad block from its device. */
    void mount() {
        // XFS refuses to mount unless it can read its last block.
        resize(backingImage, imageBytes);
        mountWhole();
        resize(backingImage, imageBytes - BLOCK_BYTES);
        Shell.run("losetup", "--set-capacity", CachedDrive.deviceAt(backingMountPoint));
    }

    /** Ignores the UUID, because an earlier mount may linger after a power cut. */
    private void mountWhole() {
        Shell.run(
                "mount",
                "-o",
                "loop,discard,nouuid",
                backingImage.toString(),
                backingMountPoint.toString());
    }

    /** Replaces the blocks that the extents occupy in a drive's image with the bad block. */
    void insertInto(Path driveImage, List<FileExtent> extents) throws IOException {
        // Relative names avoid quoting in the commands of xfs_io.
        var command = new ArrayList<>(List.of("env", "-C", backingMountPoint.toString(), "xfs_io"));
        long source = badBlockOffset();
        for (var extent : extents) {
            for (long at = extent.deviceOffset(); at < extent.deviceEnd(); at += BLOCK_BYTES) {
                command.add("-c");
                command.add(
                        "reflink -q %s %s %s %s"
                                .formatted(BAD_BLOCK_FILE, source, at, BLOCK_BYTES));
            }
        }
        command.addAll(List.of("-c", "fsync", driveImage.toString()));
        Shell.run(command.toArray(String[]::new));
    }
}
