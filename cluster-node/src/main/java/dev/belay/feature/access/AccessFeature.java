package dev.belay.feature.access;

import dev.belay.feature.Feature;
import dev.belay.feature.NodeContext;
import dev.belay.http.ApiContext;
import dev.belay.http.Resource;
import dev.belay.os.PeriodicTask;
import dev.belay.tls.RenewableCertificate;
import java.time.Duration;
import java.time.Instant;
import java.util.List;

/**
 * Wires up users, tokens and sessions. Expiring tokens are reported as concerns, the problems that
 * {@code belay status} lists.
 */
public final class AccessFeature {
    private static final Duration CERTIFICATE_CHECK_INTERVAL = Duration.ofSeconds(5);

    private static final Duration DIRECTORY_CHECK_INTERVAL = Duration.ofMinutes(2);

    private AccessFeature() {}

    public static Feature of(NodeContext node, AccountCache accounts) {
        node.statusSources()
                .addConcernSource(() -> node.model().tokenExpiryConcerns(Instant.now()));
        var certificate = node.settings().httpEndpoint().configuredCertificate();
        certificate.ifPresent(served ->
                node.statusSources()
                        .addOwnConcernSource(() ->
                                served.concerns(node.settings().self().name(), Instant.now())));
        return new Feature(
                api -> resources(api, accounts),
                new PeriodicTask(
                        "certificate",
                        "look for a renewed certificate",
                        CERTIFICATE_CHECK_INTERVAL,
                        () -> CERTIFICATE_CHECK_INTERVAL,
                        () -> certificate.ifPresent(RenewableCertificate::reload)),
                new DirectoryRecheck(node.reader(), accounts)
                        .task(DIRECTORY_CHECK_INTERVAL, node.journal()::isLeader),
                new PeriodicTask("known-accounts", "record that accounts exist", accounts::refresh),
                new PeriodicTask(
                        "revoked-sessions",
                        "store logouts",
                        accounts.tokenSessions()::syncRevocations));
    }

    public static List<Resource> resources(ApiContext api, AccountStore accounts) {
        var check = new LoginCheck(api, accounts);
        var externalSessions = new ExternalSessions(api, accounts);
        var sessions = new SessionResource(api, accounts, check, externalSessions);
        return List.of(
                new AccessResource(api, accounts),
                sessions,
                new TotpResource(api, accounts, check),
                new ProviderResource(api, accounts),
                new OidcResource(api, externalSessions, sessions));
    }
}
