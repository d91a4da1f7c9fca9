package dev.belay.feature.alert;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.config.MailAccount;
import dev.belay.config.MailAccount.Tls;
import dev.belay.decision.alert.Alert;
import dev.belay.decision.status.Concern;
import dev.belay.http.FakeCluster;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.os.PeriodicTask;
import dev.belay.tls.SelfSignedCertificate;
import jakarta.mail.internet.MimeUtility;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.time.ZoneOffset;
import java.util.Base64;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicLong;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManagerFactory;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests the content of alert emails and the handling of delivery failures. */
class AlertMailTest {
    private static final Duration TIMEOUT = Duration.ofMinutes(1);
    private static final Instant OPENED_AT = Instant.parse("2026-12-23T03:00:00Z");

    @TempDir private Path directory;

    private static Alert alert(boolean isResolved, String title, String reason) {
        return new Alert(
                isResolved ? Alert.Transition.RESOLVED : Alert.Transition.OPENED,
                new Concern(
                        "server/alpha",
                        Concern.Kind.SERVER,
                        Concern.Urgency.SOON,
                        Optional.empty(),
                        title,
                        reason,
                        "Repair it.",
                        List.of(),
                        List.of(new VmName("web"))),
                OPENED_AT);
    }

    private static MailAccount account(int port, Tls tls, String... recipients) {
        return new MailAccount(
                "localhost", port, tls, "", Path.of(""), "belay@example.org", List.of(recipients));
    }

    private static AlertMailer mailer(MailAccount account) {
        return new AlertMailer(account, "[10.0.0.11]", () -> "alpha 10.0.0.11");
    }

    @Test
    void duplicateAndResolvedAlertsStayInOriginalMailThread() throws Exception {
        try (var server = new FakeMailServer(Optional.empty())) {
            var account = account(server.port(), Tls.OFF, "ops@example.org");
            var alert = alert(false, "Server alpha is lost", "No heartbeat.");

            assertThat(mailer(account).send(alert, "ops@example.org"))
                    .isEqualTo(
                            new DeliveryResult(
                                    "mail", "", "ops@example.org: 250 2.0.0 queued as 4711"));
            // Simulate a second node that sends the same alert.
            mailer(account).send(alert, "ops@example.org");
            mailer(account)
                    .send(alert(true, "Server alpha is lost", "No heartbeat."), "ops@example.org");

            var original = server.receivedMails.take();
            var duplicate = server.receivedMails.take();
            var resolution = server.receivedMails.take();
            assertThat(original.header("Message-ID"))
                    .matches("<\\S+@example.org>")
                    .isEqualTo(duplicate.header("Message-ID"))
                    .isNotEqualTo(resolution.header("Message-ID"))
                    .isEqualTo(resolution.header("In-Reply-To"));
            assertThat(original.header("Subject")).isEqualTo("Server alpha is lost");
            assertThat(resolution.header("Subject")).isEqualTo("Resolved: Server alpha is lost");
            assertThat(original.body())
                    .isEqualTo("No heartbeat.\nWhat to do: Repair it.\nNot protected: web");
        }
    }

    @Test
    void sanitizesControlCharactersInSubjectAndBody() throws Exception {
        try (var server = new FakeMailServer(Optional.empty())) {
            mailer(account(server.port(), Tls.OFF, "ops@example.org"))
                    .send(
                            alert(
                                    false,
                                    "Büro\r\nBcc: all@example.org\r\n\r\nbuy this",
                                    "Zur Übung\r\n.\r\nQUIT\u001b[2J"),
                            "ops@example.org");

            var mail = server.receivedMails.take();
            assertThat(mail.recipients()).containsExactly("ops@example.org");
            assertThat(mail.header("Bcc")).isEmpty();
            assertThat(
                            MimeUtility.decodeText(
                                    String.join(
                                            "",
                                            mail.lines().stream()
                                                    .dropWhile(line -> !line.startsWith("Subject"))
                                                    .takeWhile(line ->
                                                            line.startsWith("Subject")
                                                                    || line.startsWith(" "))
                                                    .toList())))
                    .isEqualTo("Subject: Büro??Bcc: all@example.org????buy this");
            var body =
                    mail.header("Content-Transfer-Encoding").equals("base64")
                            ? Base64.getMimeDecoder().decode(mail.body())
                            : MimeUtility.decode(
                                            new java.io.ByteArrayInputStream(
                                                    mail.body().getBytes(StandardCharsets.UTF_8)),
                                            mail.header("Content-Transfer-Encoding"))
                                    .readAllBytes();
            assertThat(new String(body, StandardCharsets.UTF_8))
                    .startsWith("Zur Übung??.??QUIT?[2J\n");
        }
    }

