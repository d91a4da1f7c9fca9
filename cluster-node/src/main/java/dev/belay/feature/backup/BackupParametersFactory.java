package dev.belay.feature.backup;

import com.fasterxml.jackson.databind.node.ObjectNode;
import dev.belay.admin.ClusterReader;
import dev.belay.decision.backup.BackupParameters;
import dev.belay.http.Json;
import dev.belay.model.DiskKind;
import dev.belay.model.VmSpec;
import dev.belay.spec.SpecFields;
import java.nio.file.Path;
import java.time.Instant;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Names a backup, and writes down how to make the VM again. */
final class BackupParametersFactory {
    private static final DateTimeFormatter TIMESTAMP_FORMAT =
            DateTimeFormatter.ofPattern("yyyyMMdd-HHmmss").withZone(ZoneOffset.UTC);

    private BackupParametersFactory() {}

    /**
     * Returns the order for a backup that begins now.
     *
     * @param targetDirectory the user's folder, in which the backup is a new one
     * @param keep as {@link BackupParameters#keep}
     */
    static BackupParameters create(ClusterReader reader, VmSpec spec, String targetDirectory, int keep, Instant now) {
        var directory = "%s/%s-%s".formatted(targetDirectory.replaceAll("/+$", ""), spec.name(), TIMESTAMP_FORMAT.format(now));
        return new BackupParameters(directory, restoreSpecJson(spec, directory), keep, directoriesInUse(reader));
    }

    /**
     * Returns the directories with files that a VM needs, such as a restored one that has not
     * started yet.
     */
    static Set<String> directoriesInUse(ClusterReader reader) {
        return reader.vms().stream()
                .flatMap(vm ->
                        Stream.concat(
                                vm.vm().diskHistory().withoutUnneededImages(vm.vm().spec()).files(),
                                vm.vm().intent().revert().stream()
                                        .flatMap(revert -> revert.spec().files())))
                .map(path -> String.valueOf(Path.of(path).getParent()))
                .collect(Collectors.toSet());
    }

    /** As people write it, with the images of the backup. */
    private static String restoreSpecJson(VmSpec spec, String directory) {
        // A restored or cloned VM runs on Belay's own QEMU.
        var fields =
                SpecFields.of(
                        spec.adopted().isEmpty()
                                ? spec
                                : spec.withAdopted(Optional.empty()).withScreen(Optional.of(true)));
        for (int i = 0; i < spec.disks().size(); i++) {
            if (spec.disks().get(i).kind() == DiskKind.MIRRORED) {
                var disk = (ObjectNode) fields.path("disks").path(i);
                disk.remove("path");
                disk.put("image", "%s/%s.qcow2".formatted(directory, spec.disks().get(i).name()));
                disk.put("format", "qcow2");
            }
        }
        return Json.serialize(fields);
    }
}
