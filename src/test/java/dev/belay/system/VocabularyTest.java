package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;

/**
 * Keeps retired terms out of Java names and comments. Settings and stored data still use some of
 * them, so string literals and code quoted in Javadoc are exempt.
 */
class VocabularyTest {
    private static final Set<String> RETIRED_TERMS =
            Set.of(
                    "anew",
                    "arbiter",
                    "decider",
                    "detour",
                    "folder",
                    "folders",
                    "leash",
                    "leg",
                    "legs",
                    "lifeline",
                    "partner",
                    "patience",
                    "roster",
                    "said",
                    "sick",
                    "wish",
                    "wished");

    private static final Pattern QUOTED_TEXT =
            Pattern.compile(
                    "(?s)\"{3}.*?\"{3}|'\\\\?\"'|\"(?:[^\"\\\\\\n]++|\\\\.)*+\"|\\{@code.*?}|<pre>.*?</pre>");

    private static final Pattern WORD = Pattern.compile("[A-Z]?[a-z]+|[A-Z]+(?![a-z])");

    private static List<String> findRetiredTerms(String source) {
        return WORD.matcher(QUOTED_TEXT.matcher(source).replaceAll(" "))
                .results()
                .map(word -> word.group().toLowerCase(Locale.ROOT))
                .filter(RETIRED_TERMS::contains)
                .distinct()
                .toList();
    }

    @Test
    void javaSourcesUseNoRetiredTerms() throws IOException {
        var violations = new ArrayList<String>();
        for (var file : SafetyRulesTest.sources()) {
            if (file.toString().endsWith(".java")) {
                var source = Files.readString(file);
                findRetiredTerms(source)
                        .forEach(term -> violations.add(file.getFileName() + ": " + term));
            }
        }
        assertThat(violations)
                .as("retired terms (see docs/glossary.md for the current ones)")
                .isEmpty();
    }

    @Test
    void findsTermsInNamesAndCommentsButNotInQuotedText() {
        var source = "var dataFolder = legal(MAX_LEGS, \"leash\"); // A wish for {@code roster}";

        assertThat(findRetiredTerms(source)).containsExactly("folder", "legs", "wish");
    }
}
