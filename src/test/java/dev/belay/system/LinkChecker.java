package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/**
 * Checks that the relative links in Belay's Markdown manual point to existing files and headings.
 */
final class LinkChecker {
    private static final Pattern LINK = Pattern.compile("]\\(([^)#:]*)(?:#([^)]*))?\\)");
    private static final Pattern HEADING = Pattern.compile("(?m)^#+ (.*)$");

    private LinkChecker() {}

    /** Fails if a link on the page is broken or leads outside {@code root}. */
    static void checkPage(Path page, Path root) throws IOException {
        for (var link : findMatches(LINK, page)) {
            var target =
                    link.group(1).isEmpty() ? page : page.resolveSibling(link.group(1)).normalize();
            assertThat(target).as("link target in %s", page).exists().startsWith(root);
            if (link.group(2) != null) {
                assertThat(anchors(target)).as("headings of %s", target).contains(link.group(2));
            }
        }
    }

    /** Checks every page in the directory. Fails if a link leads outside the directory. */
    static void checkAllPages(Path docsDirectory) throws IOException {
        try (var files = Files.list(docsDirectory)) {
            var pages = files.filter(file -> file.toString().endsWith(".md")).toList();
            assertThat(pages).as("pages in %s", docsDirectory).isNotEmpty();
            for (var page : pages) {
                checkPage(page, docsDirectory);
            }
        }
    }

    static List<MatchResult> findMatches(Pattern pattern, Path page) throws IOException {
        return pattern.matcher(Files.readString(page)).results().toList();
    }

    /** Derives anchors from headings in the same way as Markdown renderers. */
    private static Set<String> anchors(Path page) throws IOException {
        return findMatches(HEADING, page).stream()
                .map(heading -> heading.group(1).toLowerCase(Locale.ROOT))
                .map(heading -> heading.replaceAll("[^\\w -]", "").replace(' ', '-'))
                .collect(Collectors.toSet());
    }
}
