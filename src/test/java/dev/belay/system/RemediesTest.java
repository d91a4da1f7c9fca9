package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeSet;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;

/** Checks that the web console has a button or link for each command that a node may suggest. */
class RemediesTest {
    private static final Path REMEDIES =
            Path.of("../../cluster-node/src/main/resources/dev/belay/console/remedies.js");
    private static final Pattern ENTRY = Pattern.compile("(?m)^  '([a-z -]+)':");
    private static final Pattern SERVER_ONLY = Pattern.compile("SERVER_ONLY = \\['(.*)'];");
    private static final Pattern COMMAND = Pattern.compile("(?<![\\w/.-])belay ([a-z][a-z -]*)");

    @Test
    void everySuggestedCommandIsKnown() throws IOException {
        var script = Files.readString(REMEDIES);
        var known =
                new ArrayList<>(
                        ENTRY.matcher(script).results().map(entry -> entry.group(1)).toList());
        known.addAll(
                List.of(
                        SERVER_ONLY
                                .matcher(script)
                                .results()
                                .findFirst()
                                .orElseThrow()
                                .group(1)
                                .split("', '")));

        var commands = new TreeSet<String>();
        for (var sources :
                List.of(
                        "actors/%s",
                        "cluster-node/%s/feature",
                        "cluster-node/%s/http",
                        "cluster-node/%s/qemu",
                        "cluster-node/%s/spec")) {
            try (var files =
                    Files.walk(Path.of("../..", sources.formatted("src/main/java/dev/belay")))) {
                for (var file : files.filter(Files::isRegularFile).toList()) {
                    Files.readAllLines(file).stream()
                            .filter(line -> !line.strip().matches("(\\*|/[/*]).*"))
                            .forEach(line ->
                                    COMMAND.matcher(line)
                                            .results()
                                            .forEach(match -> commands.add(match.group(1) + " ")));
                }
            }
        }

        assertThat(commands)
                .hasSizeGreaterThan(50)
                .filteredOn(
                        command -> known.stream().noneMatch(key -> command.startsWith(key + " ")))
                .isEmpty();
    }
}
