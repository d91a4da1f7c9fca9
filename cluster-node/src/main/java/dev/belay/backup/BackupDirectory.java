package dev.belay.backup;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import dev.belay.decision.backup.BackupSources;
import dev.belay.input.CheckedJson;
import dev.belay.input.Mappers;
import dev.belay.os.FileHandle;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import tools.jackson.databind.DeserializationFeature;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.ObjectMapper;
import tools.jackson.databind.SerializationFeature;
import tools.jackson.databind.node.ObjectNode;

/**
 * Reads and writes the directory of one backup, which holds the disk images, the VM specification
 * and a manifest. The content is untrusted, because other programs may write to the backup storage.
 * All file access is blocking.
 */
public record BackupDirectory(Path path) {
    public static final String SPEC_FILE = "vm.json";
    public static final String MANIFEST_FILE = "backup.json";
    public static final String UNFINISHED_SUFFIX = ".unfinished";

    private static final long MIB = 1024 * 1024;
    private static final int QCOW_MAGIC = 0x514649fb;
    private static final int QCOW_SIZE_OFFSET = 24;
    private static final int MAX_PRINTED_LENGTH = 200;
    private static final Pattern BACKING_FILE = Pattern.compile("\\.\\./([A-Za-z0-9.-]+)/");
    static final Pattern FILE_NAME = Pattern.compile("[A-Za-z0-9][A-Za-z0-9.-]{0,99}");
    private static final Pattern BACKUP_NAME = Pattern.compile("(.+)-\\d{8}-\\d{6}(-\\d+)?");
    private static final ObjectMapper JSON =
            Mappers.builder()
                    .disable(DeserializationFeature.FAIL_ON_UNKNOWN_PROPERTIES)
                    .enable(DeserializationFeature.FAIL_ON_NULL_CREATOR_PROPERTIES)
                    .enable(SerializationFeature.INDENT_OUTPUT)
                    .build();

    /** Lists the subdirectories of {@code root}, sorted by name. Symbolic links are skipped. */
    public static List<BackupDirectory> listIn(Path root) throws IOException {
        try (var entries = Files.list(root)) {
            return entries.filter(entry -> Files.isDirectory(entry, LinkOption.NOFOLLOW_LINKS))
                    .sorted()
                    .map(BackupDirectory::new)
                    .toList();
        }
    }

    public String name() {
        return String.valueOf(path.getFileName());
    }

    public boolean isUnfinished() {
        return name().endsWith(UNFINISHED_SUFFIX);
    }

    /**
     * Returns true even for an empty directory that is named like a backup, because a damaged
     * backup may have lost its files.
     */
    public boolean looksLikeBackup() {
        return hasManifestFile()
                || Files.exists(path.resolve(SPEC_FILE))
                || BACKUP_NAME.matcher(name()).matches();
    }

    boolean hasManifestFile() {
        return Files.exists(path.resolve(MANIFEST_FILE));
    }

    /** Returns the manifest; empty if it is missing or invalid. */
    public Optional<BackupManifest> manifest() {
        try {
            return Optional.ofNullable(
                            CheckedJson.read(() ->
                                    JSON.treeToValue(
                                            readJson(MANIFEST_FILE), BackupManifest.class)))
                    .filter(manifest ->
                            manifest.files().keySet().stream()
                                    .allMatch(FILE_NAME.asMatchPredicate()))
                    .filter(manifest ->
                            manifest.parent().stream().allMatch(FILE_NAME.asMatchPredicate()));
        } catch (IOException | IllegalArgumentException _) {
            return Optional.empty();
        }
    }

    /**
     * Returns the backup on which an incremental backup is based. Its directory may no longer
     * exist.
     */
    public Optional<BackupDirectory> parentBackup() {
        return manifest()
                .flatMap(BackupManifest::parent)
                .map(name -> new BackupDirectory(path.resolveSibling(name)));
    }

