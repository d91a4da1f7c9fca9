package dev.belay.feature.importing;

import dev.belay.feature.vm.SharedDiskRestore;
import dev.belay.feature.vm.StorageChoice;
import dev.belay.feature.vm.VmCreator;
import dev.belay.importer.disk.ImportPlan;
import dev.belay.importer.disk.ImportStagingArea;
import dev.belay.job.ProgressJob;
import dev.belay.model.spec.DiskKind;
import dev.belay.model.spec.DiskSpec;
import dev.belay.model.spec.VmSpec;
import dev.belay.replica.SharedDiskCopy;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/** Moves the converted disks of an import from the staging directory to shared storage. */
final class SharedDiskImport {
    private final ImportStagingArea stagingArea;
    private final VmCreator creator;
    private final StorageChoice choice;
    private final ProgressJob job;
    private final Instant startedAt = Instant.now();
    private final List<String> writtenPaths = new ArrayList<>();

    SharedDiskImport(
            ImportStagingArea stagingArea,
            VmCreator creator,
            StorageChoice choice,
            ProgressJob job) {
        this.creator = creator;
        this.stagingArea = stagingArea;
        this.choice = choice;
        this.job = job;
    }

    private Map<String, String> targets(VmSpec spec) {
        var disks =
                spec.disks().stream()
                        .filter(disk -> !disk.isFirmwareStorage())
                        .map(DiskSpec::name)
                        .toList();
        return choice.targets(spec.name().value(), disks, Optional.empty(), startedAt);
    }

    /** Fails before hours are spent on the conversion. */
    void checkTargets(VmSpec spec, ImportPlan plan) {
        targets(spec)
                .forEach((disk, target) -> {
                    creator.requireUnusedDevice(spec.name(), disk, target);
                    write(target, Optional.empty(), plan.sizeBytes(spec.name(), disk));
                });
    }

    /** Returns the specification with the new disks. */
    VmSpec moveDisks(VmSpec spec, Path stagingDirectory) throws IOException {
        var targets = targets(spec);
        var disks = new ArrayList<DiskSpec>();
        for (var disk : spec.disks()) {
            var target = targets.get(disk.name());
            if (target == null) {
                disks.add(disk);
            } else {
                creator.requireUnusedDevice(spec.name(), disk.name(), target);
                disks.add(move(disk, target, stagingDirectory));
            }
        }
        return spec.withDisks(disks);
    }

    private DiskSpec move(DiskSpec disk, String target, Path stagingDirectory) throws IOException {
        var image = disk.path().map(Path::of).orElse(stagingDirectory.resolve("blank"));
        if (disk.path().isEmpty()) {
            try (var blank = new RandomAccessFile(image.toFile(), "rw")) {
                blank.setLength((long) disk.sizeMiB() << 20);
            }
        }
        write(target, Optional.of(image.toString()), 0);
        writtenPaths.add(target);
        Files.delete(image);
        return new DiskSpec(
                disk.name(), DiskKind.SHARED, Optional.of(target), "raw", 0, false, disk.bus());
    }

    private void write(String target, Optional<String> image, long plannedBytes) {
        stagingArea.write(new SharedDiskCopy(target, image, "raw", plannedBytes, false), job);
    }

    String withLeftovers(String error) {
        return SharedDiskRestore.withLeftovers(error, writtenPaths);
    }
}
