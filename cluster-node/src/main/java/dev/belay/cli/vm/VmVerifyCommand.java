package dev.belay.cli.vm;

import dev.belay.cli.client.ApiClient;
import dev.belay.cli.client.ApiPaths;
import dev.belay.cli.client.CliException;
import dev.belay.cli.common.ConnectionOptions;
import dev.belay.cli.common.Session;
import java.io.IOException;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** Implements {@code belay vm verify}, which compares and repairs the copies of mirrored disks. */
@Command(
        name = "verify",
        description = {
            "Compare both copies of a running VM's mirrored disks, and repair any differences.",
            "The copy on the VM's own server wins. During a repair, the VM keeps running but is unprotected. Ctrl-C cancels the comparison.",
            "Exit codes: 0 identical or repaired, 1 differences remain or the comparison failed."
        })
final class VmVerifyCommand extends VmSubcommand {
    @Parameters(paramLabel = "<name>", description = "VM name")
    private String name;

    @Option(
            names = "--no-repair",
            description = "Only report differences. The next resync or live migration repairs them")
    private boolean noRepair;

    private boolean hasUnrepairedDifferences;

    @Override
    public Integer call() {
        int exitCode = run(this::verify);
        return hasUnrepairedDifferences ? ConnectionOptions.EXIT_FAILURE : exitCode;
    }

    private void verify(Session session) throws IOException, InterruptedException {
        var finalProgress =
                session.followProgress(
                                "POST",
                                ApiPaths.vm(name) + "/verify?repair=" + !noRepair,
                                name,
                                "WARNING: %s: ".formatted(name),
                                "The verification failed: ")
                        .orElseThrow(() ->
                                new CliException(
                                        "Lost the connection to the server that was verifying the disks.",
                                        "Try again."));
        var result = ApiClient.MAPPER.readTree(finalProgress.toJson());
        var differingBytesByDisk = result.path("differingBytes");
        boolean repaired = result.path("repaired").asBoolean();
        hasUnrepairedDifferences =
                !repaired
                        && differingBytesByDisk.valueStream().anyMatch(bytes -> bytes.asLong() > 0);
        if (session.isJsonOutput()) {
            session.println(finalProgress.toJson());
            return;
        }
        for (var disk : differingBytesByDisk.properties()) {
            long bytes = disk.getValue().asLong();
            session.println(
                    "Disk '%s': the copies on %s and %s %s."
                            .formatted(
                                    disk.getKey(),
                                    finalProgress.server(),
                                    result.path("peer").asText(),
                                    bytes == 0
                                            ? "are identical"
                                            : "differ in at least %d bytes".formatted(bytes)));
        }
        if (repaired) {
            session.println(
                    "Repaired from the copy on %s. Check both servers' drives and memory."
                            .formatted(finalProgress.server()));
        } else if (hasUnrepairedDifferences) {
            session.println(
                    noRepair
                            ? "Nothing was changed. To repair from the copy on %s, run: belay vm verify %s"
                                    .formatted(finalProgress.server(), name)
                            : "The resync has not completed. See: belay vm show " + name);
        }
    }
}