    /** Returns false if the other backup belongs to another cluster, VM or series. */
    boolean mayBuildOn(BackupDirectory parent) {
        // A parent without a manifest is reported as damaged elsewhere.
        return parent.manifest().isEmpty() || parent.seriesIdentity().equals(seriesIdentity());
    }

    private Optional<List<String>> seriesIdentity() {
        return manifest()
                .flatMap(manifest ->
                        manifest.origin()
                                .map(origin ->
                                        List.of(
                                                origin.clusterId(),
                                                manifest.vm(),
                                                origin.series())));
    }

    /** Returns the recorded checksums of this backup's own files. */
    Map<Path, Checksum> checksums() {
        var checksums = new HashMap<Path, Checksum>();
        manifest()
                .ifPresent(manifest ->
                        manifest.files()
                                .forEach((name, checksum) ->
                                        checksums.put(path.resolve(name), checksum)));
        return checksums;
    }

    /** Returns why the disk copy that the backup was read from may have been wrong. */
    public Optional<String> sourceDoubt() {
        return manifest().flatMap(BackupManifest::sourceDoubt);
    }

    /** Returns what to tell whoever restores a doubtful backup. */
    public Optional<String> doubtWarning() {
        return sourceDoubt()
                .map("This backup is doubtful, because %s. Check the guest's data."::formatted);
    }

    /** Makes text from a backup safe to show in a terminal, and to send to another node. */
    static String printable(String text) {
        return text.substring(0, Math.min(text.length(), MAX_PRINTED_LENGTH))
                .replaceAll("\\p{Cc}", "?");
    }

    /**
     * Returns the names of the directories that hold the images' qcow2 backing files. These names
     * identify the parent when the manifest is unreadable.
     */
    List<String> backingDirectories() throws IOException {
        var directoryNames = new ArrayList<String>();
        for (var name : fileNames()) {
            var image = path.resolve(name);
            if (name.endsWith(".qcow2")
                    && Files.readAttributes(image, BasicFileAttributes.class).isRegularFile()) {
                try (var in = Files.newInputStream(image)) {
                    BACKING_FILE
                            .matcher(new String(in.readNBytes(Qcow2Header.MAX_BYTES), ISO_8859_1))
                            .results()
                            .forEach(match -> directoryNames.add(match.group(1)));
                }
            }
        }
        return directoryNames;
    }

    public Optional<BackupManifest.Origin> origin() {
        return manifest().flatMap(BackupManifest::origin);
    }

    /** Returns the VM's specification; empty if it is missing or invalid, or has a foreign disk. */
    public Optional<ObjectNode> specification() {
        return uncheckedSpecification().filter(spec -> findForeignDisk(spec).isEmpty());
    }

    /** Describes why {@link #specification} is empty. */
    String specificationProblem() {
        return uncheckedSpecification()
                .flatMap(BackupDirectory::findForeignDisk)
                .map(disk ->
                        "%s takes the disk '%s' from outside the backup"
                                .formatted(SPEC_FILE, printable(disk.path("name").asString(""))))
                .orElse(SPEC_FILE + " is missing or invalid");
    }

    /** Finds a disk that a restore would fill from, or let the guest write to, another file. */
    private static Optional<JsonNode> findForeignDisk(ObjectNode spec) {
        var backedUpDisks = backedUpDisks(spec);
        return spec.path("disks")
                .valueStream()
                .filter(disk -> !isNeverSaved(disk))
                .filter(disk ->
                        disk.hasNonNull("path")
                                || (disk.hasNonNull("image") && !backedUpDisks.contains(disk)))
                .findFirst();
    }

    static boolean isNeverSaved(JsonNode disk) {
        var kind = disk.path("kind").asString("");
        return kind.equalsIgnoreCase("ephemeral")
                || (kind.matches("(?i)shared|local") && disk.path("readOnly").booleanValue(false));
    }

    private Optional<ObjectNode> uncheckedSpecification() {
        try {
            return readJson(SPEC_FILE) instanceof ObjectNode spec
                    ? Optional.of(spec)
                    : Optional.empty();
        } catch (IOException _) {
            return Optional.empty();
        }
    }

