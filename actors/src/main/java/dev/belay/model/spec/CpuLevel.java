package dev.belay.model.spec;

import java.util.Arrays;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * The x86-64 microarchitecture levels, defined as features that are added to QEMU's generic qemu64
 * model. A specific Intel or AMD model would not run on the other vendor's CPUs. Running VMs depend
 * on these feature lists, so the lists must never change.
 */
public enum CpuLevel {
    V2("ssse3 sse4.1 sse4.2 popcnt aes pclmulqdq"),
    /**
     * Also includes xsaveopt, because Linux hangs at boot without it under emulation. Every CPU
     * with AVX2 supports it.
     */
    V3("avx avx2 bmi1 bmi2 f16c fma abm movbe xsave xsaveopt");

    private final String addedFeatures;

    CpuLevel(String addedFeatures) {
        this.addedFeatures = addedFeatures;
    }

    public static Optional<CpuLevel> fromName(String name) {
        return Arrays.stream(values()).filter(level -> level.specName().equals(name)).findFirst();
    }

    /** Returns the highest level that these features satisfy. */
    public static Optional<CpuLevel> highestSupportedBy(Collection<String> features) {
        return Arrays.stream(values())
                .filter(level -> features.containsAll(level.features()))
                .reduce((_, higher) -> higher);
    }

    public String specName() {
        return this == V2 ? "x86-64-v2" : "x86-64-v3";
    }

    public List<String> features() {
        return Arrays.stream(values())
                .filter(level -> level.compareTo(this) <= 0)
                .flatMap(level -> Stream.of(level.addedFeatures.split(" ")))
                .toList();
    }
}
