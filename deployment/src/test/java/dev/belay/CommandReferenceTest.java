package dev.belay;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;

/** Checks the manual's list of commands, or rewrites it with {@code -Dgolden.write=true}. */
class CommandReferenceTest {
    private static final Path PAGE = Path.of("../docs/cli.md");
    private static final Pattern GENERATED_BLOCK =
            Pattern.compile("(?s)<!-- Generated .*?```\n(.*?)```");

    @Test
    void referenceMatchesCommands() throws IOException {
        var page = Files.readString(PAGE);
        var block = GENERATED_BLOCK.matcher(page);
        assertThat(block.find()).as("%s has a generated block", PAGE).isTrue();
        var synopsis = CommandSynopsis.of(Main.commandLine());

        if (Boolean.getBoolean("golden.write")) {
            Files.writeString(
                    PAGE,
                    page.substring(0, block.start(1)) + synopsis + page.substring(block.end(1)));
            return;
        }
        assertThat(block.group(1).lines().toList())
                .as(
                        "docs/cli.md is stale. Run: ./belay check -pl deployment -Dtest=CommandReferenceTest -Dgolden.write=true")
                .containsExactlyElementsOf(synopsis.lines().toList());
    }
}
