package dev.belay.spec;

import dev.belay.input.Addresses;
import dev.belay.input.Fields;
import dev.belay.model.CloudInit;
import dev.belay.model.CloudNetwork;
import dev.belay.model.VmSpec;
import java.net.InetAddress;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** The rules of {@code cloudInit} in a VM's specification. */
public record CloudInitReader(CloudInit cloudInit, CloudNetwork network) {
    /** All that is in a specification is stored with the VM, and sent with each of its orders. */
    private static final int MOST_BYTES = 16 * 1024;

    private static final int MOST_KEYS = 100;
    private static final int MOST_INSTANCE = 63;
    private static final Pattern HOSTNAME =
            Pattern.compile("[a-zA-Z0-9]([a-zA-Z0-9.-]{0,251}[a-zA-Z0-9])?");
    private static final int MAX_DNS = 8;

    static Optional<CloudInitReader> read(Fields vm) {
        return vm.object("cloudInit").map(wish -> read(vm, wish));
    }

    private static CloudInitReader read(Fields vm, Fields wish) {
        var hostname =
                wish.text(
                        "hostname",
                        253,
                        "letters, digits, '-' and '.'",
                        text -> HOSTNAME.matcher(text).matches());
        var keys =
                wish
                        .oneOrMore("sshKeys", MOST_KEYS, element -> SshKeys.read(wish, element))
                        .stream()
                        .flatMap(List::stream)
                        .toList();
        var userData =
                wish.lines("userData", MOST_BYTES).flatMap(text -> UserData.read(wish, text));
        var network = network(vm, wish);
        var instance = wish.text("instance", MOST_INSTANCE);
        wish.refuseOthers();
        int size =
                Stream.of(
                                hostname.stream(),
                                keys.stream(),
                                userData.stream(),
                                network.networkConfig().stream())
                        .flatMap(texts -> texts)
                        .mapToInt(text -> text.getBytes(StandardCharsets.UTF_8).length)
                        .sum();
        if (size > MOST_BYTES) {
            vm.fault(
                    "cloudInit",
                    "must not exceed %d bytes, but got %d; have the guest download larger content"
                            .formatted(MOST_BYTES, size));
        }
        return new CloudInitReader(new CloudInit(hostname, keys, userData, instance), network);
    }

    private static CloudNetwork network(Fields vm, Fields wish) {
        var address =
                wish.text(
                        "address",
                        100,
                        "an IP address with its prefix length, like 192.0.2.7/24 (omit it for DHCP)",
                        CloudInitReader::isCidr);
        var gateway = wish.text("gateway", 100, "an IP address like 192.0.2.1", Addresses::isIp);
        var dns =
                wish
                        .oneOrMore("dns", MAX_DNS, element -> Optional.of(element.node().asText()))
                        .stream()
                        .flatMap(text -> Stream.of(text.strip().split("[,\\s]+")))
                        .toList();
        if (dns.size() > MAX_DNS || !dns.stream().allMatch(Addresses::isIp)) {
            wish.fault("dns", "expected up to %d IP addresses".formatted(MAX_DNS));
        }
        var config = wish.lines("networkConfig", MOST_BYTES);
        config.flatMap(UserData::networkFault).ifPresent(why -> wish.fault("networkConfig", why));
        if (!wish.has("address") && (gateway.isPresent() || !dns.isEmpty())) {
            wish.fault("address", "missing; required when gateway or dns is set");
        }
        if (address.isPresent() && config.isPresent()) {
            wish.fault("address", "specify either address or networkConfig, not both");
        }
        if (address.isPresent() && vm.isEmpty("nics")) {
            wish.fault("address", "the VM has no NIC to assign it to; add nics: [{bridge: br0}]");
        }
        if (address.isPresent()
                && gateway.isPresent()
                && address.get().contains(":") != gateway.get().contains(":")) {
            wish.fault("gateway", "must use the same IP version as address");
        }
        if (gateway.isPresent() && address.orElse("").startsWith(gateway.get() + "/")) {
            wish.fault("gateway", "must be the router's address, not the guest's own");
        }
        var refresh = wish.flag("refreshNetwork");
        return new CloudNetwork(refresh, config, address, gateway, dns);
    }

    private static boolean isCidr(String text) {
        var parts = text.split("/", -1);
        return parts.length == 2
                && Addresses.isIp(parts[0])
                && parts[1].matches("[1-9][0-9]{0,2}")
                && Integer.parseInt(parts[1]) <= (text.contains(":") ? 128 : 32);
    }

    /**
     * Tells what the guest will ignore. These are no errors, because existing VM files and backups
     * may contain them.
     */
    public static List<String> warnings(VmSpec spec) {
        var found = new ArrayList<String>();
        spec.cloudInit()
                .ifPresent(cloudInit -> {
                    cloudInit
                            .userData()
                            .flatMap(UserData::flaw)
                            .ifPresent(why -> found.add("cloudInit.userData: " + why + "."));
                    for (int k = 0; k < cloudInit.sshKeys().size(); k++) {
                        var field = "cloudInit.sshKeys[%d]: ".formatted(k);
                        SshKeys.flaw(cloudInit.sshKeys().get(k))
                                .ifPresent(why -> found.add(field + why + "."));
                    }
                });

        if (!found.isEmpty()) {
            found.add(
                    "cloud-init runs only once. If the VM has already booted, also set a new cloudInit.instance when you fix this.");
        }
        spec.cloudNetwork()
                .address()
                .ifPresent(
                        cidr -> found.addAll(subnetWarnings(cidr, spec.cloudNetwork().gateway())));
        return found;
    }

    /** Finds likely typos in an IPv4 address. Prefixes of 31 and 32 bits have no such rules. */
    static List<String> subnetWarnings(String cidr, Optional<String> gateway) {
        var parts = cidr.split("/", -1);
        int prefix = Integer.parseInt(parts[1]);
        if (cidr.contains(":") || prefix > 30) {
            return List.of();
        }
        int hostMask = -1 >>> prefix;
        int address = bits(parts[0]);
        var found = new ArrayList<String>();
        if ((address & hostMask) == 0 || (address & hostMask) == hostMask) {
            found.add(
                    "cloudInit.address: %s is a network or broadcast address; use a host address."
                            .formatted(cidr));
        }
        gateway.filter(router -> (bits(router) | hostMask) != (address | hostMask))
                .ifPresent(router ->
                        found.add(
                                "cloudInit.gateway: %s is outside %s, so the guest may have no default route."
                                        .formatted(router, cidr)));
        return found;
    }

    private static int bits(String ipv4) {
        return ByteBuffer.wrap(InetAddress.ofLiteral(ipv4).getAddress()).getInt();
    }
}
