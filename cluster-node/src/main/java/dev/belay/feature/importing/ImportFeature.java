package dev.belay.feature.importing;

import dev.belay.feature.Feature;
import dev.belay.feature.NodeContext;
import dev.belay.http.ApiContext;
import dev.belay.http.Resource;
import dev.belay.importer.disk.ImportStagingArea;
import dev.belay.model.spec.VmSpec;
import dev.belay.os.PeriodicTask;
import java.util.List;
import java.util.Optional;

/** Wires up {@code belay vm import}, which imports VMs from other hypervisors. */
public final class ImportFeature {
    private ImportFeature() {}

    public static Feature of(NodeContext node, Optional<ImportStagingArea> staging) {
        return new Feature(
                api -> resources(api, staging),
                staging.stream()
                        .map(stagingArea ->
                                new PeriodicTask(
                                        "imports",
                                        "remove imported files",
                                        () -> deleteUnneededFiles(node, stagingArea)))
                        .toList());
    }

    /**
     * Returns the HTTP resources.
     *
     * @param staging the server's storage for imported disks, or empty on a witness
     */
    public static List<Resource> resources(ApiContext api, Optional<ImportStagingArea> staging) {
        return List.of(new ImportResource(api, staging));
    }

    private static void deleteUnneededFiles(NodeContext node, ImportStagingArea staging) {
        // Delete files only if this node's VM list is up to date. A stale list could omit a VM that
        // needs the files.
        if (node.reader().isCaughtUp()) {
            staging.deleteUnneededDirectories(
                    () ->
                            node.reader().vms().stream()
                                    .map(state ->
                                            state.vm()
                                                    .diskHistory()
                                                    .withoutUnneededImages(state.spec()))
                                    .flatMap(VmSpec::files)
                                    .toList(),
                    System.nanoTime());
        }
    }
}