    /** Returns the VM's name, or an empty string if it cannot be determined. */
    public String vmName() {
        return manifest()
                .map(BackupManifest::vm)
                .or(() -> specification().map(spec -> spec.path("name").asString("")))
                .or(this::vmNameInPath)
                .orElse("");
    }

    private Optional<String> vmNameInPath() {
        return Optional.of(BACKUP_NAME.matcher(name()))
                .filter(Matcher::matches)
                .map(matcher -> matcher.group(1));
    }

    /** The operator chooses a backup by its directory's name, and does not see its content. */
    public boolean isNamedAfterOtherVmThan(String vm) {
        return !vmNameInPath().orElse(vm).equals(vm);
    }

    /**
     * Returns the space that a restore needs. Without a manifest, the result is only a lower bound.
     */
    public long restoredSizeBytes() {
        return manifest()
                .map(BackupManifest::restoredBytes)
                .orElseGet(() ->
                        imageNames().stream()
                                .mapToLong(image -> path.resolve(image).toFile().length())
                                .sum());
    }

    private JsonNode readJson(String name) throws IOException {
        var file = path.resolve(name);
        if (!Files.isRegularFile(file, LinkOption.NOFOLLOW_LINKS) || Files.size(file) > MIB) {
            throw new IOException(file + " is not a regular file or exceeds 1 MiB");
        }
        try (var in = Files.newInputStream(file, LinkOption.NOFOLLOW_LINKS)) {
            return CheckedJson.read(() -> JSON.readTree(in.readNBytes((int) MIB)));
        }
    }

    public void writeJson(String name, Object json) throws IOException {
        var text = JSON.writeValueAsString(json) + "\n";
        var _ =
                change(directory ->
                        Files.writeString(
                                directory.path().resolve(name),
                                text,
                                StandardOpenOption.CREATE,
                                StandardOpenOption.TRUNCATE_EXISTING,
                                LinkOption.NOFOLLOW_LINKS));
    }

    /** Creates an empty file in place of whatever has its name. The caller closes it. */
    FileHandle createFile(String name) throws IOException {
        deleteFile(name);
        return change(directory -> {
            Files.createFile(directory.path().resolve(name));
            return directory.openRegularFile(name);
        });
    }

    void deleteFile(String name) throws IOException {
        var _ = change(directory -> Files.deleteIfExists(directory.path().resolve(name)));
    }

    private interface Change<T> {
        T apply(FileHandle directory) throws IOException;
    }

    /** A symbolic link in the directory's place must not lead to a change of other files. */
    private <T> T change(Change<T> change) throws IOException {
        try (var directory = FileHandle.openDirectory(path)) {
            return change.apply(directory);
        } catch (FileSystemException e) {
            // Its message has the handle's path, which tells the operator nothing.
            throw new FileSystemException(path.toString(), null, e.getReason());
        }
    }

    public List<String> fileNames() throws IOException {
        try (var entries = Files.list(path)) {
            return entries.map(entry -> entry.getFileName().toString()).sorted().toList();
        }
    }

    /** Returns the names of the disk images that the specification lists. */
    public List<String> imageNames() {
        return specification().stream()
                .flatMap(spec -> backedUpDisks(spec).stream())
                .map(BackupDirectory::imageFileName)
                .toList();
    }

    /** Returns the backup's disk images that an edited specification does not use. */
    public List<String> imagesNotIn(ObjectNode editedSpec) {
        var usedImages =
                backedUpDisks(editedSpec).stream().map(BackupDirectory::imageFileName).toList();
        return imageNames().stream().filter(image -> !usedImages.contains(image)).toList();
    }

    public static List<ObjectNode> backedUpDisks(ObjectNode spec) {
        return spec.path("disks")
                .valueStream()
                .filter(disk ->
                        disk.path("kind").asString("").equalsIgnoreCase("mirrored")
                                && FILE_NAME.matcher(imageFileName(disk)).matches())
                .map(ObjectNode.class::cast)
                .toList();
    }

