package dev.belay.feature.alert;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.config.MailAccount;
import dev.belay.config.MailAccount.Tls;
import dev.belay.decision.alert.Alert;
import dev.belay.decision.status.Concern;
import dev.belay.http.FakeAdmin;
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

/** What a mail server gets of an alert, and what becomes of one that it does not take. */
class AlertMailTest {
    private static final Duration PATIENCE = Duration.ofMinutes(1);
    private static final Instant BEGUN = Instant.parse("2026-12-23T03:00:00Z");

    @TempDir private Path folder;

    private static Alert alert(boolean over, String title, String why) {
        return new Alert(
                over ? Alert.Occasion.RESOLVED : Alert.Occasion.OPENED,
                new Concern(
                        "server/alpha",
                        Concern.Kind.SERVER,
                        Concern.Urgency.SOON,
                        Optional.empty(),
                        title,
                        why,
                        "Repair it.",
                        List.of(),
                        List.of(new VmName("web"))),
                BEGUN);
    }

    private static MailAccount account(int port, Tls tls, String... to) {
        return new MailAccount(
                "localhost", port, tls, "", Path.of(""), "belay@example.org", List.of(to));
    }

    private static AlertMail mail(MailAccount account) {
        return new AlertMail(account, "[10.0.0.11]", () -> "alpha 10.0.0.11");
    }

    @Test
    void theSameMessageHasTheSameIdAndThatItIsMendedIsAnAnswer() throws Exception {
        try (var server = new FakeMailServer(Optional.empty())) {
            var account = account(server.port(), Tls.OFF, "ops@example.org");
            var lost = alert(false, "Server alpha is lost", "It does not answer.");

            assertThat(mail(account).send(lost, "ops@example.org"))
                    .isEqualTo(
                            new Delivery("mail", "", "ops@example.org: 250 2.0.0 queued as 4711"));
            // Another node, which does not know that it was sent.
            mail(account).send(lost, "ops@example.org");
            mail(account)
                    .send(
                            alert(true, "Server alpha is lost", "It does not answer."),
                            "ops@example.org");

            var first = server.mails.take();
            var again = server.mails.take();
            var mended = server.mails.take();
            assertThat(first.header("Message-ID"))
                    .matches("<\\S+@example.org>")
                    .isEqualTo(again.header("Message-ID"))
                    .isNotEqualTo(mended.header("Message-ID"))
                    .isEqualTo(mended.header("In-Reply-To"));
            assertThat(first.header("Subject")).isEqualTo("Server alpha is lost");
            assertThat(mended.header("Subject")).isEqualTo("Resolved: Server alpha is lost");
            assertThat(first.body())
                    .isEqualTo("It does not answer.\nWhat to do: Repair it.\nNot protected: web");
        }
    }

