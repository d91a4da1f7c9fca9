package dev.belay.qemu.guest;

import dev.belay.os.Await;
import dev.belay.qemu.qmp.QmpClient;
import dev.belay.qemu.runtime.AccessGrant;
import dev.belay.qemu.runtime.AccessGrants;
import dev.belay.replica.DataChannel;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.List;

/** A read-only channel that returns a PNG screenshot of the guest's display. */
public record GuestScreenshot(InputStream image) implements DataChannel {
    private static final int MAX_READ_BYTES = 32 * 1024;
    private static final Duration COMMAND_TIMEOUT = Duration.ofSeconds(5);

    /**
     * Takes a screenshot.
     *
     * @param accessGrants controls which files the sandboxed QEMU may access
     * @param tempFile a temporary file for QEMU's output, which is deleted before this method
     *     returns
     */
    public static GuestScreenshot take(QmpClient qmp, AccessGrants accessGrants, Path tempFile)
            throws IOException {
        var grantGroup = tempFile.getFileName().toString();
        try {
            accessGrants.set(grantGroup, List.of(AccessGrant.write(tempFile)));
            Await.result(
                    qmp.execute(
                            "screendump",
                            QmpClient.arguments()
                                    .put("filename", tempFile.toString())
                                    .put("format", "png"),
                            COMMAND_TIMEOUT));
            return new GuestScreenshot(Files.newInputStream(tempFile, StandardOpenOption.READ));
        } finally {
            accessGrants.revoke(grantGroup);
            Files.deleteIfExists(tempFile);
        }
    }

    @Override
    public byte[] read() throws IOException {
        return image.readNBytes(MAX_READ_BYTES);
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
