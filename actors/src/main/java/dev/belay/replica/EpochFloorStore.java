package dev.belay.replica;

import dev.belay.model.Epoch;
import dev.belay.model.VmName;
import dev.belay.os.DurableFile;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;

/**
 * For each VM the newest epoch that was begun or refused on this server: no right with an epoch up
 * to it is begun here again, however often the node's process starts anew (safety.md 19). A file
 * for each VM, named after it, with the number in it.
 */
public record EpochFloorStore(Path directory) {

    /**
     * @throws UncheckedIOException there is one that cannot be read: nothing of the VM may start
     */
    public Epoch read(VmName vm) {
        var path = directory.resolve(vm.value());
        try {
            return new Epoch(Long.parseLong(Files.readString(path).strip()));
        } catch (NoSuchFileException e) {
            return Epoch.NONE;
        } catch (IOException e) {
            throw readError(path, e);
        } catch (NumberFormatException e) {
            throw readError(path, new IOException(e));
        }
    }

    private static UncheckedIOException readError(Path path, IOException e) {
        return new UncheckedIOException(
                "Cannot read the VM's latest epoch from %s. Repair the disk. If the value is lost, write the epoch that the API shows for the VM into the file."
                        .formatted(path),
                e);
    }

    /** On the disk when this returns. */
    public void write(VmName vm, Epoch floor) {
        var path = directory.resolve(vm.value());
        try {
            DurableFile.write(path, floor.value() + "\n");
        } catch (IOException e) {
            throw new UncheckedIOException(
                    "Cannot save the latest epoch of %s to %s. The VM cannot be started or stopped on this server until this is fixed"
                            .formatted(vm, path),
                    e);
        }
    }
}
