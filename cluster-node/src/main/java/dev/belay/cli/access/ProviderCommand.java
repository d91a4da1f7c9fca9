package dev.belay.cli.access;

import dev.belay.cli.client.ApiPaths;
import dev.belay.cli.client.CliException;
import dev.belay.cli.common.ApiCommand;
import dev.belay.cli.common.Environment;
import dev.belay.cli.common.SettingsFile;
import dev.belay.input.PlainText;
import java.util.Optional;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** Implements {@code belay provider}. */
@Command(
        name = "provider",
        description = "Let users log in with LDAP, Active Directory or OpenID Connect.")
public final class ProviderCommand extends ApiCommand {
    private static final String NAME_HELP = "Provider name, such as example.org";

    public ProviderCommand(Environment environment) {
        super(environment);
    }

    @Command(
            description =
                    "Add or replace a login provider. If its groups change, its users are logged out.",
            footer = {
                "",
                "The file is YAML. For OpenID Connect, it has issuer, clientId, clientSecret and groups. For a directory:",
                "  servers: [ldaps://dc1.example.org]",
                "  baseDn: DC=example,DC=org",
                "  bindDn: belay@example.org",
                "  bindPassword: '...'",
                "  groups:",
                "    - {group: 'CN=IT,DC=example,DC=org', role: admin}"
            })
    int set(
            @Parameters(paramLabel = "<name>", description = NAME_HELP) String name,
            @Mixin SettingsFile file) {
        return connection.run(session ->
                session.printSummary(
                        session.client().send("PUT", path(name), file.read()),
                        () ->
                                "Provider %1$s was saved. To check it: belay provider test %1$s"
                                        .formatted(name)));
    }

    @Command(description = "List the login providers.")
    int list() {
        return connection.run(session ->
                session.printTable(
                        session.client().get("/providers"), "name", "servers", "baseDn", "issuer"));
    }

    @Command(
            description =
                    "Ask each of its servers from the node that receives this command. The exit code is 1 if one fails.")
    int test(
            @Parameters(paramLabel = "<name>", description = NAME_HELP) String name,
            @Option(
                            names = "--user",
                            paramLabel = "<user>",
                            description = "Also show this directory user's groups and role")
                    Optional<String> user) {
        return connection.run(session -> {
            var response =
                    session.client()
                            .sendWithoutBody(
                                    "POST",
                                    path(name)
                                            + "/test"
                                            + user.map(text -> "?user=" + ApiPaths.encode(text))
                                                    .orElse(""));
            session.print(
                    response,
                    () ->
                            response.body()
                                    .forEach(result -> {
                                        session.println(
                                                result.path("server").asString("")
                                                        + ": "
                                                        + result.path("result").asString(""));
                                        result.path("groups")
                                                .forEach(group ->
                                                        session.println(
                                                                "  "
                                                                        + PlainText
                                                                                .maskControlCharacters(
                                                                                        group
                                                                                                .asString(
                                                                                                        ""))));
                                    }));
            if (response.body()
                    .valueStream()
                    .anyMatch(result -> !result.path("works").asBoolean(false))) {
                throw new CliException("The test failed.", "");
            }
        });
    }

    @Command(description = "Remove a login provider, and log its users out.")
    int remove(@Parameters(paramLabel = "<name>", description = NAME_HELP) String name) {
        return connection.run(session ->
                session.printSummary(
                        session.client().sendWithoutBody("DELETE", path(name)),
                        () -> name + " was removed."));
    }

    private static String path(String name) {
        return "/providers/" + ApiPaths.encode(name);
    }
}
