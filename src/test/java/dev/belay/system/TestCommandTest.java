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

/**
 * Tests how {@code ./belay test} invokes Maven, and which results it keeps. A topic is a named
 * group of tests. A deep run ({@code --deep}) takes longer, and skips the topics that passed an
 * earlier deep run. A fake script replaces Maven.
 */
class TestCommandTest {
    /**
     * Runs run.sh with stubs. The stub of {@code find_parts} prints the prerequisites that the
     * tests need, such as "guest" and "browser".
     */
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
    void createCheckout() throws IOException {
        var tests = root.resolve("src/test");
        Files.createDirectories(tests.resolve("java"));
        Files.createDirectories(root.resolve("actors/src/test/java"));
        Files.createDirectories(root.resolve("target/lib"));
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
        Script.installFakeProgram(tests, "slowest.sh", "#!/bin/sh\n");
        var setup = Files.createDirectories(root.resolve("deployment/setup"));
        Script.installFakeProgram(setup, "aot.sh", "#!/bin/sh\necho trained\n");
        Script.installFakeProgram(
                setup,
                "maven.sh",
                """
                #!/bin/sh
                [ "$1" != --help ] || exec echo " -o,--offline   Work offline"
                echo "maven: $*"
                case $* in *"tags=lockstep -pl deployment") echo "Tests run: 0" ;; esac
                case $* in *-Dtest=SavingTest*) echo "Tests run: 1" ;; esac
                case $* in *-q\\ spotless:apply*) exit ;; esac
                case $* in *spotless:check*) exec test ! -e target/test-results/format.fails ;; esac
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

    private String runExpectingExitCode(int expectedExitCode, String... args) throws IOException {
        var command = new ArrayList<>(List.of("bash", "-c", LAUNCHER, "belay", root.toString()));
        command.addAll(List.of(args));
        var process = new ProcessBuilder(command).redirectErrorStream(true).start();
        try (var reader = process.inputReader()) {
            var output = reader.readAllAsString();
            assertThat(process.onExit().join().exitValue()).as(output).isEqualTo(expectedExitCode);
            return output;
        }
    }

    private Path injectFailure(String runName) throws IOException {
        var results = Files.createDirectories(root.resolve("target/test-results"));
        return Files.createFile(results.resolve(runName + ".fails"));
    }

    @Test
    void runsLintAndUnitAndSmokeTestsByDefault() throws IOException {
        assertThat(runExpectingExitCode(0))
                .containsSubsequence(
                        "linted",
                        "guest\n",
                        "verify",
                        "spotless:check",
                        "trained",
                        "static analysis passed",
                        "-Dbelay.tags=smoke\n",
                        "passed after")
                .doesNotContain("debian");
    }

    @Test
    void runsOnlySmokeTestsWhenRequested() throws IOException {
        assertThat(runExpectingExitCode(0, "smoke"))
                .containsSubsequence("guest\n", "-Dbelay.tags=smoke\n")
                .doesNotContain("linted", "static analysis");
    }

    @Test
    void defaultRunFailsWhenSmokeTestsFail() throws IOException {
        injectFailure("smoke");

        assertThat(runExpectingExitCode(1)).contains("failed after", "target/test-results/smoke");
    }

    @Test
    void failsWhenStaticAnalysisFails() throws IOException {
        injectFailure("analysis");

        assertThat(runExpectingExitCode(1))
                .contains("static analysis failed")
                .doesNotContain("tags=smoke");
    }

    @Test
    void failsWhenCodeIsNotFormatted() throws IOException {
        injectFailure("format");

        assertThat(runExpectingExitCode(1))
                .contains("'./belay check' formats the code")
                .doesNotContain("tags=smoke");
        assertThat(runExpectingExitCode(1, "unit")).contains("FAILED");
        assertThat(root.resolve("target/test-results/unit/maven.log"))
                .content()
                .contains("spotless:check");
    }

    private void injectWarning(String file) throws IOException {
        Files.writeString(
                root.resolve("warnings"),
                "[WARNING] %s:[7,9] [UnusedVariable] Never read.\n".formatted(root.resolve(file)));
    }

    @Test
    void warningInNonExemptFileFailsEveryRunUntilFixed() throws IOException {
        injectWarning("actors/New.java");

        assertThat(runExpectingExitCode(1)).contains("New.java:[7,9]").doesNotContain("tags=smoke");
        assertThat(runExpectingExitCode(1, "check")).contains("New.java:[7,9]");
        assertThat(runExpectingExitCode(1, "check", "-q", "-pl", "actors"))
                .contains("New.java:[7,9]");
        assertThat(root.resolve("target/test-results/analysis.log"))
                .content()
                .contains("-pl actors")
                .doesNotContain(" -q ");
        Files.writeString(root.resolve("warnings"), "");
        assertThat(runExpectingExitCode(0, "check")).contains("static analysis passed");
    }

    @Test
    void exemptFileWithWarningPassesAndIsNotRecompiled() throws IOException {
        injectWarning("actors/Old.java");
        var log = root.resolve("target/test-results/analysis.log");

        assertThat(runExpectingExitCode(0, "check")).doesNotContain("Old.java");
        assertThat(log).content().contains("Old.java");
        runExpectingExitCode(0, "check");
        assertThat(log).content().doesNotContain("Old.java");
    }

    @Test
    void topicsRunSequentiallyWithTheirPrerequisites() throws IOException {
        assertThat(runExpectingExitCode(0, "lockstep", "backup", "-pl", "src/test"))
                .containsSubsequence(
                        "guest debian programs\n",
                        "-Ponly-tagged -Dbelay.tags=lockstep -pl src/test\n",
                        "-Ponly-tagged -Dbelay.tags=backup -pl src/test\n");
    }

    @Test
    void unitTestsDoNotNeedRootButOtherTopicsDo() throws IOException {
        assertThat(runExpectingExitCode(0, "unit")).doesNotContain("needs root", "parts:");
        assertThat(runExpectingExitCode(0, "unit", "lockstep")).contains("needs root", "guest\n");
    }

    @Test
    void runsNamedTestRegardlessOfTopic() throws IOException {
        assertThat(runExpectingExitCode(0, "--deep", "-Dtest=SavingTest#once"))
                .contains("debian", "-Dbelay.tags=any() -Dtest=SavingTest#once -Dbelay.deep=true");
    }

    @Test
    void failsWhenNameMatchesNoTest() throws IOException {
        assertThat(runExpectingExitCode(1, "-Dtest=TypoTest")).contains("no test matches");
    }

    @Test
    void rejectsUnknownTopicBeforeRunningAnything() throws IOException {
        assertThat(runExpectingExitCode(2, "lockstep", "backups"))
                .contains("no test topic 'backups'", "unit lockstep backup")
                .doesNotContain("maven:");
    }

    @Test
    void mistypedOptionKeepsLogsOfLastFailure() throws IOException {
        injectFailure("lockstep");
        runExpectingExitCode(1, "lockstep", "--offline");

        assertThat(runExpectingExitCode(2, "lockstep", "--depe"))
                .contains("unknown option '--depe'");
        assertThat(root.resolve("target/test-results/lockstep/maven.log"))
                .content()
                .contains("--offline");
    }

    @Test
    void topicThatRanNoTestsDoesNotPass() throws IOException {
        assertThat(runExpectingExitCode(1, "lockstep", "-pl", "deployment"))
                .contains("lockstep   no tests");
        assertThat(runExpectingExitCode(0, "lockstep", "backup", "-pl", "deployment"))
                .contains("lockstep   no tests", "backup     passed");
    }

    @Test
    void continuesAfterFailedTopicAndKeepsOnlyItsLogs() throws IOException {
        injectFailure("lockstep");

        assertThat(runExpectingExitCode(1, "--deep"))
                .containsSubsequence("lockstep   FAILED", "backup     passed");
        assertThat(root.resolve("target/test-results/lockstep/labs/node.log")).exists();
        assertThat(root.resolve("target/test-results/backup/labs")).doesNotExist();
    }

    @Test
    void deepRunSkipsPassedTopicsUntilCheckoutIsModified() throws IOException {
        var failureMarker = injectFailure("lockstep");
        runExpectingExitCode(1, "--deep");
        Files.delete(failureMarker);

        assertThat(runExpectingExitCode(0, "--deep"))
                .contains("tags=lockstep", "unit       passed earlier", "backup     passed earlier")
                .doesNotContain("tags=backup");
        assertThat(runExpectingExitCode(0, "--deep", "--again")).doesNotContain("earlier");
        Files.writeString(root.resolve("pom.xml"), "changed");
        assertThat(runExpectingExitCode(0, "--deep")).doesNotContain("earlier");
    }

    @Test
    void deepRunRepeatsTopicAfterFailureInNormalRun() throws IOException {
        runExpectingExitCode(0, "--deep");
        runExpectingExitCode(0, "lockstep");
        var failureMarker = injectFailure("backup");
        runExpectingExitCode(1, "backup");
        Files.delete(failureMarker);

        assertThat(runExpectingExitCode(0, "--deep"))
                .contains("lockstep   passed earlier", "tags=backup");
    }

    @Test
    void deepRunIgnoresSuccessOfNormalOrPartialRuns() throws IOException {
        runExpectingExitCode(0, "backup");
        runExpectingExitCode(0, "--deep", "lockstep", "-pl", "actors");

        assertThat(runExpectingExitCode(0, "--deep")).doesNotContain("earlier");
    }
}
