package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;

/** The suite has to stay short, or nobody runs it. So each class says what it may take. */
class SuitePlanTest {
    private static final Path ROOT = Path.of("../..").toAbsolutePath().normalize();

    /** As long as all took together when this was written: it may only fall. */
    private static final int MOST_SECONDS = 3810;

    private static final Pattern REAL = Pattern.compile("(?m)^@Tag\\(\"(qemu|lab|system)\"\\)");
    private static final Pattern DEEP = Pattern.compile("(?m)^@Tag\\(\"deep\"\\)");

    @Test
    void everyClassWithRealGuestsOrLabsIsPlanned() throws IOException {
        var planned = SuitePlan.seconds().keySet();

        assertThat(planned)
                .as("one line each in src/test/suite.txt")
                .containsExactlyInAnyOrderElementsOf(realClasses());
    }

    @Test
    void theWholeSuiteIsOverInTime() {
        int all = SuitePlan.seconds().values().stream().mapToInt(Integer::intValue).sum();

        assertThat(all)
                .as("seconds planned in src/test/suite.txt: shorten a class, or tag it deep")
                .isLessThanOrEqualTo(MOST_SECONDS);
    }

    private static Set<String> realClasses() throws IOException {
        var found = new TreeSet<String>();
        for (var module : new String[] {"persistence", "cluster-node", "deployment", "src/test"}) {
            try (var files = Files.walk(ROOT.resolve(module).resolve("src/test/java"))) {
                files.filter(file -> file.toString().endsWith("Test.java"))
                        .filter(SuitePlanTest::isReal)
                        .map(file -> file.getFileName().toString().replace(".java", ""))
                        .forEach(found::add);
            }
        }
        return found;
    }

    private static boolean isReal(Path file) {
        try {
            var text = Files.readString(file);
            return REAL.matcher(text).find() && !DEEP.matcher(text).find();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
