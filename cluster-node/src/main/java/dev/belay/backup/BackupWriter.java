package dev.belay.backup;

import dev.belay.decision.backup.BackupParameters;
import dev.belay.input.CheckedJson;
import dev.belay.input.Mappers;
import dev.belay.job.ByteCounter;
import dev.belay.model.BackupContext;
import dev.belay.model.ByteProgress;
import dev.belay.os.DurableFile;
import dev.belay.os.FileHandle;
import dev.belay.replica.RemovalGuard;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CancellationException;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import tools.jackson.databind.node.ObjectNode;

/**
 * Writes one backup. Its directory has a temporary name until all files are complete and flushed.
 * All file access is blocking.
 */
public final class BackupWriter {
    private static final Logger LOG = LoggerFactory.getLogger(BackupWriter.class);

    private final BackupParameters parameters;
    private final Path finalPath;
    private final BackupDirectory unfinishedBackup;
    private final String vm;
    private final Instant createdAt = Instant.now();

    /** The series that this backup joins, such as the VM's daily backups. */
    private final BackupSeries series;

    private final List<String> removedBackups = new ArrayList<>();

    /** Identifies this backup's series and its position in that series. */
    private BackupManifest.Origin origin;

    private volatile Optional<BackupDirectory> parent = Optional.empty();
    private boolean unchanged;
    private Optional<Boolean> freezeHeld = Optional.empty();
    private Optional<BackupManifest> parentManifest = Optional.empty();
    private final Map<String, List<String>> baselines = new TreeMap<>();
    private final Set<Path> clonedImages = new HashSet<>();
    private final FileVerifier verifier = new FileVerifier();

    /**
     * Creates the directory under its temporary name. This call must be fast, because the guest may
     * be frozen meanwhile. Reading the other backups is slow, and is left to {@link
     * #assignSequenceNumber}.
     */
    public BackupWriter(String vm, BackupParameters parameters, BackupContext context)
            throws IOException {
        this.vm = vm;
        this.parameters = parameters;
        var requestedPath = Path.of(parameters.directory());
        series = new BackupSeries(requestedPath.resolveSibling(""), vm, context);

        finalPath = reserveDirectory(requestedPath);
        unfinishedBackup = new BackupDirectory(unfinishedPath(finalPath));
        origin = series.unnumberedOrigin();
        try {
            unfinishedBackup.writeJson(BackupDirectory.MANIFEST_FILE, manifest(Map.of(), 0));
        } catch (IOException e) {
            discard();
            throw e;
        }
    }

    private BackupManifest manifest(Map<String, Checksum> files, long restoredSizeBytes) {
        return new BackupManifest(
                BackupManifest.FORMAT,
                vm,
                String.valueOf(finalPath.getFileName()),
                createdAt.toString(),
                Optional.of(origin),
                files,
                restoredSizeBytes,
                parent.map(BackupDirectory::name),
                unchanged,
                snapshotName(),
                Optional.of(baselines),
                series.context().sourceDoubt(),
                freezeHeld);
    }

    public Optional<String> snapshotName() {
        return series.context().options().snapshotName();
    }

    /** Assigns the next sequence number in the series. Call this before copying the disks. */
    public void assignSequenceNumber() throws IOException {
        origin = series.nextOrigin();
        unfinishedBackup.writeJson(BackupDirectory.MANIFEST_FILE, manifest(Map.of(), 0));
    }

    /**
     * Chooses the parent, which is the backup that an incremental backup builds on. Call this after
     * {@link #assignSequenceNumber}.
     *
     * @return a warning if known damage forces a full backup
     */
    public Optional<String> chooseParent() throws IOException {
        var choice = series.findParent(createdAt, origin, parameters.keepCount());
        parent = choice.map(BackupSeries.Parent::backup);
        var warning =
                parent.flatMap(backup ->
                        new KnownDamage()
                                .find(backup)
                                .map(problem ->
                                        startNewChain(
                                                "%s is damaged (%s)"
                                                        .formatted(backup.name(), problem))));
        parentManifest = choice.flatMap(chosen -> chosen.newestDuplicate().manifest());
        // Record the parent in the manifest now, so that no other server prunes the parent while
        // this backup reads it.
        unfinishedBackup.writeJson(BackupDirectory.MANIFEST_FILE, manifest(Map.of(), 0));
        return warning;
    }

    /** Returns the warning for the operator. */
    private String startNewChain(String damage) {
        parent = Optional.empty();
        unchanged = false;
        return damage + ", so this is a full backup";
    }

