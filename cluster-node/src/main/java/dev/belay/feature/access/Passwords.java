package dev.belay.feature.access;

import dev.belay.decision.access.Secret;
import dev.belay.http.Limits;
import dev.belay.http.Problem.Code;
import dev.belay.http.ProblemException;
import dev.belay.http.RequestRate;
import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.security.SecureRandom;
import java.util.Base64;
import java.util.Optional;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.bouncycastle.crypto.generators.Argon2BytesGenerator;
import org.bouncycastle.crypto.params.Argon2Parameters;

/**
 * Passwords as Argon2id hashes. Each takes 19 MiB, of the 160 that a node has, so there is one at a
 * time; and in a thread of its own, as a lease does not wait for it.
 */
final class Passwords {
    static final int SHORTEST = 8;
    static final int LONGEST = 200;

    private static final int MEMORY_KIB = 19 * 1024;
    private static final int TURNS = 2;
    private static final int BYTES = 32;
    private static final int SALT = 16;
    private static final int WAITING = 10;

    private static final Secret NOBODYS =
            new Secret(text(new byte[SALT]) + "$" + text(new byte[BYTES]));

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

    static CompletionStage<Secret> hashed(String password) {
        return inTurn(() -> {
            var salt = new byte[SALT];
            RANDOM.nextBytes(salt);
            return new Secret(text(salt) + "$" + text(hash(password, salt)));
        });
    }

    /**
     * Whether this is the password.
     *
     * @param kept empty: there is none. The answer takes as long, so nobody learns who has one
     */
    static CompletionStage<Boolean> isRight(String password, Optional<Secret> kept) {
        return inTurn(() -> {
            var parts = kept.orElse(NOBODYS).hash().split("\\$");
            var hash = hash(password, Base64.getDecoder().decode(parts[0]));
            return MessageDigest.isEqual(hash, Base64.getDecoder().decode(parts[1]))
                    && kept.isPresent();
        });
    }

    private static <T> CompletionStage<T> inTurn(Supplier<T> work) {
        if (!PACE.admitsOneMore()) {
            throw busy();
        }
        try {
            return CompletableFuture.supplyAsync(work, ONE_AT_A_TIME);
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

    private static byte[] hash(String password, byte[] salt) {
        var generator = new Argon2BytesGenerator();
        generator.init(
                new Argon2Parameters.Builder(Argon2Parameters.ARGON2_id)
                        .withVersion(Argon2Parameters.ARGON2_VERSION_13)
                        .withMemoryAsKB(MEMORY_KIB)
                        .withIterations(TURNS)
                        .withParallelism(1)
                        .withSalt(salt)
                        .build());
        var hash = new byte[BYTES];
        generator.generateBytes(password.getBytes(StandardCharsets.UTF_8), hash);
        return hash;
    }

    private static String text(byte[] bytes) {
        return Base64.getEncoder().encodeToString(bytes);
    }
}
