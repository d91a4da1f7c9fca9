package dev.belay.cli.vm;

import dev.belay.cli.client.ApiPaths;
import dev.belay.cli.client.CliException;
import dev.belay.cli.common.Session;
import dev.belay.os.Tool;
import dev.belay.spec.SpecYaml;
import java.io.IOException;
import java.lang.ProcessBuilder.Redirect;
import java.nio.file.Files;
import java.util.List;

/** Lets the user change a VM's specification in their editor. */
final class SpecEditor {
    private SpecEditor() {}

    static void edit(Session session, String vmName, CapacityOverride override)
            throws IOException, InterruptedException {
        var vm = session.client().get(ApiPaths.vm(vmName)).body();
        var originalYaml = SpecYaml.forEditing(vm);
        var file = Files.writeString(Files.createTempFile("belay-vm-", ".yaml"), originalYaml);
        // Run the editor through a shell, because $VISUAL and $EDITOR may include arguments.
        int exitCode =
                Tool.of(
                                List.of(
                                        "sh",
                                        "-c",
                                        "${VISUAL:-${EDITOR:-vi}} \"$1\"",
                                        "sh",
                                        file.toString()))
                        .withRedirects(Redirect.INHERIT, Redirect.INHERIT, Redirect.INHERIT)
                        .spawn()
                        .waitFor();
        var recoveryHint =
                "Your edits are in %1$s. Review them, then run: belay vm change %2$s -f %1$s"
                        .formatted(file, vmName);
        if (exitCode != 0) {
            throw new CliException(
                    "The editor ($EDITOR) exited with code %d. Nothing was changed."
                            .formatted(exitCode),
                    recoveryHint);
        }
        if (Files.readString(file).equals(originalYaml)) {
            Files.delete(file);
            session.println("Nothing was changed.");
            return;
        }
        try {
            if (!SpecYaml.editableFields(session.client().get(ApiPaths.vm(vmName)).body())
                    .equals(SpecYaml.editableFields(vm))) {
                throw new CliException(
                        "Someone else changed the VM while you were editing. Nothing was changed.",
                        recoveryHint);
            }
            var response =
                    session.client()
                            .send(
                                    "PUT",
                                    override.addTo(ApiPaths.vm(vmName)),
                                    SpecFile.read(file.toString()));
            Files.delete(file);
            VmOutput.printChanged(session, response);
        } catch (CliException e) {
            throw new CliException(String.valueOf(e.getMessage()), recoveryHint);
        }
    }
}