    /**
     * Verifies those files of the parent's chain that pruning will rely on, and falls back to a
     * full backup if one is damaged. Pruning would find that too, but too late to save this backup.
     *
     * @return the reason for the fallback, if any
     */
    public Optional<String> verifyParentForPruning(Consumer<ByteProgress> progress) {
        if (parent.isEmpty() || parameters.keepCount() == 0) {
            return Optional.empty();
        }
        try {
            if (unchanged) {
                // The plan depends on whether this backup is a duplicate.
                unfinishedBackup.writeJson(BackupDirectory.MANIFEST_FILE, manifest(Map.of(), 0));
            }
            var files = new HashMap<>(planRemovals(unfinishedBackup).filesToVerify());
            files.keySet().retainAll(RemovalPlan.requiredFiles(unfinishedBackup).keySet());
            return verifier.findDamage(files, progress).map(this::startNewChain);
        } catch (IOException | UncheckedIOException e) {
            LOG.debug("Cannot plan the pruning for {}; it will be reported later", finalPath, e);
            return Optional.empty();
        }
    }

    private RemovalPlan planRemovals(BackupDirectory newestBackup) throws IOException {
        return series.planRemovals(
                newestBackup, parameters.keepCount(), parameters.protectedDirectories());
    }

    /**
     * Verifies the parent and its ancestors, and falls back to a full backup if any of them is
     * damaged. This method may run on another thread.
     *
     * @return the reason for the fallback, if any
     */
    public Optional<String> verifyParent(Consumer<ByteProgress> progress) {
        if (parent.isEmpty()) {
            return Optional.empty();
        }
        var parentBackup = parent.get();
        var verification = verifier.verify(parentBackup, progress);
        if (verification.result() == BackupVerification.Integrity.INTACT) {
            return Optional.empty();
        }
        return Optional.of(
                startNewChain(
                        "%s is damaged (%s)"
                                .formatted(
                                        parentBackup.name(),
                                        String.join("; ", verification.problems()))));
    }

    /** Returns the disk's image in the parent backup. */
    public Optional<Path> backingImage(String disk) {
        var image = disk + ".qcow2";
        return parent.filter(parentBackup -> parentBackup.imageNames().contains(image))
                .map(parentBackup -> parentBackup.path().resolve(image));
    }

    /** Returns whether the parent's chain looks intact, without reading its images. */
    public boolean isParentUntouched() {
        return parent.filter(BackupVerification::isUntouched).isPresent();
    }

    public List<String> parentBaselines(String disk) {
        return parentManifest
                .flatMap(BackupManifest::baselines)
                .map(byDisk -> byDisk.get(disk))
                .orElse(List.of());
    }

    public void setBaselines(String disk, List<String> diskBaselines) {
        baselines.put(disk, diskBaselines);
    }

    public void markCloned(String disk) {
        clonedImages.add(imagePath(disk));
    }

    /** Returns the space that a restore needs, if that is known without measuring the images. */
    public Optional<Long> knownRestoredBytes() {
        return parentManifest.filter(_ -> unchanged).map(BackupManifest::restoredBytes);
    }

    public void setFreezeHeld(boolean hasHeld) {
        freezeHeld = Optional.of(hasHeld);
    }

    /** Records that no disk differs from the parent backup. */
    public void markUnchanged() {
        unchanged = true;
    }

    /**
     * Creates the temporary directory and returns the final path. A number is appended if the name
     * is taken, because another cluster may back up an identically named VM in the same second.
     */
    private static Path reserveDirectory(Path requestedPath) throws IOException {
        for (int n = 1; ; n++) {
            var candidate = n == 1 ? requestedPath : Path.of(requestedPath + "-" + n);
            try {
                if (!Files.exists(candidate, LinkOption.NOFOLLOW_LINKS)) {
                    Files.createDirectory(
                            unfinishedPath(candidate),
                            PosixFilePermissions.asFileAttribute(
                                    PosixFilePermissions.fromString("rwx------")));
                    return candidate;
                }
            } catch (FileAlreadyExistsException _) {
                LOG.debug("Another backup is being written to {}", candidate);
            }
        }
    }

    private static Path unfinishedPath(Path finalPath) {
        return Path.of(finalPath + BackupDirectory.UNFINISHED_SUFFIX);
    }

    public Path finalPath() {
        return finalPath;
    }

    /** The image's name may lead elsewhere at any time, so write only to {@link #createImage}. */
    public Path imagePath(String disk) {
        return unfinishedBackup.path().resolve(disk + ".qcow2");
    }

    /** Creates the disk's empty image, in place of any earlier attempt. The caller closes it. */
    public FileHandle createImage(String disk) throws IOException {
        return unfinishedBackup.createFile(disk + ".qcow2");
    }

    public void deleteImage(String disk) throws IOException {
        unfinishedBackup.deleteFile(disk + ".qcow2");
    }

