package dev.belay.qemu;

import dev.belay.job.Progress;
import dev.belay.job.ProgressJob;
import dev.belay.model.ByteCount;
import dev.belay.model.ClusterImage;
import dev.belay.model.Firmware;
import dev.belay.os.TimeMark;
import dev.belay.os.Tool;
import dev.belay.qemu.disk.BootLayout;
import dev.belay.qemu.disk.BulkQueue;
import dev.belay.qemu.disk.DiskFiles;
import dev.belay.qemu.disk.QemuImg;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.image.ImageSource;
import dev.belay.qemu.image.ImageSource.Source;
import dev.belay.qemu.image.QemuImgCommand;
import dev.belay.replica.HypervisorException;
import dev.belay.replica.ImageStore.Admission;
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
 * Makes an image of the cluster of somebody's file. If its job is canceled, nothing of it is left.
 */
final class ImageMaking {
    private static final Logger log = LoggerFactory.getLogger(ImageMaking.class);

    /** What is left of the hundred is for the sum. */
    private static final int CONVERTED = 80;

    /** If measuring a file takes longer, a lack of space is reported in the stream instead. */
    private static final Duration RESPOND_WITHIN = Duration.ofSeconds(10);

    private final QemuSettings settings;
    private final ServerImages images;
    private final String name;
    private final Path file;
    private final Admission admission;
    private final ProgressJob job;
    private boolean hasBegun;

    ImageMaking(
            QemuSettings settings,
            ServerImages images,
            String name,
            Path file,
            Admission admission,
            ProgressJob job) {
        this.settings = settings;
        this.images = images;
        this.name = name;
        this.file = file;
        this.admission = admission;
        this.job = job;
    }

    /**
     * Returns when there is an image, or nothing of it.
     *
     * @param whenBegun gets the job once it is known that the file can become one. Otherwise this
     *     fails with what is wrong
     * @param listensWithin if nobody reads the job by then, whoever asked was told that it failed
     */
    void run(Consumer<ProgressJob> whenBegun, Duration listensWithin)
            throws IOException, InterruptedException {
        var trouble = FileTrouble.of("The file", file);
        if (trouble.isPresent()) {
            throw new HypervisorException(
                    "%s The path was checked on server %s."
                            .formatted(trouble.get(), settings.serverName()),
                    false);
        }
        var sources = new ImageSource(settings);
        var source = sources.look(file);
        var part = images.begin();
        var started = TimeMark.now();
        try {
            long needed =
                    sources.neededBytes(
                            source,
                            _ -> {
                                refuseUnwanted();
                                if (started.isOlderThan(RESPOND_WITHIN)) {
                                    begin(whenBegun);
                                }
                            });
            images.refuseWithoutRoom(needed);
            begin(whenBegun);
            if (!job.awaitReader(listensWithin)) {
                throw new HypervisorException("Timed out waiting for the client.", false);
            }
            sources.refuseCutOff(source, _ -> refuseUnwanted());
            admit(part, source, writeInTurn(source, needed, part));
        } catch (IOException | RuntimeException e) {
            if (!hasBegun) {
                throw e;
            }
            log.warn("Could not create image '{}' from {}", name, file, e);
            job.tell(Progress.failed(String.valueOf(e.getMessage())));
        } finally {
            images.giveUp(part);
        }
    }

    private void begin(Consumer<ProgressJob> whenBegun) {
        if (!hasBegun) {
            hasBegun = true;
            whenBegun.accept(job);
        }
    }

    private WrittenImage writeInTurn(Source source, long needed, Path part) throws IOException {
        try (var _ =
                images.bulk()
                        .enterIfLarge(
                                needed,
                                BulkQueue.Urgency.BACKGROUND,
                                0,
                                "imports",
                                running -> {
                                    refuseUnwanted();
                                    job.news().waitingFor(running);
                                })) {
            return write(source, needed, part);
        }
    }

    /** Reports a phase that takes the job from one percentage to another. */
    private void report(int from, int to, long done, long total) {
        refuseUnwanted();
        var count = new ByteCount(done, total);
        if (from == 0) {
            images.refuseWithoutRoomAt(count); // Only the first phase writes.
        }
        job.news().bytes(from + count.percent() * (to - from) / 100, done, total);
    }

    private WrittenImage write(Source source, long needed, Path part) throws IOException {
        if (source.medium()) {
            return copy(source, part);
        }
        Files.createFile(part);
        var result =
                QemuImgCommand.convert(settings)
                        .nice()
                        .directWrites(DiskFiles.bypassesCache(part))
                        .with("-f", source.format(), "-O", "qcow2")
                        .with(file.toString(), part.toString())
                        .tool()
                        .run(status -> report(0, CONVERTED, status.bytesOf(needed), needed));
        if (!result.ok()) {
            throw new HypervisorException(
                    "Cannot convert %s: %s"
                            .formatted(Tool.word(file.toString()), result.complaint()),
                    false);
        }
        return WrittenImage.of(part, read -> report(CONVERTED, 100, read.done(), read.total()));
    }

    private WrittenImage copy(Source medium, Path part) throws IOException {
        try (var in = Files.newInputStream(file)) {
            var written =
                    WrittenImage.copy(
                            in,
                            part,
                            medium.length(),
                            done -> report(0, 100, done, medium.length()));
            if (written.bytes() != medium.length()) {
                throw new HypervisorException(
                        "The file %s changed while it was being copied (original size: %d bytes). Try again when nothing is writing to it."
                                .formatted(Tool.word(file.toString()), medium.length()),
                        false);
            }
            return written;
        }
    }

    private void refuseUnwanted() {
        if (job.isCanceled()) {
            throw new HypervisorException("The image import was canceled.", false);
        }
    }

    private void admit(Path part, Source source, WrittenImage written) throws IOException {
        var image =
                new ClusterImage(
                        name,
                        written.sum(),
                        source.medium(),
                        written.bytes(),
                        Math.toIntExact(Math.ceilDiv(source.size(), QemuImg.MIB)));
        refuseUnwanted();
        // The same image may be here already, and in use.
        boolean isNew = !Files.exists(images.paths().file(image));
        images.finish(part, image);
        var refusal = admission.admit(image);
        if (refusal.isPresent()) {
            if (isNew) {
                images.drop(image);
            }
            throw new HypervisorException(refusal.get(), false);
        }
        var mismatch =
                source.medium()
                        ? Optional.<String>empty()
                        : BootLayout.of(settings, images.paths().file(image).toString(), "qcow2")
                                .mismatch(Firmware.BIOS);
        job.tell(
                Progress.succeeded(Map.of("server", settings.serverName(), "name", name))
                        .withWarning(mismatch.map(why -> "This image " + why)));
    }
}
