package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** Checks the documentation for broken references to pages, headings, files and tests. */
class DocumentsTest {
    private static final Path ROOT = Path.of("../..").toAbsolutePath().normalize();
    private static final Pattern TEST_REFERENCE = Pattern.compile("`(\\w+Test)\\b");

    static List<Path> documents() throws IOException {
        try (var pages = Files.walk(ROOT.resolve("docs"))) {
            return Stream.concat(
                            Stream.of("README.md", "CONTRIBUTING.md").map(ROOT::resolve),
                            pages.filter(page -> page.toString().endsWith(".md")).sorted())
                    .toList();
        }
    }

    @ParameterizedTest
    @MethodSource("documents")
    void allLinksResolve(Path document) throws IOException {
        LinkChecker.checkPage(document, ROOT);
    }

    /**
     * Packages install the manual without the repository, so the manual must include the files that
     * it links to.
     */
    @Test
    void packagedManualIncludesAllLinkTargets(@TempDir Path directory) throws IOException {
        var manual = directory.resolve("docs");
        Script.run("../../deployment/package/manual.sh", manual.toString());

        LinkChecker.checkAllPages(manual);
    }

    @ParameterizedTest
    @MethodSource("documents")
    void allMentionedTestsExist(Path document) throws IOException {
        var mentionedTests =
                LinkChecker.findMatches(TEST_REFERENCE, document).stream()
                        .map(match -> match.group(1))
                        .toList();
        assertThat(testClassNames()).containsAll(mentionedTests);
    }

    private static Stream<Path> walk(Path directory) {
        try {
            return Files.walk(directory);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static Set<String> testClassNames() throws IOException {
        try (var modules = Files.list(ROOT)) {
            // Walk only the test sources, because concurrent builds may modify other directories.
            return Stream.concat(Stream.of(ROOT), modules)
                    .map(module -> module.resolve("src/test/java"))
                    .filter(Files::isDirectory)
                    .flatMap(DocumentsTest::walk)
                    .map(file -> file.getFileName().toString())
                    .filter(name -> name.endsWith("Test.java"))
                    .map(name -> name.replace(".java", ""))
                    .collect(Collectors.toSet());
        }
    }
}
