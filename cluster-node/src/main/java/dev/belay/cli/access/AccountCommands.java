package dev.belay.cli.access;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.belay.cli.client.ApiClient;
import dev.belay.cli.client.ApiPaths;
import dev.belay.cli.common.ApiCommand;
import dev.belay.cli.common.ConnectionOptions;
import dev.belay.cli.common.Durations;
import dev.belay.cli.common.Environment;
import dev.belay.cli.common.Session;
import dev.belay.cli.common.TextTable;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.net.URI;
import java.util.List;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ObjectNode;

/** Implements {@code belay user} and {@code belay token}, which manage access to the cluster. */
public final class AccountCommands {
    private AccountCommands() {}

    /** The options that define the permissions of a user or token. */
    static final class RoleOptions {
        @Option(
                names = "--role",
                required = true,
                paramLabel = "<role>",
                description = {
                    "viewer: read-only. operator: can also manage VMs and evacuate servers.",
                    "admin: can also remove disks and nodes, and manage access.",
                    "metrics: only for a token, which can then read nothing but the metrics"
                })
        private String role = "";

        @Option(
                names = "--vms",
                paramLabel = "<names>",
                split = ",",
                description =
                        "Restrict access to these VMs (comma-separated). Quote wildcards: 'web*'")
        private List<String> vms = List.of();

        @Option(
                names = "--files",
                description =
                        "Also allow listing and downloading the files in these VMs' backups, which an admin always may")
        private boolean mayReadFiles;

        ObjectNode toRequestBody(String name) {
            return toRequestBody().put("name", name);
        }

        ObjectNode toRequestBody() {
            var body = ApiClient.MAPPER.createObjectNode().put("role", role);
            var vmNames = body.putArray("vms");
            vms.forEach(vmNames::add);
            return mayReadFiles ? body.put("files", true) : body;
        }
    }

    @Command(
            name = "user",
            description = {
                "Manage user accounts and their roles.",
                "Once an account exists, everyone except root on the server must log in."
            })
    public static final class UserCommand extends ApiCommand {

        public UserCommand(Environment environment) {
            super(environment);
        }

        @Command(
                description = {
                    "Invite a user, and print the command they run to set a password.",
                    "The invitation code is single-use and valid for 24 hours. Until it is used, you can run this command again for a new code."
                })
        int add(
                @Parameters(paramLabel = "<name>", description = "User name") String name,
                @Mixin RoleOptions roleOptions) {
            return connection.run(session -> {
                var response = session.client().post("/users", roleOptions.toRequestBody(name));
                session.print(response, () -> printInvitation(session, name, response.body()));
            });
        }

        @Command(
                description =
                        "Reset a user's password and end their sessions. Prints a new invitation.")
        int reset(@Parameters(paramLabel = "<name>", description = "User name") String name) {
            return connection.run(session -> {
                var response =
                        session.client()
                                .sendWithoutBody(
                                        "POST", "/users/" + ApiPaths.encode(name) + "/reset");
                session.print(response, () -> printInvitation(session, name, response.body()));
            });
        }

        @Command(
                description = {
                    "Change your own password, and end your other sessions.",
                    "Without a terminal, this command reads the current and the new password from stdin, one per line."
                })
        int passwd() {
            return connection.run(session -> {
                var stdin = new BufferedReader(new InputStreamReader(System.in, UTF_8));
                var body =
                        ApiClient.MAPPER
                                .createObjectNode()
                                .put(
                                        "password",
                                        LoginCommand.readPassword(stdin, "Current password: "))
                                .put("newPassword", LoginCommand.readNewPassword(stdin));
                session.printSummary(
                        session.client()
                                .send("PUT", "/session/password", ApiClient.Content.json(body)),
                        () -> "Your password was changed.");
            });
        }

        @Command(description = "Replace a user's role and VMs. This also applies to open sessions.")
        int change(
                @Parameters(paramLabel = "<name>", description = "User name") String name,
                @Mixin RoleOptions roleOptions) {
            return connection.run(session -> {
                var response =
                        session.client()
                                .send(
                                        "PATCH",
                                        "/users/" + ApiPaths.encode(name),
                                        ApiClient.Content.json(roleOptions.toRequestBody()));
                session.reportWarnings(response.body());
                session.printSummary(response, () -> "The role of %s was changed.".formatted(name));
            });
        }

        @Command(
                description = {
                    "Set up two-factor login for yourself, with an authenticator app. This ends your other sessions.",
                    "Without a terminal, this command reads your password and the code from stdin, one per line."
                })
        int totp(@Option(names = "--off", description = "Turn it off") boolean off) {
            return connection.run(off ? TotpDialog::disable : TotpDialog::enable);
        }

