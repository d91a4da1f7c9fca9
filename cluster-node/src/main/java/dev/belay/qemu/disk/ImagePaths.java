package dev.belay.qemu.disk;

import dev.belay.model.ClusterImage;
import dev.belay.model.spec.CdromSpec;
import dev.belay.model.spec.DiskSpec;
import dev.belay.model.spec.VmSpec;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.host.UefiFiles;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;

/**
 * Maps cluster images (disk images and ISOs that are replicated to every server) to local files. VM
 * specifications refer to these images by name, because the path can differ from server to server.
 *
 * @param uefi provides the initial UEFI variable store for Secure Boot
 */
public record ImagePaths(Path root, UefiFiles uefi) {
    public static ImagePaths of(QemuSettings settings) {
        return new ImagePaths(settings.disksDir().resolve("images"), settings.uefiFiles());
    }

    public Path file(ClusterImage image) {
        return root.resolve(image.reference());
    }

    /**
     * Returns the specification with a local path for each image, whether or not the file exists
     * yet.
     */
    public VmSpec resolve(VmSpec spec) {
        return spec.withDisks(spec.disks().stream().map(this::resolve).toList())
                .withCdroms(resolve(spec.cdroms()));
    }

    private DiskSpec resolve(DiskSpec disk) {
        return disk.isUefiVariableStore() && disk.path().isEmpty()
                ? disk.withPath(uefi.secureBootVariablesTemplate().toString())
                : disk.path().map(path -> disk.withPath(toLocalPath(path))).orElse(disk);
    }

    public List<CdromSpec> resolve(List<CdromSpec> drives) {
        return drives.stream()
                .map(drive -> new CdromSpec(drive.name(), drive.image().map(this::toLocalPath)))
                .toList();
    }

    private String toLocalPath(String pathOrImageName) {
        return ClusterImage.isClusterImage(pathOrImageName) && !pathOrImageName.contains("/")
                ? root.resolve(pathOrImageName).toString()
                : pathOrImageName;
    }

    /** Returns an error message if the file is a cluster image that is not on this server yet. */
    public Optional<String> missingImageProblem(String file) {
        var path = Path.of(file);
        return root.equals(path.getParent()) && !Files.exists(path)
                ? Optional.of(
                        "Image '%s' has not been fully transferred to this server. Check progress with: belay image list."
                                .formatted(
                                        ClusterImage.displayName(
                                                String.valueOf(path.getFileName()))))
                : Optional.empty();
    }
}
