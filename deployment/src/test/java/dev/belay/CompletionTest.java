package dev.belay;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests Bash tab completion of VM, server and snapshot names against a fake CLI. */
@Timeout(120)
class CompletionTest {
    /**
     * The output includes an explanation line and a name with shell syntax, neither of which may be
     * offered as a completion.
     */
    private static final String FAKE_CLI =
            """
            #!/bin/sh
            case "$*" in
              'vm list') printf '%s\\n' 'NAME LEVEL' 'db RESTART' 'web SYSTEM' 'web: It has no peer.' ;;
              'server list') printf '%s\\n' 'NAME STATE' 'alpha UP' 'bravo UP' ;;
              'vm snapshots -- web') printf '%s\\n' 'VM NAME' 'web before' 'web after' 'web b$(id)' ;;
              *) exit 1 ;;
            esac
            """;

    private static final String PRINT_COMPLETIONS_SCRIPT =
            """
            COMP_WORDS=(./belay $1 "$2")
            COMP_CWORD=$((${#COMP_WORDS[@]} - 1))
            _complete_belay_names
            echo "${COMPREPLY[*]}"
            """;

    @ParameterizedTest
    @CsvSource({
        "vm stop, '', db web",
        "vm revert, w, web",
        "vm migrate web, b, bravo",
        "vm revert web, b, before",
        "vm revert unknown, '', ''"
    })
    void completesMatchingNames(String command, String prefix, String expected, @TempDir Path dir)
            throws Exception {
        Files.setPosixFilePermissions(
                Files.writeString(dir.resolve("belay"), FAKE_CLI),
                PosixFilePermissions.fromString("rwx------"));
        var bash =
                new ProcessBuilder(
                                "bash",
                                "-c",
                                Pages.NAME_COMPLETION_SCRIPT + PRINT_COMPLETIONS_SCRIPT,
                                "bash",
                                command,
                                prefix)
                        .directory(dir.toFile())
                        .redirectErrorStream(true)
                        .start();

        assertThat(new String(bash.getInputStream().readAllBytes(), UTF_8).strip())
                .isEqualTo(expected);
    }
}
