package dev.belay.feature.access;

import static dev.belay.http.MockResponse.sendJson;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.nimbusds.jose.JOSEException;
import com.nimbusds.jose.JWSAlgorithm;
import com.nimbusds.jose.JWSHeader;
import com.nimbusds.jose.crypto.ECDSASigner;
import com.nimbusds.jose.jwk.Curve;
import com.nimbusds.jose.jwk.JWKSet;
import com.nimbusds.jose.jwk.gen.ECKeyGenerator;
import com.nimbusds.jwt.JWTClaimsSet;
import com.nimbusds.jwt.SignedJWT;
import com.sun.net.httpserver.HttpsConfigurator;
import com.sun.net.httpserver.HttpsServer;
import dev.belay.decision.access.OidcProvider;
import dev.belay.decision.access.Secret;
import dev.belay.tls.SelfSignedCertificate;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.Date;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Uses a provider whose endpoints answer with an error. */
class FailingOidcProviderTest {
    private HttpsServer server;
    private OidcProvider provider;
    private volatile int metadataStatus = 200;
    private volatile int status;

    @BeforeEach
    void start(@TempDir Path directory) throws IOException {
        var tls =
                SelfSignedCertificate.loadOrCreate(
                        directory, "localhost", "127.0.0.1", Instant.now());
        server = HttpsServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
        server.setHttpsConfigurator(new HttpsConfigurator(tls.sslContext()));
        var issuer = "https://127.0.0.1:" + server.getAddress().getPort();
        var metadata =
                """
                {"issuer": "%1$s", "jwks_uri": "%1$s/keys", "token_endpoint": "%1$s/token",
                 "device_authorization_endpoint": "%1$s/device", "userinfo_endpoint": "%1$s/userinfo", "subject_types_supported": ["public"]}
                """
                        .formatted(issuer);
        server.createContext(
                "/.well-known", exchange -> sendJson(exchange, metadataStatus, metadata));
        server.createContext(
                "/", exchange -> sendJson(exchange, status, "{\"error\": \"access_denied\"}"));
        server.start();
        var pem = Files.readString(directory.resolve("endpoint.pem"));
        provider =
                new OidcProvider(
                        "sso",
                        issuer,
                        Optional.of(pem),
                        "belay",
                        Optional.empty(),
                        List.of(),
                        "groups",
                        List.of());
    }

    @AfterEach
    void stop() {
        server.stop(0);
    }

    @ParameterizedTest
    @ValueSource(ints = {429, 503})
    void failingOrOverloadedServerIsUnavailable(int errorStatus) {
        status = errorStatus;
        for (var step :
                List.<OidcClient.Step<?>>of(
                        OidcClient::keys,
                        OidcClient::beginDeviceLogin,
                        client -> client.pollDeviceLogin("code"))) {
            assertThatThrownBy(() -> OidcClient.call(provider, step))
                    .isInstanceOf(ProviderCall.UnavailableException.class)
                    .hasMessageContaining("HTTP status " + errorStatus);
        }
    }

    @Test
    void checkFailsIfOnlyTheTokenEndpointIsUnavailable() {
        status = 503;
        server.createContext("/keys", exchange -> sendJson(exchange, 200, "{\"keys\": []}"));

        assertThatThrownBy(() -> OidcClient.check(provider))
                .isInstanceOf(ProviderCall.UnavailableException.class)
                .hasMessageContainingAll("HTTP status 503", "/token");
    }

    @Test
    void onlyMissingMetadataBlamesTheIssuer() {
        metadataStatus = 404;
        assertThatThrownBy(() -> OidcClient.check(provider))
                .hasMessageContaining("check the issuer");

        metadataStatus = 503;
        assertThatThrownBy(() -> OidcClient.check(provider))
                .hasMessageContaining("HTTP status 503")
                .hasMessageNotContaining("check the issuer");
    }

    @Test
    void otherErrorRefusesTheLogin() throws ProviderCall.UnavailableException {
        status = 400;
        OidcClient.Outcome outcome =
                OidcClient.call(provider, client -> client.pollDeviceLogin("code"));

        assertThat(outcome).isEqualTo(new OidcClient.Refused("access_denied"));
    }

    /** Entra ID wants the ID in the body, and refuses a secret in a device's login. */
    @Test
    void deviceLoginFallsBackToPublicClient() throws ProviderCall.UnavailableException {
        server.createContext(
                "/token",
                exchange -> {
                    var body =
                            new String(
                                    exchange.getRequestBody().readAllBytes(),
                                    StandardCharsets.UTF_8);
                    boolean isPublic =
                            body.contains("client_id=belay")
                                    && !exchange.getRequestHeaders().containsKey("Authorization");
                    sendJson(
                            exchange,
                            400,
                            "{\"error\": \"%s\"}"
                                    .formatted(
                                            isPublic ? "authorization_pending" : "invalid_client"));
                });
        var withSecret =
                new OidcProvider(
                        "sso",
                        provider.issuer(),
                        provider.caCertificate(),
                        "belay",
                        Optional.of(new Secret("secret")),
                        List.of(),
                        "groups",
                        List.of());

        OidcClient.Outcome outcome =
                OidcClient.call(withSecret, client -> client.pollDeviceLogin("code"));
        assertThat(outcome).isEqualTo(new OidcClient.Pending(false));
    }

    private OidcClient.Outcome logInWith(Map<String, Object> claims, String userInfo)
            throws JOSEException, ProviderCall.UnavailableException {
        var key = new ECKeyGenerator(Curve.P_256).generate();
        var now = Instant.now();
        var builder =
                new JWTClaimsSet.Builder()
                        .issuer(provider.issuer())
                        .audience("belay")
                        .subject("ada")
                        .issueTime(Date.from(now))
                        .expirationTime(Date.from(now.plusSeconds(600)));
        claims.forEach(builder::claim);
        var token = new SignedJWT(new JWSHeader(JWSAlgorithm.ES256), builder.build());
        token.sign(new ECDSASigner(key));
        server.createContext(
                "/keys", exchange -> sendJson(exchange, 200, new JWKSet(key).toString()));
        server.createContext("/userinfo", exchange -> sendJson(exchange, 200, userInfo));
        server.createContext(
                "/token",
                exchange ->
                        sendJson(
                                exchange,
                                200,
                                "{\"access_token\": \"a\", \"token_type\": \"Bearer\", \"id_token\": \"%s\"}"
                                        .formatted(token.serialize())));
        return OidcClient.call(provider, client -> client.pollDeviceLogin("code"));
    }

    @ParameterizedTest
    @CsvSource({"ada, 1", "somebody-else, 0"})
    void missingGroupsComeFromUserInfoOfSameUser(String subject, int groupCount)
            throws JOSEException, ProviderCall.UnavailableException {
        var outcome =
                logInWith(Map.of(), "{\"sub\": \"%s\", \"groups\": [\"ops\"]}".formatted(subject));

        assertThat(((OidcClient.Identity) outcome).groups()).hasSize(groupCount);
    }

    @Test
    void tooManyGroupsAreExplained() throws JOSEException, ProviderCall.UnavailableException {
        assertThat(logInWith(Map.of("_claim_names", Map.of("groups", "src1")), "{}"))
                .asString()
                .contains("too many groups", "groupsClaim: roles");
    }
}
