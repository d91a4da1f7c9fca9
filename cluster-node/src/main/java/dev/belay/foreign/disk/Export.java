package dev.belay.foreign.disk;

import dev.belay.foreign.Descriptions;
import dev.belay.foreign.ForeignVm;
import dev.belay.foreign.ImportException;
import java.io.IOException;
import java.net.URLDecoder;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.stream.Collectors;
import java.util.stream.StreamSupport;

/** What the user points at: a description with its files, in a directory or an archive. */
final class Export {
    private static final String HYPER_V_VMS = "Virtual Machines";
    private static final String XVA_DESCRIPTION = "ova.xml";
    private static final int MAX_LISTED = 10_000;

    /** Tried in order. Other products leave XML and .conf files next to their descriptions. */
    private static final List<String> DESCRIPTIONS =
            List.of("*.{vmcx,VMCX}", "*.{ovf,vmx,ova,xva}", "*.{xml,XML,conf}");

    private final Path file;
    private final SourceDirectory directory;

    /** Empty unless this is an OVA. */
    private final Map<String, Slice> members;

    /** The name of the description in its directory or archive. */
    private final String name;

    private final byte[] description;

    private Export(Path file, Map<String, Slice> members, String name, byte[] description) {
        this.file = file;
        var parent = parent(file);
        this.directory =
                new SourceDirectory(
                        parent.endsWith(HYPER_V_VMS) && name.matches("(?i).*\\.(vmcx|xml)")
                                ? parent(parent)
                                : parent);
        this.members = members;
        this.name = name;
        this.description = description;
    }

    static Path parent(Path path) {
        return path.resolve("..").normalize();
    }

    static Export open(Path path) throws IOException {
        var file = Files.isDirectory(path) ? descriptionIn(path.toRealPath()) : path.toRealPath();
        var whole = Slice.of(file);
        var head = whole.head(512);
        if (new String(head, StandardCharsets.ISO_8859_1).startsWith("VMA\0")
                || file.toString().matches(".*\\.vma\\.(gz|lzo|zst)")) {
            throw new ImportException(
                    "%s is a Proxmox backup (VMA).".formatted(whole.name()),
                    "Restore it in Proxmox, and import the VM's .conf file and disks.");
        }
        if (!Archives.isArchive(head)) {
            return new Export(file, Map.of(), String.valueOf(file.getFileName()), read(whole));
        }
        try (var tar = new Archives.Sequence(file)) {
            var first = tar.next();
            var firstName = first.map(entry -> Archives.name(entry.getName())).orElse("");
            if (firstName.startsWith("Ref:")) {
                throw new ImportException(
                        "The XVA %s does not start with ova.xml.".formatted(whole.name()),
                        "Pack it in order: tar --sort=name -cf new.xva ova.xml Ref:*");
            }
            if (firstName.equals(XVA_DESCRIPTION)) {
                var content = tar.content(first.orElseThrow(), Descriptions.MAX_BYTES);
                return new Export(file, Map.of(), XVA_DESCRIPTION, content);
            }
        }
        if (Archives.isGzip(head) || Archives.isZstd(head)) {
            throw new ImportException(
                    "%s is compressed, and is not an XVA.".formatted(whole.name()),
                    "Decompress it first.");
        }
        var members = Archives.members(file);
        var ovf =
                members.entrySet().stream()
                        .filter(member -> isOvf(member.getKey()))
                        .findFirst()
                        .orElseThrow(() ->
                                new ImportException(
                                        "The archive %s has no .ovf file and does not start with ova.xml."
                                                .formatted(whole.name()),
                                        "Extract it, and pass the VM's description file."));
        return new Export(file, members, ovf.getKey(), read(ovf.getValue()));
    }

    /** One byte more than is allowed, so that the reader can refuse it. */
    private static byte[] read(Slice text) throws IOException {
        return text.head(Descriptions.MAX_BYTES + 1);
    }

    private static boolean isOvf(String name) {
        return name.matches("(?i).*\\.ovf");
    }

    private static SortedSet<String> list(Path directory, String glob) throws IOException {
        try (var files = Files.newDirectoryStream(directory, glob)) {
            return StreamSupport.stream(files.spliterator(), false)
                    .limit(MAX_LISTED)
                    .map(one -> String.valueOf(one.getFileName()))
                    .filter(one -> !Archives.isAppleDouble(one))
                    .collect(Collectors.toCollection(TreeSet::new));
        }
    }

