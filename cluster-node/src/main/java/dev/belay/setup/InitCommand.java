package dev.belay.setup;

import dev.belay.config.SavedMembers;
import dev.belay.model.ServerName;
import dev.belay.node.OwnTunnel;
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
        description = {
            "Create a cluster with this machine as its first server, and start the node.",
            "A single server can run VMs but provides no failover. Add more machines with 'belay join'."
        })
public final class InitCommand implements Callable<Integer> {
    @Spec
    private CommandSpec spec;

    @Mixin private final MachineOptions machine;

    @Option(
            names = "--encrypted",
            description =
                    "Encrypt cluster traffic, and fail if that is not possible. By default, traffic is encrypted if the kernel supports WireGuard and the address is IPv4")
    private boolean encrypted;

    @Option(
            names = "--unencrypted",
            description =
                    "Do not encrypt cluster traffic, so that machines without WireGuard can join")
    private boolean unencrypted;

    public InitCommand() {
        this(LocalHost::has);
    }

    InitCommand(Predicate<String> isOwnAddress) {
        machine = new MachineOptions(isOwnAddress);
    }

    @Override
    public Integer call() throws InterruptedException {
        var line = spec.commandLine();
        return LocalHost.told(
                line.getErr(),
                () -> {
                    var folder = LocalHost.freshDataFolder(machine.config());
                    TunnelSetup.clear();
                    var self = machine.self();
                    var address = machine.address(LocalHost::onlyAddress);
                    found(folder, self, address);
                    line.getErr().println(LocalHost.console(machine.config(), address));
                    line.getErr().println("Starting node " + self + " …");
                    line.getErr().flush();
                    var out = line.getOut();
                    out.printf(
                            "%s is now a single-node cluster, with no failover yet. %s%n",
                            self, next());
                    out.flush();
                });
    }

    /** What to do next: on this machine, or on another one. */
    private String next() throws IOException, InterruptedException {
        var undone = LocalHost.startNode(machine.config());
        if (undone.isPresent()) {
            return undone.get() + ". Then, to add another machine: belay server add";
        }
        var node = new LocalNode(LocalHost.number(machine.config(), "belay.http.port"));
        return node.answer("POST", "/servers")
                .map(ticket ->
                        "On the next machine, within an hour:  belay join %s %s"
                                .formatted(
                                        ticket.path("address").asText(),
                                        ticket.path("token").asText()))
                .orElse("The node is not responding yet. See: journalctl -u belay-node");
    }

    private void found(Path folder, ServerName self, String own) throws IOException {
        boolean encrypts = shallEncrypt(own);
        LocalHost.configure(machine.config());
        (encrypts ? TunnelPlan.OF_A_FOUNDER : TunnelPlan.NONE)
                .write(folder.resolve(OwnTunnel.FOLDER).resolve("peers"));
        SavedMembers.founder(self, own).write(folder);
        if (encrypts) {
            spec.commandLine()
                    .getErr()
                    .println(
                            "Cluster traffic is encrypted, so every machine that joins needs WireGuard. To turn encryption off: belay cluster encrypt --off");
        }
    }

    /** Unasked only where the kernel does it: a program would take too much from the VMs. */
    private boolean shallEncrypt(String own) {
        if (encrypted && unencrypted) {
            throw new LocalHost.Refusal("--encrypted and --unencrypted are mutually exclusive");
        }
        if (unencrypted) {
            return false;
        }
        boolean isUsable = TunnelSetup.isUsable(own);
        var here = TunnelSetup.here(machine.config());
        if (!encrypted) {
            boolean encrypts = isUsable && here.engine() == WireGuard.Engine.KERNEL;
            if (!encrypts) {
                spec.commandLine()
                        .getErr()
                        .printf(
                                "WARNING: Cluster traffic is NOT encrypted because %s. After fixing this, run: belay cluster encrypt%n",
                                isUsable ? here.why() : "encryption requires IPv4");
            }
            return encrypts;
        }
        if (!isUsable) {
            throw new LocalHost.Refusal(
                    "Encryption requires IPv4, but this machine's address is %s. Specify an IPv4 address with --address"
                            .formatted(own));
        }
        if (!here.works()) {
            throw new LocalHost.Refusal(
                    "Cannot encrypt cluster traffic because %s. %s"
                            .formatted(here.why(), here.remedy().orElse("")));
        }
        return true;
    }
}
