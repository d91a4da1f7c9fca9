package dev.belay.feature.alert;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.belay.decision.alert.Alert;
import dev.belay.decision.alert.AlertReceivers.SnmpReceiver;
import dev.belay.decision.alert.AlertReceivers.SnmpUser;
import dev.belay.model.ServerName;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.time.Instant;
import java.util.HexFormat;
import java.util.Map;
import org.snmp4j.CommunityTarget;
import org.snmp4j.MessageDispatcher;
import org.snmp4j.MessageDispatcherImpl;
import org.snmp4j.PDU;
import org.snmp4j.ScopedPDU;
import org.snmp4j.Snmp;
import org.snmp4j.Target;
import org.snmp4j.UserTarget;
import org.snmp4j.mp.MPv2c;
import org.snmp4j.mp.MPv3;
import org.snmp4j.mp.SnmpConstants;
import org.snmp4j.security.AuthHMAC192SHA256;
import org.snmp4j.security.AuthHMAC384SHA512;
import org.snmp4j.security.AuthSHA;
import org.snmp4j.security.AuthenticationProtocol;
import org.snmp4j.security.PrivAES128;
import org.snmp4j.security.SecurityLevel;
import org.snmp4j.security.SecurityProtocols;
import org.snmp4j.security.USM;
import org.snmp4j.security.UsmUser;
import org.snmp4j.smi.Integer32;
import org.snmp4j.smi.OID;
import org.snmp4j.smi.OctetString;
import org.snmp4j.smi.TimeTicks;
import org.snmp4j.smi.UdpAddress;
import org.snmp4j.smi.Variable;
import org.snmp4j.smi.VariableBinding;
import org.snmp4j.transport.DefaultUdpTransportMapping;

/** Sends alerts as the notifications of {@code BELAY-MIB.txt}. */
record SnmpSender(SnmpReceiver receiver, ServerName self) {
    static final String CHANNEL = "snmp";

    /** Belay has no enterprise number, so this is in Net-SNMP's range for unregistered use. */
    static final String ENTERPRISE = "8072.9999.9999.7350";

    static final Map<String, AuthenticationProtocol> AUTHENTICATIONS =
            Map.of(
                    "sha1",
                    new AuthSHA(),
                    "sha256",
                    new AuthHMAC192SHA256(),
                    "sha512",
                    new AuthHMAC384SHA512());

    private static final String ROOT = "1.3.6.1.4.1." + ENTERPRISE;
    private static final Instant ENGINE_START = Instant.parse("2025-01-01T00:00:00Z");
    private static final Duration INFORM_TIMEOUT = Duration.ofSeconds(2);
    private static final int INFORM_RETRIES = 2;

    /** With these sizes, a notification fits into one Ethernet frame. */
    private static final int MAX_NAME_BYTES = 200;

    private static final int MAX_TEXT_BYTES = 500;

    DeliveryResult send(Alert alert) throws IOException {
        var address = new UdpAddress(InetAddress.getByName(receiver.server()), receiver.port());
        var dispatcher = new MessageDispatcherImpl();
        var target =
                receiver.user()
                        .map(user -> userTarget(user, address, dispatcher))
                        .orElseGet(() -> communityTarget(address, dispatcher));
        target.setTimeout(INFORM_TIMEOUT.toMillis());
        target.setRetries(INFORM_RETRIES);
        try (var snmp =
                new Snmp(
                        dispatcher,
                        new DefaultUdpTransportMapping(
                                new UdpAddress(new InetSocketAddress(0).getAddress(), 0)))) {
            if (!receiver.informs()) {
                snmp.send(notification(alert), target);
                return new DeliveryResult(
                        CHANNEL, "", receiver.server() + ", which does not confirm traps");
            }
            snmp.listen();
            var response = snmp.send(notification(alert), target).getResponse();
            if (response != null
                    && response.getType() == PDU.RESPONSE
                    && response.getErrorStatus() == PDU.noError) {
                return DeliveryResult.sent(CHANNEL);
            }
            return DeliveryResult.failed(
                    CHANNEL,
                    "%s port %d %s. Check %s"
                            .formatted(
                                    receiver.server(),
                                    receiver.port(),
                                    response == null
                                            ? "did not answer"
                                            : "refused the notification",
                                    receiver.user().isPresent()
                                            ? "the user, its passwords and its authentication"
                                            : "the community"));
        }
    }

