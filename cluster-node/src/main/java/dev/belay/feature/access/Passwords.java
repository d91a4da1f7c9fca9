package dev.belay.feature.access;

import dev.belay.decision.access.SecretHash;
import dev.belay.http.ApiLimits;
import dev.belay.http.HandlerGroup;
import dev.belay.http.Problem.Code;
import dev.belay.http.ProblemException;
import dev.belay.http.RequestBody;
import dev.belay.http.RequestRateLimiter;
import dev.belay.model.FieldError;
import java.security.SecureRandom;
import java.util.List;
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
 * Hashes and verifies passwords with Argon2id.
 *
 * <p>Each hash needs 19 MiB of the node's 160 MiB heap, so hashes are computed one at a time.
 * Hashing runs on a dedicated thread so that it cannot delay lease renewal. A late renewal could
 * pause the server's VMs.
 */
final class Passwords {
    static final int MIN_LENGTH = 8;
    static final int MAX_LENGTH = 200;

    private static final Logger LOG = LoggerFactory.getLogger(Passwords.class);
    private static final int QUEUE_CAPACITY = 10;

    private static final SecureRandom RANDOM = new SecureRandom();

    /**
     * Each hash turns an eighth of the heap into garbage. This rate limit keeps sustained password
     * guessing from causing constant garbage collection.
     */
    private static final RequestRateLimiter RATE_LIMITER =
            new RequestRateLimiter(new ApiLimits.Rate(1, 20), System::nanoTime);

    private static final ThreadPoolExecutor EXECUTOR = createExecutor();

    private Passwords() {}

    private static ThreadPoolExecutor createExecutor() {
        var executor =
                new ThreadPoolExecutor(
                        1,
                        1,
                        10,
                        TimeUnit.SECONDS,
                        new ArrayBlockingQueue<>(QUEUE_CAPACITY),
                        Thread.ofPlatform()
                                .name("passwords")
                                .daemon()
                                .priority(Thread.MIN_PRIORITY)
                                .factory());
        executor.allowCoreThreadTimeOut(true);
        return executor;
    }

    static SecretHash hash(String password) {
        return runOnHashingThread(() -> {
            var salt = new byte[PasswordHash.SALT_BYTES];
            RANDOM.nextBytes(salt);
            return new SecretHash(PasswordHash.hashAndEncode(password, salt));
        });
    }

    /**
     * Returns whether the password matches the stored hash.
     *
     * @param storedHash empty if there is no stored password. The check takes equally long with and
     *     without a hash, so its timing does not reveal which users have a password.
     */
    static boolean verify(String password, Optional<SecretHash> storedHash) {
        return runOnHashingThread(() -> {
            var parsedHash = storedHash.map(SecretHash::hash).flatMap(PasswordHash::parse);
            if (storedHash.isPresent() && parsedHash.isEmpty()) {
                LOG.warn(
                        "A login failed because the stored password hash is malformed or too expensive. Reset the password: belay user reset <name>");
            }
            return parsedHash.orElse(PasswordHash.DUMMY).matches(password)
                    && parsedHash.isPresent();
        });
    }

    private static <T> T runOnHashingThread(Supplier<T> work) {
        if (!RATE_LIMITER.tryAcquire()) {
            throw tooManyLogins();
        }
        try {
            return HandlerGroup.await(CompletableFuture.supplyAsync(work, EXECUTOR));
        } catch (RejectedExecutionException e) {
            throw tooManyLogins();
        }
    }

    private static ProblemException tooManyLogins() {
        return new ProblemException(
                Code.TOO_MANY_REQUESTS,
                "This node is handling too many logins. Nothing was changed.",
                "Try again in a few seconds, or use another node.");
    }

    /** Throws if the new password in this field of a request is easy to guess. */
    static void requireUncommon(String field, String password, String userName) {
        if (runOnHashingThread(() -> CommonPasswords.contains(password, userName))) {
            throw RequestBody.invalidFieldsError(
                    Code.INVALID_BODY,
                    List.of(
                            new FieldError(
                                    field,
                                    "is too common or too easy to guess; use several unrelated words")));
        }
    }
}
