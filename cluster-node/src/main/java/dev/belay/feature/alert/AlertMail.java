package dev.belay.feature.alert;

import dev.belay.config.MailAccount;
import dev.belay.config.MailAccount.Tls;
import dev.belay.decision.alert.Alert;
import dev.belay.tls.Trust;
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
final class AlertMail {
    private static final Logger LOG = LoggerFactory.getLogger(AlertMail.class);
    private static final int MOST_CAUSES = 5;

    /** Some servers look into a message before they say that they have it. */
    private static final Duration LIMIT = Duration.ofMinutes(5);

    private final MailAccount account;
    private final String greeting;
    private final Supplier<String> cluster;
    private final Supplier<SSLContext> trust;
    private final Duration limit;

    /**
     * @param greeting how this machine names itself to the server
     * @param cluster tells it from others, which may write to the same people
     */
    AlertMail(MailAccount account, String greeting, Supplier<String> cluster) {
        this(account, greeting, cluster, Trust::ofThisMachine, LIMIT);
    }

    /**
     * @param trust whose certificates are good
     * @param limit how long the server may take for a message
     */
    AlertMail(
            MailAccount account,
            String greeting,
            Supplier<String> cluster,
            Supplier<SSLContext> trust,
            Duration limit) {
        this.account = account;
        this.greeting = greeting;
        this.cluster = cluster;
        this.trust = trust;
        this.limit = limit;
    }

    List<String> to() {
        return account.to();
    }

    /** Waits until the server has taken the message, but not for longer than the limit. */
    Delivery send(Alert alert, String to) throws InterruptedException {
        return send(alert, to, limit);
    }

    /** The same, while somebody waits for the outcome. */
    Delivery tryOut(Alert alert, String to) throws InterruptedException {
        return send(
                alert,
                to,
                limit.compareTo(AlertTransports.LIMIT) < 0 ? limit : AlertTransports.LIMIT);
    }

    private Delivery send(Alert alert, String to, Duration limit) throws InterruptedException {
        var answer = new CompletableFuture<String>();
        // A name that nobody finds would hold up a virtual thread's carrier, and so the journal.
        var lookup = new FutureTask<>(() -> InetAddress.getByName(account.server()));
        Thread.ofPlatform().daemon().name("alert-mail-server").start(lookup);
        try {
            var _ = lookup.get(limit.toMillis(), TimeUnit.MILLISECONDS);
        } catch (ExecutionException | TimeoutException _) {
            return failed(to, "cannot resolve mail server %s".formatted(account.server()));
        }
        // An interrupt closes the connection for which a virtual thread waits, however often the
        // server says a little more.
        var work =
                Thread.ofVirtual()
                        .name("alert-mail-to")
                        .start(() -> hand(alert, to, limit, answer));
        try {
            var said = answer.get(limit.toMillis(), TimeUnit.MILLISECONDS);
            return new Delivery("mail", "", "%s: %s".formatted(to, AlertText.line(said)));
        } catch (ExecutionException e) {
            return failed(to, reasons(e.getCause()));
        } catch (TimeoutException _) {
            return failed(
                    to,
                    "%s port %d timed out after %d s"
                            .formatted(account.server(), account.port(), limit.toSeconds()));
        } finally {
            if (!answer.isDone()) {
                work.interrupt();
            }
        }
    }

    private static Delivery failed(String to, String why) {
        return Delivery.failed("mail", "%s: %s".formatted(to, AlertText.line(why)));
    }

    /** What the server says last is often the cause of the cause. */
    private static String reasons(@Nullable Throwable thrown) {
        var reasons = new ArrayList<String>();
        for (var next = thrown;
                next != null && reasons.size() < MOST_CAUSES;
                next = next.getCause()) {
            reasons.add(String.valueOf(next.getMessage() == null ? next : next.getMessage()));
        }
        return reasons.stream().map(String::strip).distinct().collect(Collectors.joining("; "));
    }

