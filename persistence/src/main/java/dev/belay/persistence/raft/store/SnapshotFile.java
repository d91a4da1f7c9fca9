package dev.belay.persistence.raft.store;

import java.io.BufferedInputStream;
import java.io.BufferedOutputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.FileOutputStream;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import org.h2.mvstore.MVStoreException;

/**
 * Reads and writes a Raft snapshot, which holds an entire {@link JournalStore} in one flat file. A
 * voter that has fallen too far behind installs a snapshot.
 *
 * <p>The file starts with a magic number and the table count. Each table consists of its name and
 * its rows (key and value). The boolean {@code true} precedes each row, and {@code false} ends the
 * table. A separate MD5 file detects corruption.
 */
public final class SnapshotFile {
    private static final int MAGIC = 0x424a5331; // "BJS1"
    private static final int BYTES_PER_COMMIT = 1 << 20;

    private SnapshotFile() {}

    public static void write(JournalStore.View view, Path target) throws IOException {
        var fileStream = new FileOutputStream(target.toFile());
        try (var out = new DataOutputStream(new BufferedOutputStream(fileStream, 1 << 16))) {
            out.writeInt(MAGIC);
            out.writeInt(Table.values().length);
            for (var table : Table.values()) {
                out.writeUTF(table.mapName());
                var rows = view.rows(table);
                while (rows.hasNext()) {
                    var row = rows.next();
                    out.writeBoolean(true);
                    out.writeUTF(row.getKey());
                    out.writeInt(row.getValue().length);
                    out.write(row.getValue());
                }
                out.writeBoolean(false);
            }
            out.flush();
            fileStream.getFD().sync();
        }
    }

    /** Atomically replaces the store with the contents of a snapshot file. */
    public static void restore(Path snapshot, Path storeFile) throws IOException {
        var newStoreFile = storeFile.resolveSibling(storeFile.getFileName() + ".new");
        Files.deleteIfExists(newStoreFile);
        try (var in =
                        new DataInputStream(
                                new BufferedInputStream(Files.newInputStream(snapshot), 1 << 16));
                var store = JournalStore.open(newStoreFile)) {
            read(in, store);
            store.sync();
        } catch (IOException | MVStoreException e) {
            Files.deleteIfExists(newStoreFile);
            throw new IOException("Cannot build " + newStoreFile + ": " + e.getMessage(), e);
        }
        Files.move(
                newStoreFile,
                storeFile,
                StandardCopyOption.ATOMIC_MOVE,
                StandardCopyOption.REPLACE_EXISTING);
    }

    private static void read(DataInputStream in, JournalStore store) throws IOException {
        int magic = in.readInt();
        if (magic != MAGIC) {
            throw new IOException("Not a cluster log snapshot: the file starts with " + magic);
        }
        for (int remainingTables = in.readInt(); remainingTables > 0; remainingTables--) {
            var table = findTable(in.readUTF());
            for (long unsavedBytes = 0; in.readBoolean(); ) {
                var key = in.readUTF();
                var value = in.readNBytes(in.readInt());
                store.map(table).put(key, value);
                unsavedBytes += key.length() + value.length;
                if (unsavedBytes >= BYTES_PER_COMMIT) {
                    store.commit();
                    unsavedBytes = 0;
                }
            }
        }
    }

    private static Table findTable(String mapName) throws IOException {
        for (var table : Table.values()) {
            if (table.mapName().equals(mapName)) {
                return table;
            }
        }
        throw new IOException("This version of Belay does not support table '" + mapName + "'");
    }
}
