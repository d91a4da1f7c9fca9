package dev.belay.cli;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import dev.belay.cli.CliCommands.Environment;
import java.net.URI;
import java.net.URLEncoder;
import java.nio.charset.StandardCharsets;
import java.util.List;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** {@code belay user …} and {@code belay token …}: whom the cluster lets in. */
final class AccountCommands {
    private AccountCommands() {}

    /** What somebody may do. */
    static final class Rights {
        @Option(
                names = "--role",
                required = true,
                paramLabel = "viewer|operator|admin",
                description = {
                    "viewer looks, operator also runs VMs and empties servers,",
                    "admin also removes disks and nodes, and lets others in"
                })
        private String role = "";

        @Option(
                names = "--vms",
                paramLabel = "<names>",
                split = ",",
                description =
                        "For these VMs only: names with commas between them, * for any letters. Quote it: 'web*'")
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
                "Let people in, each with a role.",
                "From the first one on, whoever is not root on the server has to log in."
            },
            mixinStandardHelpOptions = true)
    static final class UserCommand {
        @Mixin private final Target target;

        UserCommand(Environment environment) {
            target = new Target(environment);
        }

        @Command(
                description = {
                    "Let a person in: prints the command with which they choose a password.",
                    "Its word works once, and for a day. Until then, a repeat gives another one."
                },
                mixinStandardHelpOptions = true)
        int add(
                @Parameters(paramLabel = "<name>", description = "How they will be called")
                        String name,
                @Mixin Rights rights) {
            return target.run(session -> {
                var answer = session.client().post("/users", ArmCommands.json(rights.of(name)));
                session.print(answer, () -> invite(session, name, answer.body()));
            });
        }

        /** Scripts read the invitation from stdout, so the hint goes to stderr. */
        private static void invite(Session session, String name, JsonNode user) {
            session.out()
                    .println(
                            "%s logs in with this, once, within a day:  belay login %s %s"
                                    .formatted(name, address(user), user.path("word").asText()));
            session.out().flush();
            session.err()
                    .println(
                            "Or in the console, with 'This is my first time' and the same invitation: %s/"
                                    .formatted(user.path("api").asText()));
            session.err().flush();
        }

        /** The node's address, as short as it may be typed. */
        private static String address(JsonNode invitation) {
            var api = URI.create(invitation.path("api").asText());
            return "https".equals(api.getScheme()) ? api.getRawAuthority() : api.toString();
        }

        @Command(description = "List them, with their logins", mixinStandardHelpOptions = true)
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
                session.out()
                        .println(
                                "They log in at %s. The fingerprint of its certificate is %s"
                                        .formatted(
                                                URI.create(api).getRawAuthority(),
                                                here.path("certificate").asText()));
            }
        }

        @Command(
                description = "Take somebody's account away. Their logins end at once",
                mixinStandardHelpOptions = true)
        int remove(@Parameters(paramLabel = "<name>", description = "Who") String name) {
            return AccountCommands.remove(target, "/users/", name);
        }
    }

    @Command(
            name = "token",
            description = "Let programs in, each with a role and for a while",
            mixinStandardHelpOptions = true)
    static final class TokenCommand {
        @Mixin private final Target target;

        @Spec
        @SuppressWarnings("NullAway.Init") // picocli sets it
        private CommandSpec spec;

        TokenCommand(Environment environment) {
            target = new Target(environment);
        }

        @Command(
                description = {
                    "Make a token, and print it: it is shown only now.",
                    "A program sends it as 'Authorization: Bearer <token>', and belay takes it from --token-file."
                },
                mixinStandardHelpOptions = true)
        int create(
                @Parameters(paramLabel = "<name>", description = "Which program it is for")
                        String name,
                @Mixin Rights rights,
                @Option(
                                names = "--for",
                                required = true,
                                paramLabel = "<time>",
                                description = "How long it works, like 12h or 30d; at most 366d")
                        String time) {
            var length = ArmCommands.duration(spec, time);
            return target.run(session -> {
                var body = rights.of(name).put("forSeconds", length.toSeconds());
                var answer = session.client().post("/tokens", ArmCommands.json(body));
                session.print(
                        answer, () -> session.out().println(answer.body().path("token").asText()));
            });
        }

        @Command(
                description = "List them, without the words themselves",
                mixinStandardHelpOptions = true)
        int list() {
            return target.run(session -> {
                var answer = session.client().get("/tokens");
                session.print(
                        answer,
                        () ->
                                Table.print(
                                        session.out(),
                                        answer.body(),
                                        "name",
                                        "role",
                                        "vms",
                                        "end",
                                        "expired"));
            });
        }

        @Command(
                description = "Take a token back: it is worth nothing at once",
                mixinStandardHelpOptions = true)
        int remove(@Parameters(paramLabel = "<name>", description = "Which one") String name) {
            return AccountCommands.remove(target, "/tokens/", name);
        }
    }

    private static int remove(Target target, String path, String name) {
        return target.run(session -> {
            var answer =
                    session.client()
                            .change(
                                    "DELETE",
                                    path + URLEncoder.encode(name, StandardCharsets.UTF_8));
            session.print(answer, () -> session.out().println(name + " is removed."));
        });
    }
}
