package dev.belay.cli.vm;

import dev.belay.cli.client.ApiClient;
import dev.belay.cli.client.ApiPaths;
import dev.belay.cli.client.CliException;
import dev.belay.cli.common.ChangeList;
import dev.belay.cli.common.Session;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;
import tools.jackson.databind.node.ObjectNode;

/** Implements {@code belay vm change}, which modifies a VM's specification. */
@Command(
        name = "change",
        aliases = "edit",
        description = {
            "Change a VM's settings, or replace its whole specification.",
            "With only a name, opens the specification in $EDITOR. ISOs, the sizes of mirrored disks, and a NIC's bridge and VLAN change while the VM runs. It also takes new empty disks, NICs, and CPUs up to maxCpus. Other hardware changes are pending until you reboot or start it. Mirrored disks keep their data. If you remove one, its files are kept."
        })
final class VmChangeCommand extends VmSubcommand {

    @Spec private CommandSpec commandSpec;

    @Parameters(
            arity = "0..1",
            paramLabel = "<name>",
            description = "VM name (optional with --file)")
    private Optional<String> name = Optional.empty();

    @Option(
            names = {"-f", "--file"},
            paramLabel = "<file>",
            description = "Complete specification, as for 'create'. Use '-' for stdin")
    private Optional<String> specFile = Optional.empty();

    @Option(
            names = "--memory",
            paramLabel = "<size>",
            description = "Memory in MiB, or with a unit, such as 4G")
    private Optional<String> memory = Optional.empty();

    @Option(names = "--cpus", paramLabel = "<number>", description = "Number of CPUs")
    private Optional<Integer> cpus = Optional.empty();

    @Option(
            names = "--max-cpus",
            paramLabel = "<number>",
            description =
                    "Up to how many CPUs can be added while the VM runs, after its next start. 0 removes it")
    private Optional<Integer> maxCpus = Optional.empty();

    @Option(
            names = "--hotplug",
            negatable = true,
            description =
                    "Let a UEFI VM take new disks and NICs while it runs, after its next start")
    private Optional<Boolean> hotplug = Optional.empty();

    @Option(
            names = "--priority",
            paramLabel = "<number>",
            description = "Priority, 0 to 1000. Can be changed while the VM is running")
    private Optional<Integer> priority = Optional.empty();

    @Mixin private DeviceOptions devices = new DeviceOptions();

    @Mixin private HealthCheckOptions health = new HealthCheckOptions();

    @Option(
            names = "--guest-agent",
            negatable = true,
            description = "Add or remove the channel to the guest agent")
    private Optional<Boolean> guestAgent = Optional.empty();

    @Option(names = "--dry-run", description = "Check the change and print it, without making it")
    private boolean dryRun;

    @Option(
            names = "--discard-pending",
            description = "Forget the changes that wait for the next start")
    private boolean discardsPending;

    @Option(
            names = "--secure-boot-2023",
            description = "Add Microsoft's 2023 Secure Boot certificates at the next start")
    private boolean secureBoot2023;

    @Option(
            names = "--boot-order",
            paramLabel = "<devices>",
            description = "Comma-separated disks and CD drives to boot from, such as install,root")
    private Optional<String> bootOrder = Optional.empty();

    @Option(
            names = "--description",
            paramLabel = "<text>",
            description = "One-line description of the VM. '' removes it")
    private Optional<String> description = Optional.empty();

    @Option(
            names = "--tags",
            paramLabel = "<tags>",
            description = "Comma-separated tags. '' removes all")
    private Optional<String> tags = Optional.empty();

    @Option(
            names = "--after",
            paramLabel = "<names>",
            description = "Comma-separated VMs that start before this one. '' removes all")
    private Optional<String> startAfter = Optional.empty();

    @Option(
            names = "--apart",
            paramLabel = "<group>",
            description = "Anti-affinity group. '' removes it")
    private Optional<String> antiAffinityGroup = Optional.empty();

