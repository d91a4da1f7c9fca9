package dev.belay.cli;

import static dev.belay.cli.VmCommand.path;

import com.fasterxml.jackson.databind.JsonNode;
import dev.belay.cli.ApiClient.Answer;
import dev.belay.cli.ApiClient.Content;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.ParentCommand;
import picocli.CommandLine.Spec;

/** {@code belay vm change}. */
@Command(
        name = "change",
        description = {
            "Change a VM that exists: all that its specification says, or single things of it",
            "What its guest sees changes only while it is stopped. Mirrored disks keep their data; one that is taken away stays as a file."
        },
        mixinStandardHelpOptions = true)
final class VmChangeCommand implements Callable<Integer> {
    @ParentCommand
    @SuppressWarnings("NullAway.Init") // picocli sets it
    private VmCommand vm;

    @Spec
    @SuppressWarnings("NullAway.Init") // picocli sets it
    private CommandSpec spec;

    @Parameters(
            arity = "0..1",
            paramLabel = "<name>",
            description = "The VM's name; a file names it itself")
    private Optional<String> name = Optional.empty();

    @Option(
            names = {"-f", "--file"},
            paramLabel = "<file>",
            description = "The whole specification, as for 'create'; '-' reads it from stdin")
    private Optional<String> file = Optional.empty();

    @Option(names = "--memory", paramLabel = "<size>", description = "Its memory: MiB, or like 4G")
    private Optional<String> memory = Optional.empty();

    @Option(names = "--cpus", paramLabel = "<number>", description = "Its processors")
    private Optional<Integer> cpus = Optional.empty();

    @Option(
            names = "--priority",
            paramLabel = "<number>",
            description = "0 to 1000; also while it runs")
    private Optional<Integer> priority = Optional.empty();

    @Option(
            names = "--disk",
            paramLabel = "<disk>=<size>",
            description = "The new size of a mirrored disk, which never gets smaller")
    private Map<String, String> disks = new LinkedHashMap<>();

    @Option(
            names = "--secure-boot-2023",
            description = "Add Microsoft's 2023 Secure Boot certificates at its next start")
    private boolean secureBoot2023;

    @Override
    public Integer call() {
        var fields = fields();
        if (file.isPresent() == !fields.isEmpty() || (file.isEmpty() && name.isEmpty())) {
            throw new ParameterException(
                    spec.commandLine(),
                    "Expected either -f <file>, or a VM's name and what to change, like: belay vm change web --memory 4096");
        }
        return vm.target.run(session -> {
            var answer =
                    file.isPresent()
                            ? whole(session, VmCommand.content(file.get()))
                            : session.client()
                                    .send(
                                            "PATCH",
                                            path(name.orElseThrow()),
                                            ArmCommands.json(fields));
            VmCommand.warn(session, answer.body());
            VmCommand.tell(session, answer);
        });
    }

    private JsonNode fields() {
        var fields = ApiClient.MAPPER.createObjectNode();
        memory.ifPresent(value -> fields.put("memoryMiB", value));
        cpus.ifPresent(value -> fields.put("cpus", value));
        priority.ifPresent(value -> fields.put("priority", value));
        if (secureBoot2023) {
            fields.put("secureBoot2023", true);
        }
        if (!disks.isEmpty()) {
            var sizes = fields.putArray("disks");
            disks.forEach((disk, size) -> sizes.addObject().put("name", disk).put("sizeMiB", size));
        }
        return fields;
    }

    private Answer whole(Session session, Content content) throws InterruptedException {
        return session.client().send("PUT", name.map(VmCommand::path).orElse("/vms"), content);
    }
}
