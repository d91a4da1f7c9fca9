package dev.belay.input;

import dev.belay.model.VmName;
import dev.belay.os.Sha256;
import java.net.InetAddress;
import java.util.Locale;
import java.util.Optional;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** MAC and IP addresses of network cards. */
public final class Addresses {
    public static final String MAC_FORM =
            "a unicast MAC address like 52:54:00:12:34:56 (six hex bytes, the first one even)";

    private static final Pattern MAC = Pattern.compile("[0-9a-f][02468ace](:[0-9a-f]{2}){5}");

    /**
     * Other ways in which systems, labels and switches write a MAC address: 52-54-0-12-34-56,
     * 5254.0012.3456, 525400123456.
     */
    private static final Pattern PAIRS =
            Pattern.compile("[0-9a-f]{1,2}([:-])[0-9a-f]{1,2}(\\1[0-9a-f]{1,2}){4}");

    private static final Pattern DIGITS =
            Pattern.compile("[0-9a-f]{12}|[0-9a-f]{4}([.:-])[0-9a-f]{4}\\1[0-9a-f]{4}");
    private static final Pattern IPV4 = Pattern.compile("\\d{1,3}(\\.\\d{1,3}){3}");

    private Addresses() {}

    /**
     * A MAC address in the form {@code 52:54:00:12:34:56}, however it was written. An odd first
     * byte would make it a group's address.
     */
    public static Optional<String> mac(String text) {
        var low = text.strip().toLowerCase(Locale.ROOT);
        var pairs = low;
        if (PAIRS.matcher(low).matches()) {
            pairs =
                    Stream.of(low.split("[:-]"))
                            .map(pair -> pair.length() == 1 ? "0" + pair : pair)
                            .collect(Collectors.joining(":"));
        } else if (DIGITS.matcher(low).matches()) {
            pairs = low.replaceAll("[.:-]", "").replaceAll("(..)(?!$)", "$1:");
        }
        return Optional.of(pairs)
                .filter(mac -> MAC.matcher(mac).matches() && !mac.matches("[0:]+"));
    }

    public static boolean isIp(String text) {
        // Java also reads 10.1 as an IPv4 address; here that is a slip of the pen.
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
     * The address that Belay gives a card. It is the same for the same VM and card each time, so
     * that a VM keeps its address over its deletion and return.
     */
    public static String mac(VmName vm, int index) {
        var hash = Sha256.hex(vm.value() + "/" + index);
        return "52:54:00:%s:%s:%s"
                .formatted(hash.substring(0, 2), hash.substring(2, 4), hash.substring(4, 6));
    }
}
