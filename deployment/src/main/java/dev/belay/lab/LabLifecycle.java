package dev.belay.lab;

import dev.belay.lab.LabPlan.Role;
import dev.belay.lab.LabState.Phase;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.UUID;

/**
 * Starts and removes a {@link Lab}, a test cluster on this machine. Starting a lab also removes any
 * abandoned labs.
 */
final class LabLifecycle {
    private final LabHandle lab;
    private final LabStore store;
    private final String name;

    LabLifecycle(LabHandle lab) {
        this.lab = lab;
        this.store = lab.store();
        this.name = lab.name();
    }

    /** Starts a lab and waits until every node is ready. See {@link Lab#up}. */
    static LabHandle up(LabOptions options) {
        LabPlan.requireValidLabName(options.name());
        var plan = LabPlan.nodes(options.serverCount(), options.witnessCount());
        checkPrerequisites();
        if (options.hasFakeClock() && !NodeFiles.supportsFakeClock()) {
            throw new LabException(
                    "fake clocks require `gcc` on the PATH (Debian: apt-get install gcc)");
        }
        var nodeCommand =
                options.nodeCommand().isEmpty() ? NodeFiles.nodeCommand() : options.nodeCommand();
        var savedState = options.restoreFrom().map(LabLifecycle::readSavedState);
        var store = new LabStore(options.home());
        var lab = new LabHandle(store, options.name(), options.progressListener());
        var lifecycle = new LabLifecycle(lab);
        LabState state;
        try (var _ = LabStore.lock()) {
            lifecycle.removeLeftovers(options.replacesExisting());
            var labNumber = lifecycle.findFreeLabNumber();
            var owner = ProcessHandle.current();
            state =
                    new LabState(
                            options.name(),
                            labNumber,
                            Phase.STARTING,
                            options.isBoundToProcess(),
                            owner.pid(),
                            LabState.startTimeMillis(owner),
                            memoryPerServerMiB(options.serverCount()),
                            nodeCommand,
                            NodeFiles.environment(options.environment()),
                            options.settings(),
                            options.fenceBehavior(),
                            options.formsClusterByJoining(),
                            plan.stream()
                                    .limit(options.formsClusterByJoining() ? 1 : plan.size())
                                    .map(node -> initialNodeState(node, labNumber, savedState))
                                    .toList(),
                            savedState.map(LabState::guestAddresses).orElse(Map.of()),
                            options.hasSecondLink());
            store.write(state);
            try {
                new LabNetwork(state).create(store.home());
            } catch (RuntimeException e) {
                // Remove the incomplete lab, or its name would stay reserved until this process
                // exits.
                remove(store, options.name());
                throw e;
            }
        }
        try {
            options.restoreFrom().ifPresent(lifecycle::restoreNodeData);
            // Hold the lock while launching, so that a concurrent removal cannot miss a process.
            try (var _ = LabStore.lock()) {
                lifecycle.powerOnAll(state, options);
            }
            new LabInspector(lab).awaitReady(options.startupTimeout());
            if (options.formsClusterByJoining()) {
                plan.stream().skip(1).forEach(new LabMembership(lab)::join);
            } else if (savedState.isEmpty()) {
                new LabInspector(lab).awaitLatestClusterVersion(options.startupTimeout());
            }
            if (options.hasSecondLink()) {
                lab.progress().report("adding the second link");
                new LabLinks(state).addToCluster(lab.apiUris(), options.startupTimeout());
            }
        } catch (RuntimeException e) {
            lifecycle.handleStartFailure(options.keepsFailedLab(), e);
            throw e;
        }
        store.update(options.name(), current -> current.withPhase(Phase.UP));
        return lab;
    }

