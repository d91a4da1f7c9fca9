package dev.belay.model.spec;

import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.stream.Stream;

/**
 * The QEMU flags that a VM can add to its CPU model. None of them prevents live migration. Each VM
 * stores its own flags, so extending these lists does not affect existing VMs.
 */
public final class CpuFlags {
    /** PCID and INVPCID are included because they reduce the cost of the Meltdown mitigation. */
    private static final List<String> INTEL_MITIGATIONS =
            List.of("pcid", "invpcid", "spec-ctrl", "stibp", "ssbd", "md-clear");

    private static final List<String> AMD_MITIGATIONS =
            List.of("ibpb", "ibrs", "amd-stibp", "amd-ssbd", "virt-ssbd");

    /**
     * The optional Hyper-V enlightenments (paravirtual features). Every Windows VM also gets four
     * basic enlightenments, which are not listed here.
     */
    public static final List<String> HYPER_V =
            List.of("hv-vpindex", "hv-runtime", "hv-tlbflush", "hv-ipi", "hv-synic", "hv-stimer");

    /** On AMD's Milan and Turin, a bug in KVM lets this flag corrupt the guest's memory. */
    public static final String UNSAFE_ON_AMD = "hv-tlbflush";

    private static final List<String> OPT_IN =
            List.of("pdpe1gb", "rdrand", "rdseed", "rdtscp", "sha-ni", "smap", "smep");

    public static final List<String> ALL =
            Stream.of(INTEL_MITIGATIONS, AMD_MITIGATIONS, HYPER_V, OPT_IN)
                    .flatMap(List::stream)
                    .toList();

    private CpuFlags() {}

    /** Returns the flags that protect guests against speculative execution attacks. */
    public static List<String> mitigations(String vendor) {
        return vendor.equals("GenuineIntel") ? INTEL_MITIGATIONS : AMD_MITIGATIONS;
    }

    public static boolean mayBeAddedAutomatically(String flag) {
        return !OPT_IN.contains(flag);
    }

    /** Returns the given flags plus the flags that QEMU requires for them, in a fixed order. */
    public static List<String> withDependencies(Collection<String> flags) {
        var result = new HashSet<>(flags);
        if (result.contains("hv-stimer")) {
            result.add("hv-synic");
        }
        if (HYPER_V.stream().anyMatch(result::contains)) {
            result.add("hv-vpindex");
        }
        return ALL.stream().filter(result::contains).toList();
    }
}
