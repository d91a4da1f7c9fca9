package dev.belay.feature.access;

import dev.belay.cluster.Singletons;
import dev.belay.decision.access.LoginProvider;
import dev.belay.decision.access.OidcProvider;
import dev.belay.http.ApiContext;
import dev.belay.http.ApiLimits;
import dev.belay.http.Problem.Code;
import dev.belay.http.ProblemException;
import dev.belay.http.QueryParameters;
import dev.belay.http.RequestBody;
import dev.belay.http.RequestRateLimiter;
import dev.belay.http.Resource;
import dev.belay.http.Responses;
import dev.belay.http.RouteTable;
import dev.belay.input.FieldReader;
import java.net.URI;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;
import org.apache.pekko.http.javadsl.model.HttpEntity;
import org.apache.pekko.http.javadsl.model.HttpHeader;
import org.apache.pekko.http.javadsl.model.HttpRequest;
import org.apache.pekko.http.javadsl.model.HttpResponse;
import org.apache.pekko.http.javadsl.model.headers.RawHeader;

/** Serves logins with OpenID Connect: in a browser, and by device flow for the command line. */
public final class OidcResource implements Resource {

    private static final String COOKIE = "belay-login";
    private static final Duration ATTEMPT_LIFETIME = Duration.ofMinutes(10);
    private static final int MAX_VALUE_LENGTH = 16 * 1024;
    private static final int MAX_CLIENT_NAME_LENGTH = 60;
    private static final int MAX_ADDRESSES = 1000;
    private static final ApiLimits.Rate RATE_PER_ADDRESS = new ApiLimits.Rate(2, 20);
    private static final int MAX_CAUSE_LENGTH = 300;

    private final ApiContext api;
    private final ExternalSessions sessions;
    private final SessionResource sessionResource;

    /**
     * Anybody can call these routes, and each call makes requests to the provider. Guarded by
     * itself.
     */
    private final Map<String, RequestRateLimiter> limitersByAddress = new LinkedHashMap<>();

    OidcResource(ApiContext api, ExternalSessions sessions, SessionResource sessionResource) {
        this.api = api;
        this.sessions = sessions;
        this.sessionResource = sessionResource;
    }

    /** The provider's answer, which has either a code or an error. */
    private record Callback(
            String state, Optional<String> issuer, String code, Optional<String> error) {
        static Callback read(FieldReader fields) {
            var description =
                    fields.text("error_description", MAX_VALUE_LENGTH).map(" (%s)"::formatted);
            var error =
                    fields.text("error", MAX_VALUE_LENGTH)
                            .map(code -> code + description.orElse(""));
            return new Callback(
                    required(fields, "state"),
                    fields.text("iss", MAX_VALUE_LENGTH),
                    error.isEmpty() ? required(fields, "code") : "",
                    error);
        }
    }

    private record Poll(String deviceCode, String clientName) {}

    @Override
    public void register(RouteTable routes) {
        routes.on("listOidcProviders", this::list);
        routes.on("finishOidcLogin", this::finish);
        routes.onWithPathParameter("beginOidcLogin", this::begin);
        routes.onWithPathParameter("beginDeviceLogin", this::beginDevice);
        routes.onWithPathParameter("pollDeviceLogin", this::pollDevice);
    }

    private HttpResponse list(HttpRequest request) {
        QueryParameters.parseAndValidate(request);
        var names =
                api.state(Singletons.LOGIN_PROVIDERS).all().stream()
                        .filter(OidcProvider.class::isInstance)
                        .map(LoginProvider::name)
                        .toList();
        return Responses.json(200, Map.of("providers", names));
    }

    private HttpResponse begin(String name, HttpRequest request) {
        admit(request);
        var provider = require(name);
        var attempt = new OidcClient.Attempt(Secrets.newToken(), consoleUri(request));
        var url = call(provider, client -> client.loginUrl(attempt));
        return Responses.json(
                200,
                Map.of("url", url.toString()),
                cookie(name + ":" + attempt.secret(), ATTEMPT_LIFETIME));
    }

    /**
     * The provider returns to the console's page, whose script sends the code. A strict cookie
     * allows that.
     */
    private URI consoleUri(HttpRequest request) {
        // Behind a proxy, only the browser knows the address. The cross-site check has approved it.
        var origin =
                request.getHeader("Origin")
                        .map(HttpHeader::value)
                        .orElseGet(() ->
                                api.endpoint().scheme()
                                        + "://"
                                        + request.getHeader("Host")
                                                .map(HttpHeader::value)
                                                .orElse("localhost"));
        return URI.create(origin + "/");
    }

    private HttpHeader cookie(String value, Duration lifetime) {
        return RawHeader.create(
                "Set-Cookie",
                "%s=%s; Path=/; Max-Age=%d; HttpOnly; SameSite=Strict%s"
                        .formatted(
                                COOKIE,
                                value,
                                lifetime.toSeconds(),
                                api.endpoint().tls().isPresent() ? "; Secure" : ""));
    }