    private Target<UdpAddress> communityTarget(UdpAddress address, MessageDispatcher dispatcher) {
        dispatcher.addMessageProcessingModel(new MPv2c());
        var target = new CommunityTarget<>(address, octets(receiver.community().value()));
        target.setVersion(SnmpConstants.version2c);
        return target;
    }

    private static Target<UdpAddress> userTarget(
            SnmpUser user, UdpAddress address, MessageDispatcher dispatcher) {
        var authentication =
                AUTHENTICATIONS.getOrDefault(user.authentication(), new AuthHMAC192SHA256());
        var protocols = new SecurityProtocols(SecurityProtocols.SecurityProtocolSet.none);
        protocols.addAuthenticationProtocol(authentication);
        protocols.addPrivacyProtocol(new PrivAES128());
        var engineId = new OctetString(HexFormat.of().parseHex(user.engineId()));
        var security = new USM(protocols, engineId, 1);
        // Receivers drop traps whose engine time goes back, and the nodes share only the time of
        // day.
        security.setLocalEngine(
                engineId,
                1,
                Math.clamp(
                        Duration.between(ENGINE_START, Instant.now()).toSeconds(),
                        0,
                        Integer.MAX_VALUE));
        boolean isEncrypted = !user.privacyPassword().value().isEmpty();
        security.addUser(
                new UsmUser(
                        octets(user.name()),
                        authentication.getID(),
                        octets(user.password().value()),
                        isEncrypted ? PrivAES128.ID : null,
                        isEncrypted ? octets(user.privacyPassword().value()) : null));
        dispatcher.addMessageProcessingModel(new MPv3(security));
        var target = new UserTarget<UdpAddress>();
        target.setAddress(address);
        target.setSecurityName(octets(user.name()));
        target.setSecurityLevel(isEncrypted ? SecurityLevel.AUTH_PRIV : SecurityLevel.AUTH_NOPRIV);
        return target;
    }

    private PDU notification(Alert alert) {
        var pdu = receiver.user().isPresent() ? new ScopedPDU() : new PDU();
        pdu.setType(receiver.informs() ? PDU.INFORM : PDU.TRAP);
        long hundredths = ManagementFactory.getRuntimeMXBean().getUptime() / 10;
        pdu.add(
                new VariableBinding(
                        SnmpConstants.sysUpTime, new TimeTicks(hundredths & 0xffff_ffffL)));
        int number =
                switch (alert.transition()) {
                    case OPENED -> 1;
                    case WORSENED -> 2;
                    case RESOLVED -> 3;
                    case CLOSED -> 4;
                };
        pdu.add(new VariableBinding(SnmpConstants.snmpTrapOID, new OID(ROOT + ".0." + number)));
        int urgency =
                switch (alert.concern().urgency()) {
                    case NOW -> 1;
                    case SOON -> 2;
                    case NONE -> 3;
                };
        pdu.add(object(1, text(alert.concern().id(), MAX_NAME_BYTES)));
        pdu.add(object(2, new Integer32(urgency)));
        pdu.add(object(3, text(AlertText.title(alert), MAX_NAME_BYTES)));
        pdu.add(object(4, text(AlertText.bodyLine(alert), MAX_TEXT_BYTES)));
        pdu.add(object(5, text(self.value(), MAX_NAME_BYTES)));
        return pdu;
    }

    private static VariableBinding object(int number, Variable value) {
        return new VariableBinding(new OID("%s.1.%d.0".formatted(ROOT, number)), value);
    }

    private static OctetString text(String text, int maxBytes) {
        return octets(AlertText.truncate(AlertText.withoutLineBreaks(text), maxBytes));
    }

    private static OctetString octets(String text) {
        return new OctetString(text.getBytes(UTF_8));
    }
}
