package dev.belay.cli.vm;

import dev.belay.cli.common.Target;
import java.util.Optional;
import java.util.concurrent.Callable;
import picocli.CommandLine.ParentCommand;

/** A subcommand of {@code belay vm} that has its own class. {@link VmCommand} lists them. */
abstract class VmSubcommand implements Callable<Integer> {
    @ParentCommand
    private VmCommand vm;

    final Optional<String> takeName() {
        return vm.target.takeName();
    }

    final int run(Target.Work work) {
        return vm.target.run(work);
    }
}
