package dev.belay.cli.vm;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import com.fasterxml.jackson.dataformat.yaml.YAMLMapper;
import dev.belay.cli.client.ApiPaths;
import dev.belay.cli.client.CliException;
import dev.belay.cli.common.Session;
import dev.belay.os.Tool;
import dev.belay.spec.SpecFields;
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
        var yamlMapper = new YAMLMapper();
        // The API uses these status fields to recognize a specification that was copied from a
        // response.
        var statusFields = vm.<ObjectNode>deepCopy().retain("state", "epoch", "explanation");
        var originalYaml =
                yamlMapper.writeValueAsString(editableFields(vm))
                        + yamlMapper
                                .writeValueAsString(statusFields)
                                .replaceFirst("---", "# Status. Leave these fields as they are.");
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
            if (!editableFields(session.client().get(ApiPaths.vm(vmName)).body())
                    .equals(editableFields(vm))) {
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
            VmOutput.printWarnings(session, response.body());
            VmOutput.printStatus(session, response);
        } catch (CliException e) {
            throw new CliException(String.valueOf(e.getMessage()), recoveryHint);
        }
    }

    private static ObjectNode editableFields(JsonNode vm) {
        return vm.<ObjectNode>deepCopy()
                .remove(
                        SpecFields.STATUS_FIELDS.stream()
                                .filter(field -> !field.equals("name"))
                                .toList());
    }
}