    private void powerOnAll(LabState state, LabOptions options) {
        var network = new LabNetwork(state);
        lab.progress().report("starting " + state.nodes().size() + " nodes");
        if (options.isEncrypted()) {
            new LabTunnel(lab).configure(state);
        }
        if (options.hasBadSectors()) {
            lab.disks().enableBadSectors();
        }

        for (var node : state.nodes()) {
            network.attachNode(node);
            if (options.hasFakeClock()) {
                lab.files(node.name()).installFakeClock();
            }
            // If a restored server has no saved disk image, its VM disks are in its data directory.
            if (node.role() == Role.SERVER
                    && (options.restoreFrom().isEmpty() || lab.disks().hasDisk(node.name()))) {
                attachDiskOrWarn(node.name());
            }
            lab.files(node.name()).prepareBoot(state, node);
            if (options.formsClusterByJoining()) {
                new LabMembership(lab).initCluster(node, options.isEncrypted());
            }
        }
        lab.launchTogether(lab.nodes());
    }

    private void attachDiskOrWarn(String server) {
        lab.disks()
                .tryAttach(server)
                .ifPresent(reason ->
                        lab.progress()
                                .report(
                                        "%s has no dedicated VM disk, so disk faults are unavailable: %s"
                                                .formatted(server, reason)));
    }

    private void handleStartFailure(boolean keepLab, RuntimeException cause) {
        try {
            if (keepLab) {
                store.update(name, current -> current.withPhase(Phase.FAILED));
            } else {
                down();
            }
        } catch (RuntimeException e) {
            cause.addSuppressed(e);
        }
    }

    /** Removes the lab's processes, namespaces, bridges and files. This method is idempotent. */
    void down() {
        checkPrerequisites();
        try (var _ = LabStore.lock()) {
            store.read(name)
                    .ifPresent(state -> {
                        store.write(state.withPhase(Phase.STOPPING));
                        lab.disks().thawAll();
                        LabLogs.save(lab, "down");
                    });
            remove(store, name);
        }
    }

    /**
     * Removes the directory last, so that a later run can find the lab and finish an interrupted
     * removal.
     */
    private static void remove(LabStore store, String labName) {
        var disks = new LabDisks(store.labDirectory(labName));
        disks.thawAll();
        DiskThrottle.removeAll(new LabHandle(store, labName, _ -> {}));
        LabNetwork.removeAll(labName);
        disks.unmountAll();
        LabStore.deleteTree(store.labDirectory(labName));
    }

    /**
     * Removes abandoned labs and any previous lab of this name.
     *
     * @throws LabException if the previous lab is in use and {@code replace} is false
     */
    private void removeLeftovers(boolean replace) {
        var existing = store.read(name);
        if (existing.isPresent() && !replace) {
            requireNotInUse(existing.get());
        }
        for (var bridge : LabNetwork.labBridges()) {
            var otherStore = new LabStore(bridge.home());
            var state = otherStore.read(bridge.lab());
            if (bridge.lab().equals(name)) {
                if (!otherStore.home().equals(store.home()) && state.isPresent()) {
                    throw new LabException(
                            "lab '"
                                    + name
                                    + "' already exists in "
                                    + otherStore.home()
                                    + "; choose another name or set BELAY_LAB_HOME="
                                    + otherStore.home());
                }
            } else if (state.isEmpty() || isAbandoned(state.get())) {
                lab.progress().report("cleaning up abandoned lab " + bridge.lab());
                remove(otherStore, bridge.lab());
            }
        }
        for (var otherLab : store.labNames()) {
            if (!otherLab.equals(name)
                    && store.read(otherLab).filter(LabLifecycle::isAbandoned).isPresent()) {
                lab.progress().report("cleaning up abandoned lab " + otherLab);
                remove(store, otherLab);
            }
        }
        if (existing.isPresent()) {
            lab.progress().report("removing existing lab " + name);
        }
        remove(store, name);
    }

    private void requireNotInUse(LabState state) {
        if (state.phase() == Phase.STARTING && state.isOwnerAlive()) {
            throw new LabException(
                    "lab " + name + " is being started by process " + state.ownerPid());
        }
        if (state.phase() != Phase.UP || isAbandoned(state)) {
            return;
        }
        var runningNodes =
                state.nodes().stream()
                        .map(LabState.Node::name)
                        .filter(node -> lab.jvmPid(node).isPresent())
                        .toList();
        if (!runningNodes.isEmpty()) {
            throw new LabException(
                    "lab "
                            + name
                            + " is already up ("
                            + String.join(", ", runningNodes)
                            + (runningNodes.size() == 1 ? " is running" : " are running")
                            + "); remove it with `belay lab down --name "
                            + name
                            + "`, recreate it with `--replace`, or choose another `--name`");
        }
    }

