package dev.belay.qemu.disk;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.belay.model.Epoch;
import dev.belay.model.PairAddress;
import dev.belay.model.VmName;
import dev.belay.os.DurableFile;
import dev.belay.qemu.disk.DiskCopyMarkers.Marker;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;

/**
 * The list of the disks that still have their old contents although a sync has been prepared. It
 * keeps an outdated copy usable while the primary is unreachable, waiting to sync or comparing
 * checksums (safety rule 35).
 *
 * <p>The file holds the sync's epoch and the disk names, one per line, and ends at the first zero
 * byte. It is exported over NBD, and the primary erases it before its first write. All methods
 * block.
 */
public final class IntactDisks {
    public static final String EXPORT_NAME = "intact";

    private static final int SECTOR_BYTES = 512;

    private IntactDisks() {}

    /** Returns the disks whose files are complete by themselves and have been used by a guest. */
    static List<String> in(Path directory) throws IOException {
        var marker = DiskCopyMarkers.readMarker(directory);
        var existing = DiskCopyPaths.diskNames(directory);
        if (marker.isEmpty()) {
            return existing;
        }
        var file = directory.resolve(DiskCopyPaths.INTACT_DISKS_FILE);
        if (marker.get().kind() != Marker.Kind.SYNC_INCOMPLETE || !Files.exists(file)) {
            return List.of();
        }
        var lines = new String(Files.readAllBytes(file), UTF_8).split("\0", 2)[0].lines().toList();
        // A list that is older than the marker says nothing about the marker's sync.
        boolean isCurrent =
                !lines.isEmpty()
                        && lines.getFirst().matches("[0-9]{1,18}")
                        && Long.parseLong(lines.getFirst()) >= marker.get().epoch().value();
        return isCurrent ? lines.stream().skip(1).filter(existing::contains).toList() : List.of();
    }

    /** Replaces the list. Call this before the sync's marker is written. */
    static void write(Path directory, Epoch epoch, List<String> diskNames) throws IOException {
        if (diskNames.isEmpty()) {
            delete(directory);
            return;
        }
        var text = (epoch.value() + "\n" + String.join("\n", diskNames)).getBytes(UTF_8);
        DurableFile.write(
                directory.resolve(DiskCopyPaths.INTACT_DISKS_FILE),
                Arrays.copyOf(text, Math.ceilDiv(text.length, SECTOR_BYTES) * SECTOR_BYTES));
    }

    static void delete(Path directory) throws IOException {
        if (Files.deleteIfExists(directory.resolve(DiskCopyPaths.INTACT_DISKS_FILE))) {
            DurableFile.force(directory);
        }
    }

    /** Returns the file that must be exported before the primary learns this server's address. */
    public static Optional<Path> fileToExport(DiskCopyPaths paths, VmName vm) {
        return Optional.of(paths.intactDisksFile(vm)).filter(file -> !Files.notExists(file));
    }

    /** Durably erases the peer's list. The primary must not write to the peer if this fails. */
    public static void eraseOn(PairAddress peer) {
        try (var client = NbdClient.open(peer.host(), peer.nbdPort(), EXPORT_NAME)) {
            client.write(0, new byte[SECTOR_BYTES]);
            client.flush();
        } catch (NbdClient.UnknownExportException _) {
            // The peer has no list, so its copy already counts as incomplete.
        } catch (IOException e) {
            throw new HypervisorException(
                    "the other server could not record the start of the sync (%s)"
                            .formatted(e.getMessage()),
                    true);
        }
    }
}
