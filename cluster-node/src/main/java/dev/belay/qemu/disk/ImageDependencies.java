package dev.belay.qemu.disk;

import dev.belay.model.spec.DiskKind;
import dev.belay.model.spec.DiskSpec;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The files and NBD servers that a disk image depends on, according to its header. The QEMU storage
 * daemon needs access to them.
 *
 * @param readableFiles the image, its backing files and their external data files
 * @param writableFiles the external data file of a writable image
 * @param nbdServers the NBD servers that provide backing images
 */
public record ImageDependencies(
        List<String> readableFiles, List<String> writableFiles, List<URI> nbdServers) {
    private static final Pattern NBD_URI = Pattern.compile("nbd://[\\d.]+:\\d+");
    private static final String DATA_FILE_JSON_POINTER = "/format-specific/data/data-file";

    /**
     * Reads the dependencies from the image's backing chain. Throws if the image refers to one of
     * Belay's private files. This method blocks.
     */
    public static ImageDependencies of(QemuSettings settings, DiskSpec disk) throws IOException {
        if (disk.kind() == DiskKind.MIRRORED || disk.path().isEmpty() || disk.isOnCephOrLun()) {
            return new ImageDependencies(List.of(), List.of(), List.of());
        }
        var path = disk.path().get();
        if (disk.format().equals("raw")) {
            return new ImageDependencies(List.of(path), List.of(), List.of());
        }
        var chain = new QemuImg(settings).backingChain(disk, path);
        var locations = new LinkedHashSet<>(chain.findValuesAsString("filename"));
        chain.forEach(image -> locations.add(image.at(DATA_FILE_JSON_POINTER).asString("")));
        var files = locations.stream().filter(location -> location.startsWith("/")).toList();
        boolean isWritable = disk.kind() != DiskKind.EPHEMERAL && !disk.readOnly();
        for (var file : files) {
            if (!file.equals(path)) {
                rejectPrivateFile(settings, disk, Path.of(file));
            }
        }
        var dataFile = chain.path(0).at(DATA_FILE_JSON_POINTER).asString("");
        boolean writesDataFile = isWritable && files.contains(dataFile);
        if (writesDataFile && !parentDirectory(dataFile).equals(parentDirectory(path))) {
            throw new HypervisorException(
                    "Disk '%s' keeps its data in %s, outside its own directory. Move that file next to the image and run qemu-img amend -o data_file=PATH, or set belay.qemu.confine = false."
                            .formatted(disk.name(), dataFile),
                    true);
        }
        return new ImageDependencies(
                files,
                writesDataFile ? List.of(dataFile) : List.of(),
                locations.stream()
                        .map(NBD_URI::matcher)
                        .filter(Matcher::lookingAt)
                        .map(matcher -> URI.create(matcher.group()))
                        .toList());
    }

    private static Path parentDirectory(String file) throws IOException {
        return Path.of(file).toRealPath().resolveSibling("");
    }

    /**
     * Throws if the file is under one of Belay's private paths, which include the mirrored and
     * ephemeral disks of all VMs. The storage daemon gets access to every file listed in the
     * image's header. Without this check, whoever can write the image, such as a compromised
     * daemon, could add a private file to the header and read it at the VM's next start.
     */
    private static void rejectPrivateFile(QemuSettings settings, DiskSpec disk, Path file)
            throws IOException {
        var privatePaths = new ArrayList<>(settings.confinement().privatePaths());
        privatePaths.add(new DiskCopyPaths(settings).root());
        privatePaths.add(DiskFiles.overlayDirectory(settings.disksDir()));
        privatePaths.add(settings.runDir());
        for (var privatePath : privatePaths) {
            if (Files.exists(privatePath)
                    && file.toRealPath().startsWith(privatePath.toRealPath())) {
                throw new HypervisorException(
                        "Disk '%s' depends on %s, which belongs to the node or to another VM. If that is intended, copy the file elsewhere and use qemu-img rebase -u."
                                .formatted(disk.name(), file),
                        true);
            }
        }
    }
}
