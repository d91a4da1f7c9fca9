package dev.belay.feature.alert;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.stream.Collectors.joining;

import dev.belay.config.MailAccount;
import dev.belay.config.MailAccount.Tls;
import dev.belay.decision.access.Secret;
import dev.belay.decision.alert.Alert;
import dev.belay.os.Threads;
import dev.belay.tls.ClientTls;
import jakarta.activation.DataHandler;
import jakarta.mail.Address;
import jakarta.mail.Message.RecipientType;
import jakarta.mail.MessagingException;
import jakarta.mail.Session;
import jakarta.mail.internet.InternetAddress;
import jakarta.mail.internet.MimeMessage;
import jakarta.mail.util.ByteArrayDataSource;
import java.io.IOException;
import java.net.InetAddress;
import java.nio.file.Files;
import java.nio.file.attribute.PosixFilePermission;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Date;
import java.util.List;
import java.util.Optional;
import java.util.Properties;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Supplier;
import javax.net.ssl.SSLContext;
import org.eclipse.angus.mail.smtp.SMTPTransport;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Sends alerts by SMTP. Each recipient gets a separate connection, so that a rejected address does
 * not affect the other recipients.
 */
final class AlertMailer {
    private static final Logger LOG = LoggerFactory.getLogger(AlertMailer.class);
    private static final int MAX_CAUSES = 5;

    /** The timeout is long because some mail servers scan a message before they accept it. */
    private static final Duration DEFAULT_TIMEOUT = Duration.ofMinutes(5);

    private final MailAccount account;
    private final String heloName;
    private final Supplier<String> clusterIdentity;
    private final Supplier<SSLContext> sslContext;
    private final Duration timeout;
    private final Optional<Secret> storedPassword;

    /**
     * Creates a mailer with the default trust store and timeout.
     *
     * @param heloName this machine's name in the SMTP greeting
     * @param clusterIdentity distinguishes this cluster from other clusters that send mail to the
     *     same recipients
     */
    AlertMailer(MailAccount account, String heloName, Supplier<String> clusterIdentity) {
        this(account, heloName, clusterIdentity, ClientTls::systemDefault, DEFAULT_TIMEOUT);
    }

    AlertMailer(
            MailAccount account,
            String heloName,
            Supplier<String> clusterIdentity,
            Supplier<SSLContext> sslContext,
            Duration timeout) {
        this(account, heloName, clusterIdentity, sslContext, timeout, Optional.empty());
    }

    private AlertMailer(
            MailAccount account,
            String heloName,
            Supplier<String> clusterIdentity,
            Supplier<SSLContext> sslContext,
            Duration timeout,
            Optional<Secret> storedPassword) {
        this.storedPassword = storedPassword;
        this.account = account;
        this.heloName = heloName;
        this.clusterIdentity = clusterIdentity;
        this.sslContext = sslContext;
        this.timeout = timeout;
    }

    List<String> recipients() {
        return account.to();
    }

    /** Sends an alert, and blocks until the mail server accepts it or the timeout expires. */
    DeliveryResult send(Alert alert, String recipient) throws InterruptedException {
        return send(alert, recipient, timeout);
    }

    /** Sends an alert with a shorter timeout, because a user is waiting for the result. */
    DeliveryResult sendTest(Alert alert, String recipient) throws InterruptedException {
        return send(
                alert,
                recipient,
                timeout.compareTo(AlertTransports.SEND_TIMEOUT) < 0
                        ? timeout
                        : AlertTransports.SEND_TIMEOUT);
    }

