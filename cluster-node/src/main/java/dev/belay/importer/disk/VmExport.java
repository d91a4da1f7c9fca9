package dev.belay.importer.disk;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;

import dev.belay.importer.ForeignVm;
import dev.belay.importer.ImportException;
import dev.belay.importer.VmDescriptionParser;
import java.io.IOException;
import java.net.URLDecoder;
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

/**
 * A VM exported from another hypervisor: a description file and disk files. All these files are in
 * a directory, or in an OVA or XVA (XenServer) archive.
 */
final class VmExport {
    private static final String HYPER_V_CONFIG_DIRECTORY = "Virtual Machines";
    private static final String XVA_DESCRIPTION = "ova.xml";
    private static final int MAX_DIRECTORY_ENTRIES = 10_000;

    /**
     * The globs are tried in order. XML and .conf come last, because some hypervisors put unrelated
     * files of these types next to the description.
     */
    private static final List<String> DESCRIPTION_GLOBS =
            List.of("*.{vmcx,VMCX}", "*.{ovf,vmx,ova,xva}", "*.{xml,XML,conf}");

    /** The description file, or the archive that contains the description. */
    private final Path file;

    private final SourceDirectory directory;

    /** Empty unless this is an OVA. */
    private final Map<String, FileSlice> ovaMembers;

    /** The name of the description in its directory or archive. */
    private final String descriptionName;

    private final byte[] description;

    private VmExport(
            Path file,
            Map<String, FileSlice> ovaMembers,
            String descriptionName,
            byte[] description) {
        this.file = file;
        var parent = parentDirectory(file);
        this.directory =
                new SourceDirectory(
                        parent.endsWith(HYPER_V_CONFIG_DIRECTORY)
                                        && descriptionName.matches("(?i).*\\.(vmcx|xml)")
                                ? parentDirectory(parent)
                                : parent);
        this.ovaMembers = ovaMembers;
        this.descriptionName = descriptionName;
        this.description = description;
    }

    static Path parentDirectory(Path path) {
        return path.resolve("..").normalize();
    }

    static VmExport open(Path path) throws IOException {
        var file =
                Files.isDirectory(path)
                        ? findDescriptionOrArchive(path.toRealPath())
                        : path.toRealPath();
        var wholeFile = FileSlice.of(file);
        var head = wholeFile.readFirstBytes(512);
        if (new String(head, ISO_8859_1).startsWith("VMA\0")
                || file.toString().matches(".*\\.vma\\.(gz|lzo|zst)")) {
            throw new ImportException(
                    "%s is a Proxmox backup (VMA).".formatted(wholeFile.name()),
                    "Restore it in Proxmox, and import the VM's .conf file and disks.");
        }
        if (!TarArchives.isArchive(head)) {
            return new VmExport(
                    file, Map.of(), String.valueOf(file.getFileName()), readBounded(wholeFile));
        }
        try (var tar = new TarArchives.SequentialReader(file)) {
            var firstEntry = tar.nextFile();
            var firstName =
                    firstEntry.map(entry -> TarArchives.normalizeName(entry.getName())).orElse("");
            if (firstName.startsWith("Ref:")) {
                throw new ImportException(
                        "The XVA %s does not start with ova.xml.".formatted(wholeFile.name()),
                        "Pack it in order: tar --sort=name -cf new.xva ova.xml Ref:*");
            }
            if (firstName.equals(XVA_DESCRIPTION)) {
                var content =
                        tar.readContent(firstEntry.orElseThrow(), VmDescriptionParser.MAX_BYTES);
                return new VmExport(file, Map.of(), XVA_DESCRIPTION, content);
            }
        }
        if (TarArchives.isGzip(head) || TarArchives.isZstd(head)) {
            throw new ImportException(
                    "%s is compressed, and is not an XVA.".formatted(wholeFile.name()),
                    "Decompress it first.");
        }
        var ovaMembers = TarArchives.listFiles(file);
        var ovf =
                ovaMembers.entrySet().stream()
                        .filter(member -> isOvf(member.getKey()))
                        .findFirst()
                        .orElseThrow(() ->
                                new ImportException(
                                        "The archive %s has no .ovf file and does not start with ova.xml."
                                                .formatted(wholeFile.name()),
                                        "Extract it, and pass the VM's description file."));
        return new VmExport(file, ovaMembers, ovf.getKey(), readBounded(ovf.getValue()));
    }

    /**
     * Reads at most one byte more than {@link VmDescriptionParser} accepts, so that the parser can
     * detect an oversized file.
     */
    private static byte[] readBounded(FileSlice source) throws IOException {
        return source.readFirstBytes(VmDescriptionParser.MAX_BYTES + 1);
    }

    private static boolean isOvf(String name) {
        return name.matches("(?i).*\\.ovf");
    }

    private static SortedSet<String> listFileNames(Path directory, String glob) throws IOException {
        try (var files = Files.newDirectoryStream(directory, glob)) {
            return StreamSupport.stream(files.spliterator(), false)
                    .limit(MAX_DIRECTORY_ENTRIES)
                    .map(entry -> String.valueOf(entry.getFileName()))
                    .filter(entry -> !TarArchives.isAppleDouble(entry))
                    .collect(Collectors.toCollection(TreeSet::new));
        }
    }

