package dev.belay.model.spec;

import java.util.Arrays;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * The x86-64 microarchitecture levels. Each level is defined as QEMU's generic qemu64 model plus a
 * list of features. A specific Intel or AMD model is not used, because it would not run on the
 * other vendor's CPUs.
 *
 * <p>The feature lists must never change, because running VMs depend on them.
 */
public enum CpuLevel {
    V2("ssse3 sse4.1 sse4.2 popcnt aes pclmulqdq"),
    /**
     * Includes xsaveopt, which is not part of the standard level, because an emulated Linux guest
     * otherwise hangs at boot. Every CPU with AVX2 supports xsaveopt.
     */
    V3("avx avx2 bmi1 bmi2 f16c fma abm movbe xsave xsaveopt");

    private final String addedFeatures;

    CpuLevel(String addedFeatures) {
        this.addedFeatures = addedFeatures;
    }

    public static Optional<CpuLevel> fromName(String name) {
        return Arrays.stream(values()).filter(level -> level.specName().equals(name)).findFirst();
    }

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
