package dev.belay.cli.backup;

import dev.belay.backup.BackupDirectory;
import dev.belay.backup.BackupImage;
import dev.belay.cli.client.CliException;
import dev.belay.os.Tool;
import java.io.IOException;
import java.io.PrintWriter;
import java.nio.file.Path;
import java.util.List;

/**
 * Checks that a backup's disk images can be decompressed. This detects some damage even in a backup
 * without checksums.
 */
public final class ImageReadCheck {
    private ImageReadCheck() {}

    /**
     * Throws if an image cannot be read. If {@code qemu-img} is not installed, prints a warning
     * instead.
     */
    public static void verify(BackupDirectory backup, PrintWriter err) throws InterruptedException {
        for (var image : backup.imageNames()) {
            err.println("Checking that %s is readable …".formatted(image));
            err.flush();
            try {
                if (!isReadable(backup.path().resolve(image))) {
                    throw new CliException(
                            "The backup is damaged: %s cannot be read completely. Nothing was changed."
                                    .formatted(image),
                            new BackupVerifier(err).lastGoodBackupHint(backup));
                }
            } catch (IOException _) {
                err.println(
                        "WARNING: Check skipped because qemu-img is not installed on this machine.");
            }
        }
    }

    /** Reads the whole image by converting it to a target that discards the data. */
    private static boolean isReadable(Path image) throws IOException, InterruptedException {
        try (var source = BackupImage.open(image)) {
            var command =
                    List.of(
                            System.getenv().getOrDefault("BELAY_QEMU_IMG", "qemu-img"),
                            "convert",
                            "-n",
                            source.qemuName(),
                            "--target-is-zero",
                            "--target-image-opts",
                            "driver=null-co,size=1P");
            return Tool.of(command).discardingOutput().spawn().waitFor() == 0;
        }
    }
}
