package dev.belay.cli.vm;

import com.fasterxml.jackson.dataformat.yaml.YAMLMapper;
import dev.belay.cli.client.ApiPaths;
import dev.belay.cli.client.CliException;
import dev.belay.cli.common.Session;
import java.io.Console;
import java.io.IOException;
import java.nio.file.Files;
import java.util.Optional;

/** Lets the user change a VM's specification in their editor. */
final class SpecEditor {
    private SpecEditor() {}

    static boolean hasTerminal() {
        return Optional.ofNullable(System.console()).filter(Console::isTerminal).isPresent();
    }

    static void edit(Session session, String name) throws IOException, InterruptedException {
        var shown =
                new YAMLMapper().writeValueAsString(session.client().get(ApiPaths.vm(name)).body());
        var file = Files.writeString(Files.createTempFile("belay-vm-", ".yaml"), shown);
        // The variable may contain options, as it does for git.
        int status =
                new ProcessBuilder(
                                "sh",
                                "-c",
                                "${VISUAL:-${EDITOR:-vi}} \"$1\"",
                                "sh",
                                file.toString())
                        .inheritIO()
                        .start()
                        .waitFor();
        if (status != 0 || Files.readString(file).equals(shown)) {
            Files.delete(file);
            session.println("Nothing was changed.");
            return;
        }
        try {
            var answer =
                    session.client().send("PUT", ApiPaths.vm(name), SpecFile.read(file.toString()));
            Files.delete(file);
            VmOutput.warn(session, answer.body());
            VmOutput.tell(session, answer);
        } catch (CliException e) {
            throw new CliException(
                    String.valueOf(e.getMessage()),
                    "Your edits are in %1$s. Apply them with: belay vm change -f %1$s"
                            .formatted(file));
        }
    }
}
