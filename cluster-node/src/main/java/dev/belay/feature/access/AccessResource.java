package dev.belay.feature.access;

import dev.belay.cluster.Singletons;
import dev.belay.decision.access.AccessInput;
import dev.belay.decision.access.AccessStateMachine;
import dev.belay.decision.access.Accounts;
import dev.belay.decision.access.ExternalUsers;
import dev.belay.decision.access.Permissions;
import dev.belay.decision.access.Role;
import dev.belay.decision.access.SecondFactors;
import dev.belay.entity.Reply;
import dev.belay.feature.vm.VmResource;
import dev.belay.http.ApiContext;
import dev.belay.http.Caller;
import dev.belay.http.Problem;
import dev.belay.http.Problem.Code;
import dev.belay.http.ProblemException;
import dev.belay.http.QueryParameters;
import dev.belay.http.ReplyAwaiter;
import dev.belay.http.RequestBody;
import dev.belay.http.Resource;
import dev.belay.http.Responses;
import dev.belay.http.RouteTable;
import dev.belay.input.EnumChoice;
import dev.belay.input.FieldReader;
import dev.belay.model.WireName;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.apache.pekko.http.javadsl.model.HttpEntity;
import org.apache.pekko.http.javadsl.model.HttpRequest;
import org.apache.pekko.http.javadsl.model.HttpResponse;

/**
 * Serves {@code /users} and {@code /tokens}, which manage the cluster's accounts and their roles.
 */
public record AccessResource(ApiContext api, AccountStore store) implements Resource {
    private static final String NAME_FORMAT =
            "1 to 40 characters (a-z, 0-9, '.' or '-'), starting with a letter";
    private static final String VM_GLOB_FORMAT = "a VM name or a wildcard pattern like 'web*'";
    private static final int MAX_NAME_LENGTH = 40;

    /**
     * A user as the API shows it.
     *
     * @param invitedUntil the deadline for choosing a password, or empty if the user already has a
     *     password
     */
    public record UserView(
            String name,
            Role role,
            List<String> vms,
            Optional<Instant> invitedUntil,
            List<LoginView> logins,
            boolean totp,
            boolean files) {
        private static UserView of(Accounts.User user, SecondFactors factors, Instant now) {
            return new UserView(
                    user.name(),
                    user.permissions().role(),
                    user.permissions().vms(),
                    user.invitation().map(Accounts.Credential::expiresAt),
                    user.sessions().stream()
                            .filter(login -> login.expiresAt().isAfter(now))
                            .map(login -> new LoginView(login.name(), login.expiresAt()))
                            .toList(),
                    user.passwordHash().isPresent() && factors.find(user.name()).isPresent(),
                    user.permissions().mayReadFiles());
        }
    }

    /**
     * An active login session.
     *
     * @param from the machine or browser that logged in
     */
    public record LoginView(String from, @WireName("end") Instant expiresAt) {}

    public record TokenView(
            String name,
            Role role,
            List<String> vms,
            @WireName("end") Instant expiresAt,
            boolean expired,
            boolean files) {
        private static TokenView of(Accounts.Token token) {
            return new TokenView(
                    token.credential().name(),
                    token.permissions().role(),
                    token.permissions().vms(),
                    token.credential().expiresAt(),
                    !token.credential().expiresAt().isAfter(Instant.now()),
                    token.permissions().mayReadFiles());
        }
    }

    /**
     * The details that a new user needs to log in for the first time.
     *
     * @param code the single-use code for choosing a password. If the node has a self-signed
     *     certificate, a dot and the certificate's fingerprint are appended.
     * @param apiUrl the URL of the API at which to redeem the code
     */
    public record InvitationView(
            String name,
            Role role,
            List<String> vms,
            @WireName("word") String code,
            @WireName("api") String apiUrl,
            @WireName("end") Instant expiresAt) {}

    /**
     * A newly issued token.
     *
     * @param token the secret value, which is never shown again
     */
    public record NewToken(
            String name,
            Role role,
            List<String> vms,
            String token,
            @WireName("end") Instant expiresAt) {}

    @Override
    public void register(RouteTable routes) {
        routes.on("listUsers", this::listUsers);
        routes.on("listTokens", this::listTokens);
        routes.on("addUser", this::addUser);
        routes.on("issueToken", this::issueToken);
        routes.onWithPathParameter("resetPassword", this::resetPassword);
        routes.onWithPathParameter("changeRole", this::changeRole);
        routes.onWithPathParameter("removeUser", this::removeUser);
        routes.onWithPathParameter("removeToken", this::removeToken);
    }

