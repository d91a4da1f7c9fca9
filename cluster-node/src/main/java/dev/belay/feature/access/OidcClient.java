package dev.belay.feature.access;

import com.nimbusds.jose.JOSEException;
import com.nimbusds.jose.JWSAlgorithm;
import com.nimbusds.jose.jwk.JWKSet;
import com.nimbusds.jose.jwk.source.ImmutableJWKSet;
import com.nimbusds.jose.proc.BadJOSEException;
import com.nimbusds.jose.proc.JWSVerificationKeySelector;
import com.nimbusds.jose.proc.SecurityContext;
import com.nimbusds.jwt.JWT;
import com.nimbusds.oauth2.sdk.AuthorizationCode;
import com.nimbusds.oauth2.sdk.AuthorizationCodeGrant;
import com.nimbusds.oauth2.sdk.AuthorizationGrant;
import com.nimbusds.oauth2.sdk.ErrorObject;
import com.nimbusds.oauth2.sdk.GeneralException;
import com.nimbusds.oauth2.sdk.ResponseType;
import com.nimbusds.oauth2.sdk.Scope;
import com.nimbusds.oauth2.sdk.TokenRequest;
import com.nimbusds.oauth2.sdk.auth.ClientAuthentication;
import com.nimbusds.oauth2.sdk.auth.ClientSecretBasic;
import com.nimbusds.oauth2.sdk.device.DeviceAuthorizationRequest;
import com.nimbusds.oauth2.sdk.device.DeviceAuthorizationResponse;
import com.nimbusds.oauth2.sdk.device.DeviceCode;
import com.nimbusds.oauth2.sdk.device.DeviceCodeGrant;
import com.nimbusds.oauth2.sdk.http.HTTPRequest;
import com.nimbusds.oauth2.sdk.http.HTTPResponse;
import com.nimbusds.oauth2.sdk.id.ClientID;
import com.nimbusds.oauth2.sdk.id.Issuer;
import com.nimbusds.oauth2.sdk.id.State;
import com.nimbusds.oauth2.sdk.pkce.CodeChallengeMethod;
import com.nimbusds.oauth2.sdk.pkce.CodeVerifier;
import com.nimbusds.openid.connect.sdk.AuthenticationRequest;
import com.nimbusds.openid.connect.sdk.Nonce;
import com.nimbusds.openid.connect.sdk.OIDCTokenResponse;
import com.nimbusds.openid.connect.sdk.OIDCTokenResponseParser;
import com.nimbusds.openid.connect.sdk.UserInfoRequest;
import com.nimbusds.openid.connect.sdk.UserInfoResponse;
import com.nimbusds.openid.connect.sdk.claims.ClaimsSet;
import com.nimbusds.openid.connect.sdk.claims.IDTokenClaimsSet;
import com.nimbusds.openid.connect.sdk.op.OIDCProviderMetadata;
import com.nimbusds.openid.connect.sdk.token.OIDCTokens;
import com.nimbusds.openid.connect.sdk.validators.IDTokenValidator;
import dev.belay.decision.access.OidcProvider;
import dev.belay.feature.access.ProviderCall.UnavailableException;
import java.io.IOException;
import java.net.URI;
import java.net.URLEncoder;
import java.nio.charset.StandardCharsets;
import java.security.GeneralSecurityException;
import java.text.ParseException;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Talks to an OpenID Connect provider. It reads the provider's metadata and keys for each request.
 */
final class OidcClient {
    private static final int MAX_USER_NAME_LENGTH = 40;
    private static final int SUBJECT_HASH_LENGTH = 12;

    private final OidcProvider provider;
    private final OidcTransport transport;
    private final OIDCProviderMetadata metadata;

    sealed interface Outcome {}

    record Identity(String user, List<String> groups) implements Outcome {}

    /** The user has not confirmed a device's login yet. */
    record Pending(boolean isTooFast) implements Outcome {}

    record Refused(String cause) implements Outcome {}

    /** Binds one login to the browser that began it. Only that browser's cookie has the secret. */
    record Attempt(String secret, URI redirectUri) {
        String derive(String purpose) {
            return Secrets.hashToHex(purpose + " " + secret);
        }

        String state() {
            return derive("state");
        }
    }

    record DeviceLogin(
            String deviceCode,
            String userCode,
            String url,
            long intervalSeconds,
            long expiresInSeconds)
            implements Outcome {}

    interface Step<T> {
        T run(OidcClient client)
                throws GeneralException, IOException, ParseException, UnavailableException;
    }

    private OidcClient(OidcProvider provider)
            throws GeneralSecurityException, GeneralException, IOException, UnavailableException {
        this.provider = provider;
        transport = new OidcTransport(ProviderCall.tlsOf(provider));
        var url = OIDCProviderMetadata.resolveURL(new Issuer(provider.issuer()));
        var response = transport.send(new HTTPRequest(HTTPRequest.Method.GET, url));
        if (response.getStatusCode() != HTTPResponse.SC_OK) {
            throw new GeneralException(
                    "HTTP status %d for %s; check the issuer"
                            .formatted(response.getStatusCode(), url));
        }
        metadata = OIDCProviderMetadata.parse(response.getBody());
        if (!metadata.getIssuer().getValue().equals(provider.issuer())) {
            throw new GeneralException(
                    "the provider says that its issuer is " + metadata.getIssuer());
        }
    }

