package dev.belay.config;

import dev.belay.cluster.NodeDirectory;
import java.net.Inet6Address;
import java.net.InetAddress;
import java.util.Optional;
import java.util.regex.Pattern;

/**
 * Validates and formats host addresses. A host address is an IP address or a host name, without a
 * port or netmask. The validation methods return an error message, or empty if the address is
 * valid.
 */
public final class HostAddress {
    private static final Pattern IPV4 =
            Pattern.compile("((25[0-5]|2[0-4][0-9]|1[0-9]{2}|[1-9]?[0-9])(\\.(?!$)|$)){4}");

    private static final Pattern DIGITS_AND_DOTS = Pattern.compile("[0-9.]+");
    private static final Pattern HOST_NAME =
            Pattern.compile("([A-Za-z0-9]([A-Za-z0-9-]{0,61}[A-Za-z0-9])?(\\.(?!$)|\\.?$))+");

    private static final Pattern WITH_PORT =
            Pattern.compile("([^:\\[\\]]+|\\[[^\\[\\]]+\\]):([0-9]+)");
    private static final Pattern WITH_NETMASK = Pattern.compile("([0-9a-fA-F.:]+)/[0-9.]+");

    private HostAddress() {}

    public static boolean isIpv4(String text) {
        return IPV4.matcher(text).matches();
    }

    /** Returns a node's address, unless it is listed by host name or IPv6 address. */
    public static Optional<String> ipv4Of(NodeDirectory nodes, String name) {
        return nodes.nodes().stream()
                .filter(node -> node.name().value().equals(name))
                .map(NodeDirectory.Node::address)
                .filter(HostAddress::isIpv4)
                .findFirst();
    }

    static boolean isIp(String address) {
        return parseIp(address).isPresent();
    }

    /**
     * Encloses an IPv6 address in brackets, so that a port can be appended. Other addresses are
     * returned unchanged.
     */
    public static String withBrackets(String address) {
        return address.contains(":") && !address.startsWith("[") ? "[" + address + "]" : address;
    }

    public static String withoutBrackets(String address) {
        return address.startsWith("[") ? address.substring(1, address.length() - 1) : address;
    }

    /** Formats the address as the argument of SMTP's EHLO command. */
    public static String toSmtpGreetingName(String address) {
        return parseIp(withoutBrackets(address))
                .map(ip ->
                        (ip instanceof Inet6Address ? "[IPv6:%s]" : "[%s]")
                                .formatted(withoutBrackets(address)))
                .orElse(address);
    }

    /** Returns false for any host name, because names are not resolved. */
    static boolean isLoopback(String address) {
        return parseIp(address).filter(InetAddress::isLoopbackAddress).isPresent();
    }

    /** Validates the address of a joining node, which the other nodes must be able to reach. */
    public static Optional<String> validateJoinAddress(String text) {
        return validateNodeAddress(text)
                .or(() ->
                        isLoopback(text)
                                ? Optional.of(
                                        "%s is a loopback address, which other nodes cannot reach"
                                                .formatted(text))
                                : Optional.empty());
    }

    /** Validates a node's address on the cluster network. */
    static Optional<String> validateNodeAddress(String text) {
        return validate(text, "set the port for all nodes in belay.cluster.port")
                .or(() ->
                        parseIp(text)
                                .filter(address ->
                                        address.isAnyLocalAddress()
                                                || address.isMulticastAddress()
                                                // A link-local address needs a NIC name, which
                                                // differs between machines.
                                                || (address instanceof Inet6Address
                                                        && address.isLinkLocalAddress()))
                                .map(_ ->
                                        "other nodes cannot connect to %s; use the node's own address on the cluster network"
                                                .formatted(text)));
    }

    /** Validates the address on which the HTTP API listens. */
    static Optional<String> validateListenAddress(String text) {
        return text.equals("*")
                ? Optional.of("use 0.0.0.0 to listen on all addresses")
                : validate(text, "set the port in belay.http.port");
    }

    /** An empty string stands for all addresses. */
    static Optional<String> validateSiteAddress(String text) {
        return text.isEmpty()
                ? Optional.empty()
                : validate(text, "set the port in belay.site.port");
    }

    /** An empty string is valid and disables mail. */
    static Optional<String> validateMailServer(String text) {
        return text.isEmpty()
                ? Optional.empty()
                : validate(text, "set the port in belay.alerts.mail.port");
    }

    /** The hint says where a port belongs. */
    public static Optional<String> validate(String text, String portHint) {
        var portMatcher = WITH_PORT.matcher(text);
        if (portMatcher.matches()) {
            return Optional.of(
                    "use %s without a port; %s".formatted(portMatcher.group(1), portHint));
        }
        var netmaskMatcher = WITH_NETMASK.matcher(text);
        if (netmaskMatcher.matches()) {
            return Optional.of(
                    "use %s without a prefix length or netmask".formatted(netmaskMatcher.group(1)));
        }
        boolean isValid =
                text.contains(":")
                        ? parseIp(text).isPresent()
                        : isIpv4(text)
                                || (!DIGITS_AND_DOTS.matcher(text).matches()
                                        && HOST_NAME.matcher(text).matches());
        return isValid
                ? Optional.empty()
                : Optional.of(
                        "must be a host name or an IP address such as 10.0.0.11, not "
                                + ConfigErrors.quote(text));
    }

    private static Optional<InetAddress> parseIp(String text) {
        try {
            return isIpv4(text) || text.contains(":")
                    ? Optional.of(InetAddress.ofLiteral(withoutBrackets(text)))
                    : Optional.empty();
        } catch (IllegalArgumentException _) {
            return Optional.empty();
        }
    }
}
