package dev.belay.feature.alert;

import dev.belay.config.MailAccount;
import dev.belay.config.MailAccount.Tls;
import dev.belay.decision.alert.Alert;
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
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.attribute.PosixFilePermission;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Date;
import java.util.List;
import java.util.Properties;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import javax.net.ssl.SSLContext;
import org.eclipse.angus.mail.smtp.SMTPTransport;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Brings alerts to a mail server. Each address gets the message by a connection of its own, so one
 * that is refused keeps nothing from the others.
 */
final class AlertMailer {
    private static final Logger LOG = LoggerFactory.getLogger(AlertMailer.class);
    private static final int MAX_CAUSES = 5;

    /** Some servers look into a message before they say that they have it. */
    private static final Duration DEFAULT_TIMEOUT = Duration.ofMinutes(5);

    private final MailAccount account;
    private final String heloName;
    private final Supplier<String> clusterIdentity;
    private final Supplier<SSLContext> sslContext;
    private final Duration timeout;

    /**
     * @param heloName how this machine names itself to the server
     * @param clusterIdentity tells it from others, which may write to the same people
     */
    AlertMailer(MailAccount account, String heloName, Supplier<String> clusterIdentity) {
        this(account, heloName, clusterIdentity, ClientTls::systemDefault, DEFAULT_TIMEOUT);
    }

    /**
     * @param sslContext whose certificates are good
     * @param timeout how long the server may take for a message
     */
    AlertMailer(
            MailAccount account,
            String heloName,
            Supplier<String> clusterIdentity,
            Supplier<SSLContext> sslContext,
            Duration timeout) {
        this.account = account;
        this.heloName = heloName;
        this.clusterIdentity = clusterIdentity;
        this.sslContext = sslContext;
        this.timeout = timeout;
    }

    List<String> recipients() {
        return account.to();
    }

    /** Waits until the server has taken the message, but not for longer than the limit. */
    DeliveryResult send(Alert alert, String recipient) throws InterruptedException {
        return send(alert, recipient, timeout);
    }

    /** The same, while somebody waits for the outcome. */
    DeliveryResult sendTest(Alert alert, String recipient) throws InterruptedException {
        return send(
                alert,
                recipient,
                timeout.compareTo(AlertTransports.SEND_TIMEOUT) < 0 ? timeout : AlertTransports.SEND_TIMEOUT);
    }

    private DeliveryResult send(Alert alert, String recipient, Duration timeout) throws InterruptedException {
        var result = new CompletableFuture<String>();
        // A name that nobody finds would hold up a virtual thread's carrier, and so the journal.
        var lookup = new FutureTask<>(() -> InetAddress.getByName(account.server()));
        Thread.ofPlatform().daemon().name("alert-mail-server").start(lookup);
        try {
            var _ = lookup.get(timeout.toMillis(), TimeUnit.MILLISECONDS);
        } catch (ExecutionException | TimeoutException _) {
            return failed(recipient, "cannot resolve mail server %s".formatted(account.server()));
        }
        // An interrupt closes the connection for which a virtual thread waits, however often the
        // server says a little more.
        var senderThread =
                Thread.ofVirtual()
                        .name("alert-mail-to")
                        .start(() -> transmit(alert, recipient, timeout, result));
        try {
            var response = result.get(timeout.toMillis(), TimeUnit.MILLISECONDS);
            return new DeliveryResult("mail", "", "%s: %s".formatted(recipient, AlertText.toSingleLine(response)));
        } catch (ExecutionException e) {
            return failed(recipient, describeCauses(e.getCause()));
        } catch (TimeoutException _) {
            return failed(
                    recipient,
                    "%s port %d timed out after %d s"
                            .formatted(account.server(), account.port(), timeout.toSeconds()));
        } finally {
            if (!result.isDone()) {
                senderThread.interrupt();
            }
        }
    }

    private static DeliveryResult failed(String recipient, String reason) {
        return DeliveryResult.failed("mail", "%s: %s".formatted(recipient, AlertText.toSingleLine(reason)));
    }

    /** What the server says last is often the cause of the cause. */
    private static String describeCauses(@Nullable Throwable failure) {
        var reasons = new ArrayList<String>();
        for (var cause = failure;
                cause != null && reasons.size() < MAX_CAUSES;
                cause = cause.getCause()) {
            reasons.add(String.valueOf(cause.getMessage() == null ? cause : cause.getMessage()));
        }
        return reasons.stream().map(String::strip).distinct().collect(Collectors.joining("; "));
    }

    private void transmit(Alert alert, String recipient, Duration timeout, CompletableFuture<String> result) {
        try {
            transmit(alert, recipient, Session.getInstance(properties(timeout)), result);
        } catch (MessagingException | IOException | RuntimeException | LinkageError e) {
            result.completeExceptionally(e);
        }
    }

    private void transmit(Alert alert, String recipient, Session session, CompletableFuture<String> result)
            throws MessagingException, IOException {
        try (var transport = new SMTPTransport(session, null)) {
            transport.connect(
                    account.server(),
                    account.port(),
                    account.user().isEmpty() ? null : account.user(),
                    account.user().isEmpty() ? null : readPassword());
            transport.sendMessage(createMessage(session, alert), new Address[] {new InternetAddress(recipient)});
            // It has the message now, whatever becomes of the farewell.
            result.complete(transport.getLastServerResponse());
        }
    }

    /** Read each time, so that a new one needs no restart. */
    private String readPassword() throws IOException {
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

    private Properties properties(Duration timeout) {
        // Whoever waits for the answer gives up first, and says so.
        var socketTimeoutMillis = String.valueOf(timeout.plusMinutes(1).toMillis());
        var properties = new Properties();
        properties.setProperty("mail.smtp.connectiontimeout", socketTimeoutMillis);
        properties.setProperty("mail.smtp.timeout", socketTimeoutMillis);
        properties.setProperty("mail.smtp.quitwait", "false");
        // Otherwise the DNS is asked for it, which may be what has failed.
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

    private MimeMessage createMessage(Session session, Alert alert)
            throws MessagingException, IOException {
        var message = new FixedIdMessage(session, messageId(alert, messageIdSuffix(alert)));
        message.setFrom(new InternetAddress(account.from(), "Belay"));
        message.setRecipients(RecipientType.TO, String.join(",", account.to()));
        message.setSubject(AlertText.title(alert), StandardCharsets.UTF_8.name());
        message.setSentDate(Date.from(Instant.now()));
        // Who is on holiday does not answer.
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
            // A relapse may have the same text, and must not be hidden as a duplicate.
            case WORSENED -> "worse-" + UUID.randomUUID();
            case RESOLVED, CLOSED -> "over";
        };
    }

    /** The same for the same message, whoever sends it: mail programs then show it once. */
    private String messageId(Alert alert, String suffix) {
        var alertKey =
                String.join("\n", clusterIdentity.get(), alert.concern().id(), alert.startedAt().toString());
        return "<%s.%s@%s>"
                .formatted(
                        UUID.nameUUIDFromBytes(alertKey.getBytes(StandardCharsets.UTF_8)),
                        suffix,
                        account.from().substring(account.from().indexOf('@') + 1));
    }

    /** A message whose id is not made up by the library. */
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
}
