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
 * Stores each VM's epoch floor: the highest epoch (instance number) that this server has started or
 * rejected. This server must never again start an instance at or below that epoch, even after the
 * node process restarts (safety rule 19). Each epoch floor is kept in a file named after the VM.
 */
public record EpochFloorStore(Path directory) {

    /**
     * Returns the VM's epoch floor, or {@link Epoch#NONE} if it has no file.
     *
     * @throws UncheckedIOException if the file is unreadable, in which case the VM must not start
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

    /** Stores the epoch floor durably before returning. */
    public void write(VmName vm, Epoch epochFloor) {
        var path = directory.resolve(vm.value());
        try {
            DurableFile.write(path, epochFloor.value() + "\n");
        } catch (IOException e) {
            throw new UncheckedIOException(
                    "Cannot save the latest epoch of %s to %s. The VM cannot be started or stopped on this server until this is fixed"
                            .formatted(vm, path),
                    e);
        }
    }
}
