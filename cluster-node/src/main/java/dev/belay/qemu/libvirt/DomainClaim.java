package dev.belay.qemu.libvirt;

import dev.belay.os.DurableFile;
import dev.belay.os.Sha256;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * A marker file showing that Belay controls a libvirt domain on this server. The file is named
 * after the domain's UUID. It is separate from the domain's definition, so editing the definition
 * cannot remove the claim.
 *
 * @param vmName the VM's name in Belay
 * @param domainName the VM's name in libvirt
 * @param appliedHash the hash of the definition that Belay passed to libvirt; empty until Belay has
 *     taken control of the domain
 * @param storedHash the hash of the file in which libvirt stored that definition
 */
public record DomainClaim(
        String uuid, String vmName, String domainName, String appliedHash, String storedHash) {
    static final Path DIRECTORY = Path.of("/var/lib/libvirt/belay");
    private static final String SUFFIX = ".claim";

    public static Optional<DomainClaim> read(String uuid) {
        var lines = Virsh.readOrEmpty(file(uuid)).lines().toList();
        return lines.size() < 4
                ? Optional.empty()
                : Optional.of(
                        new DomainClaim(
                                uuid, lines.get(0), lines.get(1), lines.get(2), lines.get(3)));
    }

    public static List<DomainClaim> readAll() {
        return Stream.ofNullable(DIRECTORY.toFile().list())
                .flatMap(Stream::of)
                .filter(name -> name.endsWith(SUFFIX))
                .flatMap(name -> read(name.replace(SUFFIX, "")).stream())
                .toList();
    }

    /** Returns a warning if the definition was edited outside Belay. */
    public Optional<String> externalEditWarning(String server) {
        var currentXml = Virsh.local().storedXml(domainName);
        return storedHash.isEmpty()
                        || currentXml.isEmpty()
                        || Sha256.hex(currentXml).equals(storedHash)
                ? Optional.empty()
                : Optional.of(
                        "The libvirt definition of %1$s was edited on %2$s, which has no effect yet. Undo the edit, or stop the VM and run on that server: belay vm change %1$s --from-libvirt"
                                .formatted(vmName, server));
    }

    void write() throws IOException {
        DurableFile.write(
                file(uuid), String.join("\n", vmName, domainName, appliedHash, storedHash, ""));
    }

    void delete() throws IOException {
        Files.deleteIfExists(file(uuid));
        DurableFile.force(DIRECTORY);
    }

    private static Path file(String uuid) {
        return DIRECTORY.resolve(uuid + SUFFIX);
    }
}
