package dev.belay.cli.apply;

import dev.belay.cli.vm.CapacityOverride;

/** The options of {@code belay apply} that its requests for VMs carry. */
record VmOptions(boolean startsNewVms, CapacityOverride override) {
    String creationPath(boolean isDryRun) {
        return override.addTo("/vms?dryRun=%s&start=%s".formatted(isDryRun, startsNewVms));
    }

    String changePath(Definition.Kind kind, String name, boolean isDryRun) {
        var path = kind.pathOf(name) + (isDryRun ? "?dryRun=true" : "");
        return kind == Definition.Kind.VM ? override.addTo(path) : path;
    }
}
