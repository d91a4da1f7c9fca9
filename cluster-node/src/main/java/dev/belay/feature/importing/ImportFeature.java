package dev.belay.feature.importing;

import dev.belay.feature.Feature;
import dev.belay.feature.NodeContext;
import dev.belay.foreign.disk.ImportStagingArea;
import dev.belay.http.ApiContext;
import dev.belay.http.Resource;
import dev.belay.model.VmSpec;
import dev.belay.os.PeriodicTask;
import java.util.List;
import java.util.Optional;

/** Wires up {@code vm import}. */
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
                                        () -> deleteUnusedFiles(node, stagingArea)))
                        .toList());
    }

    /** Returns the route. On a witness, {@code staging} is empty. */
    public static List<Resource> resources(ApiContext api, Optional<ImportStagingArea> staging) {
        return List.of(new ImportResource(api, staging));
    }

    private static void deleteUnusedFiles(NodeContext node, ImportStagingArea staging) {
        // A node that lags might not know the VM that needs the files.
        if (node.isCaughtUp().getAsBoolean() && node.reader().isCurrent()) {
            staging.sweep(
                    () ->
                            node.reader().vms().stream()
                                    .map(vm -> vm.vm().diskHistory().withoutUnneededImages(vm.vm().spec()))
                                    .flatMap(VmSpec::files)
                                    .toList(),
                    System.nanoTime());
        }
    }
}
