package dev.belay.feature.access;

import static org.assertj.core.api.Assertions.assertThat;

import com.nimbusds.jose.JOSEException;
import com.nimbusds.jose.JWSAlgorithm;
import com.nimbusds.jose.JWSHeader;
import com.nimbusds.jose.crypto.ECDSASigner;
import com.nimbusds.jose.crypto.MACSigner;
import com.nimbusds.jose.jwk.Curve;
import com.nimbusds.jose.jwk.ECKey;
import com.nimbusds.jose.jwk.JWKSet;
import com.nimbusds.jose.jwk.gen.ECKeyGenerator;
import com.nimbusds.jwt.JWT;
import com.nimbusds.jwt.JWTClaimsSet;
import com.nimbusds.jwt.PlainJWT;
import com.nimbusds.jwt.SignedJWT;
import dev.belay.decision.access.OidcProvider;
import java.time.Instant;
import java.util.Date;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/** Checks the ID tokens that no real provider would send. */
class IdTokenTest {
    private static final OidcProvider PROVIDER =
            new OidcProvider(
                    "sso",
                    "https://sso",
                    Optional.empty(),
                    "belay",
                    Optional.empty(),
                    List.of(),
                    "groups",
                    List.of());

    private final ECKey key;

    IdTokenTest() throws JOSEException {
        key = new ECKeyGenerator(Curve.P_256).generate();
    }

    private static JWTClaimsSet.Builder claims() {
        return new JWTClaimsSet.Builder()
                .issuer("https://sso")
                .audience("belay")
                .subject("1")
                .claim("nonce", "n")
                .issueTime(Date.from(Instant.now().minusSeconds(600)))
                .expirationTime(Date.from(Instant.now().plusSeconds(600)))
                .claim("preferred_username", "Dora@Example")
                .claim("groups", List.of("web"));
    }

    private static JWT signed(JWTClaimsSet.Builder claims, ECKey signingKey) throws JOSEException {
        var token = new SignedJWT(new JWSHeader(JWSAlgorithm.ES256), claims.build());
        token.sign(new ECDSASigner(signingKey));
        return token;
    }

    private OidcClient.Outcome verify(JWT token) {
        return OidcClient.verify(PROVIDER, new JWKSet(key.toPublicJWK()), token, Optional.of("n"));
    }

    private String refusal(JWT token) {
        return ((OidcClient.Refused) verify(token)).cause();
    }

    @Test
    void usersWithOneNameStayApart() throws JOSEException {
        assertThat(verify(signed(claims(), key)))
                .isEqualTo(new OidcClient.Identity("dora_example~6b86b273ff34", List.of("web")));
        assertThat(verify(signed(claims().subject("2").claim("groups", "db"), key)))
                .isEqualTo(new OidcClient.Identity("dora_example~d4735e3a265e", List.of("db")));
    }

    @Test
    void refusesWrongClaims() throws JOSEException {
        assertThat(refusal(signed(claims().issuer("https://other"), key))).contains("issuer");
        assertThat(refusal(signed(claims().audience("other"), key))).contains("audience");
        assertThat(refusal(signed(claims().claim("nonce", "other"), key))).contains("nonce");
        assertThat(refusal(signed(claims().claim("nonce", null), key))).contains("nonce");
        assertThat(
                        refusal(
                                signed(
                                        claims().expirationTime(
                                                        Date.from(Instant.now().minusSeconds(300))),
                                        key)))
                .contains("Expired");
    }

    @Test
    void refusesTokenWithoutProvidersSignature() throws JOSEException {
        var withPublicKeyAsSecret =
                new SignedJWT(new JWSHeader(JWSAlgorithm.HS256), claims().build());
        withPublicKeyAsSecret.sign(new MACSigner(key.toECPublicKey().getEncoded()));

        assertThat(refusal(new PlainJWT(claims().build()))).contains("Signed ID token expected");
        assertThat(refusal(signed(claims(), new ECKeyGenerator(Curve.P_256).generate())))
                .contains("signature");
        assertThat(refusal(withPublicKeyAsSecret)).contains("algorithm");
    }
}
