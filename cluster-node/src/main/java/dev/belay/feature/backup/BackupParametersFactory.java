package dev.belay.feature.backup;

import static java.util.stream.Collectors.toSet;

import dev.belay.admin.ClusterReader;
import dev.belay.decision.backup.BackupParameters;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmState;
import dev.belay.http.Json;
import dev.belay.model.spec.VmSpec;
import dev.belay.spec.SpecFields;
import java.nio.file.Path;
import java.time.Instant;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;
import tools.jackson.databind.node.ObjectNode;

/**
 * Builds the parameters of a backup, including its directory name and the specification from which
 * the VM can be restored.
 */
final class BackupParametersFactory {
    private static final DateTimeFormatter TIMESTAMP_FORMAT =
            DateTimeFormatter.ofPattern("yyyyMMdd-HHmmss").withZone(ZoneOffset.UTC);

    private BackupParametersFactory() {}

    /**
     * Returns the parameters for a backup that starts now.
     *
     * @param targetDirectory the parent of the new backup's directory
     */
    static BackupParameters create(
            ClusterReader reader, VmSpec spec, String targetDirectory, int keepCount, Instant now) {
        var directory =
                "%s/%s-%s"
                        .formatted(
                                targetDirectory.replaceAll("/+$", ""),
                                spec.name(),
                                TIMESTAMP_FORMAT.format(now));
        return new BackupParameters(
                directory,
                Json.serialize(specForRestore(spec, directory)),
                keepCount,
                directoriesInUse(reader));
    }

    /**
     * Returns the directories that must be kept because some VM depends on their files. For
     * example, a restored VM needs its backup until its first start.
     */
    static Set<String> directoriesInUse(ClusterReader reader) {
        return reader.vms().stream()
                .flatMap(BackupParametersFactory::directoriesInUse)
                .collect(toSet());
    }

    static Stream<String> directoriesInUse(VmState.Present state) {
        return Stream.concat(
                        state.vm().diskHistory().withoutUnneededImages(state.spec()).files(),
                        laterFiles(state.vm()))
                .map(path -> String.valueOf(Path.of(path).getParent()));
    }

    /**
     * Returns the specification in the user-facing format. Each saved disk is a mirrored disk that
     * refers to its image in the backup, so that no restore can write to the original shared disk.
     */
    static ObjectNode specForRestore(VmSpec spec, String directory) {
        // The original may be an adopted VM, which libvirt launches. A restored or cloned VM is
        // always launched by Belay.
        var fields =
                SpecFields.toJson(
                        spec.adopted().isEmpty()
                                ? spec
                                : spec.withAdopted(Optional.empty()).withScreen(Optional.of(true)));
        for (int i = 0; i < spec.disks().size(); i++) {
            if (spec.disks().get(i).isBackedUp()) {
                var disk = (ObjectNode) fields.path("disks").path(i);
                if (spec.disks().get(i).isWritableShared()) {
                    disk.put("kind", "mirrored");
                }
                disk.remove("path");
                disk.put("image", "%s/%s.qcow2".formatted(directory, spec.disks().get(i).name()));
                disk.put("format", "qcow2");
            }
        }
        return fields;
    }

    /** Returns the files that a requested revert or a pending change will read. */
    private static Stream<String> laterFiles(Vm vm) {
        var currentFiles = vm.spec().files().toList();
        return Stream.concat(
                vm.intent().revert().stream().flatMap(revert -> revert.spec().files()),
                vm.requestedSpec().files().filter(file -> !currentFiles.contains(file)));
    }
}
