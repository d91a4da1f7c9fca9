package dev.belay.spec;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.belay.input.FieldReader;
import dev.belay.input.NicAddresses;
import dev.belay.model.spec.CloudInit;
import dev.belay.model.spec.CloudNetwork;
import dev.belay.model.spec.VmSpec;
import java.net.InetAddress;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** The parsed and validated {@code cloudInit} section of a VM specification. */
public record CloudInitSection(CloudInit cloudInit, CloudNetwork network) {
    /**
     * The size is limited because the specification is stored in the cluster log and sent to
     * servers repeatedly.
     */
    private static final int MAX_BYTES = 16 * 1024;

    private static final int MAX_SSH_KEYS = 100;
    private static final int MAX_INSTANCE_ID_LENGTH = 63;
    private static final Pattern HOSTNAME =
            Pattern.compile("[a-zA-Z0-9]([a-zA-Z0-9.-]{0,251}[a-zA-Z0-9])?");
    private static final int MAX_DNS_SERVERS = 8;

    static Optional<CloudInitSection> read(FieldReader vmFields) {
        return vmFields.object("cloudInit").map(fields -> read(vmFields, fields));
    }

    private static CloudInitSection read(FieldReader vmFields, FieldReader fields) {
        var hostname =
                fields.text(
                        "hostname",
                        253,
                        "letters, digits, '-' and '.'",
                        text -> HOSTNAME.matcher(text).matches());
        var keys =
                fields
                        .oneOrMore(
                                "sshKeys", MAX_SSH_KEYS, element -> SshKeys.read(fields, element))
                        .stream()
                        .flatMap(List::stream)
                        .toList();
        var userData =
                fields.multilineText("userData", MAX_BYTES)
                        .flatMap(text -> UserData.read(fields, text));
        var network = readNetwork(vmFields, fields);
        var instanceId = fields.text("instance", MAX_INSTANCE_ID_LENGTH);
        fields.rejectUnknownFields();
        int totalBytes =
                Stream.of(
                                hostname.stream(),
                                keys.stream(),
                                userData.stream(),
                                network.networkConfig().stream())
                        .flatMap(texts -> texts)
                        .mapToInt(text -> text.getBytes(UTF_8).length)
                        .sum();
        if (totalBytes > MAX_BYTES) {
            vmFields.addError(
                    "cloudInit",
                    "must not exceed %d bytes, but got %d; have the guest download larger content"
                            .formatted(MAX_BYTES, totalBytes));
        }
        return new CloudInitSection(new CloudInit(hostname, keys, userData, instanceId), network);
    }

    private static CloudNetwork readNetwork(FieldReader vmFields, FieldReader fields) {
        var address =
                fields.text(
                        "address",
                        100,
                        "an IP address with its prefix length, like 192.0.2.7/24 (omit it for DHCP)",
                        CloudInitSection::isCidr);
        var gateway =
                fields.text(
                        "gateway", 100, "an IP address like 192.0.2.1", NicAddresses::isIpAddress);
        var dns =
                fields
                        .oneOrMore(
                                "dns",
                                MAX_DNS_SERVERS,
                                element -> Optional.of(element.node().asString("")))
                        .stream()
                        .flatMap(text -> Stream.of(text.strip().split("[,\\s]+")))
                        .toList();
        if (dns.size() > MAX_DNS_SERVERS || !dns.stream().allMatch(NicAddresses::isIpAddress)) {
            fields.addError("dns", "expected up to %d IP addresses".formatted(MAX_DNS_SERVERS));
        }
        var networkConfig = fields.multilineText("networkConfig", MAX_BYTES);
        networkConfig
                .flatMap(UserData::findNetworkConfigProblem)
                .ifPresent(reason -> fields.addError("networkConfig", reason));
        if (!fields.has("address") && (gateway.isPresent() || !dns.isEmpty())) {
            fields.addError("address", "missing; required when gateway or dns is set");
        }
        if (address.isPresent() && networkConfig.isPresent()) {
            fields.addError("address", "specify either address or networkConfig, not both");
        }
        if (address.isPresent() && vmFields.isMissingOrEmptyList("nics")) {
            fields.addError(
                    "address", "the VM has no NIC to assign it to; add nics: [{bridge: br0}]");
        }
        if (address.isPresent()
                && gateway.isPresent()
                && address.get().contains(":") != gateway.get().contains(":")) {
            fields.addError("gateway", "must use the same IP version as address");
        }
        if (gateway.isPresent() && address.orElse("").startsWith(gateway.get() + "/")) {
            fields.addError("gateway", "must be the router's address, not the guest's own");
        }
        var refreshNetwork = fields.flag("refreshNetwork");
        return new CloudNetwork(refreshNetwork, networkConfig, address, gateway, dns);
    }

    private static boolean isCidr(String text) {
        var parts = text.split("/", -1);
        return parts.length == 2
                && NicAddresses.isIpAddress(parts[0])
                && parts[1].matches("[1-9][0-9]{0,2}")
                && Integer.parseInt(parts[1]) <= (text.contains(":") ? 128 : 32);
    }

    /**
     * Returns warnings about settings that are unlikely to work in the guest. Such settings are not
     * rejected, because existing specifications and backups may contain them.
     */
    public static List<String> warnings(VmSpec spec) {
        var warnings = new ArrayList<String>();
        spec.cloudInit()
                .ifPresent(cloudInit -> {
                    cloudInit
                            .userData()
                            .flatMap(UserData::findProblem)
                            .ifPresent(
                                    reason -> warnings.add("cloudInit.userData: " + reason + "."));
                    for (int i = 0; i < cloudInit.sshKeys().size(); i++) {
                        var field = "cloudInit.sshKeys[%d]: ".formatted(i);
                        SshKeys.findProblem(cloudInit.sshKeys().get(i))
                                .ifPresent(reason -> warnings.add(field + reason + "."));
                    }
                });

        if (!warnings.isEmpty()) {
            warnings.add(
                    "cloud-init runs only once. If the VM has already booted, also set a new cloudInit.instance when you fix this.");
        }
        spec.cloudNetwork()
                .address()
                .ifPresent(cidr ->
                        warnings.addAll(subnetWarnings(cidr, spec.cloudNetwork().gateway())));
        return warnings;
    }

    /**
     * Returns warnings about likely typos in an IPv4 address or gateway. Skips /31 and /32 subnets,
     * which follow different rules.
     */
    static List<String> subnetWarnings(String cidr, Optional<String> gateway) {
        var parts = cidr.split("/", -1);
        int prefixLength = Integer.parseInt(parts[1]);
        if (cidr.contains(":") || prefixLength > 30) {
            return List.of();
        }
        int hostMask = -1 >>> prefixLength;
        int address = toInt(parts[0]);
        var warnings = new ArrayList<String>();
        if ((address & hostMask) == 0 || (address & hostMask) == hostMask) {
            warnings.add(
                    "cloudInit.address: %s is a network or broadcast address; use a host address."
                            .formatted(cidr));
        }
        gateway.filter(router -> (toInt(router) | hostMask) != (address | hostMask))
                .ifPresent(router ->
                        warnings.add(
                                "cloudInit.gateway: %s is outside %s, so the guest may have no default route."
                                        .formatted(router, cidr)));
        return List.copyOf(warnings);
    }

    private static int toInt(String ipv4) {
        return ByteBuffer.wrap(InetAddress.ofLiteral(ipv4).getAddress()).getInt();
    }
}
