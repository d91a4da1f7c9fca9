package dev.belay.feature.access;

import dev.belay.cluster.Singletons;
import dev.belay.decision.access.Accounts.User;
import dev.belay.decision.access.AuditRecord;
import dev.belay.decision.access.SecondFactors;
import dev.belay.decision.access.SecretHash;
import dev.belay.http.ApiContext;
import dev.belay.http.Problem;
import dev.belay.http.Problem.Code;
import dev.belay.http.ProblemException;
import dev.belay.http.ReplyAwaiter;
import dev.belay.input.FieldReader;
import dev.belay.model.WireNames;
import java.time.Instant;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Checks a local user's password and one-time code, and limits how fast they can be guessed. */
final class LoginCheck {
    static final int MAX_CODE_LENGTH = 40;
    static final String UNKNOWN_USER = "an unknown user";
    private static final int MAX_CAUSE_LENGTH = 400;
    private static final Logger LOG = LoggerFactory.getLogger(LoginCheck.class);

    private final ApiContext api;
    private final AccountStore accountStore;
    private final LoginThrottle throttle = new LoginThrottle(System::nanoTime);
    private final LoginThrottle codeThrottle = new LoginThrottle(System::nanoTime);

    LoginCheck(ApiContext api, AccountStore accountStore) {
        this.api = api;
        this.accountStore = accountStore;
    }

    /** Returns the stored hash if the password is correct, and fails otherwise. */
    SecretHash requireCorrectPassword(String name, String address, String password) {
        beginAttempt(throttle, name, address);
        var user = accountStore.accounts().user(name);
        var storedHash = user.flatMap(User::passwordHash);
        if (!isPasswordCorrect(name, address, password, storedHash)) {
            // An unknown name may be a password that was typed into the wrong field.
            logRefusal(
                    user.isPresent() ? name : UNKNOWN_USER,
                    address,
                    "incorrect user name or password");
            throttle.onFailure(name, user.isPresent(), address);
            throw new ProblemException(
                    Code.UNAUTHORIZED,
                    "Incorrect user name or password. Nothing was changed.",
                    "Try again. For a company account, enter NAME@DIRECTORY. If you have not set a password yet, choose \"Use an invitation code\" in the web console. An admin can look up user names: belay user list.");
        }
        throttle.onSuccess(name, address);
        return storedHash.orElseThrow();
    }

    /** If the password check throws an exception, the attempt does not count toward throttling. */
    private boolean isPasswordCorrect(
            String name, String address, String password, Optional<SecretHash> storedHash) {
        try {
            return Passwords.verify(password, storedHash);
        } catch (ProblemException e) {
            throttle.cancelAttempt(name, address);
            throw e;
        }
    }

    /** The manual gives this format for tools such as fail2ban. */
    static void logRefusal(String user, String address, String cause) {
        LOG.warn(
                "login refused from {} for {}: {}",
                address,
                FieldReader.toDisplayText(user),
                FieldReader.toDisplayText(cause, MAX_CAUSE_LENGTH));
    }

    static void beginAttempt(LoginThrottle throttle, String name, String address) {
        throttle.beginAttempt(name, address)
                .ifPresent(delay -> {
                    throw new ProblemException(
                            Code.TOO_MANY_REQUESTS,
                            "Too many failed logins. Nothing was changed.",
                            "Try again in %d s.".formatted(delay.toSeconds() + 1));
                });
    }

    /**
     * Uses up the code, if the user has a second factor. Call this only after the password was
     * correct.
     *
     * @return whether the user has a second factor
     */
    boolean requireCorrectCode(String name, String address, Optional<String> code) {
        var factor = api.state(Singletons.SECOND_FACTORS).find(name);
        if (factor.isEmpty() || code.isEmpty()) {
            submit(name, address, new SecondFactors.ConfirmNoTotp(name));
            return false;
        }
        // A code is short, so more addresses must not mean more guesses.
        var anyAddress = "any address, with the correct password of " + name;
        beginAttempt(codeThrottle, name, anyAddress);
        try {
            submit(name, address, toInput(factor.get(), code.get()));
        } catch (ProblemException e) {
            logRefusal(name, address, "the password was correct, but the code was not accepted");
            codeThrottle.onFailure(name, true, anyAddress);
            throw e;
        }
        codeThrottle.onSuccess(name, anyAddress);
        return true;
    }

    private static SecondFactors.Input toInput(SecondFactors.Factor factor, String code) {
        if (!OneTimeCodes.isFromApp(code)) {
            return new SecondFactors.UseRecoveryCode(
                    factor.user(), OneTimeCodes.hashRecoveryCode(code));
        }
        return OneTimeCodes.findStep(factor.key(), code, Instant.now())
                .map(step -> new SecondFactors.UseCode(factor.user(), factor.key(), step))
                .orElseThrow(() ->
                        new ProblemException(
                                codeRequired(
                                        "The code is incorrect, or a clock is more than 30 s off")));
    }

    /** Removes a second factor that an interrupted reset or removal has left behind. */
    void forgetSecondFactor(String name, String address) {
        if (api.state(Singletons.SECOND_FACTORS).find(name).isPresent()) {
            submit(name, address, new SecondFactors.DisableTotp(name));
        }
    }

    private void submit(String name, String address, SecondFactors.Input input) {
        var audit =
                new AuditRecord(Instant.now(), name, address, "", WireNames.of(input.getClass()));
        api.replyAwaiter()
                .await(
                        new ReplyAwaiter.RequestInfo(
                                "login",
                                "/api/v1/session",
                                "Try again, with a new code if you need one",
                                true),
                        api.entities()
                                .request(Singletons.SECOND_FACTORS, input, Optional.of(audit)),
                        refusal -> codeRequired(refusal.message()));
    }

    private static Problem codeRequired(String reason) {
        return new Problem(
                Code.CODE_REQUIRED,
                ReplyAwaiter.asSentence(reason),
                "Enter the code from your authenticator app, or a recovery code.");
    }
}
