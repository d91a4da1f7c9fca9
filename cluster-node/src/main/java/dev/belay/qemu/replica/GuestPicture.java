package dev.belay.qemu.replica;

import dev.belay.os.Waiting;
import dev.belay.qemu.qmp.QmpClient;
import dev.belay.replica.GuestLine;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.List;

/** What a guest showed at one moment, as a PNG image. */
record GuestPicture(InputStream image) implements GuestLine {
    private static final int MOST_AT_ONCE = 32 * 1024;
    private static final Duration LIMIT = Duration.ofSeconds(5);

    /** Has QEMU write the image to a file of that name, which is gone when this returns. */
    static GuestPicture take(QmpClient qemu, Grants grants, Path file) throws IOException {
        var purpose = file.getFileName().toString();
        try {
            grants.set(purpose, List.of(Grant.write(file)));
            Waiting.reply(
                    qemu.execute(
                            "screendump",
                            QmpClient.arguments()
                                    .put("filename", file.toString())
                                    .put("format", "png"),
                            LIMIT));
            return new GuestPicture(Files.newInputStream(file, StandardOpenOption.READ));
        } finally {
            grants.revoke(purpose);
            Files.deleteIfExists(file);
        }
    }

    @Override
    public byte[] read() throws IOException {
        return image.readNBytes(MOST_AT_ONCE);
    }

    @Override
    public void write(byte[] bytes) {
        throw new UnsupportedOperationException("A screenshot is read-only.");
    }

    @Override
    public void close() {
        try {
            image.close();
        } catch (IOException e) {
            throw new UncheckedIOException("Could not close the screenshot file", e);
        }
    }
}
