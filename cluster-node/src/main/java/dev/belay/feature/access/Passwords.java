package dev.belay.feature.access;

import dev.belay.http.Handlers;
import dev.belay.decision.access.Secret;
import dev.belay.http.Limits;
import dev.belay.http.Problem.Code;
import dev.belay.http.ProblemException;
import dev.belay.http.RequestRate;
import java.security.SecureRandom;
import java.util.Optional;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Passwords as Argon2id hashes. Each takes 19 MiB, of the 160 that a node has, so there is one at a
 * time; and in a thread of its own, as a lease does not wait for it.
 */
final class Passwords {
    static final int SHORTEST = 8;
    static final int LONGEST = 200;

    private static final Logger LOG = LoggerFactory.getLogger(Passwords.class);
    private static final int WAITING = 10;

    private static final SecureRandom RANDOM = new SecureRandom();

    /**
     * Each hash leaves garbage of an eighth of the node's memory. Whoever tries passwords all day
     * must not keep the node collecting that.
     */
    private static final RequestRate PACE =
            new RequestRate(new Limits.Rate(1, 20), System::nanoTime);

    private static final ThreadPoolExecutor ONE_AT_A_TIME = oneAtATime();

    private Passwords() {}

    private static ThreadPoolExecutor oneAtATime() {
        var one =
                new ThreadPoolExecutor(
                        1,
                        1,
                        10,
                        TimeUnit.SECONDS,
                        new ArrayBlockingQueue<>(WAITING),
                        Thread.ofPlatform()
                                .name("passwords")
                                .daemon()
                                .priority(Thread.MIN_PRIORITY)
                                .factory());
        one.allowCoreThreadTimeOut(true);
        return one;
    }

    static Secret hashed(String password, int clusterVersion) {
        return inTurn(() -> {
            var salt = new byte[PasswordHash.SALT_BYTES];
            RANDOM.nextBytes(salt);
            return new Secret(PasswordHash.create(password, salt, clusterVersion));
        });
    }

    /**
     * Whether this is the password.
     *
     * @param kept empty: there is none. The answer takes as long, so nobody learns who has one
     */
    static boolean isRight(String password, Optional<Secret> kept) {
        return inTurn(() -> {
            var hash = kept.map(Secret::hash).flatMap(PasswordHash::parse);
            if (kept.isPresent() && hash.isEmpty()) {
                LOG.warn(
                        "A login failed because the stored password hash is malformed or too expensive. Reset the password: belay user reset <name>");
            }
            return hash.orElse(PasswordHash.DUMMY).matches(password) && hash.isPresent();
        });
    }

    private static <T> T inTurn(Supplier<T> work) {
        if (!PACE.admitsOneMore()) {
            throw busy();
        }
        try {
            return Handlers.await(CompletableFuture.supplyAsync(work, ONE_AT_A_TIME));
        } catch (RejectedExecutionException e) {
            throw busy();
        }
    }

    private static ProblemException busy() {
        return new ProblemException(
                Code.TOO_MANY_REQUESTS,
                "This node is handling too many logins. Nothing was changed.",
                "Try again in a few seconds, or use another node.");
    }
}
