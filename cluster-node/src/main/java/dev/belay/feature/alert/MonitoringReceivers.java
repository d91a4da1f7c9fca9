package dev.belay.feature.alert;

import dev.belay.config.HostAddress;
import dev.belay.decision.access.Secret;
import dev.belay.decision.alert.AlertReceivers.Receiver;
import dev.belay.decision.alert.AlertReceivers.SnmpReceiver;
import dev.belay.decision.alert.AlertReceivers.SnmpUser;
import dev.belay.decision.alert.AlertReceivers.SyslogReceiver;
import dev.belay.decision.alert.ForwardedActivity;
import dev.belay.input.FieldReader;
import dev.belay.tls.CaCertificates;
import java.nio.charset.StandardCharsets;
import java.security.SecureRandom;
import java.util.HexFormat;
import java.util.Locale;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;

/** Reads the settings of SNMP and syslog channels. */
final class MonitoringReceivers {
    static final int MAX_PORT = 65_535;

    private static final int SNMP_PORT = 162;
    private static final int SYSLOG_PORT = 514;
    private static final int SYSLOG_TLS_PORT = 6514;
    private static final int MAX_HOST_LENGTH = 253;
    private static final int MAX_SECRET_LENGTH = 128;
    private static final int MAX_USER_BYTES = 32;
    private static final int MIN_PASSWORD_LENGTH = 8;

    /** Net-SNMP's enterprise number, and the format of an ID that is chosen freely (RFC 3411). */
    private static final String ENGINE_ID_PREFIX = "80001f8805";

    private static final int ENGINE_ID_RANDOM_BYTES = 8;
    private static final SecureRandom RANDOM = new SecureRandom();

    private MonitoringReceivers() {}

    static SyslogReceiver readSyslog(String name, FieldReader fields) {
        boolean usesTls = fields.flag("tls", true);
        var certificate = CaCertificates.read(fields).orElse("");
        if (!usesTls && !certificate.isEmpty()) {
            fields.addError("caCertificate", "needs tls: on");
        }
        return new SyslogReceiver(
                name,
                server(fields),
                port(fields, usesTls ? SYSLOG_TLS_PORT : SYSLOG_PORT),
                usesTls,
                certificate,
                choice(fields, "facility", SyslogMessage.FACILITIES.keySet()).orElse("daemon"),
                fields.flag("activity", false),
                ForwardedActivity.NONE);
    }

    /** Omitted secrets keep their values, unless they would go to another server or user. */
    static SnmpReceiver readSnmp(String name, FieldReader fields, Optional<Receiver> current) {
        var server = server(fields);
        int port = port(fields, SNMP_PORT);
        boolean informs = fields.flag("inform", false);
        var old = current.filter(SnmpReceiver.class::isInstance).map(SnmpReceiver.class::cast);
        var sameServer = old.filter(known -> known.server().equals(server) && known.port() == port);
        if (fields.has("user")) {
            var user =
                    readUser(
                            fields,
                            sameServer.flatMap(SnmpReceiver::user),
                            old.flatMap(SnmpReceiver::user).map(SnmpUser::engineId));
            return new SnmpReceiver(name, server, port, new Secret(""), Optional.of(user), informs);
        }
        var community =
                fields.secret("community", MAX_SECRET_LENGTH)
                        .or(() ->
                                sameServer
                                        .filter(known -> known.user().isEmpty())
                                        .map(known -> known.community().value()));
        return new SnmpReceiver(
                name,
                server,
                port,
                new Secret(
                        fields.required(
                                "community",
                                community,
                                "a community for version 2c, or a user for version 3")),
                Optional.empty(),
                informs);
    }

    private static SnmpUser readUser(
            FieldReader fields, Optional<SnmpUser> current, Optional<String> engineId) {
        var name =
                fields.text(
                                "user",
                                MAX_USER_BYTES,
                                "at most 32 bytes",
                                text ->
                                        text.getBytes(StandardCharsets.UTF_8).length
                                                <= MAX_USER_BYTES)
                        .orElse("");
        var kept = current.filter(known -> known.name().equals(name) && !fields.has("password"));
        var password =
                password(fields, "password").or(() -> kept.map(known -> known.password().value()));
        var privacyPassword =
                password(fields, "privacyPassword")
                        .or(() -> kept.map(known -> known.privacyPassword().value()));

        return new SnmpUser(
                name,
                choice(fields, "authentication", SnmpSender.AUTHENTICATIONS.keySet())
                        .orElse("sha256"),
                new Secret(
                        fields.required(
                                "password",
                                password,
                                "the user's password, again if the server or user is new")),
                new Secret(privacyPassword.orElse("")),
                fields.text(
                                "engineId",
                                66,
                                "5 to 32 bytes in hexadecimal",
                                text -> text.matches("(0x)?(\\p{XDigit}{2}){5,32}"))
                        .map(text -> text.replaceFirst("^0x", "").toLowerCase(Locale.ROOT))
                        .or(() -> engineId)
                        .orElseGet(MonitoringReceivers::newEngineId));
    }

    private static Optional<String> password(FieldReader fields, String field) {
        var password = fields.secret(field, MAX_SECRET_LENGTH);
        if (password.filter(text -> text.length() < MIN_PASSWORD_LENGTH).isPresent()) {
            fields.addError(
                    field, "SNMP needs at least %d characters".formatted(MIN_PASSWORD_LENGTH));
        }
        return password;
    }

    private static String newEngineId() {
        var bytes = new byte[ENGINE_ID_RANDOM_BYTES];
        RANDOM.nextBytes(bytes);
        return ENGINE_ID_PREFIX + HexFormat.of().formatHex(bytes);
    }

    private static String server(FieldReader fields) {
        var server = fields.text("server", MAX_HOST_LENGTH);
        server.flatMap(text -> HostAddress.validate(text, "set the field port"))
                .ifPresent(error -> fields.addError("server", error));
        return fields.required("server", server, "the receiver's host name or address");
    }

    private static int port(FieldReader fields, int usualPort) {
        int port = fields.number("port", 0, MAX_PORT, Optional.of(0));
        return port == 0 ? usualPort : port;
    }

    static Optional<String> choice(FieldReader fields, String field, Set<String> choices) {
        return fields.text(
                field,
                MAX_HOST_LENGTH,
                "one of " + String.join(", ", new TreeSet<>(choices)),
                choices::contains);
    }
}
