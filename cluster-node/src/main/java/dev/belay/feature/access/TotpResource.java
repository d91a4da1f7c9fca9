package dev.belay.feature.access;

import dev.belay.cluster.Singletons;
import dev.belay.decision.access.AccessInput;
import dev.belay.decision.access.SecondFactors;
import dev.belay.decision.access.Secret;
import dev.belay.http.ApiContext;
import dev.belay.http.Caller;
import dev.belay.http.Problem;
import dev.belay.http.ProblemException;
import dev.belay.http.QueryParameters;
import dev.belay.http.ReplyAwaiter;
import dev.belay.http.RequestBody;
import dev.belay.http.Resource;
import dev.belay.http.Responses;
import dev.belay.http.RouteTable;
import dev.belay.input.FieldReader;
import dev.belay.model.FieldError;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.apache.pekko.http.javadsl.model.HttpEntity;
import org.apache.pekko.http.javadsl.model.HttpRequest;
import org.apache.pekko.http.javadsl.model.HttpResponse;

/** Serves the routes with which users set up two-factor login, and admins require it. */
public final class TotpResource implements Resource {

    private final ApiContext api;
    private final AccountStore store;
    private final LoginCheck check;

    TotpResource(ApiContext api, AccountStore store, LoginCheck check) {
        this.api = api;
        this.store = store;
        this.check = check;
    }

    /** A key that is not stored until a code confirms it. */
    public record TotpKey(String key, String uri, List<String> qr) {}

    private record Proof(String password, String code) {}

    private record Setup(Proof proof, Secret key) {}

    @Override
    public void register(RouteTable routes) {
        routes.on("createTotpKey", this::createKey);
        routes.on("enableTotp", this::enable);
        routes.on("disableTotp", this::disable);
        routes.on("requireTotp", request -> setRequired(request, true));
        routes.on("stopRequiringTotp", request -> setRequired(request, false));
    }

    private HttpResponse createKey(HttpRequest request) {
        var name = requireLocalUser(request).name();
        var key = OneTimeCodes.newKey().value();
        var uri = "otpauth://totp/Belay:%s?secret=%s&issuer=Belay".formatted(name, key);
        return Responses.json(200, new TotpKey(key, uri, OneTimeCodes.qrCode(uri)));
    }

    private HttpResponse enable(HttpRequest request) {
        var caller = requireLocalUser(request);
        var setup =
                RequestBody.read(
                        (HttpEntity.Strict) request.entity(),
                        "password, key and code",
                        TotpResource::readSetup);
        check.requireCorrectPassword(caller.name(), caller.address(), setup.proof().password());
        long step =
                OneTimeCodes.findStep(setup.key(), setup.proof().code(), Instant.now())
                        .orElseThrow(() ->
                                RequestBody.invalidFieldsError(
                                        Problem.Code.INVALID_BODY,
                                        List.of(
                                                new FieldError(
                                                        "code",
                                                        "is incorrect; check the clocks of your phone and the server"))));
        var codes = OneTimeCodes.newRecoveryCodes();
        var hashes = codes.stream().map(OneTimeCodes::hashRecoveryCode).toList();
        submit(
                request,
                "turn two-factor login on",
                new SecondFactors.EnableTotp(
                        new SecondFactors.Factor(caller.name(), setup.key(), step, hashes)));
        // The other sessions were opened with the password alone.
        var logout =
                new AccessInput.LogOutOthers(caller.name(), SessionResource.sessionHash(request));
        api.replyAwaiter()
                .await(
                        ReplyAwaiter.RequestInfo.idempotent(
                                "end the other sessions", "/api/v1/session"),
                        store.request(logout, caller.auditRecord(logout)),
                        AccessResource::toProblem);
        return Responses.json(200, Map.of("recoveryCodes", codes));
    }

    private HttpResponse disable(HttpRequest request) {
        var caller = requireLocalUser(request);
        var proof =
                RequestBody.read(
                        (HttpEntity.Strict) request.entity(),
                        "password and code",
                        TotpResource::readProof);
        check.requireCorrectPassword(caller.name(), caller.address(), proof.password());
        check.requireCorrectCode(caller.name(), caller.address(), Optional.of(proof.code()));
        return respond(
                submit(
                        request,
                        "turn two-factor login off",
                        new SecondFactors.DisableTotp(caller.name())));
    }

    private HttpResponse setRequired(HttpRequest request, boolean isRequired) {
        QueryParameters.parseAndValidate(request);
        return respond(
                submit(
                        request,
                        "set whether two-factor login is required",
                        new SecondFactors.RequireTotp(isRequired)));
    }

    private static HttpResponse respond(SecondFactors factors) {
        return Responses.json(200, Map.of("totpRequired", factors.required()));
    }

    private SecondFactors submit(
            HttpRequest request, String description, SecondFactors.Input input) {
        return api.submitAndCatchUp(request, description, Singletons.SECOND_FACTORS, input);
    }

    private static Caller requireLocalUser(HttpRequest request) {
        QueryParameters.parseAndValidate(request);
        var caller = Caller.of(request);
        if (!caller.isLocalUser()) {
            throw ProblemException.conflict(
                    "You are not logged in with a local account. Nothing was changed.",
                    "Log in as a local user first.");
        }
        return caller;
    }

    private static Proof readProof(FieldReader fields) {
        return new Proof(
                fields.required(
                        "password",
                        fields.secret("password", Passwords.MAX_LENGTH),
                        "your password"),
                fields.required(
                        "code",
                        fields.secret("code", LoginCheck.MAX_CODE_LENGTH),
                        "the code from your authenticator app"));
    }

    private static Setup readSetup(FieldReader fields) {
        var key =
                fields.secret("key", LoginCheck.MAX_CODE_LENGTH)
                        .filter(OneTimeCodes.KEY.asMatchPredicate());
        return new Setup(
                readProof(fields),
                new Secret(fields.required("key", key, "the key that your app was set up with")));
    }
}
