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

/** Links from one page of the manual to another one, to a heading or to a file. */
final class Links {
    private static final Pattern LINK = Pattern.compile("]\\(([^)#:]*)(?:#([^)]*))?\\)");
    private static final Pattern HEADING = Pattern.compile("(?m)^#+ (.*)$");

    private Links() {}

    /**
     * Fails where a link of the page leads nowhere, or out of the folder that its readers have.
     *
     * @param readable all that they have
     */
    static void follow(Path page, Path readable) throws IOException {
        for (var link : found(LINK, page)) {
            var target =
                    link.group(1).isEmpty() ? page : page.resolveSibling(link.group(1)).normalize();
            assertThat(target).as("a link of %s", page).exists().startsWith(readable);
            if (link.group(2) != null) {
                assertThat(anchors(target)).as("headings of %s", target).contains(link.group(2));
            }
        }
    }

    /** Follows the links of all pages in a folder with the manual, and nothing else, in it. */
    static void followAll(Path manual) throws IOException {
        try (var files = Files.list(manual)) {
            var pages = files.filter(file -> file.toString().endsWith(".md")).toList();
            assertThat(pages).as("pages in %s", manual).isNotEmpty();
            for (var page : pages) {
                follow(page, manual);
            }
        }
    }

    static List<MatchResult> found(Pattern pattern, Path page) throws IOException {
        return pattern.matcher(Files.readString(page)).results().toList();
    }

    /** Headings become anchors in the same way where people read these pages. */
    private static Set<String> anchors(Path page) throws IOException {
        return found(HEADING, page).stream()
                .map(heading -> heading.group(1).toLowerCase(Locale.ROOT))
                .map(heading -> heading.replaceAll("[^\\w -]", "").replace(' ', '-'))
                .collect(Collectors.toSet());
    }
}
