package dev.belay.backup;

import dev.belay.os.DurableFile;
import dev.belay.os.FileHandle;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * An empty file that records that the file beside it failed its last verification (safety rule 49).
 * It is on the backup storage, because a verification needs no cluster. All methods block.
 */
final class DamageMarker {
    static final String SUFFIX = ".damaged";

    private static final Logger LOG = LoggerFactory.getLogger(DamageMarker.class);

    private DamageMarker() {}

    static boolean isSet(Path file) {
        return Files.exists(Path.of(file + SUFFIX), LinkOption.NOFOLLOW_LINKS);
    }

    /** Does not throw, because a backup on read-only storage can still be verified. */
    static void update(Path file, boolean isDamaged) {
        if (isSet(file) == isDamaged) {
            return;
        }
        try (var directory = FileHandle.openDirectory(file.resolveSibling(""))) {
            var marker = directory.path().resolve(file.getFileName() + SUFFIX);
            if (isDamaged) {
                Files.createFile(marker);
            } else {
                Files.delete(marker);
            }
            DurableFile.force(directory.path());
        } catch (IOException e) {
            LOG.debug("Cannot record the verification of {}", file, e);
        }
    }
}
