package dev.belay.feature.access;

import dev.belay.decision.access.AccessInput;
import dev.belay.decision.access.AccessLife;
import dev.belay.decision.access.Accounts;
import dev.belay.decision.access.Allowance;
import dev.belay.decision.access.Role;
import dev.belay.entity.Reply;
import dev.belay.feature.vm.VmResource;
import dev.belay.http.Answers;
import dev.belay.http.ApiContext;
import dev.belay.http.Caller;
import dev.belay.http.Carrier;
import dev.belay.http.Problem;
import dev.belay.http.Problem.Code;
import dev.belay.http.ProblemException;
import dev.belay.http.Query;
import dev.belay.http.RequestBody;
import dev.belay.http.Resource;
import dev.belay.http.RouteTable;
import dev.belay.input.Choice;
import dev.belay.input.Fields;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.apache.pekko.http.javadsl.model.HttpEntity;
import org.apache.pekko.http.javadsl.model.HttpRequest;
import org.apache.pekko.http.javadsl.model.HttpResponse;

/** {@code /users} and {@code /tokens}: whom the cluster lets in, and as what. */
public record AccessResource(ApiContext api, AccountStore store) implements Resource {
    private static final String NAME_FORM =
            "1 to 40 characters (a-z, 0-9, '.' or '-'), starting with a letter";
    private static final String VMS_FORM = "a VM name or a wildcard pattern like 'web*'";
    private static final int MOST = 40;

    /**
     * A person as the API shows them.
     *
     * @param invitedUntil until when they may choose a password; null: they have one
     */
    public record UserView(
            String name,
            Role role,
            List<String> vms,
            Optional<Instant> invitedUntil,
            List<LoginView> logins) {
        private static UserView of(Accounts.User user, Instant now) {
            return new UserView(
                    user.name(),
                    user.may().role(),
                    user.may().vms(),
                    user.invitation().map(Accounts.Pass::end),
                    user.logins().stream()
                            .filter(login -> login.end().isAfter(now))
                            .map(login -> new LoginView(login.name(), login.end()))
                            .toList());
        }
    }

    /**
     * @param from which machine or browser
     */
    public record LoginView(String from, Instant end) {}

    public record TokenView(
            String name, Role role, List<String> vms, Instant end, boolean expired) {
        private static TokenView of(Accounts.Token token) {
            return new TokenView(
                    token.pass().name(),
                    token.may().role(),
                    token.may().vms(),
                    token.pass().end(),
                    !token.pass().end().isAfter(Instant.now()));
        }
    }

    /**
     * What a new user needs to log in for the first time.
     *
     * @param word lets them choose a password, once. After a dot it has the fingerprint of the
     *     certificate that the node has made itself, if it has
     * @param api where to do that
     */
    public record InvitationView(
            String name, Role role, List<String> vms, String word, String api, Instant end) {}

    /**
     * @param token the word itself, which is shown only here
     */
    public record NewToken(String name, Role role, List<String> vms, String token, Instant end) {}

    @Override
    public void register(RouteTable routes) {
        routes.on("listUsers", this::users);
        routes.on("listTokens", this::tokens);
        routes.on("addUser", this::addUser);
        routes.on("issueToken", this::issueToken);
        routes.onNamed("resetPassword", this::resetPassword);
        routes.onNamed("removeUser", this::removeUser);
        routes.onNamed("removeToken", this::removeToken);
    }

    private HttpResponse users(HttpRequest request) {
        Query.of(request);
        var now = Instant.now();
        return api.show(
                store.accounts().users().stream().map(user -> UserView.of(user, now)).toList());
    }

    private HttpResponse tokens(HttpRequest request) {
        Query.of(request);
        return api.show(store.accounts().tokens().stream().map(TokenView::of).toList());
    }

    private HttpResponse addUser(HttpRequest request) {
        Query.of(request);
        var word = Secrets.invitation();
        var wish =
                RequestBody.read(
                        (HttpEntity.Strict) request.entity(),
                        "name, role and vms",
                        fields ->
                                new AccessInput.AddUser(
                                        name(fields), may(fields), Secrets.ofInvitation(word)));
        carry(Caller.of(request), "add user " + wish.name(), "/api/v1/users", wish);
        return Answers.json(
                201,
                new InvitationView(
                        wish.name(),
                        wish.may().role(),
                        wish.may().vms(),
                        word + fingerprint(),
                        ownApi(),
                        Instant.now().plus(AccessLife.INVITATION_LASTS)));
    }

