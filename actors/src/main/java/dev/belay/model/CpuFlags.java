package dev.belay.model;

import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.stream.Stream;

/**
 * The flags that a VM can add to its CPU model, by QEMU's names. None of them prevents live
 * migration. Each VM stores its own, so these lists may grow.
 */
public final class CpuFlags {
    /** PCID and INVPCID keep the Meltdown mitigation cheap. */
    private static final List<String> INTEL_MITIGATIONS =
            List.of("pcid", "invpcid", "spec-ctrl", "stibp", "ssbd", "md-clear");

    private static final List<String> AMD_MITIGATIONS =
            List.of("ibpb", "ibrs", "amd-stibp", "amd-ssbd", "virt-ssbd");

    /** The enlightenments beyond the four that every Windows VM has. */
    public static final List<String> HYPER_V =
            List.of("hv-vpindex", "hv-runtime", "hv-tlbflush", "hv-ipi", "hv-synic", "hv-stimer");

    private static final List<String> OPT_IN =
            List.of("pdpe1gb", "rdrand", "rdseed", "rdtscp", "sha-ni", "smap", "smep");

    public static final List<String> ALL =
            Stream.of(INTEL_MITIGATIONS, AMD_MITIGATIONS, HYPER_V, OPT_IN).flatMap(List::stream).toList();

    private CpuFlags() {}

    /** Returns the flags that guests need against speculative execution attacks. */
    public static List<String> mitigations(String vendor) {
        return vendor.equals("GenuineIntel") ? INTEL_MITIGATIONS : AMD_MITIGATIONS;
    }

    public static boolean isAutomatic(String flag) {
        return !OPT_IN.contains(flag);
    }

    /** Adds the flags that QEMU requires for these, and puts all in a fixed order. */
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
