package dev.belay.importer.disk;

import dev.belay.importer.ImportException;
import dev.belay.input.FieldReader;
import dev.belay.job.ProgressStream;
import dev.belay.model.ByteProgress;
import dev.belay.os.DurableFile;
import dev.belay.os.Tool;
import dev.belay.qemu.host.QemuSettings;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.HashMap;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.DoubleConsumer;
import java.util.zip.GZIPInputStream;
import java.util.zip.ZipException;
import org.apache.commons.io.input.BoundedInputStream;

/**
 * Copies the disks of an imported VM or group of VMs. While the copy runs, other threads monitor
 * the free space and verify the export's checksums.
 */
final class DiskCopier {
    /** Progress stays below 100%, because the VM still has to be created after the copy. */
    private static final int MAX_PERCENT = 99;

    private final QemuSettings settings;
    private final VmExport export;
    private final List<ImportPlan.Disk> disks;
    private final Path directory;
    private final ImportMonitor monitor;
    private final ProgressStream progressStream;
    private long totalBytes;
    private long bytesOfStartedSteps;
    private volatile boolean copyFinished;

    DiskCopier(
            QemuSettings settings,
            VmExport export,
            List<ImportPlan.Disk> disks,
            Path directory,
            ImportMonitor monitor,
            ProgressStream progressStream) {
        this.settings = settings;
        this.export = export;
        this.disks = disks;
        this.directory = directory;
        this.monitor = monitor;
        this.progressStream = progressStream;
    }

    void run() throws IOException {
        var checksums =
                export.checksums(
                        disks.stream().flatMap(disk -> disk.source().files().stream()).toList());
        monitor.supervise(Tool.STALL_TIMEOUT, this::copyAll, () -> verifyChecksums(checksums));
    }

    private void verifyChecksums(List<FileChecksum> checksums) throws IOException {
        long bytesToVerify =
                checksums.stream().mapToLong(checksum -> checksum.file().length()).sum();
        var verifiedCounter = new AtomicLong();
        for (var checksum : checksums) {
            checksum.verify(blockLength -> {
                monitor.checkNotAborted();
                long bytesVerified = verifiedCounter.addAndGet(blockLength);
                if (copyFinished) {
                    progressStream.reportBytes(MAX_PERCENT, bytesVerified, bytesToVerify);
                }
            });
        }
    }

    /**
     * A {@code Packed} source counts twice toward the total, because it is first unpacked and then
     * copied. All {@code XvaChunks} sources are extracted together from their archive.
     */
    private void copyAll() throws IOException {
        var xvaTargets = new HashMap<String, XvaDiskExtractor.Target>();
        var copiers = new HashMap<Path, ImageChainCopier>();
        for (var disk : disks) {
            totalBytes +=
                    switch (disk.source()) {
                        case DiskSource.Image(var chain) -> {
                            var copier =
                                    ImageChainCopier.prepare(
                                            settings, chain, monitor, disk.validator()::warn);
                            copiers.put(targetFile(disk), copier);
                            yield copier.estimatedRawBytes();
                        }
                        case DiskSource.Packed packed -> 2 * packed.storedBytes();
                        case DiskSource.XvaChunks _, DiskSource.Blank _ -> 0L;
                        case DiskSource.Missing(var error) -> throw error;
                    };
            if (disk.source() instanceof DiskSource.XvaChunks(var name)
                    && xvaTargets.put(
                                    name,
                                    new XvaDiskExtractor.Target(targetFile(disk), disk.sizeBytes()))
                            != null) {
                throw new ImportException(
                        "The XVA attaches disk %s twice."
                                .formatted(FieldReader.toDisplayText(name)),
                        "Detach the shared disk, and export the VM again.");
            }
        }
        long archiveBytes = xvaTargets.isEmpty() ? 0 : Files.size(export.file());
        totalBytes += archiveBytes;
        monitor.abortUnlessSpaceFor(totalBytes);
        monitor.checkNotAborted();
        if (!xvaTargets.isEmpty()) {
            XvaDiskExtractor.extract(export.file(), xvaTargets, monitor, beginStep(archiveBytes));
        }
        for (var disk : disks) {
            var copier = copiers.get(targetFile(disk));
            if (copier != null) {
                copier.writeTo(targetFile(disk), beginStep(copier.estimatedRawBytes()));
            } else if (disk.source() instanceof DiskSource.Packed packed) {
                unpackAndCopy(disk, packed);
            }
            if (Files.exists(targetFile(disk))) {
                DurableFile.force(targetFile(disk), StandardOpenOption.WRITE);
                disk.validator()
                        .warnIfPartitionedFor4kSectors(disk.foreignDisk(), targetFile(disk));
            }
        }
        DurableFile.force(directory);
        DurableFile.force(VmExport.parentDirectory(directory));
        copyFinished = true;
    }

    private Path targetFile(ImportPlan.Disk disk) {
        return ImportPlan.targetFile(directory, disk);
    }

    /**
     * Returns a listener that converts the completed fraction of the next step into overall
     * progress.
     *
     * @param stepBytes the step's share of {@code totalBytes}
     */
    private DoubleConsumer beginStep(long stepBytes) {
        long bytesBefore = bytesOfStartedSteps;
        bytesOfStartedSteps += stepBytes;
        return fraction -> {
            monitor.checkNotAborted();
            var byteProgress =
                    new ByteProgress(bytesBefore + (long) (fraction * stepBytes), totalBytes);
            progressStream.reportBytes(
                    Math.min(MAX_PERCENT, byteProgress.percent()),
                    byteProgress.doneBytes(),
                    totalBytes);
        };
    }

    private void unpackAndCopy(ImportPlan.Disk disk, DiskSource.Packed packed) throws IOException {
        var firstChunk = packed.chunks().getFirst();
        var unpackedFile = directory.resolve("unpacked");
        var progress = beginStep(packed.storedBytes());
        long packedLength = packed.length();
        try (var countingStream =
                        BoundedInputStream.builder()
                                .setInputStream(FileSlice.concatenate(packed.chunks()))
                                .get();
                InputStream in =
                        packed.gzip()
                                ? new GZIPInputStream(countingStream, RawDiskWriter.CHUNK_BYTES)
                                : countingStream;
                var out = new RawDiskWriter(unpackedFile, monitor)) {
            var buffer = new byte[RawDiskWriter.CHUNK_BYTES];
            long offset = 0;
            for (int length;
                    (length = in.readNBytes(buffer, 0, buffer.length)) > 0;
                    offset += length) {
                out.write(offset, buffer, length);
                progress.accept((double) countingStream.getCount() / packedLength);
            }
            out.setLength(offset);
        } catch (EOFException | ZipException e) {
            throw new ImportException(
                    "%s is truncated or damaged: %s.".formatted(firstChunk.name(), e.getMessage()),
                    "Export or copy it again.");
        }
        var chain =
                ImageChain.of(
                        settings,
                        new FileSlice(
                                firstChunk.name(),
                                unpackedFile,
                                0,
                                Files.size(unpackedFile),
                                false,
                                List.of()),
                        packed.format(),
                        Optional.empty());
        disk.validator().checkContent(disk.foreignDisk(), chain);
        var copier = ImageChainCopier.prepare(settings, chain, monitor, disk.validator()::warn);
        monitor.abortUnlessSpaceFor(copier.estimatedRawBytes());
        monitor.checkNotAborted();
        copier.writeTo(targetFile(disk), beginStep(packed.storedBytes()));
        Files.delete(unpackedFile);
    }
}
