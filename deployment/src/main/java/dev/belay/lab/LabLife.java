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

/** Brings labs up and takes them down, those that others left behind, too. */
final class LabLife {
    private final LabHandle lab;
    private final LabStore store;
    private final String name;

    LabLife(LabHandle lab) {
        this.lab = lab;
        this.store = lab.store();
        this.name = lab.name();
    }

    /**
     * Brings a lab up and waits till every node is ready. What a killed lab left behind is removed
     * first.
     *
     * @throws LabException if a lab of that name is up, or a node does not get ready in time
     */
    static LabHandle up(LabOptions options) {
        LabPlan.checkedLabName(options.name());
        var plan = LabPlan.nodes(options.servers(), options.witnesses());
        checkMachine();
        if (options.fakeClock() && !NodeFiles.canMakeClocks()) {
            throw new LabException(
                    "fake clocks require `gcc` on the PATH (Debian: apt-get install gcc)");
        }
        var program =
                options.program().isEmpty() ? NodeFiles.installedProgram() : options.program();
        var earlier = options.earlier().map(LabLife::earlier);
        var store = new LabStore(options.home());
        var lab = new LabHandle(store, options.name(), options.progress());
        var life = new LabLife(lab);
        LabState state;
        try (var _ = LabStore.lock()) {
            life.clearTheGround(options.replace());
            var number = life.freeNumber();
            var owner = ProcessHandle.current();
            state =
                    new LabState(
                            options.name(),
                            number,
                            Phase.STARTING,
                            options.bound(),
                            owner.pid(),
                            LabState.started(owner),
                            memoryPerServer(options.servers()),
                            program,
                            NodeFiles.environment(options.environment()),
                            options.settings(),
                            options.fence(),
                            options.joining(),
                            plan.stream()
                                    .limit(options.joining() ? 1 : plan.size())
                                    .map(node -> firstBoot(node, number, earlier))
                                    .toList(),
                            earlier.map(LabState::guests).orElse(Map.of()));
            store.write(state);
            try {
                new LabNetwork(state).create(store.home());
            } catch (RuntimeException e) {
                // Otherwise the name would stay taken for as long as this process lives.
                remove(store, options.name());
                throw e;
            }
        }
        try {
            options.earlier().ifPresent(life::copyData);
            // Whoever takes the lab down now waits for the lock, and then finds all of it.
            try (var _ = LabStore.lock()) {
                life.powerOnAll(state, options);
            }
            new LabLook(lab).awaitReady(options.patience());
            if (options.joining()) {
                plan.stream().skip(1).forEach(new LabGrowth(lab)::join);
            } else if (earlier.isEmpty()) {
                new LabLook(lab).awaitNewestVersion(options.patience());
            }
        } catch (RuntimeException e) {
            life.giveUp(options.keepFailed(), e);
            throw e;
        }
        store.update(options.name(), current -> current.in(Phase.UP));
        return lab;
    }

    private void powerOnAll(LabState state, LabOptions options) {
        var network = new LabNetwork(state);
        lab.progress().say("starting " + state.nodes().size() + " nodes");
        if (options.encrypted()) {
            new LabTunnel(lab).plan(state);
        }
        // No node waits for the next one's cables: while those are made, its JVM starts.
        for (var node : state.nodes()) {
            network.plug(node);
            if (options.fakeClock()) {
                lab.files(node.name()).makeClock();
            }
            // An earlier lab may have kept its VMs' disks with the other data.
            if (node.role() == Role.SERVER
                    && (options.earlier().isEmpty() || lab.disks().has(node.name()))) {
                plugDisk(node.name());
            }
            lab.files(node.name()).boot(state, node);
            if (options.joining()) {
                new LabGrowth(lab).found(node, options.encrypted());
            }
            lab.files(node.name()).launch(state, node);
        }
    }

    private void plugDisk(String server) {
        lab.disks()
                .plug(server)
                .ifPresent(why ->
                        lab.progress()
                                .say(
                                        "%s has no dedicated VM disk, so disk faults are unavailable: %s"
                                                .formatted(server, why)));
    }

    private void giveUp(boolean keep, RuntimeException cause) {
        try {
            if (keep) {
                store.update(name, current -> current.in(Phase.FAILED));
            } else {
                down();
            }
        } catch (RuntimeException e) {
            cause.addSuppressed(e);
        }
    }

    /** Removes the lab: processes, namespaces, bridges, files. Does nothing if it is gone. */
    void down() {
        checkMachine();
        try (var _ = LabStore.lock()) {
            store.read(name)
                    .ifPresent(state -> {
                        store.write(state.in(Phase.STOPPING));
                        lab.disks().thawAll();
                        LabLogs.save(lab, "down");
                    });
            remove(store, name);
        }
    }

