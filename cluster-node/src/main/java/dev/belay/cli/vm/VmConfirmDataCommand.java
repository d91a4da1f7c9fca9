package dev.belay.cli.vm;

import dev.belay.cli.client.ApiPaths;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/** Implements {@code belay vm confirm-data}. */
@Command(
        name = "confirm-data",
        description = {
            "Vouch for the data of a VM that was started from a damaged disk copy.",
            "Check the guest's file systems and data first. New backups are then trusted again, so retention may remove those from before the damage."
        })
final class VmConfirmDataCommand extends VmSubcommand {
    @Parameters(paramLabel = "<name>", description = "VM name")
    private String name;

    @Override
    public Integer call() {
        return run(session -> {
            var response =
                    session.client().sendWithoutBody("POST", ApiPaths.vm(name) + "/confirm-data");
            session.print(
                    response,
                    () ->
                            session.println(
                                    "The data of %s is confirmed. New backups are trusted again."
                                            .formatted(name)));
        });
    }
}