    /**
     * A lab is abandoned if its startup or removal was interrupted, if it is bound to an owner
     * process that has exited, or if a host reboot has removed its namespaces.
     */
    private static boolean isAbandoned(LabState state) {
        return switch (state.phase()) {
            case STARTING, STOPPING -> !state.isOwnerAlive();
            case FAILED -> state.boundToOwner() && !state.isOwnerAlive();
            case UP ->
                    state.boundToOwner() && !state.isOwnerAlive()
                            || !new NodeProcesses(LabPlan.switchNamespace(state.name()))
                                    .namespaceExists();
        };
    }

    private int findFreeLabNumber() {
        var usedNumbers = new ArrayList<>(LabNetwork.usedLabNumbers());
        for (var otherLab : store.labNames()) {
            store.read(otherLab).map(LabState::number).ifPresent(usedNumbers::add);
        }
        return LabPlan.firstFreeLabNumber(usedNumbers);
    }

    private static LabState readSavedState(Path directory) {
        return LabStore.read(directory)
                .orElseThrow(() -> new LabException("no lab found in " + directory));
    }

    private void restoreNodeData(Path savedLabDirectory) {
        for (var node : lab.nodes()) {
            var directory = store.nodeDirectory(name, node).toString();
            Shell.run("mkdir", "-p", directory);
            Shell.run(
                    "cp",
                    "-a",
                    savedLabDirectory.resolve(node).resolve("data").toString(),
                    directory);
            var disk = LabDisks.savedImageIn(savedLabDirectory.resolve(node));
            if (Files.exists(disk)) {
                Shell.run("cp", "-a", "--sparse=always", disk.toString(), directory);
            }
        }
    }

    private static LabState.Node initialNodeState(
            LabPlan.PlannedNode node, int labNumber, Optional<LabState> savedState) {
        return new LabState.Node(
                node.name(),
                node.role(),
                node.voter(),
                node.index(),
                savedState
                        .map(savedLab -> savedLab.node(node.name()).clusterAddress())
                        .orElseGet(() -> LabPlan.clusterAddress(labNumber, node.index())),
                LabPlan.clientAddress(labNumber, node.index()),
                1,
                UUID.randomUUID().toString());
    }

    /**
     * Divides three quarters of the host's available memory among the servers, but gives each
     * server at least 512 MiB.
     */
    private static int memoryPerServerMiB(int serverCount) {
        try (var lines = Files.lines(Path.of("/proc/meminfo"))) {
            var availableKiB =
                    lines.filter(line -> line.startsWith("MemAvailable:"))
                            .map(line -> line.replaceAll("\\D", ""))
                            .mapToLong(Long::parseLong)
                            .findFirst()
                            .orElse(0);
            return (int) Math.max(512, availableKiB / 1024 * 3 / 4 / serverCount);
        } catch (IOException e) {
            throw new LabException("cannot read /proc/meminfo: " + e.getMessage(), e);
        }
    }

    private static void checkPrerequisites() {
        for (var tool : List.of("ip", "nft", "setsid", "bash")) {
            if (!Shell.isInstalled(tool)) {
                throw new LabException(
                        "the lab requires `"
                                + tool
                                + "` on the PATH (Debian: apt-get install iproute2 nftables"
                                + " util-linux bash)");
            }
        }
        try {
            if (!Integer.valueOf(0).equals(Files.getAttribute(Path.of("/proc/self"), "unix:uid"))) {
                throw new LabException(
                        "the lab requires root to create network namespaces and bridges; run it with sudo");
            }
        } catch (IOException e) {
            throw new LabException("cannot determine the current user: " + e.getMessage(), e);
        }
    }
}
