package dev.belay.cli.status;

import dev.belay.cli.client.ApiPaths;
import dev.belay.cli.common.ApiCommand;
import dev.belay.cli.common.Environment;
import dev.belay.input.PlainText;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.Locale;
import java.util.Optional;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import tools.jackson.databind.JsonNode;

/** Implements {@code belay activity}. */
@Command(name = "activity", description = "Show who did what, and with which result.")
public final class ActivityCommand extends ApiCommand implements Callable<Integer> {
    @Parameters(arity = "0..1", paramLabel = "<name>", description = "Show only this VM or server")
    private Optional<String> name = Optional.empty();

    @Option(names = "--by", paramLabel = "<user>", description = "Show only this user or token")
    private Optional<String> user = Optional.empty();

    @Option(
            names = {"-n", "--lines"},
            paramLabel = "<number>",
            defaultValue = "50",
            description = "Show this many operations, up to 1000. Default: ${DEFAULT-VALUE}")
    private int count;

    public ActivityCommand(Environment environment) {
        super(environment);
    }

    @Override
    public Integer call() {
        var path =
                "/activity?max="
                        + count
                        + name.map(text -> "&name=" + ApiPaths.encode(text)).orElse("")
                        + user.map(text -> "&by=" + ApiPaths.encode(text)).orElse("");
        return connection.run(session -> {
            var response = session.client().get(path);
            while (!response.body().path("complete").asBoolean(false)) {
                session.report("The node is still reading the cluster log.");
                response = session.client().get(path);
            }
            var entries = response.body().path("entries").valueStream().toList().reversed();
            session.print(response, () -> entries.forEach(entry -> session.println(format(entry))));
        });
    }

    private static String format(JsonNode entry) {
        return PlainText.maskControlCharacters(
                "%s  %-8s  %-8s  %s. %s"
                        .formatted(
                                Instant.parse(entry.path("at").asString(""))
                                        .truncatedTo(ChronoUnit.SECONDS),
                                entry.path("user").asString("Belay"),
                                entry.path("result").asString("").toLowerCase(Locale.ROOT),
                                entry.path("text").asString(""),
                                entry.path("detail").asString(""))
                        .strip());
    }
}
