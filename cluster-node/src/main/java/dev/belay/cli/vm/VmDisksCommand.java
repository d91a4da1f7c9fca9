package dev.belay.cli.vm;

import dev.belay.cli.client.ApiClient;
import dev.belay.cli.client.ApiClient.Response;
import dev.belay.cli.client.ApiPaths;
import dev.belay.cli.client.CliException;
import dev.belay.cli.common.Session;
import dev.belay.cli.common.TextTable;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.charset.Charset;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import tools.jackson.databind.JsonNode;

/**
 * Implements {@code belay vm disks}, which lists disk files and removes the files that no VM uses.
 * In the API, "free" means orphaned, "whole" means complete, "written" is the modification time,
 * and "silent" lists the unreachable servers.
 */
@Command(
        name = "disks",
        description = {
            "List mirrored disk files on all servers, including those of deleted VMs.",
            "--remove deletes orphaned files (FREE in the list), which no VM uses or may still need."
        })
final class VmDisksCommand extends VmSubcommand {

    @Parameters(arity = "0..1", paramLabel = "<name>", description = "Filter by VM name")
    private Optional<String> vmFilter = Optional.empty();

    @Option(names = "--server", paramLabel = "<server>", description = "Filter by server")
    private Optional<String> serverFilter = Optional.empty();

    @Option(names = "--disk", paramLabel = "<disk>", description = "Filter by disk name")
    private Optional<String> diskFilter = Optional.empty();

    @Option(
            names = "--remove",
            description = "Permanently delete the matching orphaned files, after confirmation")
    private boolean remove;

    @Option(names = "--yes", description = "Do not ask for confirmation")
    private boolean skipConfirmation;

    @Override
    public Integer call() {
        return run(session -> {
            var response = session.client().get("/disks");
            var files =
                    response.body()
                            .path("disks")
                            .valueStream()
                            .filter(this::matchesFilters)
                            .toList();
            if (remove) {
                removeFiles(
                        session,
                        files.stream().filter(file -> file.path("free").asBoolean(false)).toList());
            } else {
                session.print(replaceFileList(response, files), () -> printFiles(session, files));
            }
            for (var unreachableServer : response.body().path("silent")) {
                session.err()
                        .println(
                                "Server %s is not responding, so its files are not included."
                                        .formatted(unreachableServer.asString("")));
            }
        });
    }

    private static Response replaceFileList(Response response, List<JsonNode> files) {
        var body = response.body().asObject().deepCopy();
        body.putArray("disks").addAll(files);
        return new Response(response.status(), body.toString(), body, response.isUpToDate());
    }

    private boolean matchesFilters(JsonNode file) {
        return vmFilter.map(file.path("vm").asString("")::equals).orElse(true)
                && serverFilter.map(file.path("server").asString("")::equals).orElse(true)
                && diskFilter.map(file.path("disk").asString("")::equals).orElse(true);
    }

    private static void printFiles(Session session, List<JsonNode> files) {
        if (files.isEmpty()) {
            session.println("No matching disk files.");
            return;
        }
        var rows = ApiClient.MAPPER.createArrayNode().addAll(files);
        TextTable.print(
                session.out(),
                rows,
                "vm",
                "disk",
                "server",
                "sizeMiB",
                "usedMiB",
                "written",
                "whole",
                "newest",
                "free",
                "explanation");
    }

    private void removeFiles(Session session, List<JsonNode> files)
            throws IOException, InterruptedException {
        if (files.isEmpty()) {
            session.println(
                    session.isJsonOutput()
                            ? "[]"
                            : "Nothing to remove: no matching file is orphaned.");
            return;
        }
        if (session.isJsonOutput() && !skipConfirmation) {
            throw new CliException(
                    "Nothing was removed: --json cannot prompt for confirmation.",
                    "Review the files without --remove, then run the command again with --yes.");
        }
        if (!session.isJsonOutput()) {
            printFiles(session, files);
            session.out().flush();
        }
        if (!skipConfirmation && !confirmRemoval(session, files.size())) {
            throw new CliException("Nothing was removed.", "To skip the confirmation, use --yes.");
        }
        var removed = ApiClient.MAPPER.createArrayNode();
        for (var file : files) {
            var path = file.path("path").asString("");
            var server = file.path("server").asString("");
            var query = "?server=" + ApiPaths.encode(server) + "&path=" + ApiPaths.encode(path);
            removed.add(session.client().sendWithoutBody("DELETE", "/disks" + query).body());
            if (!session.isJsonOutput()) {
                session.println("Removed %s on %s.".formatted(path, server));
            }
        }
        if (session.isJsonOutput()) {
            session.out().println(removed);
        }
    }

    private static boolean confirmRemoval(Session session, int count) throws IOException {
        session.err()
                .print(
                        "Permanently delete %s? [y/N] "
                                .formatted(count == 1 ? "this file" : count + " files"));
        session.err().flush();
        var input =
                new BufferedReader(new InputStreamReader(System.in, Charset.defaultCharset()))
                        .readLine();
        return input != null
                && List.of("y", "yes").contains(input.strip().toLowerCase(Locale.ROOT));
    }
}
