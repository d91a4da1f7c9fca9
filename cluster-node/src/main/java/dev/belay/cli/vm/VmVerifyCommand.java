package dev.belay.cli.vm;

import dev.belay.cli.client.ApiClient;
import dev.belay.cli.client.ApiPaths;
import dev.belay.cli.client.CliException;
import dev.belay.cli.common.ConnectionOptions;
import dev.belay.cli.common.Session;
import dev.belay.input.CheckedJson;
import java.io.IOException;
import java.util.Optional;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import tools.jackson.databind.JsonNode;

/** Implements {@code belay vm verify}, which compares and repairs the copies of mirrored disks. */
@Command(
        name = "verify",
        description = {
            "Compare both copies of a running VM's mirrored disks, and repair any differences.",
            "An unreadable sector is rewritten from the other copy. Where both are readable, a sound copy wins over a suspect one, and otherwise the one on the VM's own server, unless --copy-on says otherwise. What is overwritten is saved first. The VM keeps running, but may be unprotected during the repair. Ctrl-C cancels the comparison.",
            "Exit codes: 0 identical or repaired, 1 differences remain, data is unreadable on both servers, or the comparison failed."
        })
final class VmVerifyCommand extends VmSubcommand {
    @Parameters(paramLabel = "<name>", description = "VM name")
    private String name;

    @Option(
            names = "--no-repair",
            description =
                    "Only report differences. They stay on record, and the VM is not moved on request until they are repaired")
    private boolean noRepair;

    @Option(
            names = "--copy-on",
            paramLabel = "<server>",
            description = "Repair from this server's copy")
    private Optional<String> copyOn = Optional.empty();

    private boolean hasUnrepairedDifferences;

    @Override
    public Integer call() {
        int exitCode = run(this::verify);
        return hasUnrepairedDifferences ? ConnectionOptions.EXIT_FAILURE : exitCode;
    }

    private void verify(Session session) throws IOException, InterruptedException {
        if (noRepair && copyOn.isPresent()) {
            throw new CliException(
                    "--copy-on and --no-repair cannot be combined.", "See: belay vm verify --help");
        }
        var finalProgress =
                session.followProgress(
                                "POST",
                                ApiPaths.vm(name)
                                        + "/verify?repair="
                                        + !noRepair
                                        + copyOn.map(server -> "&copyOn=" + ApiPaths.encode(server))
                                                .orElse(""),
                                name,
                                "WARNING: %s: ".formatted(name),
                                "The verification failed: ")
                        .orElseThrow(() ->
                                new CliException(
                                        "Lost the connection to the server that was verifying the disks.",
                                        "Try again."));
        var result = CheckedJson.read(() -> ApiClient.MAPPER.readTree(finalProgress.toJson()));
        var differingBytesByDisk = result.path("differingBytes");
        boolean repaired = result.path("repaired").asBoolean(false);
        boolean differ = differingBytesByDisk.valueStream().anyMatch(bytes -> bytes.asLong(0) > 0);
        long lostBytes = result.path("lostBytes").asLong(0);
        hasUnrepairedDifferences = (differ && !repaired) || lostBytes > 0;
        if (session.isJsonOutput()) {
            session.println(finalProgress.toJson());
            return;
        }
        for (var disk : differingBytesByDisk.properties()) {
            long bytes = disk.getValue().asLong(0);
            session.println(
                    "Disk '%s': the copies on %s and %s %s."
                            .formatted(
                                    disk.getKey(),
                                    finalProgress.server(),
                                    result.path("peer").asString(""),
                                    bytes == 0
                                            ? "are identical"
                                            : "differ in at least %d bytes".formatted(bytes)));
        }
        for (var server : result.path("unreadableBytes").properties()) {
            session.println(
                    "%d bytes were unreadable on %s."
                            .formatted(server.getValue().asLong(0), server.getKey()));
        }
        if (lostBytes > 0) {
            session.println(
                    "%d bytes are unreadable on both servers. Restore the affected data from a backup."
                            .formatted(lostBytes));
        }
        if (differ) {
            session.println(repaired ? describeRepair(result) : describeRemedy(result));
        }
    }

    private String describeRepair(JsonNode result) {
        boolean wasOnlyUnreadable = result.has("unreadableBytes") && !result.has("winner");
        return wasOnlyUnreadable
                ? "Rewritten from the other copy. Check the drive."
                : "Repaired from the copy on %s. Check both servers' drives and memory. For what was overwritten, see: belay vm show %s"
                        .formatted(
                                result.path("winner").asString(result.path("server").asString("")),
                                name);
    }

    private String describeRemedy(JsonNode result) {
        if (!noRepair) {
            return "The repair has not completed. See: belay vm show " + name;
        }
        return result.path("needsChoice").asBoolean(false)
                ? "Nothing was changed. To repair from the copy on %1$s, run: belay vm verify %2$s --copy-on %1$s%nTo repair from the copy on %3$s, run: belay vm verify %2$s --copy-on %3$s"
                        .formatted(
                                result.path("server").asString(""),
                                name,
                                result.path("peer").asString(""))
                : "Nothing was changed. To repair the copies, run: belay vm verify " + name;
    }
}
