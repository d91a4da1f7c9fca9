package dev.belay.cli.vm;

import dev.belay.cli.client.ApiClient;
import dev.belay.cli.client.CliException;
import dev.belay.cli.common.Session;
import dev.belay.input.CheckedJson;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ObjectNode;
import tools.jackson.dataformat.yaml.YAMLMapper;
import tools.jackson.dataformat.yaml.YAMLWriteFeature;

/** Implements {@code belay vm import}, which imports VMs from other hypervisors. */
@Command(
        name = "import",
        customSynopsis = "belay vm import <path> [--name <name>] [options]",
        description = {
            "Import a VM from Hyper-V, XenServer, XCP-ng, VMware, Proxmox, oVirt or libvirt.",
            "Shut the source VM down first. Its files are never changed. The new VM is stopped, and its protection level is 'restart'. Ctrl-C cancels the import and leaves only the disks that --storage has already written. For the export steps, see docs/migrate.md."
        },
        footer =
                "%n--name=<name> sets the VM's name, or a prefix if the source has several VMs. Default: the source's name.")
final class VmImportCommand extends VmSubcommand {
    @Parameters(
            paramLabel = "<path>",
            description =
                    "A Hyper-V export directory, or an .xva, .ova, .ovf, .vmx, Proxmox .conf or libvirt .xml file. It must be on the server that this command connects to")
    private Path path;

    @Option(
            names = "--print",
            description = "Show the resulting VM specification, and copy nothing")
    private boolean printOnly;

    /**
     * The value of {@code --name}. Every command inherits that option, so it cannot be declared
     * here.
     */
    private Optional<String> name = Optional.empty();

    @Option(
            names = "--system",
            paramLabel = "<system>",
            description =
                    "Guest operating system: linux or windows. Required if the source does not specify it")
    private Optional<String> guestOs = Optional.empty();

    @Option(
            names = "--network",
            paramLabel = "[SOURCE=]BRIDGE[:VLAN]",
            description =
                    "Attach the NICs of network SOURCE to BRIDGE. Without SOURCE, this applies to all other NICs. Repeatable. Default: the bridge with the same name as the network")
    private List<String> networks = new ArrayList<>();

    @Option(
            names = "--disk",
            paramLabel = "[ID=]PATH",
            description =
                    "File or block device of a disk that is not in the source's directory, such as scsi0=/dev/pve/vm-100-disk-0. Repeatable")
    private List<String> disks = new ArrayList<>();

    @Mixin private final StorageOption storage = new StorageOption();

    @Override
    public Integer call() {
        name = consumeNameOption();
        return run(this::importVms);
    }

    private void importVms(Session session) throws IOException, InterruptedException {
        var result =
                printOnly
                        ? session.client().post("/imports?dryRun=true", requestBody()).body()
                        : runImport(session);
        if (session.isJsonOutput()) {
            session.println(result.toString());
            return;
        }
        var vms = result.path("vms");
        for (var vm : vms) {
            var vmName = vm.at("/file/name").asString("");
            // With --print, stdout must contain only the VM specification.
            vm.path("summary")
                    .forEach(line ->
                            (printOnly ? session.err() : session.out()).println(line.asString("")));
            session.out().flush();
            session.reportWarnings(vm);
            if (printOnly) {
                session.out().print((vms.size() > 1 ? "---\n" : "") + toYaml(vm.path("file")));
            } else {
                session.println(
                        "%1$s was imported on %2$s and is stopped. Make sure that the old VM is off, then run: belay vm start %1$s"
                                .formatted(vmName, result.path("server").asString("")));
            }
            session.out().flush();
        }
    }

    private JsonNode runImport(Session session) throws IOException, InterruptedException {
        try (var lines =
                session.client()
                        .openStream(
                                "POST",
                                "/imports",
                                Optional.of(ApiClient.Content.json(requestBody())))) {
            var finalUpdate =
                    session.followProgress(
                                    lines,
                                    String.valueOf(path.getFileName()),
                                    "WARNING: ",
                                    "Import failed: ")
                            .orElseThrow(() ->
                                    new CliException(
                                            "Lost the connection to the server that was importing the VM.",
                                            "Check belay vm list, and retry if the VM is missing."));
            return CheckedJson.read(() -> ApiClient.MAPPER.readTree(finalUpdate.toJson()));
        }
    }

    private ObjectNode requestBody() {
        var body = ApiClient.MAPPER.createObjectNode().put("path", absolutePath(path));
        name.ifPresent(text -> body.put("name", text));
        guestOs.ifPresent(text -> body.put("system", text));
        storage.value().ifPresent(text -> body.put("storage", text));
        networks.forEach(body.putArray("networks")::add);
        var diskArray = body.putArray("disks");
        for (var disk : disks) {
            int pathStart = disk.startsWith("/") ? 0 : disk.indexOf('=') + 1;
            diskArray.add(
                    disk.substring(0, pathStart)
                            + absolutePath(Path.of(disk.substring(pathStart))));
        }
        return body;
    }

    private static String absolutePath(Path file) {
        return file.toAbsolutePath().normalize().toString();
    }

    private static String toYaml(JsonNode vmSpec) {
        return YAMLMapper.builder()
                .disable(YAMLWriteFeature.WRITE_DOC_START_MARKER)
                .disable(YAMLWriteFeature.SPLIT_LINES)
                .enable(YAMLWriteFeature.MINIMIZE_QUOTES)
                .enable(YAMLWriteFeature.INDENT_ARRAYS_WITH_INDICATOR)
                .build()
                .writeValueAsString(vmSpec);
    }
}
