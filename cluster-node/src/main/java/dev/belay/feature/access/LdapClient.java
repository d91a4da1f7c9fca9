package dev.belay.feature.access;

import static java.util.Objects.requireNonNull;
import static java.util.Objects.requireNonNullElse;

import com.unboundid.ldap.sdk.DN;
import com.unboundid.ldap.sdk.Filter;
import com.unboundid.ldap.sdk.LDAPConnection;
import com.unboundid.ldap.sdk.LDAPConnectionOptions;
import com.unboundid.ldap.sdk.LDAPException;
import com.unboundid.ldap.sdk.LDAPURL;
import com.unboundid.ldap.sdk.ResultCode;
import com.unboundid.ldap.sdk.SearchRequest;
import com.unboundid.ldap.sdk.SearchResultEntry;
import com.unboundid.ldap.sdk.SearchScope;
import com.unboundid.ldap.sdk.extensions.StartTLSExtendedRequest;
import com.unboundid.util.ssl.HostNameSSLSocketVerifier;
import dev.belay.decision.access.Directory;
import dev.belay.decision.access.Permissions;
import dev.belay.feature.access.ProviderCall.UnavailableException;
import dev.belay.input.FieldReader;
import java.io.IOException;
import java.net.InetAddress;
import java.net.Socket;
import java.security.GeneralSecurityException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import javax.net.SocketFactory;

/** Asks one server of a directory, always over TLS. */
final class LdapClient {
    private static final int MAX_GROUP_DEPTH = 10;
    static final String NO_SUCH_USER = "no such user";
    private static final long ACCOUNT_DISABLED = 2;
    private static final Instant WINDOWS_EPOCH = Instant.parse("1601-01-01T00:00:00Z");

    /** Active Directory reports all of these as invalid credentials, and adds a code. */
    private static final Map<String, String> ACCOUNT_PROBLEMS =
            Map.of(
                    "530", "the account may not log in at this time",
                    "531", "the account may not log in from this computer",
                    "532", "the password has expired",
                    "533", "the account is disabled",
                    "701", "the account has expired",
                    "773", "the password must be changed",
                    "775", "the account is locked");

    private final Directory directory;
    private final LDAPConnection connection;

    /** What the directory says about a login. Another server would say the same. */
    sealed interface Verdict {}

    /** Without permissions, the password was not checked. */
    record Member(Optional<Permissions> permissions, List<String> groups) implements Verdict {}

    record Refused(String cause) implements Verdict {}

    /**
     * The library sets no timeout for the handshake of ldaps, so a silent server would keep the
     * thread.
     */
    private static final class TimedSockets extends SocketFactory {
        private final SocketFactory tls;

        TimedSockets(SocketFactory tls) {
            this.tls = tls;
        }

        private static Socket timed(Socket socket) throws IOException {
            socket.setSoTimeout(ProviderCall.STEP_TIMEOUT_MILLIS);
            return socket;
        }

        @Override
        public Socket createSocket() throws IOException {
            return timed(tls.createSocket());
        }

        @Override
        public Socket createSocket(String host, int port) throws IOException {
            return timed(tls.createSocket(host, port));
        }

        @Override
        public Socket createSocket(InetAddress host, int port) throws IOException {
            return timed(tls.createSocket(host, port));
        }

        @Override
        public Socket createSocket(String host, int port, InetAddress local, int localPort)
                throws IOException {
            return timed(tls.createSocket(host, port, local, localPort));
        }

        @Override
        public Socket createSocket(InetAddress host, int port, InetAddress local, int localPort)
                throws IOException {
            return timed(tls.createSocket(host, port, local, localPort));
        }
    }

    private LdapClient(Directory directory, LDAPConnection connection) {
        this.directory = directory;
        this.connection = connection;
    }

    /** Without a password, this only looks the user up. */
    static Verdict ask(Directory directory, String server, String user, Optional<String> password)
            throws UnavailableException {
        return ProviderCall.run(() -> askNow(directory, server, user, password));
    }

    private static Verdict askNow(
            Directory directory, String server, String user, Optional<String> password)
            throws UnavailableException {
        var step = "connect";
        try (var connection = connect(directory, new LDAPURL(server))) {
            step = "log in as " + directory.bindDn();
            connection.bind(directory.bindDn(), directory.bindPassword().value());
            step = "search " + directory.baseDn();
            return new LdapClient(directory, connection).find(user, password);
        } catch (LDAPException | GeneralSecurityException | IOException e) {
            throw new UnavailableException(step, describe(e));
        }
    }

    private static LDAPConnection connect(Directory directory, LDAPURL url)
            throws LDAPException, GeneralSecurityException, IOException {
        var tls = ProviderCall.tlsOf(directory);
        var host = requireNonNull(url.getHost(), "Server URLs are checked before they are stored");
        var options = new LDAPConnectionOptions();
        options.setConnectTimeoutMillis(ProviderCall.STEP_TIMEOUT_MILLIS);
        options.setResponseTimeoutMillis(ProviderCall.STEP_TIMEOUT_MILLIS);
        options.setSSLSocketVerifier(new HostNameSSLSocketVerifier(true, false));
        if (url.getScheme().equals("ldaps")) {
            return new LDAPConnection(
                    new TimedSockets(tls.getSocketFactory()), options, host, url.getPort());
        }
        var connection = new LDAPConnection(options, host, url.getPort());
        try {
            var request = new StartTLSExtendedRequest(tls);
            request.setResponseTimeoutMillis(ProviderCall.STEP_TIMEOUT_MILLIS);
            var result = connection.processExtendedOperation(request);
            if (!result.getResultCode().equals(ResultCode.SUCCESS)) {
                throw new LDAPException(result);
            }
            return connection;
        } catch (LDAPException e) {
            connection.close();
            throw e;
        }
    }