        @Command(
                name = "require-totp",
                description =
                        "Require two-factor login of all local users. Until they set it up, they can do nothing else.")
        int requireTotp(@Option(names = "--off", description = "Stop requiring it") boolean off) {
            return connection.run(session ->
                    session.printSummary(
                            session.client()
                                    .sendWithoutBody(off ? "DELETE" : "PUT", "/totp-requirement"),
                            () ->
                                    off
                                            ? "Two-factor login is optional."
                                            : "Two-factor login is required."));
        }

        /**
         * Prints the invitation, whose code is in the JSON field "word". The hint about the web
         * console goes to stderr, because scripts parse stdout.
         */
        private static void printInvitation(Session session, String name, JsonNode invitation) {
            session.println(
                    "%s can use this invitation once, within 24 hours:  belay login %s %s"
                            .formatted(
                                    name,
                                    shortAddress(invitation),
                                    invitation.path("word").asString("")));
            session.out().flush();
            session.report(
                    "Or choose 'Use an invitation code' in the web console: %s/"
                            .formatted(invitation.path("api").asString("")));
        }

        private static String shortAddress(JsonNode invitation) {
            var apiUrl = URI.create(invitation.path("api").asString(""));
            return "https".equals(apiUrl.getScheme())
                    ? apiUrl.getRawAuthority()
                    : apiUrl.toString();
        }

        @Command(description = "List users and their login sessions.")
        int list() {
            return connection.run(session -> {
                var response = session.client().get("/users");
                var loginInfo =
                        session.isJsonOutput() ? response : session.client().get("/session");
                session.print(
                        response,
                        () -> {
                            TextTable.print(
                                    session.out(),
                                    response.body(),
                                    "name",
                                    "role",
                                    "vms",
                                    "totp",
                                    "invitedUntil",
                                    "logins",
                                    "files");
                            printLoginAddress(session, loginInfo.body());
                        });
            });
        }

        private static void printLoginAddress(Session session, JsonNode loginInfo) {
            var apiUrl = loginInfo.path("loginAt").asString("");
            if (!apiUrl.isEmpty()) {
                session.println(
                        "Users log in at %s. The fingerprint of the certificate is %s"
                                .formatted(
                                        URI.create(apiUrl).getRawAuthority(),
                                        loginInfo.path("certificate").asString("")));
            }
        }

        @Command(description = "Remove a user and end their sessions immediately.")
        int remove(@Parameters(paramLabel = "<name>", description = "User name") String name) {
            return AccountCommands.removeAccount(connection, "/users/", name);
        }
    }

    @Command(
            name = "token",
            description = "Manage API tokens, each with a role and an expiration time.")
    public static final class TokenCommand extends ApiCommand {

        @Spec private CommandSpec spec;

        public TokenCommand(Environment environment) {
            super(environment);
        }

        @Command(
                description = {
                    "Create an API token. The token is shown only once.",
                    "Send it as 'Authorization: Bearer <token>', or pass it to belay with --token-file."
                })
        int create(
                @Parameters(
                                paramLabel = "<name>",
                                description = "Token name, such as the program that will use it")
                        String name,
                @Mixin RoleOptions roleOptions,
                @Option(
                                names = "--for",
                                required = true,
                                paramLabel = "<time>",
                                description = "Lifetime, such as 12h or 30d (maximum: 366d)")
                        String lifetimeText) {
            var lifetime = Durations.parse(spec, lifetimeText);
            return connection.run(session -> {
                var body = roleOptions.toRequestBody(name).put("forSeconds", lifetime.toSeconds());
                var response = session.client().post("/tokens", body);
                session.printSummary(response, () -> response.body().path("token").asString(""));
            });
        }

        @Command(description = "List API tokens, without their secrets.")
        int list() {
            return connection.run(session -> {
                var response = session.client().get("/tokens");
                session.printTable(response, "name", "role", "vms", "end", "expired", "files");
            });
        }

        @Command(description = "Revoke an API token immediately.")
        int remove(@Parameters(paramLabel = "<name>", description = "Token name") String name) {
            return AccountCommands.removeAccount(connection, "/tokens/", name);
        }
    }

    private static int removeAccount(ConnectionOptions connection, String pathPrefix, String name) {
        return connection.run(session -> {
            var response =
                    session.client().sendWithoutBody("DELETE", pathPrefix + ApiPaths.encode(name));
            session.reportWarnings(response.body());
            session.printSummary(response, () -> name + " was removed.");
        });
    }
}
