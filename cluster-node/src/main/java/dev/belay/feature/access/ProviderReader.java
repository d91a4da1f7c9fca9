package dev.belay.feature.access;

import dev.belay.decision.access.AccessStateMachine;
import dev.belay.decision.access.Directory;
import dev.belay.decision.access.LoginProvider;
import dev.belay.decision.access.OidcProvider;
import dev.belay.decision.access.Role;
import dev.belay.decision.access.Secret;
import dev.belay.input.FieldReader;
import dev.belay.tls.CaCertificates;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;
import java.util.regex.Pattern;

/** Reads a login provider's settings from a request. */
final class ProviderReader {
    private static final int MAX_SERVERS = 4;
    private static final int MAX_GROUPS = 50;
    private static final int MAX_TEXT_LENGTH = 500;
    private static final Pattern SERVER =
            Pattern.compile(
                    "ldaps?://([a-zA-Z0-9.-]{1,253}|\\[[0-9a-fA-F:]{2,45}])(:[1-9][0-9]{0,4})?/?");
    private static final int MAX_SCOPES = 10;
    private static final Pattern ISSUER =
            Pattern.compile("https://[a-zA-Z0-9.:\\[\\]-]+(/[\\w.~%/-]*)?");
    private static final Pattern ATTRIBUTE = Pattern.compile("[a-zA-Z][a-zA-Z0-9-]*");

    private ProviderReader() {}

    /**
     * An omitted password or secret keeps the current one, unless it would go to another server.
     */
    static LoginProvider read(String name, Optional<LoginProvider> current, FieldReader fields) {
        AccessStateMachine.findNameError(name).ifPresent(error -> fields.addError("name", error));
        if (fields.isMissingOrEmptyList("groups")) {
            fields.addError("groups", "needs at least one group, or nobody could log in");
        }
        var certificate = CaCertificates.read(fields);
        var sameTrust = current.filter(old -> old.caCertificate().equals(certificate));
        return fields.has("issuer")
                ? readOidc(name, current, certificate, fields)
                : readDirectory(name, sameTrust, certificate, fields);
    }

    private static Directory readDirectory(
            String name,
            Optional<LoginProvider> current,
            Optional<String> certificate,
            FieldReader fields) {
        var servers =
                fields.oneOrMore("servers", MAX_SERVERS, element -> readServer(fields, element));
        if (servers.isEmpty()
                && fields.isMissingOrEmptyList("servers")
                && !fields.hasError("servers")) {
            fields.addError(
                    "servers", "needs at least one URL; for OpenID Connect, set issuer instead");
        }
        var password =
                fields.secret("bindPassword", Passwords.MAX_LENGTH)
                        .or(() ->
                                current.filter(Directory.class::isInstance)
                                        .map(Directory.class::cast)
                                        .filter(old -> old.servers().containsAll(servers))
                                        .map(old -> old.bindPassword().value()));
        return new Directory(
                name,
                servers,
                certificate,
                readDistinguishedName(fields, "baseDn"),
                fields.required(
                        "bindDn",
                        fields.text("bindDn", MAX_TEXT_LENGTH),
                        "the account that looks up users"),
                new Secret(
                        fields.required(
                                "bindPassword",
                                password,
                                "that account's password, again if a server or the certificate is new")),
                fields.text(
                                "userAttribute",
                                MAX_TEXT_LENGTH,
                                "an attribute such as uid",
                                ATTRIBUTE.asMatchPredicate()::test)
                        .orElse("sAMAccountName"),
                readGroups(fields, group -> readDistinguishedName(group, "group")));
    }

    private static OidcProvider readOidc(
            String name,
            Optional<LoginProvider> current,
            Optional<String> certificate,
            FieldReader fields) {
        var expected = "an HTTPS URL such as https://login.example.org/realms/company";
        var issuer =
                fields.required(
                        "issuer",
                        fields.text(
                                "issuer",
                                MAX_TEXT_LENGTH,
                                expected,
                                ISSUER.asMatchPredicate()::test),
                        expected);
        var clientId =
                fields.required(
                        "clientId",
                        fields.text("clientId", MAX_TEXT_LENGTH),
                        "Belay's client ID at the provider");
        var secret = fields.secret("clientSecret", MAX_TEXT_LENGTH).map(Secret::new);
        if (!fields.has("clientSecret")
                && current.orElse(null) instanceof OidcProvider old
                && old.clientId().equals(clientId)
                && old.clientSecret().isPresent()) {
            secret = old.clientSecret();
            if (!old.issuer().equals(issuer) || !old.caCertificate().equals(certificate)) {
                fields.addError("clientSecret", "is needed again for a new issuer or certificate");
            }
        }
        return new OidcProvider(
                name,
                issuer,
                certificate,
                clientId,
                secret,
                fields.oneOrMore(
                        "scopes",
                        MAX_SCOPES,
                        element ->
                                Optional.of(element.node().asString("").strip())
                                        .filter(scope -> !scope.isEmpty())),
                fields.text("groupsClaim", MAX_TEXT_LENGTH).orElse("groups"),
                readGroups(
                        fields,
                        group ->
                                group.required(
                                        "group",
                                        group.text("group", MAX_TEXT_LENGTH),
                                        "a value of the groups claim")));
    }

    private static List<LoginProvider.GroupRole> readGroups(
            FieldReader fields, Function<FieldReader, String> nameReader) {
        return fields.list(
                "groups",
                MAX_GROUPS,
                element ->
                        fields.object(element)
                                .map(group -> readGroup(group, nameReader.apply(group))));
    }

    private static Optional<String> readServer(FieldReader fields, FieldReader.Element element) {
        var url = Optional.of(element.node().asString("")).filter(SERVER.asMatchPredicate());
        if (url.isEmpty()) {
            fields.addError(element.field(), "expected a URL such as ldaps://dc1.example.org");
        }
        return url;
    }

    private static LoginProvider.GroupRole readGroup(FieldReader fields, String group) {
        var entry = new LoginProvider.GroupRole(group, AccessResource.parsePermissions(fields));
        var field = entry.permissions().role() == Role.METRICS ? "role" : "vms";
        entry.permissions().problemForUser().ifPresent(problem -> fields.addError(field, problem));
        fields.rejectUnknownFields();
        return entry;
    }

    private static String readDistinguishedName(FieldReader fields, String field) {
        var expected = "a distinguished name such as OU=IT,DC=example,DC=org";
        return fields.required(
                field,
                fields.text(field, MAX_TEXT_LENGTH, expected, LdapClient::isDistinguishedName),
                expected);
    }
}
