package dev.belay.foreign.disk;

import dev.belay.foreign.ImportException;
import dev.belay.input.Fields;
import dev.belay.job.StepNews;
import dev.belay.model.ByteCount;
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

/** Copies the disks of one import, while other threads watch free space and verify checksums. */
final class DiskCopier {
    /** 100% would suggest that the VM exists. */
    private static final int LAST_PERCENT = 99;

    private final QemuSettings settings;
    private final Export export;
    private final List<ImportPlan.Disk> disks;
    private final Path directory;
    private final Monitor monitor;
    private final StepNews news;
    private long total;
    private long done;
    private volatile boolean isCopied;

    DiskCopier(
            QemuSettings settings,
            Export export,
            List<ImportPlan.Disk> disks,
            Path directory,
            Monitor monitor,
            StepNews news) {
        this.settings = settings;
        this.export = export;
        this.disks = disks;
        this.directory = directory;
        this.monitor = monitor;
        this.news = news;
    }

    void run() throws IOException {
        var checksums =
                export.checksums(
                        disks.stream().flatMap(disk -> disk.source().files().stream()).toList());
        monitor.supervise(Tool.STALL_LIMIT, this::copyAll, () -> verify(checksums));
    }

    private void verify(List<FileChecksum> checksums) throws IOException {
        long all = checksums.stream().mapToLong(checksum -> checksum.file().length()).sum();
        var verified = new AtomicLong();
        for (var checksum : checksums) {
            checksum.verify(block -> {
                monitor.check();
                long now = verified.addAndGet(block);
                if (isCopied) {
                    news.bytes(LAST_PERCENT, now, all);
                }
            });
        }
    }

    private void copyAll() throws IOException {
        var chunked = new HashMap<String, XvaDisks.Target>();
        var copies = new HashMap<Path, ChainCopy>();
        for (var disk : disks) {
            total +=
                    switch (disk.source()) {
                        case DiskSource.Image(var chain) -> {
                            var copy =
                                    ChainCopy.prepare(
                                            settings, chain, monitor, disk.checks()::warn);
                            copies.put(target(disk), copy);
                            yield copy.neededBytes();
                        }
                        case DiskSource.Packed packed -> 2 * packed.storedBytes();
                        case DiskSource.Chunks _, DiskSource.Blank _ -> 0L;
                        case DiskSource.Missing(var why) -> throw why;
                    };
            if (disk.source() instanceof DiskSource.Chunks(var name)
                    && chunked.put(name, new XvaDisks.Target(target(disk), disk.size())) != null) {
                throw new ImportException(
                        "The XVA attaches disk %s twice.".formatted(Fields.shown(name)),
                        "Detach the shared disk, and export the VM again.");
            }
        }
        long archive = chunked.isEmpty() ? 0 : Files.size(export.file());
        total += archive;
        monitor.requireSpace(total);
        monitor.check();
        if (!chunked.isEmpty()) {
            XvaDisks.extract(export.file(), chunked, monitor, step(archive));
        }
        for (var disk : disks) {
            var copy = copies.get(target(disk));
            if (copy != null) {
                copy.writeTo(target(disk), step(copy.neededBytes()));
            } else if (disk.source() instanceof DiskSource.Packed packed) {
                unpackAndCopy(disk, packed);
            }
            if (Files.exists(target(disk))) {
                DurableFile.force(target(disk), StandardOpenOption.WRITE);
                disk.checks().checkCopy(disk.foreign(), target(disk));
            }
        }
        DurableFile.force(directory);
        DurableFile.force(Export.parent(directory));
        isCopied = true;
    }

    private Path target(ImportPlan.Disk disk) {
        return ImportPlan.target(directory, disk);
    }

    /** Returns what reports the next step, which has this share of the total. */
    private DoubleConsumer step(long share) {
        long before = done;
        done += share;
        return fraction -> {
            monitor.check();
            var now = new ByteCount(before + (long) (fraction * share), total);
            news.bytes(Math.min(LAST_PERCENT, now.percent()), now.done(), total);
        };
    }

    private void unpackAndCopy(ImportPlan.Disk disk, DiskSource.Packed packed) throws IOException {
        var file = packed.parts().getFirst();
        var unpacked = directory.resolve("unpacked");
        var progress = step(packed.storedBytes());
        long packedLength = packed.length();
        try (var counted =
                        BoundedInputStream.builder()
                                .setInputStream(Slice.join(packed.parts()))
                                .get();
                InputStream in =
                        packed.gzip() ? new GZIPInputStream(counted, RawFile.CHUNK) : counted;
                var out = new RawFile(unpacked, monitor)) {
            var buffer = new byte[RawFile.CHUNK];
            long offset = 0;
            for (int length;
                    (length = in.readNBytes(buffer, 0, buffer.length)) > 0;
                    offset += length) {
                out.write(offset, buffer, length);
                progress.accept((double) counted.getCount() / packedLength);
            }
            out.setLength(offset);
        } catch (EOFException | ZipException e) {
            throw new ImportException(
                    "%s is truncated or damaged: %s.".formatted(file.name(), e.getMessage()),
                    "Export or copy it again.");
        }
        var chain =
                ImageChain.of(
                        settings,
                        new Slice(file.name(), unpacked, 0, Files.size(unpacked), false, List.of()),
                        packed.format(),
                        Optional.empty());
        disk.checks().checkContent(disk.foreign(), chain);
        var copy = ChainCopy.prepare(settings, chain, monitor, disk.checks()::warn);
        monitor.requireSpace(copy.neededBytes());
        monitor.check();
        copy.writeTo(target(disk), step(packed.storedBytes()));
        Files.delete(unpacked);
    }
}
