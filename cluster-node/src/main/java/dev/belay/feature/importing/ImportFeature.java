package dev.belay.feature.importing;

import dev.belay.feature.Feature;
import dev.belay.feature.NodeContext;
import dev.belay.foreign.disk.Staging;
import dev.belay.http.ApiContext;
import dev.belay.http.Resource;
import dev.belay.model.VmSpec;
import dev.belay.os.PeriodicTask;
import java.util.List;
import java.util.Optional;

/** Wires up {@code vm import}. */
public final class ImportFeature {
    private ImportFeature() {}

    public static Feature of(NodeContext node, Optional<Staging> staging) {
        return new Feature(
                api -> resources(api, staging),
                staging.stream()
                        .map(files ->
                                new PeriodicTask(
                                        "imports",
                                        "remove imported files",
                                        () -> sweep(node, files)))
                        .toList());
    }

    /** Returns the route. On a witness, {@code staging} is empty. */
    public static List<Resource> resources(ApiContext api, Optional<Staging> staging) {
        return List.of(new ImportResource(api, staging));
    }

    private static void sweep(NodeContext node, Staging staging) {
        // A node that lags might not know the VM that needs the files.
        if (node.isCaughtUp().getAsBoolean() && node.reader().isCurrent()) {
            staging.sweep(
                    () ->
                            node.reader().vms().stream()
                                    .map(vm -> vm.vm().past().withoutSpentImages(vm.vm().spec()))
                                    .flatMap(VmSpec::files)
                                    .toList(),
                    System.nanoTime());
        }
    }
}
