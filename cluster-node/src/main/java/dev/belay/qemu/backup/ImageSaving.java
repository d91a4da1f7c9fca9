package dev.belay.qemu.backup;

import dev.belay.backup.BackupDirectory;
import dev.belay.qemu.disk.QemuImg;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.host.StoredJson;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Writes images, such as compressed ones of what an NBD server shows. One after the other; any may
 * be broken off.
 */
public final class ImageSaving {
    private static final int MOST_KEPT = 2000;
    private static final Pattern PROGRESS = Pattern.compile("\\((\\d+)\\.\\d+/100%\\)");

    /** Hears how far it is. */
    public interface Progress {
        /** Whatever it throws breaks off the saving. */
        void at(int percent) throws IOException;
    }

    /** Up to here, qcow2's tables can address 4 KiB clusters. */
    private static final long SMALL_CLUSTERS_UP_TO = 4L << 40;

    private static final String ZSTD = "compression_type=zstd";

    private final QemuImg images;
    private final String program;
    private @Nullable Process running;
    private boolean brokenOff;

    public ImageSaving(QemuSettings settings) {
        program = settings.img().toString();
        images = new QemuImg(settings);
    }

    static String address(String host, int port, String export) {
        return "nbd://%s:%d/%s"
                .formatted(host.indexOf(':') < 0 ? host : "[" + host + "]", port, export);
    }

    void save(String from, Path to, Progress progress) throws IOException {
        convert(
                List.of(
                        "-U",
                        "-c",
                        "-o",
                        ZSTD,
                        "-t",
                        "writeback",
                        "-f",
                        "raw",
                        "-O",
                        "qcow2",
                        from,
                        to.toString()),
                progress);
    }

    /**
     * Saves only what differs from an earlier image. It compares, because dirty bitmaps do not
     * survive a failover.
     *
     * @param base relative to the new file
     * @return whether anything differs
     */
    boolean saveChanges(String from, Path base, Path to, Progress progress) throws IOException {
        long size = images.rawSize(String.valueOf(to.getFileName()), from);
        // A lock on a stopped VM's disk would keep it from starting.
        var source =
                from.startsWith("/")
                        ? "json:"
                                + StoredJson.MAPPER.writeValueAsString(
                                        Map.of(
                                                "driver",
                                                "raw",
                                                "file",
                                                Map.of(
                                                        "driver",
                                                        "file",
                                                        "filename",
                                                        from,
                                                        "locking",
                                                        "off")))
                        : from;
        // Guests write 4 KiB blocks; larger clusters would save their neighbors, too.
        var options = ZSTD + (size <= SMALL_CLUSTERS_UP_TO ? ",cluster_size=4096" : "");
        run(
                "create",
                List.of(
                        "-q",
                        "-u",
                        "-f",
                        "qcow2",
                        "-o",
                        options,
                        "-F",
                        "raw",
                        "-b",
                        source,
                        to.toString(),
                        Long.toString(size)),
                to,
                progress);
        long empty = Files.size(to);
        run(
                "rebase",
                List.of(
                        "-p",
                        "-c",
                        "-t",
                        "writeback",
                        "-f",
                        "qcow2",
                        "-F",
                        "qcow2",
                        "-b",
                        base.toString(),
                        to.toString()),
                to,
                progress);
        var earlier = to.resolveSibling(base);
        return Files.size(to) > empty
                || !new BackupDirectory(earlier.resolveSibling(""))
                        .diskSize(String.valueOf(earlier.getFileName()))
                        .equals(Optional.of(size));
    }

    /**
     * Has {@code qemu-img convert} write an image.
     *
     * @param words that follow; the last one is the new file
     */
    public void convert(List<String> words, Progress progress) throws IOException {
        run(
                "convert",
                Stream.concat(Stream.of("-p"), words.stream()).toList(),
                Path.of(words.getLast()),
                progress);
    }

    private void run(String action, List<String> words, Path to, Progress progress)
            throws IOException {
        // It has time: guests on this server go first.
        var command = new ArrayList<>(List.of("nice", "-n", "10", program, action));
        command.addAll(words);
        var process = start(new ProcessBuilder(command).redirectErrorStream(true));
        try (var output = process.getInputStream()) {
            var last = follow(output, progress);
            if (process.waitFor() != 0) {
                throw new HypervisorException(
                        isBrokenOff()
                                ? "The copy was canceled."
                                : "The disk could not be saved to %s: %s"
                                        .formatted(to.getFileName(), last),
                        true);
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IOException(e);
        } finally {
            process.destroyForcibly();
        }
    }

    private synchronized Process start(ProcessBuilder command) throws IOException {
        if (brokenOff) {
            throw new HypervisorException("The copy was canceled.", true);
        }
        var started = command.start();
        running = started;
        return started;
    }

    private synchronized boolean isBrokenOff() {
        return brokenOff;
    }

    public synchronized void breakOff() {
        brokenOff = true;
        if (running != null) {
            running.destroyForcibly();
        }
    }

    /** Returns what it said last that was no progress. */
    private static String follow(InputStream output, Progress progress) throws IOException {
        var said = new StringBuilder();
        int told = -1;
        for (int next = output.read(); next >= 0; next = output.read()) {
            if (said.length() < MOST_KEPT) {
                said.append((char) next);
            }
            if (next == '\r') {
                var percent = PROGRESS.matcher(said);
                if (percent.find() && Integer.parseInt(percent.group(1)) > told) {
                    told = Integer.parseInt(percent.group(1));
                    progress.at(told);
                }
                said.setLength(0);
            }
        }
        return new String(
                        said.toString().getBytes(StandardCharsets.ISO_8859_1),
                        StandardCharsets.UTF_8)
                .strip();
    }
}
