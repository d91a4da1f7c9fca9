package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** What {@code ./belay test} asks of Maven, and what it keeps. A script stands in for Maven. */
class TestCommandTest {
    private static final String LAUNCHER =
            """
            set -euo pipefail
            root=$1 locale=(env)
            shift
            . ./run.sh
            need_root() { echo "needs root"; }
            find_build_tools() { :; }
            run_lint() { echo linted; }
            find_parts() { echo "parts: $*"; }
            if [ "${1:-}" = check ]; then run_check "${@:2}"; else run_test "$@"; fi
            """;

    @TempDir Path root;

    @BeforeEach
    void makeACheckout() throws IOException {
        var tests = root.resolve("src/test");
        Files.createDirectories(tests.resolve("java"));
        Files.createDirectories(root.resolve("actors/src/test/java"));
        Files.createDirectories(root.resolve("target"));
        Files.writeString(
                tests.resolve("topics.txt"),
                "unit 1 none no QEMU\nlockstep 2 - pairs\nbackup 3 debian,programs backups\n");
        Files.writeString(tests.resolve("java/SavingTest.java"), "@Tag(\"backup\")\n");
        Files.createFile(root.resolve("warnings"));
        var lint = Files.createDirectories(root.resolve("deployment/lint"));
        Files.writeString(lint.resolve("exempt-java.txt"), "actors/Old.java\n");
        Files.createSymbolicLink(
                lint.resolve("java-warnings.sh"),
                Path.of("../../deployment/lint/java-warnings.sh").toRealPath());
        Script.standIn(tests, "slowest.sh", "#!/bin/sh\n");
        Script.standIn(
                Files.createDirectories(root.resolve("deployment/setup")),
                "maven.sh",
                """
                #!/bin/sh
                [ "$1" != --help ] || exec echo " -o,--offline   Work offline"
                echo "maven: $*"
                case $* in *"tags=lockstep -pl deployment") echo "Tests run: 0" ;; esac
                case $* in *-Dtest=SavingTest*) echo "Tests run: 1" ;; esac
                case $* in *-q\\ spotless:apply*) exit ;; esac
                case $* in *test-compile*)
                  # Like Maven, this warns only when it has to compile.
                  mkdir -p actors/target/analysis
                  [ -e actors/target/analysis/A.class ] || cat warnings
                  touch actors/target/analysis/A.class
                  exec test ! -e target/test-results/analysis.fails ;;
                esac
                mkdir -p "$BELAY_LAB_LOGS" && touch "$BELAY_LAB_LOGS/node.log"
                [ ! -e "${BELAY_LAB_LOGS%/labs}.fails" ]
                """);
    }

    private String test(int expectedStatus, String... words) throws IOException {
        var command = new ArrayList<>(List.of("bash", "-c", LAUNCHER, "belay", root.toString()));
        command.addAll(List.of(words));
        var process = new ProcessBuilder(command).redirectErrorStream(true).start();
        try (var reader = process.inputReader()) {
            var output = reader.readAllAsString();
            assertThat(process.onExit().join().exitValue()).as(output).isEqualTo(expectedStatus);
            return output;
        }
    }

    private Path fail(String run) throws IOException {
        var results = Files.createDirectories(root.resolve("target/test-results"));
        return Files.createFile(results.resolve(run + ".fails"));
    }

    @Test
    void theDefaultIsLintTheUnitTestsAndTheSmokeSet() throws IOException {
        assertThat(test(0))
                .containsSubsequence(
                        "guest browser\n",
                        "linted",
                        "verify",
                        "static analysis passed",
                        "-Dbelay.tags=smoke\n",
                        "passed after")
                .doesNotContain("debian");
    }

    @Test
    void theSmokeSetRunsAlone() throws IOException {
        assertThat(test(0, "smoke"))
                .containsSubsequence("guest browser\n", "-Dbelay.tags=smoke\n")
                .doesNotContain("linted", "static analysis");
    }

    @Test
    void aFailedDefaultRunFails() throws IOException {
        fail("smoke");

        assertThat(test(1)).contains("failed after", "target/test-results/smoke");
    }

    @Test
    void aFindingOfErrorProneFailsTheRun() throws IOException {
        fail("analysis");

        assertThat(test(1)).contains("static analysis failed").doesNotContain("tags=smoke");
    }

    private void warnAbout(String file) throws IOException {
        Files.writeString(
                root.resolve("warnings"),
                "[WARNING] %s:[7,9] [UnusedVariable] Never read.\n".formatted(root.resolve(file)));
    }

