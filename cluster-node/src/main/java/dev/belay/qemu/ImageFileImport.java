package dev.belay.qemu;

import dev.belay.job.ProgressJob;
import dev.belay.job.ProgressLine;
import dev.belay.model.ByteProgress;
import dev.belay.model.ClusterImage;
import dev.belay.model.spec.Firmware;
import dev.belay.os.TimeMark;
import dev.belay.os.Tool;
import dev.belay.qemu.disk.BootLayout;
import dev.belay.qemu.disk.BulkQueue;
import dev.belay.qemu.disk.DiskFiles;
import dev.belay.qemu.disk.QemuImg;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.image.ImageSourceInspector;
import dev.belay.qemu.image.ImageSourceInspector.Source;
import dev.belay.qemu.image.QemuImgCommand;
import dev.belay.replica.HypervisorException;
import dev.belay.replica.ImageStore.Registrar;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Imports a disk image or ISO file from this server into the cluster's image store. A canceled
 * import leaves no files behind.
 */
final class ImageFileImport {
    private static final Logger log = LoggerFactory.getLogger(ImageFileImport.class);

    /**
     * The share of the reported progress for converting the file to qcow2. The remainder is for
     * computing the checksum.
     */
    private static final int CONVERSION_PERCENT = 80;

    /**
     * If calculating the required space takes longer than this, the import is reported as started
     * anyway. A lack of space then fails the job instead of the request.
     */
    private static final Duration MAX_RESPONSE_DELAY = Duration.ofSeconds(10);

    private final QemuSettings settings;
    private final LocalImageStore images;
    private final String name;
    private final Path file;
    private final Registrar registrar;
    private final ProgressJob job;
    private boolean isStartReported;

    ImageFileImport(
            QemuSettings settings,
            LocalImageStore images,
            String name,
            Path file,
            Registrar registrar,
            ProgressJob job) {
        this.settings = settings;
        this.images = images;
        this.name = name;
        this.file = file;
        this.registrar = registrar;
        this.job = job;
    }

    /**
     * Runs the import and blocks until it has succeeded or been cleaned up. Failures are thrown
     * until {@code onStarted} is called; later failures are reported through the job.
     *
     * @param onStarted receives the job once the file has passed the initial checks
     * @param clientTimeout how long to wait for the client to start reading the job's progress. If
     *     the client has not started by then, its request has failed, and the import is aborted.
     */
    void run(Consumer<ProgressJob> onStarted, Duration clientTimeout)
            throws IOException, InterruptedException {
        var problem = FileAccessProblem.of("The file", file);
        if (problem.isPresent()) {
            throw new HypervisorException(
                    "%s The path was checked on server %s."
                            .formatted(problem.get(), settings.serverName()),
                    false);
        }
        var inspector = new ImageSourceInspector(settings);
        var source = inspector.inspect(file);
        var partialFile = images.newPartialFile();
        var startTime = TimeMark.now();
        try {
            long neededBytes =
                    inspector.neededBytes(
                            source,
                            _ -> {
                                throwIfCanceled();
                                if (startTime.isOlderThan(MAX_RESPONSE_DELAY)) {
                                    reportStartOnce(onStarted);
                                }
                            });
            images.requireFreeSpace(neededBytes);
            reportStartOnce(onStarted);
            if (!job.awaitReader(clientTimeout)) {
                throw new HypervisorException("Timed out waiting for the client.", false);
            }
            inspector.requireComplete(source, _ -> throwIfCanceled());
            commitAndRegister(
                    partialFile, source, waitInQueueAndWrite(source, neededBytes, partialFile));
        } catch (IOException | RuntimeException e) {
            if (!isStartReported) {
                throw e;
            }
            log.warn("Could not create image '{}' from {}", name, file, e);
            job.send(ProgressLine.failed(String.valueOf(e.getMessage())));
        } finally {
            images.discardPartialFile(partialFile);
        }
    }

    private void reportStartOnce(Consumer<ProgressJob> onStarted) {
        if (!isStartReported) {
            isStartReported = true;
            onStarted.accept(job);
        }
    }