    private static Path descriptionIn(Path directory) throws IOException {
        var hyperV = directory.resolve(HYPER_V_VMS);
        var place = Files.isDirectory(hyperV, LinkOption.NOFOLLOW_LINKS) ? hyperV : directory;
        for (var glob : DESCRIPTIONS) {
            var found = list(place, glob);
            if (found.size() > 1) {
                throw new ImportException(
                        "%s contains several VM descriptions: %s."
                                .formatted(
                                        Slice.shown(place), Slice.shown(String.join(", ", found))),
                        "Pass the path of one of them.");
            }
            if (!found.isEmpty()) {
                return new SourceDirectory(directory).find(found.first(), place).orElseThrow();
            }
        }
        throw new ImportException(
                "%s contains no VM description.".formatted(Slice.shown(directory)),
                "Pass a Hyper-V export, or an .ova, .ovf, .vmx, .xva, Proxmox .conf or libvirt .xml file.");
    }

    Path file() {
        return file;
    }

    SourceDirectory directory() {
        return directory;
    }

    boolean isXva() {
        return name.equals(XVA_DESCRIPTION) && !file.endsWith(XVA_DESCRIPTION);
    }

    List<ForeignVm> vms() {
        return Descriptions.read(description);
    }

    boolean isOva() {
        return !members.isEmpty();
    }

    /** Returns the referenced file, or else its numbered chunks. Empty if there is neither. */
    List<Slice> parts(String reference) throws IOException {
        var whole = find(reference);
        if (whole.isPresent() || !isOvf(name)) {
            return whole.stream().toList();
        }
        var chunks = new ArrayList<Slice>();
        while (true) {
            var next = find(String.format(Locale.ROOT, "%s.%09d", reference, chunks.size()));
            if (next.isEmpty()) {
                break;
            }
            var chunk = next.get();
            if (!chunks.isEmpty()
                    && new String(chunk.head(4), StandardCharsets.ISO_8859_1).equals("KDMV")) {
                throw new ImportException(
                        "%s is a disk of its own, not a chunk.".formatted(chunk.name()),
                        "Delete the VM's snapshots, and export it again.");
            }
            chunks.add(chunk);
        }
        return chunks;
    }

    /** An OVF's references are relative URLs, but many exporters do not escape them. */
    Optional<Slice> find(String reference) throws IOException {
        var literal = findFile(reference);
        return literal.isEmpty() && isOvf(name) ? findFile(unescaped(reference)) : literal;
    }

    private static String unescaped(String url) {
        try {
            return URLDecoder.decode(url.replace("+", "%2B"), StandardCharsets.UTF_8);
        } catch (IllegalArgumentException _) {
            return url;
        }
    }

    /**
     * Returns the description's directory in its archive, with a final slash unless it is empty.
     */
    private String folder() {
        return name.substring(0, name.lastIndexOf('/') + 1);
    }

    private Optional<Slice> findFile(String reference) throws IOException {
        if (isOva()) {
            return Optional.ofNullable(members.get(Archives.name(folder() + reference)))
                    .or(() -> Optional.ofNullable(members.get(Archives.name(reference))));
        }
        var found = directory.find(reference, parent(file));
        return found.isPresent() ? Optional.of(Slice.of(found.get())) : Optional.empty();
    }

    /** Returns what an OVF's manifests say about the description and these files. */
    List<FileChecksum> checksums(Collection<Slice> files) throws IOException {
        if (!isOvf(name)) {
            return List.of();
        }
        var used = new HashSet<>(files);
        find(name).ifPresent(used::add);
        var checksums = new ArrayList<FileChecksum>();
        for (var manifest : manifests()) {
            var text = new String(read(manifest), StandardCharsets.UTF_8);
            for (var line : FileChecksum.parse(text).entrySet()) {
                try {
                    find(line.getKey())
                            .filter(used::contains)
                            .ifPresent(
                                    one -> checksums.add(new FileChecksum(one, line.getValue())));
                } catch (ImportException _) {
                    // The file is outside the export, so it is not one of those in use.
                }
            }
        }
        return checksums;
    }

    /** Without a manifest of the OVF's name, any counts that does not belong to another OVF. */
    private List<Slice> manifests() throws IOException {
        var own = find(name.replaceFirst("...$", "mf"));
        if (own.isPresent()) {
            return List.of(own.get());
        }
        Set<String> names = isOva() ? members.keySet() : list(parent(file), "*.{mf,MF,ovf}");
        var manifests = new ArrayList<Slice>();
        for (var other : names) {
            var ovf = other.replaceFirst("(?i)[.]mf$", ".ovf");
            if (!ovf.equals(other)
                    && other.startsWith(folder())
                    && (ovf.equals(name) || !names.contains(ovf))) {
                find(other).ifPresent(manifests::add);
            }
        }
        return manifests;
    }
}