    @Test
    void aWarningInANewFileFailsEveryRunUntilItIsFixed() throws IOException {
        warnAbout("actors/New.java");

        assertThat(test(1)).contains("New.java:[7,9]").doesNotContain("tags=smoke");
        assertThat(test(1, "check")).contains("New.java:[7,9]");
        assertThat(test(1, "check", "-q", "-pl", "actors")).contains("New.java:[7,9]");
        assertThat(root.resolve("target/test-results/analysis.log"))
                .content()
                .contains("-pl actors")
                .doesNotContain(" -q ");
        Files.writeString(root.resolve("warnings"), "");
        assertThat(test(0, "check")).contains("static analysis passed");
    }

    @Test
    void aWarningInAnExemptFilePassesAndIsNotCompiledAgain() throws IOException {
        warnAbout("actors/Old.java");
        var log = root.resolve("target/test-results/analysis.log");

        assertThat(test(0, "check")).doesNotContain("Old.java");
        assertThat(log).content().contains("Old.java");
        test(0, "check");
        assertThat(log).content().doesNotContain("Old.java");
    }

    @Test
    void topicsRunInTurnWithThePartsThatTheyNeed() throws IOException {
        assertThat(test(0, "lockstep", "backup", "-pl", "src/test"))
                .containsSubsequence(
                        "guest debian programs\n",
                        "-Ponly-tagged -Dbelay.tags=lockstep -pl src/test\n",
                        "-Ponly-tagged -Dbelay.tags=backup -pl src/test\n");
    }

    @Test
    void onlyTopicsWithLabsNeedRoot() throws IOException {
        assertThat(test(0, "unit")).doesNotContain("needs root", "parts:");
        assertThat(test(0, "unit", "lockstep")).contains("needs root", "guest\n");
    }

    @Test
    void aNamedTestRunsWhateverItsTopic() throws IOException {
        assertThat(test(0, "--deep", "-Dtest=SavingTest#once"))
                .contains("debian", "-Dbelay.tags=any() -Dtest=SavingTest#once -Dbelay.deep=true");
    }

    @Test
    void aNameThatMatchesNoTestFails() throws IOException {
        assertThat(test(1, "-Dtest=TypoTest")).contains("no test matches");
    }

    @Test
    void anUnknownTopicIsRefusedBeforeAnythingRuns() throws IOException {
        assertThat(test(2, "lockstep", "backups"))
                .contains("no test topic 'backups'", "unit lockstep backup")
                .doesNotContain("maven:");
    }

    @Test
    void aMistypedOptionKeepsTheLogsOfTheLastFailure() throws IOException {
        fail("lockstep");
        test(1, "lockstep", "--offline");

        assertThat(test(2, "lockstep", "--depe")).contains("unknown option '--depe'");
        assertThat(root.resolve("target/test-results/lockstep/maven.log"))
                .content()
                .contains("--offline");
    }

    @Test
    void aTopicThatRanNoTestHasNotPassed() throws IOException {
        assertThat(test(1, "lockstep", "-pl", "deployment")).contains("lockstep   no tests");
        assertThat(test(0, "lockstep", "backup", "-pl", "deployment"))
                .contains("lockstep   no tests", "backup     passed");
    }

    @Test
    void onlyAFailedTopicKeepsItsLogsAndLaterOnesStillRun() throws IOException {
        fail("lockstep");

        assertThat(test(1, "--deep")).containsSubsequence("lockstep   FAILED", "backup     passed");
        assertThat(root.resolve("target/test-results/lockstep/labs/node.log")).exists();
        assertThat(root.resolve("target/test-results/backup/labs")).doesNotExist();
    }

    @Test
    void aDeepRunResumesUntilAFileChanges() throws IOException {
        var failure = fail("lockstep");
        test(1, "--deep");
        Files.delete(failure);

        assertThat(test(0, "--deep"))
                .contains("tags=lockstep", "unit       passed earlier", "backup     passed earlier")
                .doesNotContain("tags=backup");
        assertThat(test(0, "--deep", "--again")).doesNotContain("earlier");
        Files.writeString(root.resolve("pom.xml"), "changed");
        assertThat(test(0, "--deep")).doesNotContain("earlier");
    }

    @Test
    void aShorterRunUndoesADeepPassOnlyByFailing() throws IOException {
        test(0, "--deep");
        test(0, "lockstep");
        var failure = fail("backup");
        test(1, "backup");
        Files.delete(failure);

        assertThat(test(0, "--deep")).contains("lockstep   passed earlier", "tags=backup");
    }

    @Test
    void aShorterRunDoesNotCountForADeepOne() throws IOException {
        test(0, "backup");
        test(0, "--deep", "lockstep", "-pl", "actors");

        assertThat(test(0, "--deep")).doesNotContain("earlier");
    }
}
