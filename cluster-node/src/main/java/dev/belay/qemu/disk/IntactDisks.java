package dev.belay.qemu.disk;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.belay.model.Epoch;
import dev.belay.model.PairAddress;
import dev.belay.model.VmName;
import dev.belay.os.DurableFile;
import dev.belay.qemu.disk.DiskCopyMarkers.Marker;
import dev.belay.replica.HypervisorException;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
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

    /** No disk can have this name, so Belay 0.4.0 ignores the line. */
    private static final String SAVE_OVERWRITTEN = "!save";

    private static final String WAS_EQUAL = "!equal";

    /**
     * What a sync's target says about its old contents.
     *
     * @param savesOverwritten whether the primary must first save what it overwrites
     * @param wasEqual whether only the guest's writes can explain a difference
     */
    public record Offer(List<String> disks, boolean savesOverwritten, boolean wasEqual) {
        public static final Offer NONE = new Offer(List.of(), false, false);
    }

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
        var lines = parse(Files.readAllBytes(file));
        // A list that is older than the marker says nothing about the marker's sync.
        boolean isCurrent =
                !lines.isEmpty()
                        && lines.getFirst().matches("[0-9]{1,18}")
                        && Long.parseLong(lines.getFirst()) >= marker.get().epoch().value();
        return isCurrent ? lines.stream().skip(1).filter(existing::contains).toList() : List.of();
    }

    private static List<String> parse(byte[] content) {
        return new String(content, UTF_8).split("\0", 2)[0].lines().toList();
    }

    /** Returns whether the copy still has contents of its own, rather than half of a sync. */
    static boolean holdsData(Path directory) throws IOException {
        var kind = DiskCopyMarkers.readMarker(directory).map(Marker::kind);
        var file = directory.resolve(DiskCopyPaths.INTACT_DISKS_FILE);
        return kind.isEmpty()
                || kind.get() == Marker.Kind.UNMERGED_OVERLAY
                || !in(directory).isEmpty()
                || (Files.exists(file)
                        && parse(Files.readAllBytes(file)).contains(SAVE_OVERWRITTEN));
    }

    public static Offer readOn(PairAddress peer) throws IOException {
        try (var client = NbdClient.open(peer.host(), peer.nbdPort(), EXPORT_NAME)) {
            var content = new ByteArrayOutputStream();
            // The text is padded to whole sectors, and a read beyond them fails.
            for (var sector = client.read(0, SECTOR_BYTES); sector.length > 0; ) {
                content.write(sector);
                sector =
                        sector[SECTOR_BYTES - 1] == 0
                                ? new byte[0]
                                : readIfPresent(client, content.size());
            }
            var lines = parse(content.toByteArray());
            return new Offer(
                    lines.stream().skip(1).filter(line -> !line.startsWith("!")).toList(),
                    lines.contains(SAVE_OVERWRITTEN),
                    lines.contains(WAS_EQUAL));
        } catch (NbdClient.UnknownExportException _) {
            return Offer.NONE;
        }
    }

    private static byte[] readIfPresent(NbdClient client, long offset) throws IOException {
        try {
            return client.read(offset, SECTOR_BYTES);
        } catch (NbdClient.DiskErrorException _) {
            return new byte[0];
        }
    }

    /** Replaces the list. Call this before the sync's marker is written. */
    static void write(Path directory, Epoch epoch, Offer offer) throws IOException {
        var lines = new ArrayList<>(offer.disks());
        if (offer.wasEqual() && !lines.isEmpty()) {
            lines.addFirst(WAS_EQUAL);
        }
        if (offer.savesOverwritten()) {
            lines.addFirst(SAVE_OVERWRITTEN);
        }
        if (lines.isEmpty()) {
            delete(directory);
            return;
        }
        var text = (epoch.value() + "\n" + String.join("\n", lines)).getBytes(UTF_8);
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
