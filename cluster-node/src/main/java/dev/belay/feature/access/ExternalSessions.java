package dev.belay.feature.access;

import dev.belay.cluster.Singletons;
import dev.belay.decision.access.AccessInput;
import dev.belay.decision.access.Accounts;
import dev.belay.decision.access.AuditRecord;
import dev.belay.decision.access.LoginProvider;
import dev.belay.decision.access.LoginProviders;
import dev.belay.decision.access.Permissions;
import dev.belay.http.ApiContext;
import dev.belay.http.HandlerGroup;
import dev.belay.http.Problem.Code;
import dev.belay.http.ProblemException;
import dev.belay.http.ReplyAwaiter;
import dev.belay.model.WireNames;
import java.time.Instant;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Semaphore;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * What logins through all kinds of provider share. Nothing else in Belay ever waits for a provider.
 */
final class ExternalSessions {
    private static final Logger LOG = LoggerFactory.getLogger(ExternalSessions.class);

    /** Logins that hang must leave room for those of local users. */
    private static final int MAX_CONCURRENT_CALLS = 8;

    private final ApiContext api;
    private final AccountStore store;
    private final Map<String, Semaphore> permitsByProvider = new ConcurrentHashMap<>();

    ExternalSessions(ApiContext api, AccountStore store) {
        this.api = api;
        this.store = store;
    }

    /** A user whom a provider has verified, with the settings that were used. */
    record Verified(LoginProvider provider, String user, Permissions permissions) {}

    interface Call<T> {
        T run() throws ProviderCall.UnavailableException;
    }

    <P extends LoginProvider> Optional<P> find(String name, Class<P> type) {
        return api.state(Singletons.LOGIN_PROVIDERS)
                .find(name)
                .filter(type::isInstance)
                .map(type::cast);
    }

    <T> T call(LoginProvider provider, Call<T> call) {
        var permits =
                permitsByProvider.computeIfAbsent(
                        provider.name(), _ -> new Semaphore(MAX_CONCURRENT_CALLS));
        if (!permits.tryAcquire()) {
            throw unavailable(provider, MAX_CONCURRENT_CALLS + " logins are waiting already");
        }
        return HandlerGroup.callBlocking(() -> {
            try {
                return call.run();
            } catch (ProviderCall.UnavailableException e) {
                throw unavailable(provider, String.valueOf(e.getMessage()));
            } finally {
                permits.release();
            }
        });
    }

    private static ProblemException unavailable(LoginProvider provider, String cause) {
        LOG.warn("login provider {}: {}", provider.name(), cause);
        return new ProblemException(
                Code.PROVIDER_UNAVAILABLE,
                "Login provider %s is unavailable. Nothing was changed.".formatted(provider.name()),
                "Local accounts still work. An admin can test the provider to see the cause.");
    }

    /** Stores a session. Once it is stored, a change of the provider's groups ends it. */
    Accounts open(Verified verified, String address, String clientName, String sessionToken) {
        var name = verified.user() + LoginProvider.SEPARATOR + verified.provider().name();
        var accounts =
                submit(
                        name,
                        address,
                        new AccessInput.LogInExternal(
                                name,
                                verified.permissions(),
                                clientName,
                                Secrets.hashSecret(sessionToken)));
        try {
            api.replyAwaiter()
                    .await(
                            loginRequest(),
                            api.entities()
                                    .request(
                                            Singletons.LOGIN_PROVIDERS,
                                            new LoginProviders.ConfirmProvider(verified.provider()),
                                            Optional.empty()),
                            ReplyAwaiter.asConflict("Log in again."));
        } catch (ProblemException e) {
            // The user's other sessions have just received the same permissions. Without a
            // confirmation, even after a timeout, these may be outdated.
            submit(name, address, new AccessInput.RemoveUser(name));
            throw e;
        }
        return accounts;
    }

    private Accounts submit(String name, String address, AccessInput input) {
        var audit =
                new AuditRecord(Instant.now(), name, address, "", WireNames.of(input.getClass()));
        return api.replyAwaiter()
                .await(loginRequest(), store.request(input, audit), AccessResource::toProblem);
    }

    private static ReplyAwaiter.RequestInfo loginRequest() {
        return new ReplyAwaiter.RequestInfo("login", "/api/v1/session", "Log in again", true);
    }
}