    @Option(
            names = "--from-libvirt",
            description =
                    "For an adopted VM: apply the libvirt definition that was edited on this server")
    private boolean fromLibvirt;

    @Mixin private CapacityOverride override = new CapacityOverride();

    @Override
    public Integer call() {
        var fields = changedFields();
        boolean hasFields = !fields.isEmpty() || devices.isAnySet() || health.isGiven();
        if (fromLibvirt || discardsPending) {
            if (name.isEmpty()
                    || specFile.isPresent()
                    || hasFields
                    || dryRun
                    || (fromLibvirt && discardsPending)) {
                throw new ParameterException(
                        commandSpec.commandLine(),
                        "%s takes a VM name and no other changes."
                                .formatted(fromLibvirt ? "--from-libvirt" : "--discard-pending"));
            }
            return run(
                    fromLibvirt
                            ? session ->
                                    AdoptionCommands.postAndPrintResult(
                                            session, name.get(), "/from-libvirt")
                            : session ->
                                    VmOutput.printChanged(
                                            session,
                                            session.client()
                                                    .sendWithoutBody(
                                                            "DELETE",
                                                            ApiPaths.vm(name.get()) + "/pending")));
        }
        if (name.isPresent()
                && specFile.isEmpty()
                && !hasFields
                && !dryRun
                && Session.hasTerminal()) {
            return run(session -> SpecEditor.edit(session, name.get(), override));
        }
        if (specFile.isPresent() == hasFields || (specFile.isEmpty() && name.isEmpty())) {
            throw new ParameterException(
                    commandSpec.commandLine(),
                    "Specify either -f <file>, or a VM name and the settings to change. Example: belay vm change web --memory 4096");
        }
        return run(session -> {
            if (health.isGiven()) {
                health.addTo(
                        fields,
                        session.client()
                                .get(ApiPaths.vm(name.orElseThrow()))
                                .body()
                                .path("healthCheck"));
            }
            var content =
                    specFile.isPresent()
                            ? SpecFile.read(specFile.get())
                            : devices.addTo(fields, session, name.orElseThrow());
            var path =
                    override.addTo(
                            name.map(ApiPaths::vm).orElse("/vms") + (dryRun ? "?dryRun=true" : ""));
            ApiClient.Response response;
            try {
                response =
                        session.client()
                                .send(specFile.isPresent() ? "PUT" : "PATCH", path, content);
            } catch (CliException e) {
                throw devices.withOptionNames(e);
            }
            if (dryRun) {
                var lines = ChangeList.linesOfPreview(response.body());
                session.reportWarnings(response.body());
                session.printSummary(
                        response,
                        () -> lines.isEmpty() ? "Nothing would change." : String.join("\n", lines));
            } else {
                VmOutput.printChanged(session, response);
            }
        });
    }

    private ObjectNode changedFields() {
        var fields = ApiClient.MAPPER.createObjectNode();
        memory.ifPresent(value -> fields.put("memoryMiB", value));
        cpus.ifPresent(value -> fields.put("cpus", value));
        maxCpus.ifPresent(value -> fields.put("maxCpus", value));
        hotplug.ifPresent(isOn -> fields.put("hotplug", isOn));
        priority.ifPresent(value -> fields.put("priority", value));
        description.ifPresent(text -> fields.put("description", text));
        antiAffinityGroup.ifPresent(text -> fields.put("apart", text));
        Map.of("tags", tags, "after", startAfter, "bootOrder", bootOrder)
                .forEach((field, option) ->
                        option.ifPresent(text ->
                                Stream.of(text.split(","))
                                        .map(String::strip)
                                        .filter(item -> !item.isEmpty())
                                        .forEach(fields.putArray(field)::add)));
        if (secureBoot2023) {
            fields.put("secureBoot2023", true);
        }
        guestAgent.ifPresent(isOn -> fields.put("guestAgent", isOn));
        return fields;
    }
}
