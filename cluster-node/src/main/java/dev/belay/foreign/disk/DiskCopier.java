package dev.belay.foreign.disk;

import dev.belay.foreign.ForeignVm;
import dev.belay.foreign.ImportException;
import dev.belay.input.Fields;
import dev.belay.os.DurableFile;
import dev.belay.os.Waiting;
import dev.belay.qemu.host.QemuSettings;
import java.io.EOFException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Optional;
import java.util.function.DoubleConsumer;
import java.util.function.IntConsumer;
import java.util.stream.Stream;
import java.util.zip.GZIPInputStream;
import java.util.zip.ZipException;
import org.apache.commons.io.input.BoundedInputStream;

/** Copies the disks of one import, while other threads watch free space and verify checksums. */
final class DiskCopier {
    private static final long SPACE_CHECK_MILLIS = 100;

    private final QemuSettings settings;
    private final Export export;
    private final List<ImportPlan.Disk> disks;
    private final Path directory;
    private final Monitor monitor;
    private final IntConsumer percent;
    private double total;
    private double done;
    private int reported;

    DiskCopier(
            QemuSettings settings,
            Export export,
            List<ImportPlan.Disk> disks,
            Path directory,
            Monitor monitor,
            IntConsumer percent) {
        this.settings = settings;
        this.export = export;
        this.disks = disks;
        this.directory = directory;
        this.monitor = monitor;
        this.percent = percent;
    }

    void run() throws IOException {
        var checksums = export.checksums(references());
        var verifier =
                Thread.ofPlatform().daemon().name("import-verify").start(() -> verify(checksums));
        var spaceWatch = Thread.ofVirtual().name("import-space").start(this::watchSpace);
        try {
            copyAll();
            verifier.join();
            monitor.check();
        } catch (IOException | RuntimeException e) {
            // An abort kills processes, and its reason matters more than their errors.
            monitor.check();
            throw e;
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IOException(e);
        } finally {
            spaceWatch.interrupt();
            verifier.interrupt();
        }
    }

    private List<String> references() {
        return disks.stream()
                .flatMap(disk ->
                        disk.foreign().origin() instanceof ForeignVm.File file
                                ? Stream.of(file.reference())
                                : Stream.empty())
                .toList();
    }

    private void verify(List<FileChecksum> checksums) {
        try {
            for (var checksum : checksums) {
                checksum.verify(monitor);
            }
        } catch (ImportException e) {
            monitor.abort(e);
        } catch (IOException | RuntimeException e) {
            monitor.abort(
                    new ImportException(
                            "Cannot verify the manifest's checksums: %s.".formatted(e),
                            "Check the storage that has the source."));
        }
    }

    private void watchSpace() {
        while (Waiting.millis(SPACE_CHECK_MILLIS)) {
            monitor.requireSpace(0);
        }
    }

    private void copyAll() throws IOException {
        var chunked = new HashMap<String, XvaDisks.Target>();
        var needed = new ArrayList<Long>();
        for (var disk : disks) {
            needed.add(
                    switch (disk.source()) {
                        case DiskSource.Image(var chain, _) -> chain.neededBytes(settings, monitor);
                        case DiskSource.Gzipped(var file, _) -> 2 * file.length();
                        case DiskSource.Chunks _, DiskSource.Blank _ -> 0L;
                        case DiskSource.Missing(var why) -> throw why;
                    });
            if (disk.source() instanceof DiskSource.Chunks(var name)
                    && chunked.put(name, new XvaDisks.Target(target(disk), disk.size())) != null) {
                throw new ImportException(
                        "The XVA attaches disk %s twice.".formatted(Fields.shown(name)),
                        "Detach the shared disk, and export the VM again.");
            }
        }
        long archive = chunked.isEmpty() ? 0 : Files.size(export.file());
        total = Math.max(1, archive + needed.stream().mapToLong(Long::longValue).sum());
        monitor.requireSpace((long) total);
        monitor.check();
        if (!chunked.isEmpty()) {
            XvaDisks.extract(export.file(), chunked, monitor, step(archive));
        }
        for (int k = 0; k < disks.size(); k++) {
            var disk = disks.get(k);
            if (disk.source() instanceof DiskSource.Image(var chain, _)) {
                chain.copy(target(disk), monitor, step(needed.get(k)));
            } else if (disk.source() instanceof DiskSource.Gzipped packed) {
                unpackAndCopy(packed, target(disk));
            }
            if (Files.exists(target(disk))) {
                DurableFile.force(target(disk), StandardOpenOption.WRITE);
            }
        }
        DurableFile.force(directory);
        DurableFile.force(Export.parent(directory));
    }

    private Path target(ImportPlan.Disk disk) {
        return ImportPlan.target(directory, disk);
    }

    /** Returns what reports the next step, which has this share of the total. */
    private DoubleConsumer step(long share) {
        double before = done;
        done += share;
        return fraction -> {
            // 100 % would suggest that the VM exists.
            int now = (int) Math.min(99, 100 * (before + fraction * share) / total);
            if (now > reported) {
                reported = now;
                percent.accept(now);
            }
        };
    }

    private void unpackAndCopy(DiskSource.Gzipped packed, Path target) throws IOException {
        var file = packed.file();
        var unpacked = directory.resolve("unpacked");
        var progress = step(file.length());
        try (var counted = BoundedInputStream.builder().setInputStream(file.open()).get();
                var in = new GZIPInputStream(counted, RawFile.CHUNK);
                var out = new RawFile(unpacked, monitor)) {
            var buffer = new byte[RawFile.CHUNK];
            long offset = 0;
            for (int length;
                    (length = in.readNBytes(buffer, 0, buffer.length)) > 0;
                    offset += length) {
                out.write(offset, buffer, length);
                progress.accept((double) counted.getCount() / file.length());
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
                        new Slice(file.name(), unpacked, 0, Files.size(unpacked), false),
                        packed.format(),
                        Optional.empty());
        monitor.requireSpace(chain.neededBytes(settings, monitor));
        monitor.check();
        chain.copy(target, monitor, step(file.length()));
        Files.delete(unpacked);
    }
}
