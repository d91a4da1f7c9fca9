package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

/**
 * Checks how the slow tests are organized. Each must have a topic, which is a JUnit tag listed in
 * {@code topics.txt}. The smoke tests, which are listed in {@code smoke.txt} and run by default,
 * must fit in a time budget. This class reads source files, because the tests of other modules are
 * not on the class path.
 */
class SuitePlanTest {
    private static final Path ROOT = Path.of("../..").toAbsolutePath().normalize();
    private static final int SMOKE_BUDGET_SECONDS = 300;
    private static final String SMOKE = "smoke";

    /** Captures a group of test annotations and the name of the annotated class or method. */
    private static final Pattern ANNOTATED_ELEMENT =
            Pattern.compile(
                    "(?ms)^ *(@(?:Tag|Test|ParameterizedTest)\\b.*?)^(?:class| +void) (\\w+)");

    private static final Pattern TAG = Pattern.compile("@Tag\\(\"(\\w+)\"\\)");
    private static final Pattern TEST_ANNOTATION =
            Pattern.compile("@(Parameterized|Repeated)?Test\\b");
    private static final Pattern SUPERCLASS =
            Pattern.compile("(?m)^(?:abstract )?class \\w+ extends (\\w+)");

    /** Matches source code that starts a test cluster, QEMU or a browser. */
    private static final Pattern HEAVY_FIXTURE =
            Pattern.compile(
                    "\\b(LabExtension|Lab\\.up|LabCluster\\.start|FakeNodeLabFixture|new (QemuLab|BareMachines|Browser))\\b");

    private static final Map<Path, String> SOURCES = new TreeMap<>();
    private static final List<TaggedElement> TAGGED_TESTS = new ArrayList<>();

    /**
     * A test class or method with its tags.
     *
     * @param name either {@code Class} or {@code Class.method}
     */
    private record TaggedElement(String name, List<String> ownTags, List<String> inheritedTags) {
        List<String> topics() {
            var tags = new ArrayList<>(ownTags);
            tags.addAll(inheritedTags);
            tags.removeIf(SMOKE::equals);
            return tags;
        }
    }

    @BeforeAll
    static void readTestSources() throws IOException {
        for (var module : List.of("actors", "persistence", "cluster-node", "deployment", ".")) {
            try (var files = Files.walk(ROOT.resolve(module).resolve("src/test/java"))) {
                for (var file :
                        files.filter(path -> path.toString().endsWith("Test.java")).toList()) {
                    SOURCES.put(file, Files.readString(file));
                }
            }
        }
        SOURCES.keySet().removeIf(file -> file.endsWith("SuitePlanTest.java"));
        SOURCES.forEach(SuitePlanTest::readTags);
    }

    private static void readTags(Path file, String source) {
        var className = file.getFileName().toString().replace(".java", "");
        List<String> classTags = List.of();
        for (var match : ANNOTATED_ELEMENT.matcher(source).results().toList()) {
            var tags = TAG.matcher(match.group(1)).results().map(tag -> tag.group(1)).toList();
            if (match.group(2).equals(className)) {
                classTags = tags;
                TAGGED_TESTS.add(new TaggedElement(className, tags, List.of()));
            } else if (!tags.isEmpty()) {
                TAGGED_TESTS.add(
                        new TaggedElement(className + "." + match.group(2), tags, classTags));
            }
        }
    }

    @Test
    void smokeSetStaysWithinBudget() throws IOException {
        int seconds =
                readRows("smoke.txt").stream().mapToInt(row -> Integer.parseInt(row[0])).sum();

        assertThat(seconds)
                .as("seconds in src/test/smoke.txt: to add a test, remove another")
                .isLessThanOrEqualTo(SMOKE_BUDGET_SECONDS);
    }

    @Test
    void everySmokeTestIsListed() throws IOException {
        assertThat(
                        TAGGED_TESTS.stream()
                                .filter(test -> test.ownTags().contains(SMOKE))
                                .map(TaggedElement::name))
                .as("every smoke test has a line in src/test/smoke.txt")
                .containsExactlyInAnyOrderElementsOf(
                        readRows("smoke.txt").stream().map(row -> row[1]).toList());
    }

    @Test
    void listedTestCountMatchesEachSmokeClass() throws IOException {
        for (var row : readRows("smoke.txt")) {
            for (var source : SOURCES.entrySet()) {
                if (source.getKey().endsWith(row[1] + ".java")
                        && source.getValue().contains("@Tag(\"smoke\")")) {
                    assertThat(row[2])
                            .as("%s in src/test/smoke.txt: update its count and seconds", row[1])
                            .startsWith(countTests(source.getKey()) + " test");
                }
            }
        }
    }

    private static long countTests(Path file) throws IOException {
        var source = Files.readString(file);
        var superclass = SUPERCLASS.matcher(source);
        return TEST_ANNOTATION.matcher(source).results().count()
                + (superclass.find()
                        ? countTests(file.resolveSibling(superclass.group(1) + ".java"))
                        : 0);
    }

    @Test
    void everyTaggedTestHasExactlyOneTopic() throws IOException {
        var topics = listedTopics();

        assertThat(TAGGED_TESTS)
                .allSatisfy(test ->
                        assertThat(test.topics())
                                .as("topic of %s, one of src/test/topics.txt", test.name())
                                .hasSize(1)
                                .isSubsetOf(topics));
    }

    @Test
    void everyTopicHasTests() throws IOException {
        assertThat(TAGGED_TESTS.stream().flatMap(test -> test.topics().stream()))
                .containsAll(listedTopics());
    }

    @Test
    void everyClassWithHeavyFixtureHasTopicTag() {
        assertThat(SOURCES)
                .allSatisfy((file, source) -> {
                    if (HEAVY_FIXTURE.matcher(source).find()) {
                        assertThat(source.lines().anyMatch(line -> line.startsWith("@Tag(")))
                                .as("%s must be tagged with a topic", file.getFileName())
                                .isTrue();
                    }
                });
    }

    /** Returns all topics except "unit", which is not a tag but selects the untagged tests. */
    private static Set<String> listedTopics() throws IOException {
        return readRows("topics.txt").stream()
                .map(row -> row[0])
                .filter(topic -> !topic.equals("unit"))
                .collect(Collectors.toSet());
    }

    /**
     * Reads a table. A row of {@code topics.txt} starts with the topic. A row of {@code smoke.txt}
     * has the duration in seconds, the test's name, and a remark. For a test class, the remark
     * starts with the number of tests.
     */
    private static List<String[]> readRows(String file) throws IOException {
        return Files.readAllLines(Path.of(file)).stream()
                .filter(line -> !line.isBlank() && !line.startsWith("#"))
                .map(line -> line.split(" +", 3))
                .toList();
    }
}