    private WrittenImage waitInQueueAndWrite(Source source, long neededBytes, Path partialFile)
            throws IOException {
        try (var _ =
                images.bulkQueue()
                        .acquireIfLarge(
                                neededBytes,
                                BulkQueue.Urgency.BACKGROUND,
                                0,
                                "imports",
                                runningJobs -> {
                                    throwIfCanceled();
                                    job.nonThrowingReporter().reportWaiting(runningJobs);
                                })) {
            return writeImage(source, neededBytes, partialFile);
        }
    }

    /**
     * Reports the progress of one phase, scaled to that phase's range of the overall percentage.
     */
    private void reportProgress(int fromPercent, int toPercent, long doneBytes, long totalBytes) {
        throwIfCanceled();
        var progress = new ByteProgress(doneBytes, totalBytes);
        if (fromPercent == 0) {
            images.recheckFreeSpace(progress); // Only the first phase uses up disk space.
        }
        job.nonThrowingReporter()
                .reportBytes(
                        fromPercent + progress.percent() * (toPercent - fromPercent) / 100,
                        doneBytes,
                        totalBytes);
    }

    private WrittenImage writeImage(Source source, long neededBytes, Path partialFile)
            throws IOException {
        if (source.iso()) {
            return copyIso(source, partialFile);
        }
        Files.createFile(partialFile);
        var result =
                QemuImgCommand.convert(settings)
                        .withLowPriority()
                        .withDirectWrites(DiskFiles.supportsDirectIo(partialFile))
                        .withArgs("-f", source.format(), "-O", "qcow2")
                        .withArgs(file.toString(), partialFile.toString())
                        .toTool()
                        .run(status ->
                                reportProgress(
                                        0,
                                        CONVERSION_PERCENT,
                                        status.processedBytes(neededBytes),
                                        neededBytes));
        if (!result.isSuccess()) {
            throw new HypervisorException(
                    "Cannot convert %s: %s"
                            .formatted(Tool.shellQuote(file.toString()), result.errorMessage()),
                    false);
        }
        return WrittenImage.flushAndChecksum(
                partialFile,
                progress ->
                        reportProgress(
                                CONVERSION_PERCENT,
                                100,
                                progress.doneBytes(),
                                progress.totalBytes()));
    }

    private WrittenImage copyIso(Source iso, Path partialFile) throws IOException {
        try (var in = Files.newInputStream(file)) {
            var written =
                    WrittenImage.copy(
                            in,
                            partialFile,
                            iso.totalFileBytes(),
                            doneBytes -> reportProgress(0, 100, doneBytes, iso.totalFileBytes()));
            if (written.bytes() != iso.totalFileBytes()) {
                throw new HypervisorException(
                        "The file %s changed while it was being copied (original size: %d bytes). Try again when nothing is writing to it."
                                .formatted(Tool.shellQuote(file.toString()), iso.totalFileBytes()),
                        false);
            }
            return written;
        }
    }

    private void throwIfCanceled() {
        if (job.isCanceled()) {
            throw new HypervisorException("The image import was canceled.", false);
        }
    }

    private void commitAndRegister(Path partialFile, Source source, WrittenImage written)
            throws IOException {
        var image =
                new ClusterImage(
                        name,
                        written.sha256(),
                        source.iso(),
                        written.bytes(),
                        Math.toIntExact(Math.ceilDiv(source.virtualSize(), QemuImg.MIB)));
        throwIfCanceled();
        // An identical image may already be in use on this server. It must not be deleted if the
        // cluster refuses the import.
        boolean isNew = !Files.exists(images.paths().file(image));
        images.commit(partialFile, image);
        var refusal = registrar.register(image);
        if (refusal.isPresent()) {
            if (isNew) {
                images.delete(image);
            }
            throw new HypervisorException(refusal.get(), false);
        }
        var firmwareMismatch =
                source.iso()
                        ? Optional.<String>empty()
                        : BootLayout.of(settings, images.paths().file(image).toString(), "qcow2")
                                .mismatchReason(Firmware.BIOS);
        job.send(
                ProgressLine.succeeded(Map.of("server", settings.serverName(), "name", name))
                        .withWarning(firmwareMismatch.map(reason -> "This image " + reason)));
    }
}
