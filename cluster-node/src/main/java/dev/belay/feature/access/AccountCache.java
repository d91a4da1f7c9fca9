package dev.belay.feature.access;

import dev.belay.cluster.Singletons;
import dev.belay.decision.access.AccessInput;
import dev.belay.decision.access.Accounts;
import dev.belay.decision.access.AuditRecord;
import dev.belay.entity.Reply;
import dev.belay.feature.NodeContext;
import dev.belay.http.HandlerGroup;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.InstantSource;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletionStage;
import java.util.function.Consumer;

/**
 * This node's view of the cluster's accounts.
 *
 * <p>A marker file records that accounts exist. Without it, a starting node that has not read the
 * journal (the cluster log) yet would find no accounts and could admit anonymous callers.
 */
public final class AccountCache implements AccountStore {
    /** A placeholder that requires authentication but contains no credentials. */
    private static final Accounts NOT_LOADED = new Accounts(1, List.of(), List.of());

    private static final Duration CATCH_UP_TIMEOUT = Duration.ofSeconds(2);

    private final NodeContext node;
    private final Path markerFile;
    private final Consumer<Boolean> authRequiredListener;
    private final TokenSessions tokenSessions;
    private volatile boolean hasMarkerFile;

    /**
     * Creates the cache.
     *
     * @param authRequiredListener called on every refresh with whether the API requires
     *     authentication
     */
    public AccountCache(NodeContext node, Consumer<Boolean> authRequiredListener) {
        this.node = node;

        this.markerFile = node.settings().dataDir().resolve("has-accounts");
        this.authRequiredListener = authRequiredListener;
        this.hasMarkerFile = Files.exists(markerFile);
        this.tokenSessions =
                new TokenSessions(
                        node.reader(),
                        node.entities(),
                        InstantSource.system(),
                        Optional.of(node.settings().dataDir().resolve("revoked-sessions")));
    }

    @Override
    public TokenSessions tokenSessions() {
        return tokenSessions;
    }

    @Override
    public Accounts accounts() {
        // In this order, accounts that were read during the replay are never trusted.
        boolean isCatchingUp = isCatchingUp();
        var accounts = node.reader().state(Singletons.ACCOUNTS);
        boolean isMissing = hasMarkerFile && !accounts.requiresAuthentication();
        return isMissing || (isCatchingUp && accounts.requiresAuthentication())
                ? NOT_LOADED
                : accounts;
    }

    @Override
    public boolean isCatchingUp() {
        return node.isCatchingUp().getAsBoolean();
    }

    @Override
    public boolean isLoaded() {
        return node.isStartupReplayDone().getAsBoolean();
    }

    @Override
    public CompletionStage<Reply<Accounts>> request(AccessInput request, AuditRecord audit) {
        var reply = node.entities().request(Singletons.ACCOUNTS, request, Optional.of(audit));
        return HandlerGroup.supplyAsync(() -> awaitVisibleLocally(HandlerGroup.await(reply)));
    }

    /**
     * Waits until this node has read the change from the journal. Otherwise the next request of a
     * user who has just logged in would be rejected. The wait is bounded, because a network
     * partition could keep the change from reaching this node.
     */
    private Reply<Accounts> awaitVisibleLocally(Reply<Accounts> reply) {
        if (reply instanceof Reply.Done<Accounts>(var stored)) {
            HandlerGroup.pollUntil(
                    CATCH_UP_TIMEOUT, () -> accounts().version() >= stored.version());
        }
        return reply;
    }

    void refresh() {
        if (!hasMarkerFile && node.reader().state(Singletons.ACCOUNTS).requiresAuthentication()) {
            try {
                Files.writeString(markerFile, "");
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
            hasMarkerFile = true;
        }
        authRequiredListener.accept(accounts().requiresAuthentication());
    }
}