    static <T> T call(OidcProvider provider, Step<T> step) throws UnavailableException {
        return ProviderCall.run(() -> step.run(new OidcClient(provider)));
    }

    private static URI requireTls(@Nullable URI endpoint, String purpose)
            throws UnavailableException {
        if (endpoint == null || !"https".equals(endpoint.getScheme())) {
            throw new UnavailableException(
                    "use the provider", "it has no HTTPS address for " + purpose);
        }
        return endpoint;
    }

    private Scope scope() {
        var scope = new Scope("openid", "profile");
        provider.scopes().forEach(scope::add);
        return scope;
    }

    private ClientID clientId() {
        return new ClientID(provider.clientId());
    }

    private Optional<ClientAuthentication> authentication() {
        return provider.clientSecret()
                .map(secret ->
                        new ClientSecretBasic(
                                clientId(),
                                new com.nimbusds.oauth2.sdk.auth.Secret(secret.value())));
    }

    URI loginUrl(Attempt attempt) throws UnavailableException {
        return new AuthenticationRequest.Builder(
                        ResponseType.CODE, scope(), clientId(), attempt.redirectUri())
                .endpointURI(requireTls(metadata.getAuthorizationEndpointURI(), "logins"))
                .state(new State(attempt.state()))
                .nonce(new Nonce(attempt.derive("nonce")))
                .codeChallenge(
                        new CodeVerifier(attempt.derive("verifier")), CodeChallengeMethod.S256)
                .build()
                .toURI();
    }

    Outcome redeem(Attempt attempt, String code)
            throws GeneralException, IOException, ParseException, UnavailableException {
        var grant =
                new AuthorizationCodeGrant(
                        new AuthorizationCode(code),
                        attempt.redirectUri(),
                        new CodeVerifier(attempt.derive("verifier")));
        return redeem(grant, Optional.of(attempt.derive("nonce")));
    }

    Outcome beginDeviceLogin() throws GeneralException, IOException, UnavailableException {
        var endpoint = requireTls(metadata.getDeviceAuthorizationEndpointURI(), "device logins");
        var response =
                DeviceAuthorizationResponse.parse(
                        sendForDevice(client ->
                                client.map(DeviceAuthorizationRequest.Builder::new)
                                        .orElseGet(() ->
                                                new DeviceAuthorizationRequest.Builder(clientId()))
                                        .endpointURI(endpoint)
                                        .scope(scope())
                                        .build()
                                        .toHTTPRequest()));
        if (!response.indicatesSuccess()) {
            return new Refused(describe(response.toErrorResponse().getErrorObject()));
        }
        var device = response.toSuccessResponse();
        var url =
                Optional.ofNullable(device.getVerificationURIComplete())
                        .orElseGet(device::getVerificationURI);
        return new DeviceLogin(
                device.getDeviceCode().getValue(),
                device.getUserCode().getValue(),
                url.toString(),
                device.getInterval(),
                device.getLifetime());
    }

    /**
     * Providers disagree: Entra ID needs the client's ID in the body and refuses its secret, while
     * others refuse the ID beside the secret.
     */
    private HTTPResponse sendForDevice(
            Function<Optional<ClientAuthentication>, HTTPRequest> request)
            throws IOException, UnavailableException {
        if (authentication().isEmpty()) {
            return transport.send(request.apply(Optional.empty()));
        }
        var withId = request.apply(authentication());
        withId.setBody(
                withId.getBody()
                        + "&client_id="
                        + URLEncoder.encode(provider.clientId(), StandardCharsets.UTF_8));
        var first = transport.send(withId);
        if (!refusesClient(first)) {
            return first;
        }
        for (var client : List.of(Optional.<ClientAuthentication>empty(), authentication())) {
            var response = transport.send(request.apply(client));
            if (!refusesClient(response)) {
                return response;
            }
        }
        return first;
    }

    private static boolean refusesClient(HTTPResponse response) {
        return !response.indicatesSuccess()
                && Set.of("invalid_client", "invalid_request", "unauthorized_client")
                        .contains(String.valueOf(ErrorObject.parse(response).getCode()));
    }

    Outcome pollDeviceLogin(String deviceCode)
            throws GeneralException, IOException, ParseException, UnavailableException {
        return redeem(new DeviceCodeGrant(new DeviceCode(deviceCode)), Optional.empty());
    }