    private static String imageFileName(JsonNode disk) {
        var image = disk.path("image").asString("");
        return image.substring(image.lastIndexOf('/') + 1);
    }

    /**
     * Returns a copy of the specification in which the disks refer to this backup's images. The
     * disks also get explicit sizes. Otherwise, the VM would still need the images after its first
     * start, to determine those sizes.
     */
    public ObjectNode specWithImagePaths(ObjectNode originalSpec, Path pathOnServers) {
        var spec = originalSpec.deepCopy();
        for (var disk : backedUpDisks(spec)) {
            var imageName = imageFileName(disk);
            disk.put("image", BackupSources.backupImagePath(pathOnServers.toString(), imageName));
            // A raw image would be read without the precautions of BackupImage.
            disk.put("format", "qcow2");
            // Skip the "flash" disk, which is the UEFI variable store and has a fixed size.
            if (!disk.path("bus").asString("").equalsIgnoreCase("flash")
                    && disk.path("sizeMiB").asString("0").equals("0")) {
                virtualSizeBytes(imageName)
                        .ifPresent(size -> disk.put("sizeMiB", Math.ceilDiv(size, MIB)));
            }
        }
        return spec;
    }

    /**
     * Changes the VM name in a specification. If {@code keepsIdentity} is false, the VM also gets
     * new MAC addresses and, if it has a UUID, a new UUID.
     */
    public static void renameVmInSpec(ObjectNode spec, String name, boolean keepsIdentity) {
        if (spec.path("cloudInit") instanceof ObjectNode cloudInit
                && !cloudInit.hasNonNull("instance")) {
            // Keep the instance ID, or cloud-init would repeat the first-boot setup in the restored
            // guest.
            cloudInit.put("instance", spec.path("name").asString(""));
        }
        spec.put("name", name);
        if (!keepsIdentity) {
            if (!spec.path("uuid").asString("none").equals("none")) {
                spec.put("uuid", "auto");
            }
            spec.path("nics")
                    .valueStream()
                    .filter(JsonNode::isObject)
                    .forEach(nic -> ((ObjectNode) nic).remove("mac"));
            // A TCP check would probe the original VM.
            if (spec.path("healthCheck").has("port")) {
                spec.remove("healthCheck");
            }
        }
    }

    /** Returns empty if the image is not a readable qcow2 file. */
    public Optional<Long> virtualSizeBytes(String imageName) {
        if (!Files.isRegularFile(path.resolve(imageName), LinkOption.NOFOLLOW_LINKS)) {
            return Optional.empty();
        }
        try (var file = new RandomAccessFile(path.resolve(imageName).toFile(), "r")) {
            boolean isQcow = file.readInt() == QCOW_MAGIC;
            file.seek(QCOW_SIZE_OFFSET);
            return Optional.of(file.readLong()).filter(_ -> isQcow);
        } catch (IOException _) {
            return Optional.empty();
        }
    }

    /**
     * Deletes the backup. The directory is marked as unfinished first and the manifest is deleted
     * last, so that an interrupted deletion can be recognized and completed.
     */
    public void delete() throws IOException {
        if (!isUnfinished()) {
            new BackupDirectory(
                            Files.move(
                                    path,
                                    path.resolveSibling(name() + UNFINISHED_SUFFIX),
                                    StandardCopyOption.ATOMIC_MOVE))
                    .delete();
            return;
        }
        for (var file : fileNames()) {
            if (!file.equals(MANIFEST_FILE)) {
                deleteFile(file);
            }
        }
        deleteFile(MANIFEST_FILE);
        Files.delete(path);
    }

    /** Empties the CD drives of a specification, and returns whether any drive held an ISO. */
    public static boolean ejectIsos(ObjectNode spec) {
        boolean hadIso = false;
        for (var drive : spec.path("cdroms")) {
            if (drive instanceof ObjectNode driveNode && driveNode.hasNonNull("image")) {
                driveNode.remove("image");
                hadIso = true;
            }
        }
        return hadIso;
    }
}
