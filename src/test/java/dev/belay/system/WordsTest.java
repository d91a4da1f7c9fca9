package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/**
 * The house style's rules about words, as far as a machine can tell. Old code breaks them in
 * places: the numbers here may only fall.
 */
class WordsTest {
    private static final Path ROOT = Path.of("../..").toAbsolutePath().normalize();

    /** A short comment that begins so names nothing: one has to read the code to understand it. */
    private static final Pattern FRAGMENT =
            Pattern.compile("/\\*\\* (It|Its|Of|Who|As|Else|With|One) [^\\n]{0,80}\\*/");

    private static final int FRAGMENTS = 140;

    private static final Pattern TYPE =
            Pattern.compile("(?m)^ *[a-z ]*\\b(?:class|record|interface|enum) ([A-Z]\\w*)");

    /** A name that stands more often means several things. */
    private static final int MOST_OF_A_NAME = 3;

    private static final int NAMES_TOO_OFTEN = 24;

    @Test
    void aCommentIsAWholeSentenceWithItsSubject() {
        var found = new ArrayList<String>();
        sources()
                .forEach((file, text) -> {
                    var fragments = FRAGMENT.matcher(text);
                    while (fragments.find()) {
                        found.add(ROOT.relativize(file) + ": " + fragments.group());
                    }
                });

        assertThat(found).hasSizeLessThanOrEqualTo(FRAGMENTS);
    }

    @Test
    void oneWordMeansOneThing() {
        var places = new HashMap<String, List<Path>>();
        sources()
                .forEach((file, text) -> {
                    var types = TYPE.matcher(text);
                    while (types.find()) {
                        places.computeIfAbsent(types.group(1), _ -> new ArrayList<>()).add(file);
                    }
                });

        assertThat(places.entrySet().stream().filter(e -> e.getValue().size() > MOST_OF_A_NAME))
                .hasSizeLessThanOrEqualTo(NAMES_TOO_OFTEN);
    }

    private static Map<Path, String> sources() {
        var texts = new HashMap<Path, String>();
        for (var directory :
                List.of(
                        "actors/src/main",
                        "persistence/src/main",
                        "cluster-node/src/main",
                        "deployment/src/main",
                        "src/test/tools")) {
            try (Stream<Path> files = Files.walk(ROOT.resolve(directory))) {
                for (var file : files.filter(f -> f.toString().endsWith(".java")).toList()) {
                    texts.put(file, Files.readString(file));
                }
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        }
        return texts;
    }
}
