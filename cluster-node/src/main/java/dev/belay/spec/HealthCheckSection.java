package dev.belay.spec;

import dev.belay.input.EnumChoice;
import dev.belay.input.FieldReader;
import dev.belay.input.NicAddresses;
import dev.belay.model.FieldError;
import dev.belay.model.spec.GuestOs;
import dev.belay.model.spec.HealthCheck;
import dev.belay.model.spec.VmSpec;
import java.net.InetAddress;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/** Reads and validates the {@code healthCheck} of a VM specification. */
public final class HealthCheckSection {
    public static final String FIELD = "healthCheck";

    private static final EnumChoice<HealthCheck.Type> TYPES =
            new EnumChoice<>(List.of(HealthCheck.Type.values()));
    private static final int MIN_TIMEOUT_SECONDS = 15;
    private static final int MAX_SECONDS = 24 * 60 * 60;
    private static final int MAX_ADDRESS_LENGTH = 45;

    /** Restarts are counted in the VM's failover reports, of which twenty are kept. */
    private static final int MAX_RESTARTS = 10;

    private HealthCheckSection() {}

    public static Optional<HealthCheck> read(FieldReader vmFields) {
        return vmFields.object(FIELD).flatMap(HealthCheckSection::readFields);
    }

    private static Optional<HealthCheck> readFields(FieldReader fields) {
        var type = fields.choice("type", TYPES);
        if (type.isEmpty() && !fields.hasError("type")) {
            fields.addError("type", "missing; expected " + TYPES.describeOptions());
        }
        boolean isTcp = type.equals(Optional.of(HealthCheck.Type.TCP));
        int port = fields.number("port", 1, 65_535, isTcp ? Optional.empty() : Optional.of(0));
        var address = fields.text("address", MAX_ADDRESS_LENGTH);
        Stream.of("port", "address")
                .filter(field -> type.isPresent() && !isTcp && fields.has(field))
                .forEach(field -> fields.addError(field, "applies only to type: tcp"));
        int timeout =
                fields.number("timeoutSeconds", MIN_TIMEOUT_SECONDS, MAX_SECONDS, Optional.of(120));
        int boot = fields.number("bootSeconds", MIN_TIMEOUT_SECONDS, MAX_SECONDS, Optional.of(600));
        boolean restart = fields.flag("restart", false);
        int maxRestarts = fields.number("maxRestarts", 1, MAX_RESTARTS, Optional.of(3));
        fields.rejectUnknownFields();
        return type.map(known ->
                new HealthCheck(
                        known,
                        Optional.of(port).filter(_ -> isTcp),
                        address,
                        timeout,
                        boot,
                        restart,
                        maxRestarts));
    }

    /** Returns why the VM's check could never pass. */
    public static Optional<FieldError> validate(VmSpec spec) {
        return spec.healthCheck()
                .flatMap(check -> obstacle(spec, check))
                .map(reason -> new FieldError(FIELD, reason));
    }

    private static Optional<String> obstacle(VmSpec spec, HealthCheck check) {
        if (spec.runsOnXen()) {
            return Optional.of("not supported for Xen guests");
        }
        if (spec.adopted().isPresent() && check.type() != HealthCheck.Type.TCP) {
            return Optional.of("an adopted VM supports only type: tcp");
        }
        return switch (check.type()) {
            case AGENT ->
                    spec.guestAgent()
                            ? Optional.empty()
                            : Optional.of(
                                    "the VM has no channel to a guest agent; set guestAgent: yes, or use type: tcp");
            case WATCHDOG -> Optional.empty();
            case TCP -> tcpObstacle(spec, check.address().or(spec::firstAddress));
        };
    }

    private static Optional<String> tcpObstacle(VmSpec spec, Optional<String> address) {
        if (spec.nics().isEmpty()) {
            return Optional.of("the VM has no NIC; add one, or use type: agent");
        }
        if (address.isEmpty()) {
            return Optional.of("the guest's IP address is unknown; set healthCheck.address");
        }
        return address.filter(text -> !isGuestAddress(text))
                .map(text ->
                        "'%s' is not an IP address at which a server can reach a guest; set healthCheck.address to one such as 192.168.1.20"
                                .formatted(FieldReader.toDisplayText(text)));
    }

    private static boolean isGuestAddress(String text) {
        try {
            var address = InetAddress.ofLiteral(text);
            return NicAddresses.isIpAddress(text)
                    && !address.isLoopbackAddress()
                    && !address.isAnyLocalAddress()
                    && !address.isLinkLocalAddress()
                    && !address.isMulticastAddress();
        } catch (IllegalArgumentException _) {
            return false;
        }
    }

    public static List<String> warnings(VmSpec spec) {
        if (spec.healthCheck()
                        .filter(check -> check.port().isPresent() && check.restart())
                        .isPresent()
                && spec.nics().stream().allMatch(nic -> nic.vlan().isPresent())) {
            return List.of(
                    "healthCheck: a TCP check through a VLAN raises alerts, but never restarts the VM. Use type: agent.");
        }
        if (!spec.hasWatchdogDevice()) {
            return List.of();
        }
        return List.of(
                spec.guestOs() == GuestOs.WINDOWS
                        ? "healthCheck: Windows has no driver for the watchdog device, so a hang would go unnoticed. Use type: agent."
                        : "healthCheck: the watchdog device does nothing until the guest starts it, for example with RuntimeWatchdogSec=60 in systemd's system.conf.");
    }
}
