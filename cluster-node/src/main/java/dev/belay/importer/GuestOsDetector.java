package dev.belay.importer;

import dev.belay.model.spec.GuestOs;
import java.util.Optional;
import java.util.regex.Pattern;

/**
 * Uses another hypervisor's OS labels, such as {@code ubuntu64Guest}, to detect whether a guest
 * runs Windows or Linux.
 */
final class GuestOsDetector {
    private static final Pattern WINDOWS =
            Pattern.compile("^win|windows|^longhorn|microsoft\\.com/win");
    private static final Pattern LINUX =
            Pattern.compile(
                    "linux|rhel|red ?hat|centos|fedora|rocky|alma|debian|ubuntu|suse|sles|photon"
                            + "|coreos|flatcar|alpine|gentoo|mandr|asianux|nixos|^oracle(?!.*solaris)");

    private GuestOsDetector() {}

    /** Returns the operating system of the first recognized label. */
    static Optional<GuestOs> fromLabels(String... labels) {
        for (var label : labels) {
            var normalizedLabel = DescriptionValues.normalize(label);
            if (WINDOWS.matcher(normalizedLabel).find()) {
                return Optional.of(GuestOs.WINDOWS);
            }
            if (LINUX.matcher(normalizedLabel).find()) {
                return Optional.of(GuestOs.LINUX);
            }
        }
        return Optional.empty();
    }
}
