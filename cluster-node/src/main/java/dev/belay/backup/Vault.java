package dev.belay.backup;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.function.Consumer;
import java.util.stream.Gatherers;
import java.util.stream.Stream;

/**
 * An append-only repository as seen on the machine that stores it, where the files' times show when
 * they arrived. All methods block.
 */
public record Vault(Restic restic, Path directory) {
    /** Keeps the command line short. */
    private static final int REMOVALS_PER_RUN = 500;

    public Instant arrivalOf(Restic.Snapshot snapshot) throws IOException {
        return Files.getLastModifiedTime(directory.resolve("snapshots").resolve(snapshot.id()))
                .toInstant();
    }

    public List<VaultRetention.Copy> copies() throws IOException {
        var copies = new ArrayList<VaultRetention.Copy>();
        for (var snapshot : restic.snapshots()) {
            copies.add(new VaultRetention.Copy(snapshot, arrivalOf(snapshot)));
        }
        return copies;
    }

    /** Changes nothing. An incomplete copy stands for no period. */
    public List<VaultRetention.Copy> findExpired(VaultRetention retention, Instant now)
            throws IOException {
        var copies = copies();
        var candidates = new HashSet<>(copies);
        var checked = new HashSet<VaultRetention.Copy>();
        var longLived = retention.selectLongLived(candidates);
        while (!checked.containsAll(longLived)) {
            for (var copy : longLived) {
                if (checked.add(copy) && !CopySize.isComplete(restic, copy.snapshot())) {
                    candidates.remove(copy);
                }
            }
            longLived = retention.selectLongLived(candidates);
        }
        return retention.selectExpired(copies, longLived, now);
    }

    /** Removes the expired copies and frees their space, unless the repository has any damage. */
    public List<VaultRetention.Copy> prune(
            VaultRetention retention, boolean clearsLocks, Consumer<String> onStep)
            throws IOException {
        requireOwner();
        requireUnlocked(clearsLocks);
        var contents = describeContents();
        onStep.accept("choosing the copies to remove");
        var expired = findExpired(retention, Instant.now());
        onStep.accept("reading all data");
        try {
            // Of two blocks with one name, pruning could keep a forged one.
            restic.run("check", "--read-data");
        } catch (IOException e) {
            throw new IOException(
                    "The repository is damaged or has forged data, so nothing was removed. Run restic check --read-data for details (%s)"
                            .formatted(e.getMessage()),
                    e);
        }
        if (!describeContents().equals(contents)) {
            throw new IOException(
                    "Files arrived during the check, so nothing was removed. Stop the repository's server first");
        }
        onStep.accept("removing %d copies".formatted(expired.size()));
        for (var batch :
                expired.stream()
                        .map(copy -> copy.snapshot().id())
                        .gather(Gatherers.windowFixed(REMOVALS_PER_RUN))
                        .toList()) {
            restic.run(Stream.concat(Stream.of("forget"), batch.stream()).toArray(String[]::new));
        }
        restic.run("prune");
        return expired;
    }

    /** The repository's server could not read the files that another user creates. */
    private void requireOwner() throws IOException {
        var owner = Files.getOwner(directory.resolve("config")).getName();
        if (!owner.equals(System.getProperty("user.name"))) {
            throw new IOException(
                    "The repository belongs to %1$s. Run this command as that user: sudo -u %1$s belay …"
                            .formatted(owner));
        }
    }

    private void requireUnlocked(boolean clearsLocks) throws IOException {
        var locks = directory.resolve("locks");
        if (clearsLocks) {
            restic.run("unlock", "--remove-all");
        } else if (Files.isDirectory(locks)) {
            try (var entries = Files.list(locks)) {
                if (entries.findAny().isPresent()) {
                    throw new IOException(
                            "The repository is locked, perhaps by an upload. Stop its server, and add --clear-locks");
                }
            }
        }
    }

    /** Returns a value that changes when a file arrives, and stays small for millions of files. */
    private List<Long> describeContents() throws IOException {
        var counts = new ArrayList<Long>();
        for (var name : List.of("data", "index", "snapshots")) {
            try (var files = Files.walk(directory.resolve(name))) {
                counts.add(files.count());
            }
        }
        return counts;
    }
}