    @Test
    void rejectedRecipientDoesNotBlockOtherRecipients() throws Exception {
        try (var server = new FakeMailServer(Optional.empty())) {
            var account = account(server.port(), Tls.OFF, "no-more@example.org", "ops@example.org");

            assertThat(
                            new AlertTransports("", Webhook.NONE, Optional.of(mailer(account)))
                                    .destinations().stream()
                                            .map(destination ->
                                                    destination.sendTest(alert(false, "Lost", ""))))
                    .satisfiesExactly(
                            refusedDelivery ->
                                    assertThat(refusedDelivery.error())
                                            .startsWith("no-more@example.org: ")
                                            .contains("550 5.1.1 nobody here has that name"),
                            successfulDelivery -> assertThat(successfulDelivery.error()).isEmpty());
            assertThat(server.receivedMails.take().recipients()).containsExactly("ops@example.org");
        }
    }

    @Test
    void sendsPasswordOnlyOverTrustedTls() throws Exception {
        SelfSignedCertificate.loadOrCreate(directory, "localhost", "127.0.0.1", Instant.now());
        var passwordFile = Files.writeString(directory.resolve("password"), "secret\n");
        try (var server = new FakeMailServer(Optional.of(sslContext(true)))) {
            var account =
                    new MailAccount(
                            "localhost",
                            server.port(),
                            Tls.STARTTLS,
                            "belay",
                            passwordFile,
                            "belay@example.org",
                            List.of("ops@example.org"));
            var alert = alert(false, "Lost", "");

            assertThat(mailer(account).send(alert, "ops@example.org").error()).contains("certif");
            assertThat(server.receivedMails).isEmpty();

            var clientContext = sslContext(false);
            assertThat(
                            new AlertMailer(
                                            account,
                                            "alpha",
                                            () -> "",
                                            () -> clientContext,
                                            TIMEOUT)
                                    .send(alert, "ops@example.org")
                                    .error())
                    .isEmpty();
            var mail = server.receivedMails.take();
            assertThat(mail.isEncrypted()).isTrue();
            assertThat(
                            new String(
                                    Base64.getDecoder().decode(mail.base64Credentials()),
                                    StandardCharsets.UTF_8))
                    .endsWith("\0belay\0secret");
        }
        try (var plainServer = new FakeMailServer(Optional.empty())) {
            assertThat(
                            mailer(account(plainServer.port(), Tls.STARTTLS, "ops@example.org"))
                                    .send(alert(false, "Lost", ""), "ops@example.org")
                                    .error())
                    .contains("STARTTLS is required");
        }
    }

    /**
     * Returns either a server context with the certificate and its key, or a client context that
     * trusts the certificate.
     */
    private SSLContext sslContext(boolean isServer) throws IOException, GeneralSecurityException {
        var keyStore = KeyStore.getInstance("PKCS12");
        try (var in = Files.newInputStream(directory.resolve("endpoint.p12"))) {
            keyStore.load(in, new char[0]);
        }
        var keyManagerFactory =
                KeyManagerFactory.getInstance(KeyManagerFactory.getDefaultAlgorithm());
        keyManagerFactory.init(keyStore, new char[0]);
        var trustStore = KeyStore.getInstance("PKCS12");
        trustStore.load(null, null);
        trustStore.setCertificateEntry("known", keyStore.getCertificate("endpoint"));
        var trustManagerFactory =
                TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
        trustManagerFactory.init(trustStore);
        var context = SSLContext.getInstance("TLS");
        context.init(
                isServer ? keyManagerFactory.getKeyManagers() : null,
                isServer ? null : trustManagerFactory.getTrustManagers(),
                null);
        return context;
    }