    private DeliveryResult send(Alert alert, String recipient, Duration timeout)
            throws InterruptedException {
        var serverResponse = new CompletableFuture<String>();
        // Resolve the server's name in advance, on a platform thread. On a virtual thread, a slow
        // DNS lookup would block a carrier thread and could stall Raft, which also uses virtual
        // threads.
        var dnsLookup = new FutureTask<>(() -> InetAddress.getByName(account.server()));
        Threads.daemon("alert-mail-server").start(dnsLookup);
        try {
            var _ = dnsLookup.get(timeout.toMillis(), TimeUnit.MILLISECONDS);
        } catch (ExecutionException | TimeoutException _) {
            return failed(recipient, "cannot resolve mail server %s".formatted(account.server()));
        }
        // Interrupting a virtual thread closes its socket, which enforces the timeout even if the
        // server keeps trickling data.
        var senderThread =
                Thread.ofVirtual()
                        .name("alert-mail-to")
                        .start(() -> transmit(alert, recipient, timeout, serverResponse));
        try {
            var response = serverResponse.get(timeout.toMillis(), TimeUnit.MILLISECONDS);
            return new DeliveryResult(
                    "mail", "", "%s: %s".formatted(recipient, AlertText.toSingleLine(response)));
        } catch (ExecutionException e) {
            return failed(recipient, describeCauses(e.getCause()));
        } catch (TimeoutException _) {
            return failed(
                    recipient,
                    "%s port %d timed out after %d s"
                            .formatted(account.server(), account.port(), timeout.toSeconds()));
        } finally {
            if (!serverResponse.isDone()) {
                senderThread.interrupt();
            }
        }
    }

    private static DeliveryResult failed(String recipient, String reason) {
        return DeliveryResult.failed(
                "mail", "%s: %s".formatted(recipient, AlertText.toSingleLine(reason)));
    }

    /**
     * Joins the messages of the cause chain, because the server's response is often in a nested
     * cause.
     */
    private static String describeCauses(@Nullable Throwable failure) {
        var reasons = new ArrayList<String>();
        for (var cause = failure;
                cause != null && reasons.size() < MAX_CAUSES;
                cause = cause.getCause()) {
            reasons.add(String.valueOf(cause.getMessage() == null ? cause : cause.getMessage()));
        }
        return reasons.stream().map(String::strip).distinct().collect(joining("; "));
    }

    private void transmit(
            Alert alert,
            String recipient,
            Duration timeout,
            CompletableFuture<String> serverResponse) {
        try {
            transmit(
                    alert, recipient, Session.getInstance(smtpProperties(timeout)), serverResponse);
        } catch (MessagingException | IOException | RuntimeException | LinkageError e) {
            serverResponse.completeExceptionally(e);
        }
    }

    private void transmit(
            Alert alert,
            String recipient,
            Session session,
            CompletableFuture<String> serverResponse)
            throws MessagingException, IOException {
        try (var transport = new SMTPTransport(session, null)) {
            transport.connect(
                    account.server(),
                    account.port(),
                    account.user().isEmpty() ? null : account.user(),
                    account.user().isEmpty() ? null : readPassword());
            transport.sendMessage(
                    createMessage(session, alert), new Address[] {new InternetAddress(recipient)});
            // Report success before closing the connection, because the server has accepted the
            // message even if closing fails.
            serverResponse.complete(transport.getLastServerResponse());
        }
    }

    /** Reads the password file on every use, so that changing the password needs no restart. */
    private String readPassword() throws IOException {
        if (storedPassword.isPresent()) {
            return storedPassword.get().value();
        }
        try {
            var file = account.passwordFile();
            if (Files.getPosixFilePermissions(file).contains(PosixFilePermission.OTHERS_READ)) {
                LOG.warn("password file {} is world-readable; run: chmod o-r {}", file, file);
            }
            return Files.readString(file).strip();
        } catch (IOException e) {
            throw new IOException(
                    "Cannot read password file %s (belay.alerts.mail.password-file): %s"
                            .formatted(account.passwordFile(), e.getClass().getSimpleName()));
        }
    }

