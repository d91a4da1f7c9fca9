package dev.belay.feature.backup;

import com.fasterxml.jackson.databind.node.ObjectNode;
import dev.belay.admin.ClusterReader;
import dev.belay.decision.backup.BackupOrder;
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
final class BackupOrders {
    private static final DateTimeFormatter TIME =
            DateTimeFormatter.ofPattern("yyyyMMdd-HHmmss").withZone(ZoneOffset.UTC);

    private BackupOrders() {}

    /**
     * Returns the order for a backup that begins now.
     *
     * @param to the user's folder, in which the backup is a new one
     * @param keep as {@link BackupOrder#keep}
     */
    static BackupOrder of(ClusterReader reader, VmSpec spec, String to, int keep, Instant now) {
        var folder = "%s/%s-%s".formatted(to.replaceAll("/+$", ""), spec.name(), TIME.format(now));
        return new BackupOrder(folder, specification(spec, folder), keep, needed(reader));
    }

    /**
     * Returns the directories with files that a VM needs, such as a restored one that has not
     * started yet.
     */
    static Set<String> needed(ClusterReader reader) {
        return reader.vms().stream()
                .flatMap(vm ->
                        Stream.concat(
                                vm.vm().past().withoutSpentImages(vm.vm().spec()).files(),
                                vm.vm().wish().revert().stream()
                                        .flatMap(revert -> revert.spec().files())))
                .map(path -> String.valueOf(Path.of(path).getParent()))
                .collect(Collectors.toSet());
    }

    /** As people write it, with the images of the backup. */
    private static String specification(VmSpec spec, String folder) {
        // A restored or cloned VM runs on Belay's own QEMU.
        var fields =
                SpecFields.of(
                        spec.adopted().isEmpty()
                                ? spec
                                : spec.withAdopted(Optional.empty()).withScreen(Optional.of(true)));
        for (int k = 0; k < spec.disks().size(); k++) {
            if (spec.disks().get(k).kind() == DiskKind.MIRRORED) {
                var disk = (ObjectNode) fields.path("disks").path(k);
                disk.remove("path");
                disk.put("image", "%s/%s.qcow2".formatted(folder, spec.disks().get(k).name()));
                disk.put("format", "qcow2");
            }
        }
        return Json.text(fields);
    }
}