    private Verdict find(String user, Optional<String> password) throws LDAPException {
        var attribute = directory.userAttribute();
        var entries =
                search(
                        Filter.createEqualityFilter(attribute, user),
                        attribute,
                        "userAccountControl",
                        "accountExpires",
                        "nsAccountLock",
                        "pwdAccountLockedTime");
        if (entries.size() != 1) {
            return new Refused(
                    entries.isEmpty()
                            ? NO_SUCH_USER
                            : "several users have this name: %s and %s. Narrow baseDn"
                                    .formatted(entries.getFirst().getDN(), entries.get(1).getDN()));
        }
        var entry = entries.getFirst();
        // A directory also matches other spellings, which must not become further accounts.
        if (!user.equalsIgnoreCase(entry.getAttributeValue(attribute))) {
            return new Refused("the directory spells this name differently");
        }
        if (password.isEmpty() && isDisabled(entry)) {
            return new Refused("the account is disabled or has expired");
        }
        var groups = groupsOf(entry.getParsedDN());
        var permissions = directory.permissionsOf(group -> contains(groups, group));
        try {
            // Otherwise the login page could lock out any account of the company.
            if (password.isPresent() && permissions.isPresent()) {
                connection.bind(entry.getDN(), password.get());
            }
        } catch (LDAPException e) {
            if (!e.getResultCode().isConnectionUsable()
                    || e.getResultCode().equals(ResultCode.TIMEOUT)) {
                throw e;
            }
            return new Refused(describe(e));
        }
        return new Member(permissions, groups.stream().map(DN::toString).sorted().toList());
    }

    /** Follows nested groups level by level, which works with every kind of directory. */
    private Set<DN> groupsOf(DN user) throws LDAPException {
        var groups = new HashSet<DN>();
        var members = List.of(user);
        for (int depth = 0; depth < MAX_GROUP_DEPTH && !members.isEmpty(); depth++) {
            // Active Directory does not index uniqueMember, but it does index the class.
            var filters =
                    List.of(
                            anyOf("member", members),
                            Filter.createANDFilter(
                                    Filter.createEqualityFilter(
                                            "objectClass", "groupOfUniqueNames"),
                                    anyOf("uniqueMember", members)));
            var found = new ArrayList<DN>();
            for (var entry : search(Filter.createORFilter(filters), SearchRequest.NO_ATTRIBUTES)) {
                if (groups.add(entry.getParsedDN())) {
                    found.add(entry.getParsedDN());
                }
            }
            members = found;
        }
        return groups;
    }

    private static Filter anyOf(String attribute, List<DN> values) {
        return Filter.createORFilter(
                values.stream()
                        .map(value -> Filter.createEqualityFilter(attribute, value.toString()))
                        .toList());
    }

    /** A temporary lockout does not count, because anybody can cause one. */
    private static boolean isDisabled(SearchResultEntry entry) {
        var flags = entry.getAttributeValueAsLong("userAccountControl");
        var expiry = entry.getAttributeValueAsLong("accountExpires");
        return (flags != null && (flags & ACCOUNT_DISABLED) != 0)
                || (expiry != null
                        && expiry > 0
                        && WINDOWS_EPOCH.plusSeconds(expiry / 10_000_000).isBefore(Instant.now()))
                || "true".equalsIgnoreCase(entry.getAttributeValue("nsAccountLock"))
                || "000001010000Z".equals(entry.getAttributeValue("pwdAccountLockedTime"));
    }

    private List<SearchResultEntry> search(Filter filter, String... attributes)
            throws LDAPException {
        var result = connection.search(directory.baseDn(), SearchScope.SUB, filter, attributes);
        return requireNonNullElse(result.getSearchEntries(), List.of());
    }

    private static boolean contains(Set<DN> groups, String group) {
        try {
            return groups.contains(new DN(group));
        } catch (LDAPException e) {
            throw new IllegalStateException("Group names are checked before they are stored", e);
        }
    }

    static boolean isDistinguishedName(String text) {
        return DN.isValidDN(text);
    }

    private static String describe(Throwable error) {
        var cause = ProviderCall.rootCause(error);
        var text =
                cause instanceof LDAPException ldap
                        ? summarize(ldap) + " (" + ldap.getMessage() + ")"
                        : ProviderCall.describe(cause);
        return FieldReader.toDisplayText(text, 300);
    }

    private static String summarize(LDAPException error) {
        return ACCOUNT_PROBLEMS.entrySet().stream()
                .filter(entry ->
                        String.valueOf(error.getMessage()).contains("data " + entry.getKey() + ","))
                .map(Map.Entry::getValue)
                .findFirst()
                .orElse(error.getResultCode().getName());
    }
}
