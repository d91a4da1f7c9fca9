package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The parts of the writing guide in CONTRIBUTING.md that a machine can check. */
class WordsTest {
    private static final Path ROOT = Path.of("../..").toAbsolutePath().normalize();

    private static final String[] PRODUCT = {
        "actors/src/main", "persistence/src/main", "cluster-node/src/main", "deployment/src/main"
    };

    /** A term that is part of a path, setting or identifier is a name, and does not match. */
    private static final Pattern NONSTANDARD =
            Pattern.compile(
                    "(?i)(?<![\\w./'`<-])(arbiter|decider|leash|lifeline|leg|detour|roster|doubted"
                            + "|petition|plea|wish|patience|folder|data base|mend(ed)?|anew|readably"
                            + "|sick|network card|stands? still|go(es)? on on|admin endpoint)s?"
                            + "(?![\\w/'`=-]|\\.\\w| =)");

    /** Matches comments and characters too, so that a quote in one does not start a string. */
    private static final Pattern JAVA_TOKEN =
            Pattern.compile(
                    "(?s)/\\*.*?\\*/|//[^\\n]*|'\\\\?.'|\"\"\".*?\"\"\"|\"(?:[^\"\\\\]++|\\\\.)*+\"");

    /** A short comment that starts like this has no subject, and is unclear without the code. */
    private static final Pattern FRAGMENT =
            Pattern.compile("/\\*\\* (It|Its|Of|Who|As|Else|With|One) [^\\n]{0,80}\\*/");

    /** Older code has this many. The number may only decrease. */
    private static final int FRAGMENTS = 130;

    @Test
    void messagesUseStandardTerms() throws IOException {
        var sources = read(".java", PRODUCT);
        // These hold stored text, which must match that of released nodes.
        sources.keySet()
                .removeIf(file ->
                        file.endsWith("ServerTable.java") || file.endsWith("ReleasedVm.java"));
        sources.replaceAll((_, source) -> messages(source));

        assertThat(find(NONSTANDARD, sources)).isEmpty();
    }

    /** Glossaries and developer pages explain the names in the code, so they may use them. */
    @Test
    void theManualUsesStandardTerms() throws IOException {
        var pages = read(".md", "README.md", "docs");
        pages.keySet()
                .removeIf(
                        page -> page.startsWith("docs/developer") || page.endsWith("glossary.md"));

        assertThat(find(NONSTANDARD, pages)).isEmpty();
    }

    @Test
    void onlyMessagesAreCheckedInSourceCode() {
        var source =
                """
                // "a sick server"
                put('"', "folder", "Set belay.qemu.leash or lifeline-port", "No \\"such\\" folder.");
                """;

        assertThat(find(NONSTANDARD, Map.of(Path.of("A.java"), messages(source))))
                .containsExactly("A.java: folder");
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "high availability", "fault tolerance", "live migration", "replication",
                "split brain", "quorum", "RPO", "RTO"
            })
    void aSearchForAStandardTermFindsTheReadme(String term) throws IOException {
        assertThat(Files.readString(ROOT.resolve("README.md"))).contains(term);
    }

    @Test
    void theReadmeIsShort() throws IOException {
        assertThat(Files.readString(ROOT.resolve("README.md")).split("\\s+").length)
                .isLessThanOrEqualTo(900);
    }

    @Test
    void aCommentIsAWholeSentenceWithItsSubject() throws IOException {
        var sources = read(".java", PRODUCT);
        sources.putAll(read(".java", "src/test/tools"));

        assertThat(find(FRAGMENT, sources)).hasSizeLessThanOrEqualTo(FRAGMENTS);
    }

    /** Returns the strings of more than one word. Single words are mostly keys. */
    private static String messages(String source) {
        return String.join(
                "\n",
                JAVA_TOKEN
                        .matcher(source)
                        .results()
                        .map(MatchResult::group)
                        .filter(token -> token.startsWith("\"") && token.contains(" "))
                        .toList());
    }

    private static List<String> find(Pattern pattern, Map<Path, String> texts) {
        var found = new ArrayList<String>();
        texts.forEach((file, text) ->
                pattern.matcher(text)
                        .results()
                        .forEach(match -> found.add(file + ": " + match.group())));
        return found;
    }

    private static Map<Path, String> read(String suffix, String... paths) throws IOException {
        var texts = new TreeMap<Path, String>();
        for (var path : paths) {
            try (var files = Files.walk(ROOT.resolve(path))) {
                for (var file : files.filter(f -> f.toString().endsWith(suffix)).toList()) {
                    texts.put(ROOT.relativize(file), Files.readString(file));
                }
            }
        }
        assertThat(texts).isNotEmpty();
        return texts;
    }
}
