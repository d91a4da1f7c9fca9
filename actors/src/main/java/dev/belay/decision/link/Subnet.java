package dev.belay.decision.link;

import java.util.Optional;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * An IPv4 network.
 *
 * @param network its first address, as an unsigned number
 */
public record Subnet(long network, int prefixLength) {
    private static final String OCTET = "(?:25[0-5]|2[0-4][0-9]|1[0-9][0-9]|[1-9]?[0-9])";
    private static final Pattern CIDR =
            Pattern.compile("((?:%1$s\\.){3}%1$s)/(3[0-2]|[12]?[0-9])".formatted(OCTET));

    public Subnet {
        network = network >> (32 - prefixLength) << (32 - prefixLength);
    }

    /** Parses a text such as 10.1.0.0/24, and ignores any host part. */
    public static Optional<Subnet> parse(String text) {
        var match = CIDR.matcher(text);
        return match.matches()
                ? Optional.of(of(match.group(1), Integer.parseInt(match.group(2))))
                : Optional.empty();
    }

    /** Returns the network of a valid IPv4 address. */
    public static Subnet of(String address, int prefixLength) {
        return new Subnet(
                Stream.of(address.split("\\."))
                        .mapToLong(Long::parseLong)
                        .reduce(0, (high, low) -> high << 8 | low),
                prefixLength);
    }

    public boolean contains(String address) {
        return equals(of(address, prefixLength));
    }

    public boolean overlaps(Subnet other) {
        int shorter = Math.min(prefixLength, other.prefixLength);
        return new Subnet(network, shorter).equals(new Subnet(other.network, shorter));
    }

    @Override
    public String toString() {
        return (network >> 24)
                + "."
                + (network >> 16 & 255)
                + "."
                + (network >> 8 & 255)
                + "."
                + (network & 255)
                + "/"
                + prefixLength;
    }
}