    private static Path findDescriptionOrArchive(Path directory) throws IOException {
        var hyperVDirectory = directory.resolve(HYPER_V_CONFIG_DIRECTORY);
        var searchDirectory =
                Files.isDirectory(hyperVDirectory, LinkOption.NOFOLLOW_LINKS)
                        ? hyperVDirectory
                        : directory;
        for (var glob : DESCRIPTION_GLOBS) {
            var candidates = listFileNames(searchDirectory, glob);
            if (candidates.size() > 1) {
                throw new ImportException(
                        "%s contains several VM descriptions: %s."
                                .formatted(
                                        FileSlice.toDisplayText(searchDirectory),
                                        FileSlice.toDisplayText(String.join(", ", candidates))),
                        "Pass the path of one of them.");
            }
            if (!candidates.isEmpty()) {
                return new SourceDirectory(directory)
                        .find(candidates.first(), searchDirectory)
                        .orElseThrow();
            }
        }
        throw new ImportException(
                "%s contains no VM description.".formatted(FileSlice.toDisplayText(directory)),
                "Pass a Hyper-V export, or an .ova, .ovf, .vmx, .xva, Proxmox .conf or libvirt .xml file.");
    }

    Path file() {
        return file;
    }

    SourceDirectory directory() {
        return directory;
    }

    boolean isXva() {
        return descriptionName.equals(XVA_DESCRIPTION) && !file.endsWith(XVA_DESCRIPTION);
    }

    List<ForeignVm> parseVms() {
        return VmDescriptionParser.parse(description);
    }

    boolean isOva() {
        return !ovaMembers.isEmpty();
    }

    /**
     * Returns the numbered chunks of the referenced file, or the file itself if it was not split.
     * The list is empty if nothing is found. Only the first chunk may start with the VMDK signature
     * "KDMV". Any other chunk with that signature is a separate disk, and is rejected.
     */
    List<FileSlice> findChunks(String reference) throws IOException {
        var wholeFile = findFile(reference);
        if (wholeFile.isPresent() || !isOvf(descriptionName)) {
            return wholeFile.stream().toList();
        }
        var chunks = new ArrayList<FileSlice>();
        while (true) {
            var nextChunk =
                    findFile(String.format(Locale.ROOT, "%s.%09d", reference, chunks.size()));
            if (nextChunk.isEmpty()) {
                break;
            }
            var chunk = nextChunk.get();
            if (!chunks.isEmpty()
                    && new String(chunk.readFirstBytes(4), ISO_8859_1).equals("KDMV")) {
                throw new ImportException(
                        "%s is a disk of its own, not a chunk.".formatted(chunk.name()),
                        "Delete the VM's snapshots, and export it again.");
            }
            chunks.add(chunk);
        }
        return List.copyOf(chunks);
    }

    /**
     * Finds a file that the description refers to. A reference from an OVF file is tried both
     * literally and URL-decoded, because many exporters omit the required URL encoding.
     */
    Optional<FileSlice> findFile(String reference) throws IOException {
        var literalMatch = findByExactName(reference);
        return literalMatch.isEmpty() && isOvf(descriptionName)
                ? findByExactName(urlDecode(reference))
                : literalMatch;
    }

    private static String urlDecode(String url) {
        try {
            return URLDecoder.decode(url.replace("+", "%2B"), UTF_8);
        } catch (IllegalArgumentException _) {
            return url;
        }
    }

    /**
     * Returns the archive directory that contains the description, such as {@code vm/}; an empty
     * string for the top level.
     */
    private String archivePrefix() {
        return descriptionName.substring(0, descriptionName.lastIndexOf('/') + 1);
    }

    private Optional<FileSlice> findByExactName(String reference) throws IOException {
        if (isOva()) {
            return Optional.ofNullable(
                            ovaMembers.get(TarArchives.normalizeName(archivePrefix() + reference)))
                    .or(() ->
                            Optional.ofNullable(
                                    ovaMembers.get(TarArchives.normalizeName(reference))));
        }
        var match = directory.find(reference, parentDirectory(file));
        return match.isPresent() ? Optional.of(FileSlice.of(match.get())) : Optional.empty();
    }

    /**
     * Returns the checksums that the OVF manifests list for the description and the given files.
     */
    List<FileChecksum> checksums(Collection<FileSlice> files) throws IOException {
        if (!isOvf(descriptionName)) {
            return List.of();
        }
        var usedFiles = new HashSet<>(files);
        findFile(descriptionName).ifPresent(usedFiles::add);
        var checksums = new ArrayList<FileChecksum>();
        for (var manifest : manifests()) {
            var text = new String(readBounded(manifest), UTF_8);
            for (var line : FileChecksum.parseManifest(text).entrySet()) {
                try {
                    findFile(line.getKey())
                            .filter(usedFiles::contains)
                            .ifPresent(usedFile ->
                                    checksums.add(new FileChecksum(usedFile, line.getValue())));
                } catch (ImportException _) {
                    // The file is outside the export, so the import does not use it.
                }
            }
        }
        return List.copyOf(checksums);
    }

    /**
     * Returns the manifest that has the same base name as the OVF file. If there is none, returns
     * all manifests that do not belong to another OVF file.
     */
    private List<FileSlice> manifests() throws IOException {
        var matchingManifest = findFile(descriptionName.replaceFirst("...$", "mf"));
        if (matchingManifest.isPresent()) {
            return List.of(matchingManifest.get());
        }
        Set<String> names =
                isOva()
                        ? ovaMembers.keySet()
                        : listFileNames(parentDirectory(file), "*.{mf,MF,ovf}");
        var manifests = new ArrayList<FileSlice>();
        for (var candidate : names) {
            var ovfName = candidate.replaceFirst("(?i)[.]mf$", ".ovf");
            if (!ovfName.equals(candidate)
                    && candidate.startsWith(archivePrefix())
                    && (ovfName.equals(descriptionName) || !names.contains(ovfName))) {
                findFile(candidate).ifPresent(manifests::add);
            }
        }
        return List.copyOf(manifests);
    }
}
