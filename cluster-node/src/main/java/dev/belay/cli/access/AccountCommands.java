package dev.belay.cli.access;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import dev.belay.cli.client.ApiClient;
import dev.belay.cli.client.ApiPaths;
import dev.belay.cli.common.ApiCommand;
import dev.belay.cli.common.Durations;
import dev.belay.cli.common.Environment;
import dev.belay.cli.common.Session;
import dev.belay.cli.common.Table;
import dev.belay.cli.common.Target;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.util.List;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** {@code belay user …} and {@code belay token …}: whom the cluster lets in. */
public final class AccountCommands {
    private AccountCommands() {}

    /** What somebody may do. */
    static final class Rights {
        @Option(
                names = "--role",
                required = true,
                paramLabel = "viewer|operator|admin",
                description = {
                    "viewer: read-only. operator: can also manage VMs and evacuate servers.",
                    "admin: can also remove disks and nodes, and manage access"
                })
        private String role = "";

        @Option(
                names = "--vms",
                paramLabel = "<names>",
                split = ",",
                description =
                        "Restrict access to these VMs (comma-separated). Quote wildcards: 'web*'")
        private List<String> vms = List.of();

        ObjectNode of(String name) {
            var body = ApiClient.MAPPER.createObjectNode().put("name", name).put("role", role);
            var names = body.putArray("vms");
            vms.forEach(names::add);
            return body;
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
                @Mixin Rights rights) {
            return target.run(session -> {
                var answer = session.client().post("/users", rights.of(name));
                session.print(answer, () -> invite(session, name, answer.body()));
            });
        }

        @Command(
                description =
                        "Reset a user's password and end their sessions. Prints a new invitation.")
        int reset(@Parameters(paramLabel = "<name>", description = "User name") String name) {
            return target.run(session -> {
                var answer =
                        session.client()
                                .change("POST", "/users/" + ApiPaths.encoded(name) + "/reset");
                session.print(answer, () -> invite(session, name, answer.body()));
            });
        }

        @Command(
                description = {
                    "Change your own password, and end your other sessions.",
                    "Without a terminal, it reads the current and the new password from stdin, one per line."
                })
        int passwd() {
            return target.run(session -> {
                var lines =
                        new BufferedReader(
                                new InputStreamReader(System.in, StandardCharsets.UTF_8));
                var body =
                        ApiClient.MAPPER
                                .createObjectNode()
                                .put("password", LoginCommand.password(lines, "Current password: "))
                                .put("newPassword", LoginCommand.newPassword(lines));
                session.printLine(
                        session.client()
                                .send("PUT", "/session/password", ApiClient.Content.json(body)),
                        () -> "Your password was changed.");
            });
        }

        /** Scripts read the invitation from stdout, so the hint goes to stderr. */
        private static void invite(Session session, String name, JsonNode user) {
            session.println(
                    "%s can use this invitation once, within 24 hours:  belay login %s %s"
                            .formatted(name, address(user), user.path("word").asText()));
            session.out().flush();
            session.report(
                    "Or choose 'Use an invitation code' in the web console: %s/"
                            .formatted(user.path("api").asText()));
        }

        /** The node's address, as short as it may be typed. */
        private static String address(JsonNode invitation) {
            var api = URI.create(invitation.path("api").asText());
            return "https".equals(api.getScheme()) ? api.getRawAuthority() : api.toString();
        }

        @Command(
                description = "List users and their login sessions.")
        int list() {
            return target.run(session -> {
                var answer = session.client().get("/users");
                var here = session.json() ? answer : session.client().get("/session");
                session.print(
                        answer,
                        () -> {
                            Table.print(
                                    session.out(),
                                    answer.body(),
                                    "name",
                                    "role",
                                    "vms",
                                    "invitedUntil",
                                    "logins");
                            tellWhere(session, here.body());
                        });
            });
        }

        private static void tellWhere(Session session, JsonNode here) {
            var api = here.path("loginAt").asText("");
            if (!api.isEmpty()) {
                session.println(
                        "Users log in at %s. The fingerprint of the certificate is %s"
                                .formatted(
                                        URI.create(api).getRawAuthority(),
                                        here.path("certificate").asText()));
            }
        }

        @Command(
                description = "Remove a user and end their sessions immediately.")
        int remove(@Parameters(paramLabel = "<name>", description = "User name") String name) {
            return AccountCommands.remove(target, "/users/", name);
        }
    }

    @Command(
            name = "token",
            description = "Manage API tokens, each with a role and an expiration time.")
    public static final class TokenCommand extends ApiCommand {

        @Spec
        private CommandSpec spec;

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
                @Mixin Rights rights,
                @Option(
                                names = "--for",
                                required = true,
                                paramLabel = "<time>",
                                description = "Lifetime, such as 12h or 30d (maximum: 366d)")
                        String time) {
            var length = Durations.parse(spec, time);
            return target.run(session -> {
                var body = rights.of(name).put("forSeconds", length.toSeconds());
                var answer = session.client().post("/tokens", body);
                session.printLine(answer, () -> answer.body().path("token").asText());
            });
        }

        @Command(
                description = "List API tokens, without their secrets.")
        int list() {
            return target.run(session -> {
                var answer = session.client().get("/tokens");
                session.printTable(answer, "name", "role", "vms", "end", "expired");
            });
        }

        @Command(description = "Revoke an API token immediately.")
        int remove(@Parameters(paramLabel = "<name>", description = "Token name") String name) {
            return AccountCommands.remove(target, "/tokens/", name);
        }
    }

    private static int remove(Target target, String path, String name) {
        return target.run(session -> {
            var answer = session.client().change("DELETE", path + ApiPaths.encoded(name));
            session.printLine(answer, () -> name + " was removed.");
        });
    }
}
