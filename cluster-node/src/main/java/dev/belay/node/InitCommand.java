package dev.belay.node;

import dev.belay.model.ServerName;
import dev.belay.node.config.RosterCopy;
import dev.belay.tunnel.TunnelPlan;
import dev.belay.tunnel.WireGuard;
import java.io.IOException;
import java.nio.file.Path;
import java.util.concurrent.Callable;
import java.util.function.Predicate;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;

/** {@code belay init}: makes this machine the first one of a cluster. */
@Command(
        name = "init",
        mixinStandardHelpOptions = true,
        description = {
            "Makes this machine the first server of a new cluster, and starts its node.",
            "Alone it runs VMs, and nothing takes over when it fails. Other machines join with 'belay join'."
        })
public final class InitCommand implements Callable<Integer> {
    @Spec
    @SuppressWarnings("NullAway.Init") // picocli sets it
    private CommandSpec spec;

    @Mixin private final MachineOptions machine;

    @Option(
            names = "--encrypted",
            description =
                    "Let nodes speak encrypted to each other, or do nothing. Without this option they do if the kernel has WireGuard, and the address is IPv4")
    private boolean encrypted;

    @Option(
            names = "--unencrypted",
            description =
                    "Let nodes speak readably to each other, as some machines will have no WireGuard")
    private boolean unencrypted;

    public InitCommand() {
        this(ThisMachine::has);
    }

    InitCommand(Predicate<String> isOwnAddress) {
        machine = new MachineOptions(isOwnAddress);
    }

    @Override
    public Integer call() throws InterruptedException {
        var line = spec.commandLine();
        return ThisMachine.told(
                line.getErr(),
                () -> {
                    var folder = ThisMachine.freshDataFolder(machine.config());
                    OwnTunnel.clear();
                    var self = machine.self();
                    var address = machine.address(ThisMachine::onlyAddress);
                    found(folder, self, address);
                    line.getErr().println(ThisMachine.console(machine.config(), address));
                    line.getErr().println("Starting the node of " + self + " …");
                    line.getErr().flush();
                    var out = line.getOut();
                    out.printf(
                            "%s is a cluster of one: nothing takes over when it fails. %s%n",
                            self, next());
                    out.flush();
                });
    }

    /** What to do next: on this machine, or on another one. */
    private String next() throws IOException, InterruptedException {
        var undone = ThisMachine.startNode(machine.config());
        if (undone.isPresent()) {
            return undone.get() + ". Then, for another machine: belay server add";
        }
        try (var node = new OwnNode(ThisMachine.number(machine.config(), "belay.http.port"))) {
            return node.answer("POST", "/servers")
                    .map(ticket ->
                            "On the next machine, within an hour:  belay join %s %s"
                                    .formatted(
                                            ticket.getString("address"), ticket.getString("token")))
                    .orElse("It does not answer yet. See: journalctl -u belay-node");
        }
    }

    private void found(Path folder, ServerName self, String own) throws IOException {
        boolean encrypts = shallEncrypt(own);
        ThisMachine.configure(machine.config());
        (encrypts ? TunnelPlan.OF_A_FOUNDER : TunnelPlan.NONE)
                .write(folder.resolve(OwnTunnel.FOLDER).resolve("peers"));
        RosterCopy.founder(self, own).write(folder);
        if (encrypts) {
            spec.commandLine()
                    .getErr()
                    .println(
                            "Traffic between nodes is encrypted, so each machine that joins needs WireGuard. If one cannot have it: belay cluster encrypt --off");
        }
    }

    /** Unasked only where the kernel does it: a program would take too much from the VMs. */
    private boolean shallEncrypt(String own) {
        if (encrypted && unencrypted) {
            throw new ThisMachine.Refusal("Say --encrypted or --unencrypted, but not both");
        }
        if (unencrypted) {
            return false;
        }
        boolean isUsable = OwnTunnel.isUsable(own);
        var here = OwnTunnel.here(machine.config());
        if (!encrypted) {
            boolean encrypts = isUsable && here.engine() == WireGuard.Engine.KERNEL;
            if (!encrypts) {
                spec.commandLine()
                        .getErr()
                        .printf(
                                "WARNING: Traffic between nodes is NOT encrypted, because %s. Once that is fixed: belay cluster encrypt%n",
                                isUsable ? here.why() : "encryption needs IPv4");
            }
            return encrypts;
        }
        if (!isUsable) {
            throw new ThisMachine.Refusal(
                    "Nodes speak encrypted over IPv4 only, and this machine's address is %s. Name another one: --address"
                            .formatted(own));
        }
        if (!here.works()) {
            throw new ThisMachine.Refusal(
                    "This machine cannot speak encrypted, as %s. %s"
                            .formatted(here.why(), here.remedy().orElse("")));
        }
        return true;
    }
}
