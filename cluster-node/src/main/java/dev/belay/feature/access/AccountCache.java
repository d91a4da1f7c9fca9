package dev.belay.feature.access;

import dev.belay.http.Handlers;
import java.time.Duration;
import dev.belay.cluster.ClusterVersion;
import dev.belay.cluster.Singletons;
import dev.belay.decision.access.AccessInput;
import dev.belay.decision.access.Accounts;
import dev.belay.decision.access.Asked;
import dev.belay.entity.Reply;
import dev.belay.feature.NodeContext;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Consumer;

/**
 * Who may ask, as this node knows it. When its process starts, it has not read the journal yet, and
 * would take the cluster for one without accounts, which lets everybody in. So a file remembers
 * that there are some.
 */
public final class AccountCache implements AccountStore {
    /** There are accounts, but nobody is known yet. */
    private static final Accounts UNREAD = new Accounts(1, List.of(), List.of());

    private static final Duration CATCH_UP = Duration.ofSeconds(2);

    private final NodeContext node;
    private final Runnable begin;
    private final Path file;
    private final Consumer<Boolean> told;
    private final TokenSessions tokenSessions;
    private volatile boolean used;

    private volatile boolean ready;

    /**
     * @param begin lets this node decide about accounts; runs once, when all nodes understand them
     * @param told hears again and again whether there are any
     */
    public AccountCache(NodeContext node, Runnable begin, Consumer<Boolean> told) {
        this.node = node;
        this.begin = begin;

        this.file = node.settings().dataDir().resolve("has-accounts");
        this.told = told;
        this.used = Files.exists(file);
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
        var read = node.reader().state(Singletons.ACCOUNTS);
        return used && !read.areUsed() ? UNREAD : read;
    }

    /** Whether the cluster's version has accounts at all. */
    private boolean canBe() {
        return node.reader().version() > ClusterVersion.FIRST;
    }

    @Override
    public boolean knowsAccounts() {
        return node.isCaughtUp().getAsBoolean() || !canBe();
    }

    @Override
    public CompletionStage<Reply<Accounts>> request(AccessInput request, Asked by) {
        if (!ready) {
            return CompletableFuture.completedFuture(
                    Reply.conflict(
                            node.reader()
                                    .versionRefusal(ClusterVersion.FIRST + 1)
                                    .orElse("This node has just started. Try again in a moment")));
        }
        var reply = node.entities().request(Singletons.ACCOUNTS, request, Optional.of(by));
        return Handlers.start(() -> onceKnown(Handlers.await(reply)));
    }

    /**
     * Waits until this node has read the change. Otherwise somebody who has just logged in would be
     * a stranger with the next request. A node that was cut off meanwhile gives up.
     */
    private Reply<Accounts> onceKnown(Reply<Accounts> reply) {
        if (reply instanceof Reply.Done<Accounts>(var stored)) {
            Handlers.until(CATCH_UP, () -> accounts().changes() >= stored.changes());
        }
        return reply;
    }

    void look() {
        if (!ready && canBe()) {
            begin.run();
            ready = true;
        }
        if (!used && node.reader().state(Singletons.ACCOUNTS).areUsed()) {
            try {
                Files.writeString(file, "");
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
            used = true;
        }
        told.accept(accounts().areUsed());
    }
}