    private HttpResponse finish(HttpRequest request) {
        admit(request);
        var callback =
                RequestBody.read(
                        (HttpEntity.Strict) request.entity(), "code and state", Callback::read);
        var nameAndSecret = SessionResource.cookie(request, COOKIE).orElse("").split(":", -1);
        var attempt =
                new OidcClient.Attempt(
                        nameAndSecret[nameAndSecret.length - 1], consoleUri(request));
        if (nameAndSecret.length != 2 || !attempt.state().equals(callback.state())) {
            throw refuse(
                    request,
                    "the state does not match: this browser did not begin the login, or took too long");
        }
        var provider = require(nameAndSecret[0]);
        if (callback.issuer().filter(issuer -> !issuer.equals(provider.issuer())).isPresent()) {
            throw refuse(request, "the answer comes from another issuer");
        }
        // Anyone can send a link with an error, so its text counts only once the state matches.
        if (callback.error().isPresent()) {
            throw refuse(request, callback.error().get());
        }
        return respond(
                        request,
                        provider,
                        call(provider, client -> client.redeem(attempt, callback.code())),
                        "browser")
                .addHeader(cookie("", Duration.ZERO));
    }

    private HttpResponse beginDevice(String name, HttpRequest request) {
        admit(request);
        var provider = require(name);
        return respond(request, provider, call(provider, OidcClient::beginDeviceLogin), "device");
    }

    private HttpResponse pollDevice(String name, HttpRequest request) {
        admit(request);
        var poll =
                RequestBody.read(
                        (HttpEntity.Strict) request.entity(),
                        "deviceCode",
                        fields ->
                                new Poll(
                                        required(fields, "deviceCode"),
                                        fields.text("from", MAX_CLIENT_NAME_LENGTH)
                                                .orElse("device")));
        var provider = require(name);
        return respond(
                request,
                provider,
                call(provider, client -> client.pollDeviceLogin(poll.deviceCode())),
                poll.clientName());
    }

    private HttpResponse respond(
            HttpRequest request,
            OidcProvider provider,
            OidcClient.Outcome outcome,
            String clientName) {
        return switch (outcome) {
            case OidcClient.DeviceLogin login -> Responses.json(200, login);
            case OidcClient.Pending(var isTooFast) ->
                    Responses.json(202, Map.of("slowDown", isTooFast));
            case OidcClient.Refused(var cause) -> throw refuse(request, cause);
            case OidcClient.Identity(var user, var groups) -> {
                var permissions =
                        provider.permissionsOf(groups::contains)
                                .orElseThrow(() ->
                                        refuse(
                                                request,
                                                "%s has no group with a role; the claim '%s' lists %s"
                                                        .formatted(
                                                                user,
                                                                provider.groupsClaim(),
                                                                groups)));
                var token = Secrets.newMovableToken();
                var verified = new ExternalSessions.Verified(provider, user, permissions);
                yield sessionResource.respondToLogin(
                        sessions.open(
                                verified, Authenticator.remoteHost(request), clientName, token),
                        token);
            }
        };
    }

    private <T> T call(OidcProvider provider, OidcClient.Step<T> step) {
        return sessions.call(provider, () -> OidcClient.call(provider, step));
    }

    private void admit(HttpRequest request) {
        QueryParameters.parseAndValidate(request);
        synchronized (limitersByAddress) {
            if (limitersByAddress.size() > MAX_ADDRESSES) {
                limitersByAddress.remove(limitersByAddress.keySet().iterator().next());
            }
            if (!limitersByAddress
                    .computeIfAbsent(
                            Authenticator.remoteHost(request),
                            _ -> new RequestRateLimiter(RATE_PER_ADDRESS, System::nanoTime))
                    .tryAcquire()) {
                throw new ProblemException(
                        Code.TOO_MANY_REQUESTS,
                        "Too many logins from this address. Nothing was changed.",
                        "Try again in a few seconds.");
            }
        }
    }

    private OidcProvider require(String name) {
        return sessions.find(name, OidcProvider.class)
                .orElseThrow(() ->
                        new ProblemException(
                                Code.ACCOUNT_NOT_FOUND,
                                "There is no OpenID Connect provider '%s'."
                                        .formatted(FieldReader.toDisplayText(name)),
                                "The web console's login page lists them. A directory's users log in with the name USER@DIRECTORY instead."));
    }

    private static String required(FieldReader fields, String field) {
        return fields.required(
                field, fields.secret(field, MAX_VALUE_LENGTH), "the value from the provider");
    }

    private static ProblemException refuse(HttpRequest request, String cause) {
        var text = FieldReader.toDisplayText(cause, MAX_CAUSE_LENGTH);
        LoginCheck.logRefusal("an OpenID Connect user", Authenticator.remoteHost(request), text);
        return new ProblemException(
                Code.UNAUTHORIZED,
                "The login was refused: %s.".formatted(text),
                "Try again, or ask an admin.");
    }
}
