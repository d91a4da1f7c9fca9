package dev.belay.qemu.backup;

import dev.belay.qemu.host.QemuSettings;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;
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

    private final String program;
    private @Nullable Process running;
    private boolean brokenOff;

    public ImageSaving(QemuSettings settings) {
        program = settings.img().toString();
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
     * Has {@code qemu-img convert} write an image.
     *
     * @param words that follow; the last one is the new file
     */
    public void convert(List<String> words, Progress progress) throws IOException {
        // It has time: guests on this server go first.
        var command = new ArrayList<>(List.of("nice", "-n", "10", program, "convert", "-p"));
        command.addAll(words);
        var process = start(new ProcessBuilder(command).redirectErrorStream(true));
        try (var output = process.getInputStream()) {
            var last = follow(output, progress);
            if (process.waitFor() != 0) {
                throw new HypervisorException(
                        isBrokenOff()
                                ? "The copy was canceled."
                                : "The disk could not be saved to %s: %s"
                                        .formatted(Path.of(words.getLast()).getFileName(), last),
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
