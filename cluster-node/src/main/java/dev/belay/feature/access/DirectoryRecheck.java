package dev.belay.feature.access;

import dev.belay.admin.ClusterReader;
import dev.belay.cluster.Singletons;
import dev.belay.decision.access.AccessInput;
import dev.belay.decision.access.Accounts;
import dev.belay.decision.access.AuditRecord;
import dev.belay.decision.access.Directory;
import dev.belay.decision.access.ExternalUsers;
import dev.belay.decision.access.LoginProvider;
import dev.belay.model.WireNames;
import dev.belay.os.Await;
import dev.belay.os.PeriodicTask;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Optional;
import java.util.function.BooleanSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Logs out the users whom their directory would no longer admit with the same permissions. A
 * directory that does not respond changes nothing.
 */
record DirectoryRecheck(ClusterReader reader, AccountStore store) {
    private static final Logger LOG = LoggerFactory.getLogger(DirectoryRecheck.class);

    PeriodicTask task(Duration interval, BooleanSupplier isLeader) {
        return new PeriodicTask(
                "directory-recheck",
                "recheck the directories' users",
                interval,
                () -> interval,
                () -> {
                    if (isLeader.getAsBoolean() && reader.isCaughtUp()) {
                        recheckAll();
                    }
                });
    }

    void recheckAll() {
        for (var provider : reader.state(Singletons.LOGIN_PROVIDERS).all()) {
            if (provider instanceof Directory directory) {
                recheck(directory);
            }
        }
    }

    private void recheck(Directory directory) {
        var suffix = LoginProvider.SEPARATOR + directory.name();
        var servers = new ArrayDeque<>(directory.servers());
        for (var user : store.accounts().users()) {
            if (user.name().endsWith(suffix) && !ExternalUsers.isGone(user, Instant.now())) {
                ask(
                                directory,
                                servers,
                                user.name().substring(0, user.name().length() - suffix.length()))
                        .flatMap(verdict -> objection(verdict, user))
                        .ifPresent(cause -> logOut(user.name(), cause));
            }
        }
    }

    /** Drops each server that fails, so that it is waited for only once. */
    private static Optional<LdapClient.Verdict> ask(
            Directory directory, Deque<String> servers, String user) {
        while (!servers.isEmpty()) {
            try {
                return Optional.of(
                        LdapClient.ask(directory, servers.getFirst(), user, Optional.empty()));
            } catch (ProviderCall.UnavailableException e) {
                LOG.info(
                        "directory {}, server {}: {}",
                        directory.name(),
                        servers.removeFirst(),
                        e.getMessage());
            }
        }
        return Optional.empty();
    }

    private static Optional<String> objection(LdapClient.Verdict verdict, Accounts.User user) {
        return switch (verdict) {
            case LdapClient.Refused(var cause) -> Optional.of(cause);
            case LdapClient.Member member ->
                    Optional.of("the groups have changed")
                            .filter(_ ->
                                    !member.permissions().equals(Optional.of(user.permissions())));
        };
    }

    private void logOut(String name, String cause) {
        LOG.warn("logging out {}: {}", name, cause);
        var _ =
                Await.result(
                        store.request(
                                new AccessInput.RemoveUser(name),
                                new AuditRecord(
                                        Instant.now(),
                                        "Belay",
                                        "",
                                        "",
                                        WireNames.of(AccessInput.RemoveUser.class))));
    }
}