    private HttpResponse listUsers(HttpRequest request) {
        QueryParameters.parseAndValidate(request);
        var now = Instant.now();
        return api.respondWith(
                store.accounts().users().stream()
                        .filter(user -> !ExternalUsers.isGone(user, now))
                        .map(user -> UserView.of(user, api.state(Singletons.SECOND_FACTORS), now))
                        .toList());
    }

    private HttpResponse listTokens(HttpRequest request) {
        QueryParameters.parseAndValidate(request);
        return api.respondWith(store.accounts().tokens().stream().map(TokenView::of).toList());
    }

    private HttpResponse addUser(HttpRequest request) {
        QueryParameters.parseAndValidate(request);
        var invitationCode = Secrets.newInvitationCode();
        var command =
                RequestBody.read(
                        (HttpEntity.Strict) request.entity(),
                        "name, role and vms",
                        fields ->
                                new AccessInput.AddUser(
                                        parseName(fields),
                                        parsePermissions(fields),
                                        Secrets.hashInvitation(invitationCode)));
        submit(Caller.of(request), "add user " + command.name(), "/api/v1/users", command);
        return Responses.json(
                201,
                new InvitationView(
                        command.name(),
                        command.permissions().role(),
                        command.permissions().vms(),
                        invitationCode + fingerprintSuffix(),
                        apiUrl(),
                        Instant.now().plus(AccessStateMachine.INVITATION_LIFETIME)));
    }

    private HttpResponse resetPassword(String name, HttpRequest request) {
        QueryParameters.parseAndValidate(request);
        var invitationCode = Secrets.newInvitationCode();
        var accounts =
                submit(
                        Caller.of(request),
                        "reset the password of " + FieldReader.toDisplayText(name),
                        "/api/v1/users",
                        new AccessInput.ResetPassword(
                                name, Secrets.hashInvitation(invitationCode)));
        forgetSecondFactor(request, name);
        var permissions = accounts.user(name).orElseThrow().permissions();
        return Responses.json(
                200,
                new InvitationView(
                        name,
                        permissions.role(),
                        permissions.vms(),
                        invitationCode + fingerprintSuffix(),
                        apiUrl(),
                        Instant.now().plus(AccessStateMachine.INVITATION_LIFETIME)));
    }

    private HttpResponse issueToken(HttpRequest request) {
        QueryParameters.parseAndValidate(request);
        var token = Secrets.newToken();
        var command =
                RequestBody.read(
                        (HttpEntity.Strict) request.entity(),
                        "name, role, vms and forSeconds",
                        fields ->
                                new AccessInput.IssueToken(
                                        parseName(fields),
                                        parsePermissions(fields),
                                        Duration.ofSeconds(
                                                fields.number(
                                                        "forSeconds",
                                                        60,
                                                        (int)
                                                                AccessStateMachine
                                                                        .MAX_TOKEN_LIFETIME
                                                                        .toSeconds(),
                                                        Optional.empty())),
                                        Secrets.hashSecret(token)));
        submit(Caller.of(request), "create token " + command.name(), "/api/v1/tokens", command);
        return Responses.json(
                201,
                new NewToken(
                        command.name(),
                        command.permissions().role(),
                        command.permissions().vms(),
                        token,
                        Instant.now().plus(command.lifetime())));
    }

    private HttpResponse changeRole(String name, HttpRequest request) {
        QueryParameters.parseAndValidate(request);
        var permissions =
                RequestBody.read(
                        (HttpEntity.Strict) request.entity(),
                        "role and vms",
                        AccessResource::parsePermissions);
        var warnings =
                submitAndWarn(
                        request,
                        "change the role of " + FieldReader.toDisplayText(name),
                        new AccessInput.ChangeRole(name, permissions));
        return Responses.json(200, Map.of("changed", name, "warnings", warnings));
    }

    private HttpResponse removeUser(String name, HttpRequest request) {
        QueryParameters.parseAndValidate(request);
        var warnings =
                submitAndWarn(
                        request,
                        "remove user " + FieldReader.toDisplayText(name),
                        new AccessInput.RemoveUser(name));
        forgetSecondFactor(request, name);
        return Responses.json(200, Map.of("removed", name, "warnings", warnings));
    }

