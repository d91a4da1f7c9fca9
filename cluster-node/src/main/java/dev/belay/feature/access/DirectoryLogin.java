package dev.belay.feature.access;

import dev.belay.decision.access.Directory;
import dev.belay.decision.access.LoginProvider;
import dev.belay.http.Problem.Code;
import dev.belay.http.ProblemException;
import java.util.Comparator;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Checks the password of a directory's user. */
final class DirectoryLogin {
    private static final Logger LOG = LoggerFactory.getLogger(DirectoryLogin.class);

    private final ExternalSessions sessions;
    private final LoginThrottle throttle = new LoginThrottle(System::nanoTime);

    /** By directory. While its first server is down, not every login should wait for it. */
    private final Map<String, String> lastGoodServers = new ConcurrentHashMap<>();

    DirectoryLogin(ExternalSessions sessions) {
        this.sessions = sessions;
    }

    /** Throws unless the user may log in. */
    ExternalSessions.Verified authenticate(String typedName, String address, String password) {
        var name = typedName.strip().toLowerCase(Locale.ROOT);
        int separator = name.lastIndexOf(LoginProvider.SEPARATOR);
        var user = name.substring(0, separator);
        LoginCheck.beginAttempt(throttle, name, address);
        var directory =
                sessions.find(name.substring(separator + 1), Directory.class)
                        .orElseThrow(() -> refuse(name, address, "no such directory"));
        // To LDAP, an empty password means an anonymous login, which succeeds.
        if (user.isBlank() || password.isEmpty()) {
            throw refuse(name, address, "the name or password is empty");
        }
        LdapClient.Verdict verdict;
        try {
            verdict = sessions.call(directory, () -> askEachServer(directory, user, password));
        } catch (ProblemException e) {
            throttle.cancelAttempt(name, address);
            throw e;
        }
        var permissions =
                switch (verdict) {
                    case LdapClient.Refused(var cause) ->
                            throw refuse(
                                    name, !cause.equals(LdapClient.NO_SUCH_USER), address, cause);
                    case LdapClient.Member member ->
                            member.permissions()
                                    .orElseThrow(() ->
                                            refuse(
                                                    name,
                                                    true,
                                                    address,
                                                    "none of the user's groups has a role"));
                };
        throttle.onSuccess(name, address);
        return new ExternalSessions.Verified(directory, user, permissions);
    }

    private ProblemException refuse(String name, String address, String cause) {
        return refuse(name, false, address, cause);
    }

    private ProblemException refuse(String name, boolean isKnown, String address, String cause) {
        // An unknown name may be a password that was typed into the wrong field.
        LoginCheck.logRefusal(isKnown ? name : LoginCheck.UNKNOWN_USER, address, cause);
        throttle.onFailure(name, false, address);
        return new ProblemException(
                Code.UNAUTHORIZED,
                "Incorrect user name or password, or none of your groups has access. Nothing was changed.",
                "Try again. An admin can see the cause in the node's log.");
    }

    private LdapClient.Verdict askEachServer(Directory directory, String user, String password)
            throws ProviderCall.UnavailableException {
        var lastGood = lastGoodServers.get(directory.name());
        for (var server :
                directory.servers().stream()
                        .sorted(Comparator.comparing(url -> !url.equals(lastGood)))
                        .toList()) {
            try {
                var verdict = LdapClient.ask(directory, server, user, Optional.of(password));
                lastGoodServers.put(directory.name(), server);
                return verdict;
            } catch (ProviderCall.UnavailableException e) {
                LOG.warn("directory {}, server {}: {}", directory.name(), server, e.getMessage());
            }
        }
        throw new ProviderCall.UnavailableException("check a password", "all servers failed");
    }
}
