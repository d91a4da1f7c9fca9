package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.explore.Rule;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/**
 * Code comments cite the safety rules in docs/developer/safety.md by number. This test checks that
 * every cited rule exists.
 */
class SafetyRulesTest {
    private static final Path ROOT = Path.of("../..").toAbsolutePath().normalize();
    private static final Pattern RULE = Pattern.compile("(?m)^### (\\d+)\\. ");

    /** Matches whitespace, including a line break inside a comment. */
    private static final String SEPARATOR = "[\\s*/]+";

    /** Matches a citation of one or more rules: {@code safety rules N, N and N}. */
    private static final Pattern CITATION =
            Pattern.compile(
                    "(?i)\\bsafety(?:\\.md|%1$srules?)?%1$s(\\d+(?:(?:,|%1$sand)%1$s\\d+)*)"
                            .formatted(SEPARATOR));

    private static final Pattern NUMBER = Pattern.compile("\\d+");

    private static Set<Integer> documentedRules() throws IOException {
        return RULE.matcher(Files.readString(ROOT.resolve("docs/developer/safety.md")))
                .results()
                .map(rule -> Integer.valueOf(rule.group(1)))
                .collect(Collectors.toSet());
    }

    private static List<Integer> citedRules(String source) {
        return CITATION.matcher(source)
                .results()
                .flatMap(citation -> numbers(citation.group(1)))
                .toList();
    }

    private static Stream<Integer> numbers(String list) {
        return NUMBER.matcher(list).results().map(number -> Integer.valueOf(number.group()));
    }

    /**
     * Returns the directories to scan. Build output is left out, because concurrent builds may
     * modify it. The directory {@code leash} holds the watchdog's C source.
     */
    private static List<Path> sourceDirectories() throws IOException {
        try (var modules = Files.list(ROOT)) {
            return Stream.concat(modules, Stream.of(ROOT))
                    .flatMap(module ->
                            Stream.of("src/main", "src/test/java", "src/test/tools", "leash")
                                    .map(module::resolve))
                    .filter(Files::isDirectory)
                    .toList();
        }
    }

    static List<Path> sources() throws IOException {
        var sources = new ArrayList<Path>();
        for (var directory : sourceDirectories()) {
            try (var files = Files.walk(directory)) {
                files.filter(file -> file.toString().matches(".*\\.(java|c)"))
                        .forEach(sources::add);
            }
        }
        return sources;
    }

    @Test
    void allCitedRulesExist() throws IOException {
        var rules = documentedRules();
        int citationCount = 0;
        for (var source : sources()) {
            var citedRules = citedRules(Files.readString(source));
            citationCount += citedRules.size();
            assertThat(rules)
                    .as("existing rules, which must include those cited by %s", source)
                    .containsAll(citedRules);
        }
        assertThat(citationCount).isPositive();
    }

    @Test
    void allRulesUsedByModelCheckerExist() throws IOException {
        assertThat(documentedRules())
                .containsAll(
                        Arrays.stream(Rule.values())
                                .flatMap(rule -> numbers(rule.safetyDocSections()))
                                .toList());
    }

    @Test
    void detectsCitationOfUnknownRule() throws IOException {
        var comment =
                " * Example (safety rules %d, %d\n     * and\n * %d), see safety %d."
                        .formatted(1, 14, 99, 2);

        assertThat(citedRules(comment)).containsExactly(1, 14, 99, 2);
        assertThat(documentedRules()).contains(1, 14, 2).doesNotContain(99);
    }
}
