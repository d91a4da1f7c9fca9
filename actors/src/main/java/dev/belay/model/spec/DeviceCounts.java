package dev.belay.model.spec;

/** How many of a specification's devices a guest has. Added devices always come last. */
public record DeviceCounts(int disks, int nics, int cpus) {
    public static DeviceCounts of(VmSpec spec) {
        return new DeviceCounts(spec.disks().size(), spec.nics().size(), spec.cpus());
    }

    /** Returns the specification without the devices beyond these counts. */
    public VmSpec limit(VmSpec spec) {
        var limited =
                spec.withDisks(spec.disks().stream().limit(disks).toList())
                        .withNics(spec.nics().stream().limit(nics).toList())
                        .withCpus(Math.min(cpus, spec.cpus()));
        return limited.equals(spec) ? spec : Slots.withSlotsOf(spec, limited);
    }
}
