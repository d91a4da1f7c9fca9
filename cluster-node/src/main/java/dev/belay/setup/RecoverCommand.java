package dev.belay.setup;

import dev.belay.cluster.NodeDirectory;
import dev.belay.cluster.NodeDirectory.Node;
import dev.belay.config.Manual;
import dev.belay.config.NodeSettings;
import dev.belay.config.RecoveryNotices;
import dev.belay.config.SavedMembers;
import dev.belay.decision.membership.MemberList;
import dev.belay.decision.vm.state.Vm;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.node.LocalTunnel;
import dev.belay.node.StoppedNode;
import dev.belay.persistence.raft.OfflineJournal;
import dev.belay.persistence.raft.voter.JournalSettings;
import dev.belay.persistence.raft.voter.RaftLogCopy;
import dev.belay.setup.LocalHost.SetupException;
import java.io.IOException;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.Callable;
import java.util.stream.Stream;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;

/**
 * Implements {@code belay cluster recover} (safety rule 36). The new cluster log is written beside
 * the old one, and one atomic write of the member list switches to it. After an interruption, the
 * node therefore belongs entirely to either the old or the new cluster.
 */
@Command(
        name = "recover",
        description = {
            "Continue with this server alone, after most voting nodes are lost for good.",
            "Run it as root on the surviving server, with its node stopped. It keeps VMs, accounts and schedules, and leaves all VMs stopped. It first shows what may be lost."
        })
public final class RecoverCommand implements Callable<Integer> {
    static final String STOP_WARNING =
            "Running guests on this server will be shut down. Paused ones will be powered off, and lose unsaved work.";

    @Spec private CommandSpec spec;
    @Mixin private final OfflineOptions options = new OfflineOptions();

    @Option(
            names = "--wiped",
            paramLabel = "<node>",
            split = ",",
            description =
                    "A lost node whose address still responds, but whose machine has no data of this cluster and runs none of its VMs")
    private List<String> wipedNodes = new ArrayList<>();

    @Override
    public Integer call() throws InterruptedException {
        return LocalHost.runAndReportErrors(
                spec.commandLine().getErr(),
                () -> {
                    var settings = options.loadSettings();
                    if (settings.self().role() != NodeDirectory.Role.SERVER) {
                        throw new SetupException(
                                "A witness has no VM disks. Run this command on a surviving server");
                    }
                    // Check this first, so that nobody is told to stop a node of a working cluster.
                    new LostNodeCheck(settings, wipedNodes)
                            .requireSilence(lostNodes(settings, MemberList.EMPTY));
                    try (var node = StoppedNode.lock(settings)) {
                        if (!node.journalSettings().isVoter()
                                || !RaftLogCopy.hasLog(node.journalSettings())) {
                            throw missingLog();
                        }
                        try (var log = RaftLogCopy.read(node.journalSettings());
                                var journal = new OfflineJournal(log, settings.pekkoConfig())) {
                            recover(settings, node, log, new RecoveredState(journal));
                        }
                    }
                    options.startNode();
                });
    }

    private static SetupException missingLog() {
        return new SetupException(
                "This server has no copy of the cluster log. Run this command on a voting server. If none is left, see "
                        + Manual.pagePath("recovery.md"));
    }

