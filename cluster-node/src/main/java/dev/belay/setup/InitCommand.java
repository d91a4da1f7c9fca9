package dev.belay.setup;

import dev.belay.config.SavedMembers;
import dev.belay.model.ServerName;
import dev.belay.node.LocalTunnel;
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

/** Implements {@code belay init}, which creates a cluster with this machine as its first node. */
@Command(
        name = "init",
        description = {
            "Create a cluster with this machine as its first server, and start the node.",
            "A single server can run VMs but provides no failover. Add more machines with 'belay join'."
        })
public final class InitCommand implements Callable<Integer> {
    @Spec private CommandSpec spec;

    @Mixin private final MachineOptions machineOptions;

    @Option(
            names = "--encrypted",
            description =
                    "Encrypt cluster traffic, and fail if that is not possible. By default, traffic is encrypted if the kernel supports WireGuard and this machine's cluster address is IPv4")
    private boolean requireEncryption;

    @Option(
            names = "--unencrypted",
            description =
                    "Do not encrypt cluster traffic, so that machines without WireGuard can join")
    private boolean disableEncryption;

    public InitCommand() {
        this(LocalHost::isLocalAddress);
    }

    InitCommand(Predicate<String> isLocalAddress) {
        machineOptions = new MachineOptions(isLocalAddress);
    }

    @Override
    public Integer call() throws InterruptedException {
        var commandLine = spec.commandLine();
        return LocalHost.runAndReportErrors(
                commandLine.getErr(),
                () -> {
                    var dataDir = LocalHost.requireUnusedDataDir(machineOptions.configFile());
                    TunnelSetup.removeStaleTunnel();
                    var nodeName = machineOptions.nodeName();
                    var address = machineOptions.resolveAddress(LocalHost::detectAddress);
                    initializeCluster(dataDir, nodeName, address);
                    commandLine
                            .getErr()
                            .println(
                                    LocalHost.webConsoleHint(machineOptions.configFile(), address));
                    commandLine.getErr().println("Starting node " + nodeName + " …");
                    commandLine.getErr().flush();
                    var out = commandLine.getOut();
                    out.printf(
                            "%s is now a single-node cluster, with no failover yet. %s%n",
                            nodeName, startNodeAndDescribeNextStep());
                    out.flush();
                });
    }

    private String startNodeAndDescribeNextStep() throws IOException, InterruptedException {
        var manualStep = LocalHost.startNode(machineOptions.configFile());
        if (manualStep.isPresent()) {
            return manualStep.get() + ". Then, to add another machine: belay server add";
        }
        var localNode =
                new LocalNodeClient(
                        LocalHost.intSetting(machineOptions.configFile(), "belay.http.port"));
        return localNode
                .requestWithRetry("POST", "/servers")
                .map(joinInfo ->
                        "On the next machine, within an hour:  belay join %s %s"
                                .formatted(
                                        joinInfo.path("address").asString(""),
                                        joinInfo.path("token").asString("")))
                .orElse("The node is not responding yet. See: journalctl -u belay-node");
    }

    private void initializeCluster(Path dataDir, ServerName nodeName, String address)
            throws IOException {
        boolean useEncryption = shouldEncrypt(address);
        LocalHost.writeConfigIfMissing(machineOptions.configFile());
        (useEncryption ? TunnelPlan.BOOTSTRAP : TunnelPlan.NONE)
                .write(dataDir.resolve(LocalTunnel.DIRECTORY).resolve("peers"));
        SavedMembers.forFounder(nodeName, address).write(dataDir);
        if (useEncryption) {
            spec.commandLine()
                    .getErr()
                    .println(
                            "Cluster traffic is encrypted, so every machine that joins needs WireGuard. To turn encryption off: belay cluster encrypt --off");
        }
    }

    /**
     * By default, encrypts only with kernel WireGuard, because userspace WireGuard would take too
     * much CPU time from the VMs.
     */
    private boolean shouldEncrypt(String address) {
        if (requireEncryption && disableEncryption) {
            throw new LocalHost.SetupException(
                    "--encrypted and --unencrypted are mutually exclusive");
        }
        if (disableEncryption) {
            return false;
        }
        boolean isIpv4 = TunnelSetup.resolvesToIpv4(address);
        var wireGuard = TunnelSetup.detectWireGuard(machineOptions.configFile());
        if (!requireEncryption) {
            boolean useEncryption =
                    isIpv4 && wireGuard.implementation() == WireGuard.Implementation.KERNEL;
            if (!useEncryption) {
                spec.commandLine()
                        .getErr()
                        .printf(
                                "WARNING: Cluster traffic is NOT encrypted because %s. After fixing this, run: belay cluster encrypt%n",
                                isIpv4 ? wireGuard.reason() : "encryption requires IPv4");
            }
            return useEncryption;
        }
        if (!isIpv4) {
            throw new LocalHost.SetupException(
                    "Encryption requires IPv4, but this machine's address is %s. Specify an IPv4 address with --address"
                            .formatted(address));
        }
        if (!wireGuard.isAvailable()) {
            throw new LocalHost.SetupException(
                    "Cannot encrypt cluster traffic because %s. %s"
                            .formatted(wireGuard.reason(), wireGuard.remedy().orElse("")));
        }
        return true;
    }
}
