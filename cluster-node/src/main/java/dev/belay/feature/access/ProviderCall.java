package dev.belay.feature.access;

import static java.util.Objects.requireNonNullElse;

import dev.belay.decision.access.LoginProvider;
import dev.belay.input.FieldReader;
import dev.belay.os.Threads;
import dev.belay.tls.ClientTls;
import java.io.IOException;
import java.net.UnknownHostException;
import java.nio.channels.UnresolvedAddressException;
import java.security.GeneralSecurityException;
import java.security.cert.CertPathBuilderException;
import java.time.Duration;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import javax.net.ssl.SSLContext;

/** Limits how long Belay waits for a login provider's server. */
final class ProviderCall {
    static final int STEP_TIMEOUT_MILLIS = 3000;

    private static final Duration DEADLINE = Duration.ofSeconds(6);
    private static final int MAX_CAUSE_LENGTH = 300;

    private ProviderCall() {}

    /** The server cannot be used. The message is for admins. */
    static final class UnavailableException extends Exception {
        private static final long serialVersionUID = 1;

        UnavailableException(String step, String cause) {
            super(
                    "cannot %s: %s"
                            .formatted(step, FieldReader.toDisplayText(cause, MAX_CAUSE_LENGTH)));
        }
    }

    /** The work has its own thread, because a name lookup has no timeout. */
    static <T> T run(Callable<T> work) throws UnavailableException {
        var task = new FutureTask<>(work);
        Threads.daemon("login-provider").start(task);
        try {
            return task.get(DEADLINE.toMillis(), TimeUnit.MILLISECONDS);
        } catch (ExecutionException e) {
            throw e.getCause() instanceof UnavailableException cause
                    ? cause
                    : new UnavailableException("ask the server", describe(e));
        } catch (TimeoutException _) {
            throw new UnavailableException(
                    "connect and get an answer",
                    "timed out after %d s".formatted(DEADLINE.toSeconds()));
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
            throw new UnavailableException("wait for the server", "interrupted");
        }
    }

    static String describe(Throwable error) {
        var cause = rootCause(error);
        return switch (cause) {
            case CertPathBuilderException _ ->
                    "its certificate is not trusted; set caCertificate to that of the authority that issued it";
            case UnknownHostException _, UnresolvedAddressException _ -> "its host name is unknown";
            default -> requireNonNullElse(cause.getMessage(), cause.getClass().getSimpleName());
        };
    }

    static Throwable rootCause(Throwable error) {
        var cause = error;
        while (cause.getCause() != null) {
            cause = cause.getCause();
        }
        return cause;
    }

    static SSLContext tlsOf(LoginProvider provider) throws GeneralSecurityException, IOException {
        var pem = provider.caCertificate();
        return pem.isPresent() ? ClientTls.trustingOnly(pem.get()) : ClientTls.systemDefault();
    }
}