    private Outcome redeem(AuthorizationGrant grant, Optional<String> nonce)
            throws GeneralException, IOException, ParseException, UnavailableException {
        var endpoint = requireTls(metadata.getTokenEndpointURI(), "tokens");
        Function<Optional<ClientAuthentication>, HTTPRequest> request =
                authentication ->
                        authentication
                                .map(client -> new TokenRequest.Builder(endpoint, client, grant))
                                .orElseGet(
                                        () -> new TokenRequest.Builder(endpoint, clientId(), grant))
                                .build()
                                .toHTTPRequest();
        var response =
                OIDCTokenResponseParser.parse(
                        grant instanceof DeviceCodeGrant
                                ? sendForDevice(request)
                                : transport.send(request.apply(authentication())));
        if (response instanceof OIDCTokenResponse tokens) {
            var idToken = tokens.getOIDCTokens().getIDToken();
            return idToken == null
                    ? new Refused("the provider sent no ID token")
                    : withUserInfo(
                            verify(provider, keys(), idToken, nonce), tokens.getOIDCTokens());
        }
        var error = response.toErrorResponse().getErrorObject();
        return switch (String.valueOf(error.getCode())) {
            case "authorization_pending" -> new Pending(false);
            case "slow_down" -> new Pending(true);
            default -> new Refused(describe(error));
        };
    }

    /** Some providers leave the groups out of the ID token. */
    private Outcome withUserInfo(Outcome outcome, OIDCTokens tokens)
            throws GeneralException, IOException, ParseException, UnavailableException {
        if (!(outcome instanceof Identity(var user, var groups)) || !groups.isEmpty()) {
            return outcome;
        }
        var claims = tokens.getIDToken().getJWTClaimsSet();
        if (claims.getClaim("_claim_names") instanceof Map<?, ?> omitted
                && omitted.containsKey(provider.groupsClaim())) {
            return new Refused(
                    "%s is in too many groups for the provider to list. Assign app roles there, and set groupsClaim: roles"
                            .formatted(user));
        }
        if (metadata.getUserInfoEndpointURI() == null) {
            return outcome;
        }
        var request =
                new UserInfoRequest(
                        requireTls(metadata.getUserInfoEndpointURI(), "user information"),
                        tokens.getAccessToken());
        var response = UserInfoResponse.parse(transport.send(request.toHTTPRequest()));
        var info = response.indicatesSuccess() ? response.toSuccessResponse().getUserInfo() : null;
        return info != null && info.getSubject().getValue().equals(claims.getSubject())
                ? new Identity(user, groupsIn(info, provider))
                : outcome;
    }

    private static List<String> groupsIn(ClaimsSet claims, OidcProvider provider) {
        return Optional.ofNullable(claims.getStringListClaim(provider.groupsClaim()))
                .orElseGet(() ->
                        Stream.ofNullable(claims.getStringClaim(provider.groupsClaim())).toList());
    }

    /** What can be checked without a user. */
    record Check(int keyCount, Optional<String> clientProblem) {}

    static Check check(OidcProvider provider) throws UnavailableException {
        return call(
                provider, client -> new Check(client.keys().size(), client.findClientProblem()));
    }

    /** Redeems an invalid code, because a provider checks the client before the code. */
    private Optional<String> findClientProblem()
            throws GeneralException, IOException, ParseException, UnavailableException {
        var attempt = new Attempt(Secrets.newToken(), URI.create("https://localhost/"));
        return redeem(attempt, "belay-test") instanceof Refused(var cause)
                        && (cause.startsWith("invalid_client")
                                || cause.startsWith("unauthorized_client"))
                ? Optional.of(cause)
                : Optional.empty();
    }

    JWKSet keys() throws GeneralException, IOException, ParseException, UnavailableException {
        var response =
                transport.send(
                        new HTTPRequest(
                                HTTPRequest.Method.GET,
                                requireTls(metadata.getJWKSetURI(), "its keys")));
        response.ensureStatusCode(HTTPResponse.SC_OK);
        return JWKSet.parse(response.getBody());
    }

    static Outcome verify(OidcProvider provider, JWKSet keys, JWT idToken, Optional<String> nonce) {
        var selector =
                new JWSVerificationKeySelector<SecurityContext>(
                        JWSAlgorithm.Family.SIGNATURE, new ImmutableJWKSet<>(keys));
        try {
            var claims =
                    new IDTokenValidator(
                                    new Issuer(provider.issuer()),
                                    new ClientID(provider.clientId()),
                                    selector,
                                    null)
                            .validate(idToken, nonce.map(Nonce::new).orElse(null));
            return new Identity(userName(claims), groupsIn(claims, provider));
        } catch (BadJOSEException | JOSEException e) {
            return new Refused("the ID token is invalid: " + e.getMessage());
        }
    }

    /** Only the subject identifies a user. Some providers let users choose their names. */
    private static String userName(IDTokenClaimsSet claims) {
        var name =
                Optional.ofNullable(claims.getStringClaim("preferred_username"))
                        .orElse("user")
                        .toLowerCase(Locale.ROOT)
                        .replaceAll("[^a-z0-9._-]", "_");
        return name.substring(0, Math.min(name.length(), MAX_USER_NAME_LENGTH))
                + "~"
                + Secrets.hashToHex(claims.getSubject().getValue())
                        .substring(0, SUBJECT_HASH_LENGTH);
    }

    private static String describe(ErrorObject error) {
        return error.getCode() == null
                ? "HTTP status " + error.getHTTPStatusCode()
                : error.getCode()
                        + Optional.ofNullable(error.getDescription())
                                .map(" (%s)"::formatted)
                                .orElse("");
    }
}