    /**
     * Removes a lab in such an order that the rest can be found again for as long as its folder or
     * its bridge is there.
     */
    private static void remove(LabStore store, String lab) {
        var disks = new LabDisks(store.folder(lab));
        disks.thawAll();
        LabNetwork.removeAll(lab);
        disks.unplugAll();
        LabStore.deleteTree(store.folder(lab));
    }

    /** Removes what killed labs left, and makes sure that nobody uses this lab's name. */
    private void clearTheGround(boolean replace) {
        var existing = store.read(name);
        if (existing.isPresent() && !replace) {
            refuseIfInUse(existing.get());
        }
        for (var trace : LabNetwork.traces()) {
            var theirs = new LabStore(trace.home());
            var state = theirs.read(trace.lab());
            if (trace.lab().equals(name)) {
                if (!theirs.home().equals(store.home()) && state.isPresent()) {
                    throw new LabException(
                            "lab '"
                                    + name
                                    + "' already exists in "
                                    + theirs.home()
                                    + "; choose another name or set BELAY_LAB_HOME="
                                    + theirs.home());
                }
            } else if (state.isEmpty() || isAbandoned(state.get())) {
                lab.progress().say("cleaning up abandoned lab " + trace.lab());
                remove(theirs, trace.lab());
            }
        }
        for (var other : store.names()) {
            if (!other.equals(name) && store.read(other).filter(LabLife::isAbandoned).isPresent()) {
                lab.progress().say("cleaning up abandoned lab " + other);
                remove(store, other);
            }
        }
        if (existing.isPresent()) {
            lab.progress().say("removing existing lab " + name);
        }
        remove(store, name);
    }

    private void refuseIfInUse(LabState state) {
        if (state.phase() == Phase.STARTING && state.isOwnerAlive()) {
            throw new LabException(
                    "lab " + name + " is being started by process " + state.ownerPid());
        }
        if (state.phase() != Phase.UP || isAbandoned(state)) {
            return;
        }
        var running =
                state.nodes().stream()
                        .map(LabState.Node::name)
                        .filter(node -> lab.jvm(node).isPresent())
                        .toList();
        if (!running.isEmpty()) {
            throw new LabException(
                    "lab "
                            + name
                            + " is already up ("
                            + String.join(", ", running)
                            + (running.size() == 1 ? " is running" : " are running")
                            + "); remove it with `belay lab down --name "
                            + name
                            + "`, recreate it with `--replace`, or choose another `--name`");
        }
    }

    /**
     * Whether nobody will miss this lab: it was cut short, has no owner, or went with the last
     * boot.
     */
    private static boolean isAbandoned(LabState state) {
        return switch (state.phase()) {
            case STARTING, STOPPING -> !state.isOwnerAlive();
            case FAILED -> state.bound() && !state.isOwnerAlive();
            case UP ->
                    state.bound() && !state.isOwnerAlive()
                            || !new NodeProcesses(LabPlan.switchNamespace(state.name())).exists();
        };
    }

    private int freeNumber() {
        var taken = new ArrayList<>(LabNetwork.takenNumbers());
        for (var other : store.names()) {
            store.read(other).map(LabState::number).ifPresent(taken::add);
        }
        return LabPlan.freeNumber(taken);
    }

    private static LabState earlier(Path folder) {
        return LabStore.read(folder)
                .orElseThrow(() -> new LabException("no lab found in " + folder));
    }

    private void copyData(Path earlier) {
        for (var node : lab.nodes()) {
            var folder = store.nodeFolder(name, node).toString();
            Shell.run("mkdir", "-p", folder);
            Shell.run("cp", "-a", earlier.resolve(node).resolve("data").toString(), folder);
            var disk = LabDisks.image(earlier.resolve(node));
            if (Files.exists(disk)) {
                Shell.run("cp", "-a", "--sparse=always", disk.toString(), folder);
            }
        }
    }

    private static LabState.Node firstBoot(
            LabPlan.Planned node, int number, Optional<LabState> earlier) {
        return new LabState.Node(
                node.name(),
                node.role(),
                node.voter(),
                node.index(),
                earlier.map(lab -> lab.node(node.name()).clusterAddress())
                        .orElseGet(() -> LabPlan.clusterAddress(number, node.index())),
                LabPlan.clientAddress(number, node.index()),
                1,
                UUID.randomUUID().toString());
    }

    /**
     * How much memory each server gets for VMs, in MiB. They share this machine, a quarter of which
     * is for everything else.
     */
    private static int memoryPerServer(int servers) {
        try (var lines = Files.lines(Path.of("/proc/meminfo"))) {
            var kib =
                    lines.filter(line -> line.startsWith("MemAvailable:"))
                            .map(line -> line.replaceAll("\\D", ""))
                            .mapToLong(Long::parseLong)
                            .findFirst()
                            .orElse(0);
            return (int) Math.max(512, kib / 1024 * 3 / 4 / servers);
        } catch (IOException e) {
            throw new LabException("cannot read /proc/meminfo: " + e.getMessage(), e);
        }
    }

    private static void checkMachine() {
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