    /**
     * The server never finishes its greeting but keeps sending lines, so the client's read timeout
     * never expires.
     */
    @Test
    void hungMailServerDoesNotBlockOtherTransports() throws Exception {
        try (var server = new ServerSocket(0, 50, InetAddress.getLoopbackAddress())) {
            Thread.ofVirtual()
                    .start(() -> {
                        try (var client = server.accept()) {
                            while (true) {
                                client.getOutputStream()
                                        .write("220-wait\r\n".getBytes(StandardCharsets.US_ASCII));
                                Thread.sleep(20);
                            }
                        } catch (IOException | InterruptedException _) {
                            // The client disconnected.
                        }
                    });
            var commandOutput = directory.resolve("command-output");
            var account = account(server.getLocalPort(), Tls.OFF, "ops@example.org");
            var transports =
                    new AlertTransports(
                            "cat >/dev/null; echo sent >" + commandOutput,
                            Webhook.NONE,
                            Optional.of(mailer(account)));

            // The fake cluster triggers an alert, because its server beta never joined.
            var minutes = new AtomicLong();
            InstantSource fastClock =
                    () -> Instant.EPOCH.plusSeconds(60 * minutes.incrementAndGet());
            var service =
                    new AlertService(
                            new FakeCluster(),
                            new ServerName("alpha"),
                            () -> true,
                            fastClock.withZone(ZoneOffset.UTC),
                            transports,
                            AlertMailTest::mailer,
                            new ActivityForwarder.Source(_ -> Optional.empty(), _ -> {}),
                            "",
                            directory.resolve("no-data"));
            service.tasks().forEach(PeriodicTask::start);
            try {
                await().atMost(TIMEOUT).until(() -> Files.exists(commandOutput));
                assertThat(service.undeliveredConcernIds()).contains("server/beta");
            } finally {
                service.tasks().forEach(PeriodicTask::close);
            }
        }
    }

    @Test
    void timesOutOnEndlessServerReply() throws Exception {
        try (var server = new ServerSocket(0, 50, InetAddress.getLoopbackAddress())) {
            var account = account(server.getLocalPort(), Tls.OFF, "ops@example.org");
            var disconnected = new java.util.concurrent.CompletableFuture<String>();
            Thread.ofVirtual()
                    .start(() -> {
                        try (var client = server.accept()) {
                            while (true) {
                                client.getOutputStream()
                                        .write("220-wait\r\n".getBytes(StandardCharsets.US_ASCII));
                                Thread.sleep(20);
                            }
                        } catch (IOException | InterruptedException e) {
                            disconnected.complete(e.toString());
                        }
                    });

            assertThat(
                            new AlertMailer(
                                            account,
                                            "alpha",
                                            () -> "",
                                            () -> {
                                                throw new IllegalStateException(
                                                        "TLS must not be used");
                                            },
                                            Duration.ofSeconds(1))
                                    .send(alert(false, "Lost", ""), "ops@example.org")
                                    .error())
                    .contains("timed out", "1 s");
            // The client must also close the connection.
            await().atMost(TIMEOUT).until(disconnected::isDone);
        }
    }

    /**
     * The package ships a reduced Java runtime, which must include the modules that the mail
     * library needs.
     */
    @Test
    void packagedRuntimeHasAllModulesNeededForMail() throws Exception {
        var modules =
                Pattern.compile("(?m)^java_modules=(\\S+)$")
                        .matcher(Files.readString(Path.of("../deployment/package/package.sh")));
        assertThat(modules.find()).isTrue();
        try (var server = new FakeMailServer(Optional.empty())) {
            var process =
                    new ProcessBuilder(
                                    Stream.of(
                                                    Path.of(
                                                                    System.getProperty("java.home"),
                                                                    "bin",
                                                                    "java")
                                                            .toString(),
                                                    "--limit-modules",
                                                    modules.group(1),
                                                    "-cp",
                                                    System.getProperty(
                                                            "surefire.test.class.path",
                                                            System.getProperty("java.class.path")),
                                                    MinimalRuntimeMain.class.getName(),
                                                    String.valueOf(server.port()))
                                            .toList())
                            .redirectErrorStream(true)
                            .start();
            try (var output = process.getInputStream()) {
                assertThat(new String(output.readAllBytes(), StandardCharsets.UTF_8))
                        .contains("queued as 4711");
            }
        }
    }

    static final class MinimalRuntimeMain {
        private MinimalRuntimeMain() {}

        public static void main(String[] args) throws InterruptedException {
            var account = account(Integer.parseInt(args[0]), Tls.OFF, "ops@example.org");
            System.out.println(
                    mailer(account).send(alert(false, "Büro", "Übung"), "ops@example.org"));
        }
    }
}