    private void hand(Alert alert, String to, Duration limit, CompletableFuture<String> answer) {
        try {
            hand(alert, to, Session.getInstance(properties(limit)), answer);
        } catch (MessagingException | IOException | RuntimeException | LinkageError e) {
            answer.completeExceptionally(e);
        }
    }

    private void hand(Alert alert, String to, Session session, CompletableFuture<String> answer)
            throws MessagingException, IOException {
        try (var transport = new SMTPTransport(session, null)) {
            transport.connect(
                    account.server(),
                    account.port(),
                    account.user().isEmpty() ? null : account.user(),
                    account.user().isEmpty() ? null : password());
            transport.sendMessage(message(session, alert), new Address[] {new InternetAddress(to)});
            // It has the message now, whatever becomes of the farewell.
            answer.complete(transport.getLastServerResponse());
        }
    }

    /** Read each time, so that a new one needs no restart. */
    private String password() throws IOException {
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

    private Properties properties(Duration limit) {
        // Whoever waits for the answer gives up first, and says so.
        var millis = String.valueOf(limit.plusMinutes(1).toMillis());
        var properties = new Properties();
        properties.setProperty("mail.smtp.connectiontimeout", millis);
        properties.setProperty("mail.smtp.timeout", millis);
        properties.setProperty("mail.smtp.quitwait", "false");
        // Otherwise the DNS is asked for it, which may be what has failed.
        properties.setProperty("mail.smtp.localhost", greeting);
        if (account.tls() == Tls.OFF) {
            return properties;
        }
        properties.put("mail.smtp.ssl.socketFactory", trust.get().getSocketFactory());
        properties.setProperty("mail.smtp.ssl.checkserveridentity", "true");
        properties.setProperty("mail.smtp.socketFactory.fallback", "false");
        properties.setProperty(
                account.tls() == Tls.ON ? "mail.smtp.ssl.enable" : "mail.smtp.starttls.enable",
                "true");
        properties.setProperty(
                "mail.smtp.starttls.required", String.valueOf(account.tls() == Tls.STARTTLS));
        return properties;
    }

    private MimeMessage message(Session session, Alert alert)
            throws MessagingException, IOException {
        var message = new Named(session, id(alert, suffix(alert)));
        message.setFrom(new InternetAddress(account.from(), "Belay"));
        message.setRecipients(RecipientType.TO, String.join(",", account.to()));
        message.setSubject(AlertText.title(alert), StandardCharsets.UTF_8.name());
        message.setSentDate(Date.from(Instant.now()));
        // Who is on holiday does not answer.
        message.setHeader("Auto-Submitted", "auto-generated");
        if (alert.occasion() != Alert.Occasion.OPENED) {
            message.setHeader("In-Reply-To", id(alert, "begun"));
            message.setHeader("References", id(alert, "begun"));
        }
        message.setDataHandler(
                new DataHandler(
                        new ByteArrayDataSource(
                                AlertText.plain(alert) + "\n", "text/plain; charset=UTF-8")));
        message.saveChanges();
        return message;
    }

    private static String suffix(Alert alert) {
        return switch (alert.occasion()) {
            case OPENED -> "begun";
            // A relapse may have the same text, and must not be hidden as a duplicate.
            case WORSENED -> "worse-" + UUID.randomUUID();
            case RESOLVED, CLOSED -> "over";
        };
    }

    /** The same for the same message, whoever sends it: mail programs then show it once. */
    private String id(Alert alert, String suffix) {
        var cause =
                String.join("\n", cluster.get(), alert.concern().id(), alert.begun().toString());
        return "<%s.%s@%s>"
                .formatted(
                        UUID.nameUUIDFromBytes(cause.getBytes(StandardCharsets.UTF_8)),
                        suffix,
                        account.from().substring(account.from().indexOf('@') + 1));
    }

    /** A message whose id is not made up by the library. */
    private static final class Named extends MimeMessage {
        private final String id;

        Named(Session session, String id) {
            super(session);
            this.id = id;
        }

        @Override
        protected void updateMessageID() throws MessagingException {
            setHeader("Message-ID", id);
        }
    }
}