    private void recover(
            NodeSettings settings, StoppedNode node, RaftLogCopy log, RecoveredState state)
            throws IOException {
        if (state.isEmpty()) {
            throw missingLog();
        }
        if (!log.hasOtherVoters() && node.journalSettings().voters().size() == 1) {
            throw new SetupException(
                    "This server is the only voting node, so it needs no recovery. Start it, and remove any lost node: belay server remove <name>");
        }
        var self = settings.self();
        var lostNodes = lostNodes(settings, state.members());
        var lostNames =
                String.join(", ", lostNodes.stream().map(lost -> lost.name().value()).toList());
        state.recover(node.lastIncarnation(), self.address(), lostNodes, Instant.now());
        printConsequences(settings, state, lostNames, node.activeVms());
        if (RaftLogCopy.isKnownToLackEntries(node.journalSettings())) {
            options.print(
                    "DATA LOSS: this server's cluster log was restored from an older copy, or is only partly synced. The list above is unreliable, and all disks here may be outdated. Prefer another survivor, or backups.");
        }
        options.confirm(
                "Are these nodes off, and will you wipe them before they reconnect: %s?"
                        .formatted(lostNames));

        // A node may return while the operator decides, or while the guests shut down.
        var check = new LostNodeCheck(settings, wipedNodes);
        check.requireSilence(lostNodes);
        var recoveryId = Optional.of(UUID.randomUUID());
        log.saveAs(
                JournalSettings.of(
                                self.name().value(),
                                node.journalSettings().voters(),
                                settings.journalDir(recoveryId))
                        .withRecoveryId(recoveryId));
        if (!node.activeVms().isEmpty()) {
            options.print("Stopping the VMs on this server …");
            node.stopVms();
            check.requireSilence(lostNodes);
        }
        node.requireThisRelease();
        for (var lost : lostNodes) {
            var statement = RecoveryNotices.statement(self.name(), lost.name());
            new RecoveryNotices(settings.dataDir())
                    .add(
                            lost.name(),
                            statement,
                            LocalTunnel.proofFor(settings, lost.name(), statement));
        }
        new SavedMembers(
                        self.name(),
                        false,
                        self.name().value(),
                        state.members().version(),
                        state.members().nodes(),
                        recoveryId,
                        Set.of())
                .writeWithBackup(settings.dataDir());
        // If this step is interrupted, the node drops its tunnel peers itself, as after any
        // removal.
        LocalTunnel.updatePeers(settings, _ -> List.of());
        options.print(
                """
                %s is now a single-node cluster. The old cluster log is kept in %s.
                Once the node is up, start each VM (belay vm start <name>) and add nodes (belay server add).\
                """
                        .formatted(
                                self.name(), node.journalSettings().directory().resolve("raft")));
    }

    /** Includes the nodes that joined so recently that only the log lists them. */
    private static List<Node> lostNodes(NodeSettings settings, MemberList logged) {
        var directory = settings.nodeDirectory();
        return Stream.concat(
                        directory.nodes().stream(),
                        SavedMembers.toNodes(logged.nodes(), settings.self().port()).stream()
                                .filter(node -> directory.node(node.name()).isEmpty()))
                .filter(node -> !node.name().equals(directory.self()))
                .toList();
    }

    private void printConsequences(
            NodeSettings settings, RecoveredState state, String lostNames, List<VmName> activeVms) {
        var self = settings.self().name();
        options.print(
                """
                %1$s will become the only node. These nodes are given up for good: %2$s.
                While they run without reaching %1$s, VMs can run twice.

                The last change that %1$s knows of was at %3$s. If the others continued without it, their later changes are lost: disk writes, new VMs, and revoked passwords or tokens.

                All VMs will be left stopped:\
                """
                        .formatted(
                                self,
                                lostNames,
                                state.lastChange().truncatedTo(ChronoUnit.SECONDS)));
        state.vms()
                .forEach(vm ->
                        options.print(
                                "  %s: %s".formatted(vm.spec().name(), describeDisks(vm, self))));
        if (!activeVms.isEmpty()) {
            options.print(STOP_WARNING);
        }
        if (settings.savedMembers().isEmpty()) {
            options.print(
                    "The static node list (cluster.nodes) will be ignored. New nodes use belay join.");
        }
    }

    private static String describeDisks(Vm vm, ServerName self) {
        if (vm.upToDateServers().isEmpty()) {
            return "has no data on the servers' own disks";
        }
        if (vm.upToDateServers().contains(self)) {
            return "its disks here are up to date, as far as this server knows";
        }
        return vm.spec().isPinnedByLocalDisk()
                ? "DATA LOSS: its local disk is on a lost server. Restore a backup"
                : "DATA LOSS: its disks here are outdated or missing. Restore a backup, or use: belay vm start %s --from-outdated-copy"
                        .formatted(vm.spec().name());
    }
}