    /**
     * Updates the manifest's modification time. A running backup may write nothing for hours, and
     * would otherwise be considered abandoned.
     */
    public void touch() {
        var _ =
                unfinishedBackup
                        .path()
                        .resolve(BackupDirectory.MANIFEST_FILE)
                        .toFile()
                        .setLastModified(System.currentTimeMillis());
    }

    public void removeAbandonedBackups() {
        try {
            removedBackups.addAll(
                    series.removeAbandoned(
                            Files.getLastModifiedTime(unfinishedBackup.path()).toInstant()));
        } catch (IOException e) {
            LOG.warn("Cannot remove unfinished backups next to {}", finalPath, e);
        }
    }

    /**
     * Writes the VM's specification and the file checksums, and gives the directory its final name.
     * The backup is durable when this method returns.
     */
    public void complete(long restoredSizeBytes, Consumer<ByteProgress> progress)
            throws IOException {
        var spec =
                (ObjectNode)
                        CheckedJson.read(() -> Mappers.PLAIN.readTree(parameters.specification()));
        unfinishedBackup.writeJson(
                BackupDirectory.SPEC_FILE, unfinishedBackup.specWithImagePaths(spec, finalPath));
        var files =
                Stream.concat(
                                unfinishedBackup.imageNames().stream(),
                                Stream.of(BackupDirectory.SPEC_FILE))
                        .map(unfinishedBackup.path()::resolve)
                        .toList();
        var progressListener =
                new ByteCounter(
                        files.stream().mapToLong(file -> file.toFile().length()).sum(), progress);
        var checksums = new HashMap<String, Checksum>();
        for (var file : files) {
            DurableFile.force(file);
            checksums.put(
                    file.getFileName().toString(),
                    clonedImages.contains(file)
                            ? Checksum.withoutHash(Files.size(file))
                            : Checksum.of(file, progressListener));
        }
        unfinishedBackup.writeJson(
                BackupDirectory.MANIFEST_FILE, manifest(checksums, restoredSizeBytes));
        DurableFile.force(unfinishedBackup.path().resolve(BackupDirectory.MANIFEST_FILE));
        DurableFile.force(unfinishedBackup.path());
        Files.move(unfinishedBackup.path(), finalPath, StandardCopyOption.ATOMIC_MOVE);
        DurableFile.force(finalPath.resolveSibling(""));
    }

    /** Follows the pruning, whose verification may take hours. */
    public interface PruningListener {
        /** May throw an exception to cancel the pruning. */
        void onVerificationProgress(ByteProgress progress);

        /** Returns whether to go on. The removals cannot be canceled afterward. */
        default boolean beginRemovals() {
            return true;
        }
    }

    /**
     * Applies the retention limit, once the backups that replace the expired ones are found intact
     * (safety rule 49). Failures are only warnings, because the new backup is still valid.
     */
    public BackupSeries.PruneResult prune(RemovalGuard guard, PruningListener listener) {
        var warnings = new ArrayList<String>();
        if (parameters.keepCount() > 0) {
            try {
                var newestBackup = new BackupDirectory(finalPath);
                var plan = planRemovals(newestBackup);
                var damage =
                        verifier.findDamage(plan.filesToVerify(), listener::onVerificationProgress);
                if (damage.isEmpty() && !plan.filesToVerify().isEmpty()) {
                    // An operator may have removed a replacement while the files were read.
                    plan = planRemovals(newestBackup);
                    damage =
                            verifier.findDamage(
                                    plan.filesToVerify(), listener::onVerificationProgress);
                }
                if (damage.isPresent()) {
                    boolean isAffected = new KnownDamage().find(newestBackup).isPresent();
                    warnings.add(
                            damage.get()
                                    + ", so no older backup was removed"
                                    + (isAffected
                                            ? ". This backup depends on it, so back up again"
                                            : ""));
                } else if (listener.beginRemovals()) {
                    var pruned = series.remove(plan, guard);
                    removedBackups.addAll(pruned.removed());
                    warnings.addAll(pruned.warnings());
                }
            } catch (CancellationException _) {
                warnings.add(
                        "older backups were not removed, because the verification was canceled");
            } catch (IOException | UncheckedIOException e) {
                warnings.add("older backups were not removed: cannot read " + e.getMessage());
            }
        }
        removedBackups.forEach(
                name -> LOG.info("Removed backup {}", finalPath.resolveSibling(name)));
        return new BackupSeries.PruneResult(List.copyOf(removedBackups), warnings);
    }

    /** Deletes the files written so far, unless the backup is complete. */
    public void discard() {
        try {
            if (Files.isDirectory(unfinishedBackup.path())) {
                unfinishedBackup.delete();
            }
        } catch (IOException e) {
            LOG.warn("Cannot remove {}", unfinishedBackup.path(), e);
        }
    }
}
