package dev.belay.persistence.raft.store;

import dev.belay.os.DurableFile;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.apache.ratis.util.MD5FileUtil;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps a second copy of a voter's newest Raft snapshot. After a power failure, that snapshot is
 * the only source of the checkpoints, and an older one is of no use because the Raft log in between
 * is deleted. The copy has its checksum in its name. All methods block.
 */
public record SpareSnapshot(Path directory, DamageNotice notice) {
    private static final Logger LOG = LoggerFactory.getLogger(SpareSnapshot.class);
    private static final Pattern NAME =
            Pattern.compile("(snapshot\\.\\d+_(\\d{1,18}))(\\.spare-[0-9a-f]+)?");
    private static final String SPARE_INFIX = ".spare-";

    /** Only a log that has never been trimmed is larger. */
    private static final long MAX_BYTES = 128 << 20;

    /** The copy must not fill the disk, because the node would then exit. */
    private static final long MIN_FREE_BYTES = 2 * MAX_BYTES;

    /**
     * Restores the snapshot from its copy, or the copy from the snapshot.
     *
     * @return false if both are damaged
     */
    public boolean repair() {
        var newest =
                matchingNames()
                        .max(Comparator.comparingLong(name -> Long.parseLong(name.group(2))));
        try {
            return newest.isEmpty() || repair(directory.resolve(newest.get().group(1)));
        } catch (IOException e) {
            LOG.warn("Cannot copy the cluster log's snapshot in {}: {}", directory, e.toString());
            return true;
        }
    }

    private Stream<Matcher> matchingNames() {
        return Stream.ofNullable(directory.toFile().list())
                .flatMap(Stream::of)
                .map(NAME::matcher)
                .filter(Matcher::matches);
    }

    private List<Path> spares() {
        return matchingNames()
                .filter(name -> name.group(3) != null)
                .map(name -> directory.resolve(name.group()))
                .toList();
    }

    private boolean repair(Path snapshot) throws IOException {
        var spare = Optional.<Path>empty();
        for (var file : spares()) {
            if (file.toString().startsWith(snapshot + SPARE_INFIX)) {
                spare = Optional.of(file);
            } else {
                Files.delete(file);
            }
        }
        if (snapshot.toFile().length() > MAX_BYTES) {
            return true;
        }
        var checksum = checksumOf(snapshot).filter(actual -> isRecorded(snapshot, actual));
        boolean isSpareIntact =
                spare.isPresent()
                        && checksumOf(spare.get())
                                .map(actual -> spareOf(snapshot, actual))
                                .equals(spare);
        if (Thread.currentThread().isInterrupted()) {
            // The voter is stopping, which makes reads fail however good the files are.
            return true;
        }
        if (checksum.isPresent() && !isSpareIntact) {
            if (spare.isPresent()) {
                Files.delete(spare.get());
                notice.report(
                        "The second copy of the snapshot %s was damaged, and is replaced."
                                .formatted(snapshot));
            }
            if (directory.toFile().getUsableSpace() > MIN_FREE_BYTES) {
                copy(snapshot, spareOf(snapshot, checksum.get()));
            }
        } else if (checksum.isEmpty() && isSpareIntact) {
            copy(spare.orElseThrow(), snapshot);
            var file = snapshot.toFile();
            MD5FileUtil.saveMD5File(file, MD5FileUtil.computeMd5ForFile(file));
            notice.report(
                    "The snapshot %s was damaged, and is restored from its second copy."
                            .formatted(snapshot));
        } else if (checksum.isEmpty() && Files.exists(spare.orElse(snapshot))) {
            // If the files are gone instead, the leader's snapshot has just replaced them.
            notice.report(
                    "The snapshot %s is damaged, and has no intact copy. A running node writes a new one."
                            .formatted(snapshot));
            return false;
        }
        return true;
    }

    private static Path spareOf(Path snapshot, String checksum) {
        return Path.of(snapshot + SPARE_INFIX + checksum);
    }

    private static Optional<String> checksumOf(Path file) {
        try {
            return Optional.of(MD5FileUtil.computeMd5ForFile(file.toFile()).toString());
        } catch (IOException _) {
            return Optional.empty();
        }
    }

    private static boolean isRecorded(Path snapshot, String checksum) {
        try {
            return checksum.equals(
                    String.valueOf(MD5FileUtil.readStoredMd5ForFile(snapshot.toFile())));
        } catch (IOException | IllegalArgumentException _) {
            return false;
        }
    }

    private void copy(Path source, Path target) throws IOException {
        var partialFile = directory.resolve("spare" + SnapshotExport.PARTIAL_SUFFIX);
        try {
            Files.copy(source, partialFile, StandardCopyOption.REPLACE_EXISTING);
            DurableFile.force(partialFile);
            Files.move(partialFile, target, StandardCopyOption.ATOMIC_MOVE);
            DurableFile.force(directory);
        } finally {
            Files.deleteIfExists(partialFile);
        }
    }
}
