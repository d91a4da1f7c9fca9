package dev.belay.foreign;

import dev.belay.model.GuestSystem;
import java.util.Optional;
import java.util.regex.Pattern;

/** Recognizes Windows and Linux in the labels that hypervisors give to guests. */
final class Systems {
    private static final Pattern WINDOWS =
            Pattern.compile("^win|windows|^longhorn|microsoft\\.com/win");
    private static final Pattern LINUX =
            Pattern.compile(
                    "linux|rhel|red ?hat|centos|fedora|rocky|alma|debian|ubuntu|suse|sles|photon"
                            + "|coreos|flatcar|alpine|gentoo|mandr|asianux|nixos|^oracle(?!.*solaris)");

    private Systems() {}

    /** Returns the system of the first label that names one. */
    static Optional<GuestSystem> named(String... labels) {
        for (var label : labels) {
            var word = Values.keyword(label);
            if (WINDOWS.matcher(word).find()) {
                return Optional.of(GuestSystem.WINDOWS);
            }
            if (LINUX.matcher(word).find()) {
                return Optional.of(GuestSystem.LINUX);
            }
        }
        return Optional.empty();
    }
}
