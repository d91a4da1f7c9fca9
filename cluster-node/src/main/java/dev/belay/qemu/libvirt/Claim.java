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
 * This server's record that Belay controls a domain. The hook looks for it by UUID, so no edit of
 * the definition lifts it.
 *
 * @param applied the hash of the definition that Belay gave libvirt; empty while the adoption is
 *     incomplete
 * @param stored the hash of the file that libvirt made of it
 */
public record Claim(String uuid, String vm, String domain, String applied, String stored) {
    static final Path DIRECTORY = Path.of("/var/lib/libvirt/belay");
    private static final String SUFFIX = ".claim";

    public static Optional<Claim> of(String uuid) {
        var lines = Virsh.read(file(uuid)).lines().toList();
        return lines.size() < 4
                ? Optional.empty()
                : Optional.of(
                        new Claim(uuid, lines.get(0), lines.get(1), lines.get(2), lines.get(3)));
    }

    public static List<Claim> all() {
        return Stream.ofNullable(DIRECTORY.toFile().list())
                .flatMap(Stream::of)
                .filter(name -> name.endsWith(SUFFIX))
                .flatMap(name -> of(name.replace(SUFFIX, "")).stream())
                .toList();
    }

    /** Says whether somebody changed the definition, and what to do about it. */
    public Optional<String> edit(String server) {
        var now = Virsh.local().stored(domain);
        return stored.isEmpty() || now.isEmpty() || Sha256.hex(now).equals(stored)
                ? Optional.empty()
                : Optional.of(
                        "The libvirt definition of %1$s was edited on %2$s, which has no effect yet. Undo the edit, or stop the VM and run on that server: belay vm change %1$s --from-libvirt"
                                .formatted(vm, server));
    }

    void write() throws IOException {
        DurableFile.write(file(uuid), String.join("\n", vm, domain, applied, stored, ""));
    }

    void delete() throws IOException {
        Files.deleteIfExists(file(uuid));
        DurableFile.force(DIRECTORY);
    }

    private static Path file(String uuid) {
        return DIRECTORY.resolve(uuid + SUFFIX);
    }
}
