package dev.belay.input;

import static java.util.stream.Collectors.joining;

import dev.belay.model.VmName;
import dev.belay.os.Sha256;
import java.net.InetAddress;
import java.util.Locale;
import java.util.Optional;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** Parses, validates and generates the MAC and IP addresses of NICs. */
public final class NicAddresses {
    public static final String MAC_FORMAT_DESCRIPTION =
            "a unicast MAC address like 52:54:00:12:34:56 (six hex bytes, the first one even)";

    private static final Pattern UNICAST_MAC =
            Pattern.compile("[0-9a-f][02468ace](:[0-9a-f]{2}){5}");

    /** Matches a notation such as 52-54-0-12-34-56. */
    private static final Pattern SEPARATED_OCTETS =
            Pattern.compile("[0-9a-f]{1,2}([:-])[0-9a-f]{1,2}(\\1[0-9a-f]{1,2}){4}");

    /** Matches a notation such as 5254.0012.3456 or 525400123456. */
    private static final Pattern GROUPED_DIGITS =
            Pattern.compile("[0-9a-f]{12}|[0-9a-f]{4}([.:-])[0-9a-f]{4}\\1[0-9a-f]{4}");

    private static final Pattern IPV4 = Pattern.compile("\\d{1,3}(\\.\\d{1,3}){3}");

    private NicAddresses() {}

    /**
     * Normalizes a MAC address to the form {@code 52:54:00:12:34:56}. Returns empty for a
     * malformed, all-zero or multicast address (odd first byte).
     */
    public static Optional<String> parseMac(String text) {
        var lowerCase = text.strip().toLowerCase(Locale.ROOT);
        var normalized = lowerCase;
        if (SEPARATED_OCTETS.matcher(lowerCase).matches()) {
            normalized =
                    Stream.of(lowerCase.split("[:-]"))
                            .map(octet -> octet.length() == 1 ? "0" + octet : octet)
                            .collect(joining(":"));
        } else if (GROUPED_DIGITS.matcher(lowerCase).matches()) {
            normalized = lowerCase.replaceAll("[.:-]", "").replaceAll("(..)(?!$)", "$1:");
        }
        return Optional.of(normalized)
                .filter(mac -> UNICAST_MAC.matcher(mac).matches() && !mac.matches("[0:]+"));
    }

    public static boolean isIpAddress(String text) {
        // Reject short IPv4 forms such as 10.1. Java accepts them, but they are most likely typos.
        if (!text.contains(":") && !IPV4.matcher(text).matches()) {
            return false;
        }
        try {
            var _ = InetAddress.ofLiteral(text);
            return true;
        } catch (IllegalArgumentException e) {
            return false;
        }
    }

    /**
     * Derives a NIC's default MAC address from the VM name and the NIC index, so that a VM keeps
     * its address when it is deleted and recreated.
     */
    public static String generateMac(VmName vm, int nicIndex) {
        var hash = Sha256.hex(vm.value() + "/" + nicIndex);
        return "52:54:00:%s:%s:%s"
                .formatted(hash.substring(0, 2), hash.substring(2, 4), hash.substring(4, 6));
    }
}