    /** {@code Tls.ON} means that the connection uses TLS from the start, without STARTTLS. */
    private Properties smtpProperties(Duration timeout) {
        // The socket timeouts exceed the overall timeout, so that send() times out first and
        // reports the error.
        var socketTimeoutMillis = String.valueOf(timeout.plusMinutes(1).toMillis());
        var properties = new Properties();
        properties.setProperty("mail.smtp.connectiontimeout", socketTimeoutMillis);
        properties.setProperty("mail.smtp.timeout", socketTimeoutMillis);
        properties.setProperty("mail.smtp.quitwait", "false");
        // Without this setting, the library looks up the local host name, which is unreliable while
        // DNS is down.
        properties.setProperty("mail.smtp.localhost", heloName);
        if (account.tls() == Tls.OFF) {
            return properties;
        }
        properties.put("mail.smtp.ssl.socketFactory", sslContext.get().getSocketFactory());
        properties.setProperty("mail.smtp.ssl.checkserveridentity", "true");
        properties.setProperty("mail.smtp.socketFactory.fallback", "false");
        properties.setProperty(
                account.tls() == Tls.ON ? "mail.smtp.ssl.enable" : "mail.smtp.starttls.enable",
                "true");
        properties.setProperty(
                "mail.smtp.starttls.required", String.valueOf(account.tls() == Tls.STARTTLS));
        return properties;
    }

    /**
     * Marks follow-up alerts as replies to the first alert about the same concern (problem), so
     * that mail clients show one conversation.
     */
    private MimeMessage createMessage(Session session, Alert alert)
            throws MessagingException, IOException {
        var message = new FixedIdMessage(session, messageId(alert, messageIdSuffix(alert)));
        message.setFrom(new InternetAddress(account.from(), "Belay"));
        message.setRecipients(RecipientType.TO, String.join(",", account.to()));
        message.setSubject(AlertText.title(alert), UTF_8.name());
        message.setSentDate(Date.from(Instant.now()));
        // Suppresses out-of-office replies.
        message.setHeader("Auto-Submitted", "auto-generated");
        if (alert.transition() != Alert.Transition.OPENED) {
            message.setHeader("In-Reply-To", messageId(alert, "begun"));
            message.setHeader("References", messageId(alert, "begun"));
        }
        message.setDataHandler(
                new DataHandler(
                        new ByteArrayDataSource(
                                AlertText.body(alert) + "\n", "text/plain; charset=UTF-8")));
        message.saveChanges();
        return message;
    }

    private static String messageIdSuffix(Alert alert) {
        return switch (alert.transition()) {
            case OPENED -> "begun";
            // Two WORSENED alerts for a problem can have the same text. The random suffix keeps
            // mail clients from hiding the second alert as a duplicate.
            case WORSENED -> "worse-" + UUID.randomUUID();
            case RESOLVED, CLOSED -> "over";
        };
    }

    /**
     * Returns a message ID that does not depend on the sending node. If two nodes send an alert
     * with the same start time and suffix, mail clients can hide the duplicate.
     */
    private String messageId(Alert alert, String suffix) {
        var alertKey =
                String.join(
                        "\n",
                        clusterIdentity.get(),
                        alert.concern().id(),
                        alert.startedAt().toString());
        return "<%s.%s@%s>"
                .formatted(
                        UUID.nameUUIDFromBytes(alertKey.getBytes(UTF_8)),
                        suffix,
                        account.from().substring(account.from().indexOf('@') + 1));
    }

    /** Keeps the mail library from generating a new ID. */
    private static final class FixedIdMessage extends MimeMessage {
        private final String id;

        FixedIdMessage(Session session, String id) {
            super(session);
            this.id = id;
        }

        @Override
        protected void updateMessageID() throws MessagingException {
            setHeader("Message-ID", id);
        }
    }

    /** Returns a mailer that uses this password instead of the account's file. */
    AlertMailer withPassword(Secret password) {
        return new AlertMailer(
                account, heloName, clusterIdentity, sslContext, timeout, Optional.of(password));
    }
}