    private HttpResponse resetPassword(String name, HttpRequest request) {
        Query.of(request);
        var word = Secrets.invitation();
        var accounts =
                carry(
                        Caller.of(request),
                        "reset the password of " + Fields.shown(name),
                        "/api/v1/users",
                        new AccessInput.ResetPassword(name, Secrets.ofInvitation(word)));
        var may = accounts.user(name).orElseThrow().may();
        return Answers.json(
                200,
                new InvitationView(
                        name,
                        may.role(),
                        may.vms(),
                        word + fingerprint(),
                        ownApi(),
                        Instant.now().plus(AccessLife.INVITATION_LASTS)));
    }

    private HttpResponse issueToken(HttpRequest request) {
        Query.of(request);
        var word = Secrets.token();
        var wish =
                RequestBody.read(
                        (HttpEntity.Strict) request.entity(),
                        "name, role, vms and forSeconds",
                        fields ->
                                new AccessInput.IssueToken(
                                        name(fields),
                                        may(fields),
                                        Duration.ofSeconds(
                                                fields.number(
                                                        "forSeconds",
                                                        60,
                                                        (int) AccessLife.LONGEST_TOKEN.toSeconds(),
                                                        Optional.empty())),
                                        Secrets.secret(word)));
        carry(Caller.of(request), "create token " + wish.name(), "/api/v1/tokens", wish);
        return Answers.json(
                201,
                new NewToken(
                        wish.name(),
                        wish.may().role(),
                        wish.may().vms(),
                        word,
                        Instant.now().plus(wish.length())));
    }

    private HttpResponse removeUser(String name, HttpRequest request) {
        Query.of(request);
        carry(
                Caller.of(request),
                "remove user " + Fields.shown(name),
                "/api/v1/users",
                new AccessInput.RemoveUser(name));
        return Answers.json(200, Map.of("removed", name));
    }

    private HttpResponse removeToken(String name, HttpRequest request) {
        Query.of(request);
        carry(
                Caller.of(request),
                "remove token " + Fields.shown(name),
                "/api/v1/tokens",
                new AccessInput.RemoveToken(name));
        return Answers.json(200, Map.of("removed", name));
    }

    private static String name(Fields fields) {
        var name =
                fields.text(
                        "name", MOST, NAME_FORM, text -> AccessLife.NAME.matcher(text).matches());
        return fields.required("name", name, NAME_FORM);
    }

    private static Allowance may(Fields fields) {
        var role = fields.choice("role", Choice.ROLE);
        fields.required("role", role.map(Role::word), Choice.ROLE.expected());
        var vms =
                fields.list(
                        "vms",
                        Allowance.MOST_NAMES,
                        element -> {
                            var names = element.node().asText();
                            if (!Allowance.NAMES.matcher(names).matches()) {
                                fields.fault(
                                        element.field(),
                                        "expected %s, but got '%s'"
                                                .formatted(VMS_FORM, Fields.shown(names)));
                                return Optional.<String>empty();
                            }
                            return Optional.of(names);
                        });
        return new Allowance(role.orElse(Role.VIEWER), vms);
    }

    private String fingerprint() {
        return api.endpoint()
                .outer()
                .map(outer -> "." + outer.certificate().fingerprint())
                .orElse("");
    }

    private String ownApi() {
        return api.endpoint().outsideUrl().orElseGet(this::configuredApi);
    }

    private String configuredApi() {
        return api.reader().nodes().stream()
                .filter(node -> node.name().equals(api.reader().readiness().node()))
                .map(node ->
                        node.api().isEmpty()
                                ? "%s://%s:%d"
                                        .formatted(
                                                api.endpoint().scheme(),
                                                node.address(),
                                                api.endpoint().port())
                                : node.api())
                .findFirst()
                .orElse("");
    }

    private Accounts carry(Caller caller, String what, String look, AccessInput wish) {
        if (caller.equals(Caller.ANYBODY.at(caller.from()))) {
            throw new ProblemException(
                    Caller.forbidden(
                            "Creating the first account requires root on a server, or the token from belay.http.token-file"));
        }
        return api.carrier()
                .carry(
                        new Carrier.Wish(
                                what,
                                look,
                                "Retrying is safe: duplicates are rejected, and nothing is removed twice",
                                true),
                        store.request(wish, caller.asks(wish)),
                        AccessResource::refused);
    }

    static Problem refused(Reply.Refused<Accounts> refused) {
        return new Problem(
                switch (refused.reason()) {
                    case NOT_FOUND -> Code.ACCOUNT_NOT_FOUND;
                    case EXISTS, CONFLICT -> Code.CONFLICT;
                    case UNSUPPORTED -> Code.UNSUPPORTED;
                },
                Carrier.sentence(refused.message()) + VmResource.UNCHANGED,
                switch (refused.reason()) {
                    case NOT_FOUND, EXISTS ->
                            "List users and tokens: belay user list, belay token list.";
                    case CONFLICT, UNSUPPORTED -> "Fix the problem and try again.";
                });
    }
}
