package dev.belay.feature.access;

import dev.belay.cluster.Singletons;
import dev.belay.decision.access.AccessInput;
import dev.belay.decision.access.Directory;
import dev.belay.decision.access.LoginProvider;
import dev.belay.decision.access.LoginProviders;
import dev.belay.decision.access.OidcProvider;
import dev.belay.decision.access.Role;
import dev.belay.http.ApiContext;
import dev.belay.http.Caller;
import dev.belay.http.HandlerGroup;
import dev.belay.http.Problem;
import dev.belay.http.ProblemException;
import dev.belay.http.QueryParameters;
import dev.belay.http.ReplyAwaiter;
import dev.belay.http.RequestBody;
import dev.belay.http.Resource;
import dev.belay.http.Responses;
import dev.belay.http.RouteTable;
import dev.belay.input.FieldReader;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.apache.pekko.http.javadsl.model.HttpEntity;
import org.apache.pekko.http.javadsl.model.HttpRequest;
import org.apache.pekko.http.javadsl.model.HttpResponse;

/** Serves {@code /providers}. */
public record ProviderResource(ApiContext api, AccountStore store) implements Resource {

    public record DirectoryView(
            String name,
            List<String> servers,
            Optional<String> caCertificate,
            String baseDn,
            String bindDn,
            String userAttribute,
            List<GroupView> groups) {}

    public record OidcView(
            String name,
            String issuer,
            Optional<String> caCertificate,
            String clientId,
            List<String> scopes,
            String groupsClaim,
            List<GroupView> groups) {}

    public record GroupView(String group, Role role, List<String> vms, boolean files) {}

    /** What one server has answered. */
    public record TestResult(String server, boolean works, String result, List<String> groups) {}

    @Override
    public void register(RouteTable routes) {
        routes.on("listProviders", this::list);
        routes.onWithPathParameter("setProvider", this::set);
        routes.onWithPathParameter("removeProvider", this::remove);
        routes.onWithPathParameter("testProvider", this::test);
    }

    private static Record view(LoginProvider provider) {
        var groups =
                provider.groups().stream()
                        .map(entry ->
                                new GroupView(
                                        entry.group(),
                                        entry.permissions().role(),
                                        entry.permissions().vms(),
                                        entry.permissions().files()))
                        .toList();
        return switch (provider) {
            case Directory ldap ->
                    new DirectoryView(
                            ldap.name(),
                            ldap.servers(),
                            ldap.caCertificate(),
                            ldap.baseDn(),
                            ldap.bindDn(),
                            ldap.userAttribute(),
                            groups);
            case OidcProvider oidc ->
                    new OidcView(
                            oidc.name(),
                            oidc.issuer(),
                            oidc.caCertificate(),
                            oidc.clientId(),
                            oidc.scopes(),
                            oidc.groupsClaim(),
                            groups);
        };
    }

    private HttpResponse list(HttpRequest request) {
        QueryParameters.parseAndValidate(request);
        return api.respondWith(
                api.state(Singletons.LOGIN_PROVIDERS).all().stream()
                        .map(ProviderResource::view)
                        .toList());
    }

    private HttpResponse set(String name, HttpRequest request) {
        QueryParameters.parseAndValidate(request);
        // A provider alone would leave nobody to log in while it is down.
        if (!store.accounts().requiresAuthentication()) {
            throw ProblemException.conflict(
                    "The cluster has no local account yet. Nothing was changed.",
                    "Add an admin first: belay user add");
        }
        var current = api.state(Singletons.LOGIN_PROVIDERS).find(name);
        var provider =
                RequestBody.read(
                        (HttpEntity.Strict) request.entity(),
                        "groups, and the settings of a directory or an issuer",
                        fields -> ProviderReader.read(name, current, fields));
        if (current.filter(provider::admitsSameUsersAs).isPresent()) {
            submit(request, new LoginProviders.SetProvider(provider));
        } else {
            submitAndLogOut(request, name, new LoginProviders.SetProvider(provider));
        }
        return Responses.json(200, view(provider));
    }

