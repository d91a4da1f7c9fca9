package dev.belay.qemu.isolated;

import dev.belay.model.spec.DiskKind;
import dev.belay.model.spec.DiskSpec;
import dev.belay.model.spec.VmSpec;
import dev.belay.os.Directories;
import dev.belay.qemu.disk.ImageDependencies;
import dev.belay.qemu.disk.QemuImg;
import dev.belay.qemu.disk.TpmSlots;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.image.QemuImgCommand;
import dev.belay.qemu.qmp.QmpClient;
import dev.belay.qemu.replica.QemuCommand;
import dev.belay.qemu.runtime.AccessGrant;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * The disks of an isolated guest while its QEMU starts. Each is an empty scratch file, on top of an
 * image that the guest can only read. Closing removes the files' names, so their space is freed
 * when QEMU ends, however that happens. All methods block.
 */
final class ScratchDisks implements Closeable {
    private final QemuSettings settings;
    private final SavedDisks saved;
    private final Path directory;
    private final List<SavedDisks.Image> images = new ArrayList<>();
    private final List<AccessGrant> grants = new ArrayList<>();

    ScratchDisks(QemuSettings settings, SavedDisks saved, Path directory) throws IOException {
        this.settings = settings;
        this.saved = saved;
        this.directory = Files.createDirectories(directory);
    }

    /**
     * Returns QEMU's arguments for the disk. One that must not be shared is replaced by a blank
     * one.
     */
    List<String> add(VmSpec spec, int index) throws IOException {
        var disk = spec.disks().get(index);
        var file = directory.resolve(index + ".qcow2");
        var command = QemuImgCommand.of(settings, "create", "-q", "-u", "-f", "qcow2");
        long bytes;
        if (disk.kind() == DiskKind.MIRRORED) {
            var image = openImage(disk);
            image.openPaths().forEach(path -> grants.add(AccessGrant.read(path.toString())));
            command.withArgs("-b", image.qemuName(), "-F", image.format());
            bytes = image.bytes();
        } else if (disk.path().isPresent() && !disk.writesToPath() && !disk.isOnCephOrLun()) {
            grants.add(AccessGrant.read(disk.path().get()));
            ImageDependencies.of(settings, disk)
                    .readableFiles()
                    .forEach(path -> grants.add(AccessGrant.read(path)));
            command.withArgs("-b", disk.path().get(), "-F", disk.format());
            bytes = new QemuImg(settings).sizeBytes(disk);
        } else {
            bytes = Math.max(1, disk.sizeMiB()) * QemuImg.MIB;
        }
        run(command.withArgs(file.toString(), Long.toString(bytes)));
        grants.add(AccessGrant.write(file));
        var node =
                QmpClient.arguments()
                        .put("driver", "qcow2")
                        .put("node-name", QemuCommand.topNodeName(index));
        // Nothing here outlives the guest, so flushes would only slow down the server's disk.
        node.putObject("cache").put("no-flush", true);
        node.putObject("file").put("driver", "file").put("filename", file.toString());
        var args = new ArrayList<>(List.of("-blockdev", node.toString()));
        // A guest that saw an outage of the backup storage would fail for no fault of the backup.
        args.addAll(QemuCommand.diskDeviceArgs(spec, index, false));
        return args;
    }

    Optional<byte[]> readTpmState(DiskSpec disk) throws IOException {
        var file = directory.resolve("tpm");
        var image = openImage(disk);
        run(
                QemuImgCommand.of(
                        settings,
                        "dd",
                        "-f",
                        image.format(),
                        "-O",
                        "raw",
                        "bs=" + 2 * TpmSlots.SLOT_BYTES,
                        "count=1",
                        "if=" + image.qemuName(),
                        "of=" + file));
        return TpmSlots.load(Files.readAllBytes(file));
    }

    List<AccessGrant> grants() {
        return List.copyOf(grants);
    }

    private SavedDisks.Image openImage(DiskSpec disk) throws IOException {
        var image = saved.open(disk.name());
        images.add(image);
        return image;
    }

    private static void run(QemuImgCommand command) throws IOException {
        var result = command.toTool().run();
        if (!result.isSuccess()) {
            throw new IOException("Cannot prepare a scratch disk: " + result.errorMessage());
        }
    }

    @Override
    public void close() throws IOException {
        images.forEach(image -> image.release().run());
        Directories.delete(directory);
    }
}