    private void forgetSecondFactor(HttpRequest request, String name) {
        if (api.state(Singletons.SECOND_FACTORS).find(name).isPresent()) {
            api.submit(
                    request,
                    "remove a second factor",
                    Singletons.SECOND_FACTORS,
                    new SecondFactors.DisableTotp(name));
        }
    }

    /** Returns a warning if the command has left the cluster without a local admin. */
    private List<String> submitAndWarn(
            HttpRequest request, String description, AccessInput command) {
        boolean hadAdmin = store.accounts().hasLocalAdmin();
        var accounts = submit(Caller.of(request), description, "/api/v1/users", command);
        return hadAdmin && !accounts.hasLocalAdmin()
                ? List.of("That was the last local admin. Root on a node can add a new one.")
                : List.of();
    }

    private HttpResponse removeToken(String name, HttpRequest request) {
        QueryParameters.parseAndValidate(request);
        submit(
                Caller.of(request),
                "remove token " + FieldReader.toDisplayText(name),
                "/api/v1/tokens",
                new AccessInput.RemoveToken(name));
        return Responses.json(200, Map.of("removed", name));
    }

    private static String parseName(FieldReader fields) {
        var name =
                fields.text(
                        "name",
                        MAX_NAME_LENGTH,
                        NAME_FORMAT,
                        text -> AccessStateMachine.NAME_PATTERN.matcher(text).matches());
        return fields.required("name", name, NAME_FORMAT);
    }

    static Permissions parsePermissions(FieldReader fields) {
        var role = fields.choice("role", EnumChoice.ROLE);
        fields.required("role", role.map(Role::label), EnumChoice.ROLE.describeOptions());
        var vms =
                fields.list(
                        "vms",
                        Permissions.MAX_GLOBS,
                        element -> {
                            var glob = element.node().asString("");
                            if (!Permissions.GLOB_SYNTAX.matcher(glob).matches()) {
                                fields.addError(
                                        element.field(),
                                        "expected %s, but got '%s'"
                                                .formatted(
                                                        VM_GLOB_FORMAT,
                                                        FieldReader.toDisplayText(glob)));
                                return Optional.<String>empty();
                            }
                            return Optional.of(glob);
                        });
        return new Permissions(role.orElse(Role.VIEWER), vms, fields.flag("files", false));
    }

    private String fingerprintSuffix() {
        return api.endpoint()
                .remoteAccess()
                .map(remoteAccess -> "." + remoteAccess.certificate().fingerprint())
                .orElse("");
    }

    private String apiUrl() {
        return api.endpoint().remoteUrl().orElseGet(this::configuredApiUrl);
    }

    private String configuredApiUrl() {
        return api.reader().nodes().stream()
                .filter(node -> node.name().equals(api.reader().readiness().node()))
                .map(node ->
                        node.apiUrl().isEmpty()
                                ? "%s://%s:%d"
                                        .formatted(
                                                api.endpoint().scheme(),
                                                node.address(),
                                                api.endpoint().port())
                                : node.apiUrl())
                .findFirst()
                .orElse("");
    }

    /**
     * Sends the command to the account store. An anonymous caller is rejected, even if no account
     * exists yet.
     */
    private Accounts submit(
            Caller caller, String description, String statusPath, AccessInput command) {
        if (caller.equals(Caller.ANONYMOUS.withAddress(caller.address()))) {
            throw new ProblemException(
                    Caller.forbidden(
                            "Creating the first account requires root on a server, or the token from belay.http.token-file"));
        }
        return api.replyAwaiter()
                .await(
                        new ReplyAwaiter.RequestInfo(
                                description,
                                statusPath,
                                "Retrying is safe: duplicates are rejected, and nothing is removed twice",
                                true),
                        store.request(command, caller.auditRecord(command)),
                        AccessResource::toProblem);
    }

    static Problem toProblem(Reply.Refused<Accounts> refusal) {
        return new Problem(
                switch (refusal.reason()) {
                    case NOT_FOUND -> Code.ACCOUNT_NOT_FOUND;
                    case EXISTS, CONFLICT -> Code.CONFLICT;
                    case UNSUPPORTED -> Code.UNSUPPORTED;
                },
                ReplyAwaiter.asSentence(refusal.message()) + VmResource.NOTHING_CHANGED,
                switch (refusal.reason()) {
                    case NOT_FOUND, EXISTS ->
                            "List users and tokens: belay user list, belay token list.";
                    case CONFLICT, UNSUPPORTED -> "Fix the problem and try again.";
                });
    }
}
