package dev.belay.qemu;

import dev.belay.input.StepNews;
import dev.belay.model.ClusterImage;
import dev.belay.model.Firmware;
import dev.belay.os.Tool;
import dev.belay.qemu.backup.ImageSaving;
import dev.belay.qemu.disk.BootLayout;
import dev.belay.qemu.disk.DiskFiles;
import dev.belay.qemu.disk.ImageSource;
import dev.belay.qemu.disk.ImageSource.Source;
import dev.belay.qemu.disk.QemuImg;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.replica.GuestLine;
import dev.belay.replica.HypervisorException;
import dev.belay.replica.ImageStore.Admission;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Makes an image of the cluster of somebody's file. It tells in lines of JSON how far it is. Who
 * stops listening breaks it off; then nothing of it is left.
 */
final class ImageMaking implements GuestLine {
    private static final Logger log = LoggerFactory.getLogger(ImageMaking.class);

    /** What is left of the hundred is for the sum. */
    private static final int CONVERTED = 80;

    private final QemuSettings settings;
    private final ServerImages images;
    private final String name;
    private final Path file;
    private final Admission admission;
    private final ImageSaving saving;
    private final StepNews news = new StepNews();
    private final CountDownLatch heard = new CountDownLatch(1);
    private volatile boolean isUnwanted;

    ImageMaking(
            QemuSettings settings,
            ServerImages images,
            String name,
            Path file,
            Admission admission) {
        this.settings = settings;
        this.images = images;
        this.name = name;
        this.file = file;
        this.admission = admission;
        this.saving = new ImageSaving(settings);
    }

    /**
     * Returns when there is an image, or nothing of it.
     *
     * @param whenBegun gets the line once it is known that the file can become one. Otherwise this
     *     fails with what is wrong
     * @param listensWithin if nobody reads the line by then, whoever asked was told that it failed
     */
    void run(Consumer<GuestLine> whenBegun, Duration listensWithin) throws IOException {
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
        try {
            images.refuseWithoutRoom(source.needed());
            whenBegun.accept(this);
            try {
                awaitListener(listensWithin);
                sources.refuseCutOff(source);
                admit(part, source, write(source, part));
            } catch (IOException | RuntimeException e) {
                log.warn("Could not create image '{}' from {}", name, file, e);
                news.failed(String.valueOf(e.getMessage()));
            }
        } finally {
            images.giveUp(part);
            news.end();
        }
    }

    private void awaitListener(Duration limit) throws IOException {
        try {
            if (!heard.await(limit.toMillis(), TimeUnit.MILLISECONDS)) {
                throw new HypervisorException("Timed out waiting for the client.", false);
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IOException(e);
        }
    }

    private WrittenImage write(Source source, Path part) throws IOException {
        if (source.medium()) {
            return copy(source, part);
        }
        Files.createFile(part);
        saving.convert(
                List.of(
                        "-t",
                        DiskFiles.bypassesCache(part) ? "none" : "writeback",
                        "-f",
                        source.format(),
                        "-O",
                        "qcow2",
                        file.toString(),
                        part.toString()),
                percent -> {
                    images.refuseWithoutRoomAt(percent, source.needed());
                    news.percent(percent * CONVERTED / 100);
                });
        return WrittenImage.of(part);
    }

    private WrittenImage copy(Source medium, Path part) throws IOException {
        try (var in = Files.newInputStream(file)) {
            var written =
                    WrittenImage.copy(
                            in,
                            part,
                            medium.length(),
                            percent -> {
                                refuseUnwanted();
                                images.refuseWithoutRoomAt(percent, medium.length());
                                news.percent(percent);
                            });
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
        if (isUnwanted) {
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
        var line =
                new HashMap<String, Object>(
                        Map.of("done", true, "server", settings.serverName(), "name", name));
        if (!source.medium()) {
            BootLayout.of(settings, images.paths().file(image).toString(), "qcow2")
                    .mismatch(Firmware.BIOS)
                    .ifPresent(why -> line.put("warning", "This image " + why));
        }
        news.tell(line);
    }

    @Override
    public byte[] read() throws IOException {
        heard.countDown();
        return news.next();
    }

    @Override
    public void write(byte[] bytes) {
        throw new UnsupportedOperationException("An image stream is read-only.");
    }

    /** Whoever wanted it is gone, or has read its end. */
    @Override
    public void close() {
        isUnwanted = true;
        heard.countDown();
        saving.breakOff();
        news.end();
    }
}