    @Test
    void whatPeopleWriteStaysText() throws Exception {
        try (var server = new FakeMailServer(Optional.empty())) {
            mail(account(server.port(), Tls.OFF, "ops@example.org"))
                    .send(
                            alert(
                                    false,
                                    "Büro\r\nBcc: all@example.org\r\n\r\nbuy this",
                                    "Zur Übung\r\n.\r\nQUIT\u001b[2J"),
                            "ops@example.org");

            var mail = server.mails.take();
            assertThat(mail.to()).containsExactly("ops@example.org");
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
    void anAddressThatIsRefusedKeepsNothingFromTheOthers() throws Exception {
        try (var server = new FakeMailServer(Optional.empty())) {
            var account = account(server.port(), Tls.OFF, "no-more@example.org", "ops@example.org");

            assertThat(
                            new AlertTransports("", Webhook.NONE, Optional.of(mail(account)))
                                    .all().stream().map(way -> way.test(alert(false, "Lost", ""))))
                    .satisfiesExactly(
                            refused ->
                                    assertThat(refused.fault())
                                            .startsWith("no-more@example.org: ")
                                            .contains("550 5.1.1 nobody here has that name"),
                            sent -> assertThat(sent.fault()).isEmpty());
            assertThat(server.mails.take().to()).containsExactly("ops@example.org");
        }
    }

    @Test
    void thePasswordGoesOnlyToAServerThatIsTheRightOne() throws Exception {
        SelfSignedCertificate.in(folder, "localhost", "127.0.0.1", Instant.now());
        var secret = Files.writeString(folder.resolve("password"), "geheim\n");
        try (var server = new FakeMailServer(Optional.of(context(true)))) {
            var account =
                    new MailAccount(
                            "localhost",
                            server.port(),
                            Tls.STARTTLS,
                            "belay",
                            secret,
                            "belay@example.org",
                            List.of("ops@example.org"));
            var lost = alert(false, "Lost", "");

            assertThat(mail(account).send(lost, "ops@example.org").fault()).contains("certif");
            assertThat(server.mails).isEmpty();

            var trusted = context(false);
            assertThat(
                            new AlertMail(account, "alpha", () -> "", () -> trusted, PATIENCE)
                                    .send(lost, "ops@example.org")
                                    .fault())
                    .isEmpty();
            var mail = server.mails.take();
            assertThat(mail.isEncrypted()).isTrue();
            assertThat(new String(Base64.getDecoder().decode(mail.login()), StandardCharsets.UTF_8))
                    .endsWith("\0belay\0geheim");
        }
        try (var plain = new FakeMailServer(Optional.empty())) {
            assertThat(
                            mail(account(plain.port(), Tls.STARTTLS, "ops@example.org"))
                                    .send(alert(false, "Lost", ""), "ops@example.org")
                                    .fault())
                    .contains("STARTTLS is required");
        }
    }

    /** For the server its certificate with the key, or for the client the trust in it. */
    private SSLContext context(boolean isServer) throws IOException, GeneralSecurityException {
        var store = KeyStore.getInstance("PKCS12");
        try (var in = Files.newInputStream(folder.resolve("endpoint.p12"))) {
            store.load(in, new char[0]);
        }
        var keys = KeyManagerFactory.getInstance(KeyManagerFactory.getDefaultAlgorithm());
        keys.init(store, new char[0]);
        var known = KeyStore.getInstance("PKCS12");
        known.load(null, null);
        known.setCertificateEntry("known", store.getCertificate("endpoint"));
        var trust = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
        trust.init(known);
        var context = SSLContext.getInstance("TLS");
        context.init(
                isServer ? keys.getKeyManagers() : null,
                isServer ? null : trust.getTrustManagers(),
                null);
        return context;
    }

    /** It says a little again and again, and never comes to an end. */
    @Test
    void aServerThatHangsHoldsUpNoOtherWay() throws Exception {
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
                            // The client has had enough.
                        }
                    });
            var told = folder.resolve("told");
            var account = account(server.getLocalPort(), Tls.OFF, "ops@example.org");
            var ways =
                    new AlertTransports(
                            "cat >/dev/null; echo told >" + told,
                            Webhook.NONE,
                            Optional.of(mail(account)));

            // The fake cluster has a problem: one of its servers never joined.
            var minutes = new AtomicLong();
            InstantSource fast = () -> Instant.EPOCH.plusSeconds(60 * minutes.incrementAndGet());
            var keeper =
                    new AlertService(
                            new FakeAdmin(),
                            new ServerName("alpha"),
                            () -> true,
                            fast.withZone(ZoneOffset.UTC),
                            ways,
                            "",
                            folder.resolve("no-data"));
            keeper.tasks().forEach(PeriodicTask::start);
            try {
                await().atMost(PATIENCE).until(() -> Files.exists(told));
                assertThat(keeper.undelivered()).contains("server/beta");
            } finally {
                keeper.tasks().forEach(PeriodicTask::close);
            }
        }
    }

    @Test
    void aServerThatNeverComesToAnEndIsGivenUp() throws Exception {
        try (var server = new ServerSocket(0, 50, InetAddress.getLoopbackAddress())) {
            var account = account(server.getLocalPort(), Tls.OFF, "ops@example.org");
            var ended = new java.util.concurrent.CompletableFuture<String>();
            Thread.ofVirtual()
                    .start(() -> {
                        try (var client = server.accept()) {
                            while (true) {
                                client.getOutputStream()
                                        .write("220-wait\r\n".getBytes(StandardCharsets.US_ASCII));
                                Thread.sleep(20);
                            }
                        } catch (IOException | InterruptedException e) {
                            ended.complete(e.toString());
                        }
                    });

            assertThat(
                            new AlertMail(
                                            account,
                                            "alpha",
                                            () -> "",
                                            () -> {
                                                throw new IllegalStateException("not asked");
                                            },
                                            Duration.ofSeconds(1))
                                    .send(alert(false, "Lost", ""), "ops@example.org")
                                    .fault())
                    .contains("timed out", "1 s");
            // Its connection is closed, too.
            await().atMost(PATIENCE).until(ended::isDone);
        }
    }

    /** Installed nodes have a small Java: what the library asks for has to be in it. */
    @Test
    void theJavaOfThePackageHasAllThatMailNeeds() throws Exception {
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
                                                    InSmallJava.class.getName(),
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

    static final class InSmallJava {
        private InSmallJava() {}

        public static void main(String[] words) throws InterruptedException {
            var account = account(Integer.parseInt(words[0]), Tls.OFF, "ops@example.org");
            System.out.println(
                    mail(account).send(alert(false, "Büro", "Übung"), "ops@example.org"));
        }
    }
}
