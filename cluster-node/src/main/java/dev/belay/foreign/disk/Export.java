package dev.belay.foreign.disk;

import dev.belay.foreign.Descriptions;
import dev.belay.foreign.ForeignVm;
import dev.belay.foreign.ImportException;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeSet;
import java.util.stream.Stream;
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
        if (!Archives.isArchive(head)) {
            return new Export(file, Map.of(), String.valueOf(file.getFileName()), read(whole));
        }
        try (var tar = new Archives.Sequence(file)) {
            var first = tar.next().filter(entry -> entry.getName().equals(XVA_DESCRIPTION));
            if (first.isPresent()) {
                var content = tar.content(first.get(), Descriptions.MAX_BYTES);
                return new Export(file, Map.of(), XVA_DESCRIPTION, content);
            }
        }
        if (Archives.isGzip(head) || Archives.isZstd(head)) {
            throw new ImportException(
                    "%s is compressed, and is not an XVA.".formatted(whole.name()),
                    "Decompress it first. A Proxmox backup must be restored in Proxmox.");
        }
        var members = Archives.members(file);
        var ovf =
                members.entrySet().stream()
                        .filter(member -> member.getKey().endsWith(".ovf"))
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

    private static Path descriptionIn(Path directory) throws IOException {
        var hyperV = directory.resolve(HYPER_V_VMS);
        var place = Files.isDirectory(hyperV, LinkOption.NOFOLLOW_LINKS) ? hyperV : directory;
        for (var glob : DESCRIPTIONS) {
            var found = new TreeSet<String>();
            try (var files = Files.newDirectoryStream(place, glob)) {
                StreamSupport.stream(files.spliterator(), false)
                        .limit(MAX_LISTED)
                        .forEach(one -> found.add(String.valueOf(one.getFileName())));
            }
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

    Optional<Slice> find(String reference) throws IOException {
        if (!members.isEmpty()) {
            return Optional.ofNullable(members.get(reference.replaceFirst("^\\./", "")));
        }
        var found = directory.find(reference, parent(file));
        return found.isPresent() ? Optional.of(Slice.of(found.get())) : Optional.empty();
    }

    /** Returns what an OVF's manifest says about the description and these files. */
    List<FileChecksum> checksums(Collection<String> references) throws IOException {
        var manifest =
                name.endsWith(".ovf")
                        ? find(name.substring(0, name.length() - "ovf".length()) + "mf")
                        : Optional.<Slice>empty();
        if (manifest.isEmpty()) {
            return List.of();
        }
        var listed = FileChecksum.parse(new String(read(manifest.get()), StandardCharsets.UTF_8));
        var checksums = new ArrayList<FileChecksum>();
        for (var reference :
                Stream.concat(Stream.of(name), references.stream()).distinct().toList()) {
            var expected = listed.get(reference);
            if (expected != null) {
                find(reference).ifPresent(one -> checksums.add(new FileChecksum(one, expected)));
            }
        }
        return checksums;
    }
}
