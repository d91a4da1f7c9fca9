package dev.belay.qemu.disk;

import dev.belay.model.DiskKind;
import dev.belay.model.DiskSpec;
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
 * What a storage daemon opens because a disk's header names it.
 *
 * @param read backing files
 * @param written the external data file of a writable image
 * @param servers backing images on NBD servers
 */
public record ImageDependencies(List<String> read, List<String> written, List<URI> servers) {
    private static final Pattern NBD = Pattern.compile("nbd://[\\d.]+:\\d+");
    private static final String DATA_FILE = "/format-specific/data/data-file";

    /** Blocks. Fails if a writable image refers to the node's own data. */
    public static ImageDependencies of(QemuSettings settings, DiskSpec disk) throws IOException {
        if (disk.kind() == DiskKind.MIRRORED || disk.path().isEmpty()) {
            return new ImageDependencies(List.of(), List.of(), List.of());
        }
        var path = disk.path().get();
        if (disk.format().equals("raw")) {
            return new ImageDependencies(List.of(path), List.of(), List.of());
        }
        var chain = new QemuImg(settings).chain(disk, path);
        var names = new LinkedHashSet<>(chain.findValuesAsText("filename"));
        chain.forEach(image -> names.add(image.at(DATA_FILE).asText()));
        var files = names.stream().filter(name -> name.startsWith("/")).toList();
        boolean isWritable = disk.kind() != DiskKind.EPHEMERAL && !disk.readOnly();
        for (var file : files) {
            if (isWritable && !file.equals(path)) {
                refusePrivate(settings, disk, Path.of(file));
            }
        }
        var data = chain.path(0).at(DATA_FILE).asText();
        boolean writesData = isWritable && files.contains(data);
        if (writesData && !directory(data).equals(directory(path))) {
            throw new HypervisorException(
                    "Disk '%s' keeps its data in %s, outside its own directory. Move that file next to the image and run qemu-img amend -o data_file=PATH, or set belay.qemu.confine = false."
                            .formatted(disk.name(), data),
                    true);
        }
        return new ImageDependencies(
                files,
                writesData ? List.of(data) : List.of(),
                names.stream()
                        .map(NBD::matcher)
                        .filter(Matcher::lookingAt)
                        .map(nbd -> URI.create(nbd.group()))
                        .toList());
    }

    private static Path directory(String file) throws IOException {
        return Path.of(file).toRealPath().resolveSibling("");
    }

    /** A compromised daemon could have rewritten the header, to get the file at its next start. */
    private static void refusePrivate(QemuSettings settings, DiskSpec disk, Path file)
            throws IOException {
        var places = new ArrayList<>(settings.confinement().privatePaths());
        places.add(new LegPaths(settings).root());
        places.add(DiskFiles.overlays(settings.disksDir()));
        places.add(settings.runDir());
        for (var place : places) {
            if (Files.exists(place) && file.toRealPath().startsWith(place.toRealPath())) {
                throw new HypervisorException(
                        "Disk '%s' depends on %s, which belongs to the node or to another VM. If that is intended, copy the file elsewhere and use qemu-img rebase -u."
                                .formatted(disk.name(), file),
                        true);
            }
        }
    }
}
