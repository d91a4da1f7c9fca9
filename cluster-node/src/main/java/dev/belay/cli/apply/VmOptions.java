package dev.belay.cli.apply;

import dev.belay.cli.vm.CapacityOverride;

/** The options of {@code belay apply} that its requests for VMs carry. */
record VmOptions(boolean startsNewVms, CapacityOverride override) {
    String creationPath() {
        return override.addTo("/vms?start=" + startsNewVms);
    }

    String planPath() {
        return override.addTo("/plan?start=" + startsNewVms);
    }

    String changePath(Definition.Kind kind, String name) {
        return kind == Definition.Kind.VM ? override.addTo(kind.pathOf(name)) : kind.pathOf(name);
    }
}