    private HttpResponse remove(String name, HttpRequest request) {
        QueryParameters.parseAndValidate(request);
        var _ = require(name);
        submitAndLogOut(request, name, new LoginProviders.RemoveProvider(name));
        return Responses.json(200, Map.of("removed", name));
    }

    /**
     * The first logout is for a request that fails halfway, and the second for logins in between.
     */
    private void submitAndLogOut(HttpRequest request, String name, LoginProviders.Input input) {
        logOutUsers(request, name);
        submit(request, input);
        logOutUsers(request, name);
    }

    private void submit(HttpRequest request, LoginProviders.Input input) {
        api.submitAndCatchUp(request, "change a login provider", Singletons.LOGIN_PROVIDERS, input);
    }

    private void logOutUsers(HttpRequest request, String name) {
        var input = new AccessInput.LogOutProvider(name);
        api.replyAwaiter()
                .await(
                        ReplyAwaiter.RequestInfo.idempotent(
                                "end the sessions of a login provider", "/api/v1/users"),
                        store.request(input, Caller.of(request).auditRecord(input)),
                        AccessResource::toProblem);
    }

    private HttpResponse test(String name, HttpRequest request) {
        var user =
                QueryParameters.parseAndValidate(request, "user")
                        .text("user")
                        .map(text -> text.replace(LoginProvider.SEPARATOR + name, ""));
        return Responses.json(
                200,
                switch (require(name)) {
                    case Directory ldap ->
                            HandlerGroup.mapInParallel(
                                    ldap.servers(),
                                    server -> resultOf(server, () -> test(ldap, server, user)));
                    case OidcProvider oidc -> List.of(resultOf(oidc.issuer(), () -> test(oidc)));
                });
    }

    private static TestResult resultOf(String server, ExternalSessions.Call<TestResult> test) {
        return HandlerGroup.callBlocking(() -> {
            try {
                return test.run();
            } catch (ProviderCall.UnavailableException e) {
                return new TestResult(
                        server,
                        false,
                        ReplyAwaiter.asSentence(String.valueOf(e.getMessage())),
                        List.of());
            }
        });
    }

    private static TestResult test(OidcProvider provider) throws ProviderCall.UnavailableException {
        var check = OidcClient.check(provider);
        var clientProblem =
                check.clientProblem()
                        .map(cause ->
                                "The provider rejects the client ID or secret: %s."
                                        .formatted(FieldReader.toDisplayText(cause, 200)));
        return new TestResult(
                provider.issuer(),
                clientProblem.isEmpty(),
                clientProblem.orElse(
                        "Belay can read its metadata and %d keys. Only a login tests the redirect URI, scopes and groups."
                                .formatted(check.keyCount())),
                List.of());
    }

    private static TestResult test(Directory directory, String server, Optional<String> user)
            throws ProviderCall.UnavailableException {
        var verdict =
                LdapClient.ask(directory, server, user.orElse("belay-test"), Optional.empty());
        if (user.isEmpty()) {
            return new TestResult(server, true, "Belay can log in and search.", List.of());
        }
        return switch (verdict) {
            case LdapClient.Refused(var cause) ->
                    new TestResult(server, false, ReplyAwaiter.asSentence(cause), List.of());
            case LdapClient.Member(var permissions, var groups) ->
                    new TestResult(
                            server,
                            permissions.isPresent(),
                            permissions
                                    .map(granted ->
                                            "The user gets the role %s. Only a login shows whether the directory accepts the password."
                                                    .formatted(granted.describe()))
                                    .orElse("None of the user's groups has a role."),
                            groups);
        };
    }

    private LoginProvider require(String name) {
        return api.state(Singletons.LOGIN_PROVIDERS)
                .find(name)
                .orElseThrow(() ->
                        new ProblemException(
                                Problem.Code.ACCOUNT_NOT_FOUND,
                                "There is no login provider '%s'."
                                        .formatted(FieldReader.toDisplayText(name)),
                                "List them: belay provider list"));
    }
}
