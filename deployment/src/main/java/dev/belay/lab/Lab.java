package dev.belay.lab;

import dev.belay.os.BootClock;
import java.net.URI;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ObjectNode;

/**
 * A real cluster on this machine, for tests and demos. Each node is a JVM with its own network
 * namespace and data directory. A server is a node that runs VMs. Guests run in real QEMU processes
 * and are reachable from this machine.
 *
 * <pre>{@code
 * try (var lab = Lab.up(LabOptions.of("try", 2, 1).boundToThisProcess())) {
 *     var guest = lab.createVm(TestVm.of("web"));
 *     lab.cutPower(lab.serversRunning("web").getFirst());
 *     lab.awaitGuest(guest.address(), Duration.ofSeconds(30));
 * }
 * }</pre>
 *
 * <p>A lab's state is in the kernel and in files, so the lab can outlive this process, and any
 * number of processes may {@link #open} and control it. A lab requires root.
 */
public final class Lab implements AutoCloseable {
    private final LabHandle handle;

    private Lab(LabHandle handle) {
        this.handle = handle;
    }

    /** The traffic that {@link #cutNetwork} drops, as seen from the node. */
    public enum Direction {
        IN,
        OUT,
        BOTH
    }

    public record Guest(String name, String address) {}

    /**
     * A QEMU process in a node's namespace.
     *
     * @param startTimeTicks its start time, in 10 ms ticks since boot
     */
    public record Qemu(String node, long pid, long startTimeTicks) {
        private static final long NANOS_PER_TICK = 10_000_000;

        /** Returns the relay, which only a lockstep primary has. */
        public Optional<ProcessHandle> relay() {
            var pattern = ".* dev.belay.qemu.relay.Relay \\S+ " + pid + " .*";
            return ProcessHandle.allProcesses()
                    .filter(process -> process.info().commandLine().orElse("").matches(pattern))
                    .findFirst();
        }

        /** Returns the wall-clock start time, accurate to 10 ms. */
        public Instant startedAt() {
            return Instant.now().minusNanos(BootClock.nanos() - startTimeTicks * NANOS_PER_TICK);
        }
    }

    // --- lifecycle ---

    /**
     * Starts a lab and waits until every node is ready. Leftovers of a killed lab are removed
     * first.
     *
     * @throws LabException if a lab of that name is up, or a node is not ready in time
     */
    public static Lab up(LabOptions options) {
        return new Lab(LabLifecycle.up(options));
    }

    public static Lab open(String name) {
        return open(name, LabStore.defaultHome());
    }

    public static Lab open(String name, Path home) {
        var store = new LabStore(home);
        LabPlan.requireValidLabName(name);
        if (store.read(name).isEmpty()) {
            throw store.notFoundError(name);
        }
        return new Lab(new LabHandle(store, name, _ -> {}));
    }

    /** Returns a view of the same lab whose operations report progress to the given listener. */
    public Lab withProgress(LabOptions.ProgressListener progress) {
        return new Lab(new LabHandle(handle.store(), handle.name(), progress));
    }

    public static List<String> list(Path home) {
        var store = new LabStore(home);
        return store.labNames().stream()
                .filter(labName -> store.read(labName).isPresent())
                .toList();
    }

    public static List<String> list() {
        return list(LabStore.defaultHome());
    }

    /** Removes the lab's processes, namespaces, bridges and files. This method is idempotent. */
    public void down() {
        new LabLifecycle(handle).down();
    }

    @Override
    public void close() {
        down();
    }

    static Optional<Lab> ownedByThisProcess(String name, Path home) {
        return new LabStore(home)
                .read(name)
                .filter(state -> state.ownerPid() == ProcessHandle.current().pid())
                .filter(LabState::isOwnerAlive)
                .map(_ -> open(name, home));
    }

    // --- inspection ---

    public String name() {
        return handle.name();
    }

    public Path directory() {
        return handle.directory();
    }

    /** Returns the directory that simulates shared storage for all servers. */
    public Path sharedDirectory() {
        return handle.sharedDirectory();
    }

    String settings() {
        return handle.state().settings();
    }

    public Path logFile(String node) {
        return nodeFiles(node).logFile();
    }

    /** Returns a node's data directory, which survives power cuts. */
    public Path dataDirectory(String node) {
        return nodeFiles(node).dataDirectory();
    }

    /** Returns the directory of a node's VM disks, which survives power cuts. */
    public Path disksDirectory(String node) {
        var files = nodeFiles(node);
        return files.diskMountPoint().orElseGet(files::dataDirectory);
    }

    public Path configFile(String node) {
        return nodeFiles(node).configFile();
    }

    /**
     * Returns the command that starts a node. The caller must append the path of the configuration
     * file.
     */
    public List<String> nodeCommand() {
        return handle.state().nodeCommand();
    }

    public List<String> lastLogLines(String node, int count) {
        return nodeFiles(node).lastLogLines(count);
    }

    /**
     * Copies the node, QEMU and guest console logs to a new directory under {@code
     * $BELAY_LAB_LOGS}. {@link #down} does this too.
     *
     * @param label becomes part of the directory's name
     * @return the directory, or empty if that environment variable is not set
     */
    public Optional<Path> saveLogs(String label) {
        return LabLogs.save(handle, label);
    }

    private NodeFiles nodeFiles(String node) {
        return handle.files(handle.state().node(node).name());
    }

    /**
     * Returns the names of all nodes: the initial servers, the witnesses, and then any servers that
     * were added later.
     */
    public List<String> nodes() {
        return handle.nodes();
    }

    public List<String> servers() {
        return handle.servers();
    }

    /** Returns a node's network namespace, for {@code ip netns exec}. */
    public String namespace(String node) {
        return LabPlan.namespace(name(), handle.state().node(node).name());
    }

    /**
     * Returns the namespace of the switch that connects the nodes. Its ports are named {@code
     * c-NODE}.
     */
    public String switchNamespace() {
        return LabPlan.switchNamespace(name());
    }

    public String clusterAddress(String node) {
        return handle.state().node(node).clusterAddress();
    }

    public URI apiUri(String node) {
        return handle.state().node(node).api();
    }

    /** Returns the API URIs of all nodes that are powered on and have a working uplink. */
    public List<URI> apiUris() {
        return handle.apiUris();
    }

    /**
     * Sends a GET request to any responding node, and returns empty if the resource is not found.
     */
    public Optional<JsonNode> get(String path) {
        return LabApi.get(apiUris(), path);
    }

    /**
     * Sends a POST request with an empty JSON object to any responding node.
     *
     * @throws LabException if no node accepts it
     */
    public JsonNode post(String path) {
        return LabApi.post(apiUris(), path, LabStore.JSON.createObjectNode());
    }

    /** Sends a DELETE request to any responding node. A missing resource counts as success. */
    public void delete(String path) {
        LabApi.delete(apiUris(), path);
    }

    public LabStatus status() {
        return new LabInspector(handle).status();
    }

    public List<Long> processIds(String node) {
        return handle.processes(handle.state().node(node).name()).listProcesses().stream()
                .map(NodeProcesses.ProcessInfo::pid)
                .toList();
    }

    /**
     * Returns a VM's newest QEMU process on each server. The result comes from the kernel's process
     * table, independently of what Belay reports.
     */
    public List<Qemu> qemuProcesses(String vm) {
        return new LabGuests(handle).qemus(vm);
    }

    /** Like {@link #qemuProcesses}, but ignores processes that are suspended by SIGSTOP. */
    public List<Qemu> unpausedQemuProcesses(String vm) {
        return new LabGuests(handle).unpausedQemus(vm);
    }

    /**
     * Returns the tap devices through which the server's packet filter currently allows guests to
     * send.
     */
    public List<String> unblockedTaps(String server) {
        return LabNetwork.listOpenTaps(namespace(server));
    }

    public List<String> serversRunning(String vm) {
        return qemuProcesses(vm).stream().map(Qemu::node).toList();
    }

    /**
     * Waits until every powered-on node is ready.
     *
     * @throws LabException on timeout; the message includes the last log lines of each unready node
     */
    public void awaitReady(Duration timeout) {
        new LabInspector(handle).awaitReady(timeout);
    }

    public void awaitReady(String node, Duration timeout) {
        new LabInspector(handle).awaitReady(List.of(node), timeout);
    }

    public void awaitLockstep(String vm, Duration timeout) {
        new LabGuests(handle).awaitLockstep(vm, timeout);
    }

    // --- faults ---

    private LabFaults faults() {
        return new LabFaults(handle);
    }

    /**
     * Simulates a power cut. The node's links drop before its processes get SIGKILL, so peers
     * receive no FIN or RST. The node's data directory is kept.
     *
     * @return the time just before the links dropped
     */
    public Instant cutPower(String node) {
        return faults().cutPower(node);
    }

    /**
     * Sends SIGKILL to a node's processes, except any userspace WireGuard daemon. The node's links
     * stay up, so peers receive FIN and RST. A later start does not count as a reboot.
     *
     * @return the time just before the signals
     */
    public Instant killProcesses(String node) {
        return faults().killProcesses(node);
    }

    /**
     * Shuts a node's machine down gracefully, and waits until it is off.
     *
     * @return the time at which its links finally dropped
     */
    public Instant shutDown(String node) {
        return faults().shutDown(node);
    }

    /**
     * Sends SIGKILL to the node's JVM only. The guests keep running, and the JVM is restarted at
     * once.
     *
     * @return the time just before the signal
     */
    public Instant crashNodeProcess(String node) {
        return faults().crashJvm(node);
    }

    /** Like {@link #crashNodeProcess}, but the JVM stays down until {@link #start} is called. */
    public Instant crashWithoutRestart(String node) {
        return faults().crashJvmWithoutRestart(node);
    }

    /**
     * Sends SIGSTOP to a node's processes, including its JVM, QEMUs and storage daemons. Any
     * userspace WireGuard daemon keeps running.
     */
    public void pause(String node) {
        faults().pause(node);
    }

    /** Sends SIGSTOP to the node's JVM only, as if it hung. */
    public void pauseNodeProcess(String node) {
        faults().pauseJvm(node);
    }

    /** Undoes {@link #pauseNodeProcess}, if that is still in effect. */
    public void resumeNodeProcess(String node) {
        faults().resumeHungJvm(node);
    }

    /** Undoes {@link #pause} or {@link #pauseNodeProcess}. */
    public void resume(String node) {
        faults().resume(node);
    }

    /**
     * Silently drops a node's packets on the cluster network. A further call adds to the existing
     * cuts. Like a broken cable, the fault persists across a power cut.
     */
    public void cutNetwork(String node, Direction direction) {
        faults().cutNetwork(node, direction);
    }

    /**
     * Like {@link #cutNetwork(String, Direction)}, but drops only the traffic between two nodes.
     */
    public void cutNetwork(String node, String otherNode, Direction direction) {
        faults().cutNetwork(node, otherNode, direction);
    }

    /** Removes the carrier from all cluster links. The client network is unaffected. */
    public void powerOffSwitch() {
        faults().setSwitchPower(false);
    }

    /** Undoes {@link #powerOffSwitch}. Faults of individual links stay in effect. */
    public void powerOnSwitch() {
        faults().setSwitchPower(true);
    }

    /**
     * Limits a node's cluster network bandwidth in each direction. A power cut removes the limit.
     */
    public void limitBandwidth(String node, int megabitsPerSecond) {
        faults().limitBandwidth(node, megabitsPerSecond);
    }

    /**
     * Undoes every {@link #cutNetwork}, {@link #limitBandwidth} and cluster link fault of that
     * node.
     */
    public void healNetwork(String node) {
        faults().healNetwork(node);
    }

    /**
     * Returns whether each server keeps its VMs on a dedicated disk, which {@link #injectFault} can
     * break.
     */
    public boolean hasDedicatedDisks() {
        return servers().stream().allMatch(handle.disks()::hasDisk);
    }

    /**
     * Breaks one component of a node. The fault persists across a power cut.
     *
     * @return the time just before the failure
     * @throws LabException if the component is already broken or does not exist
     */
    public Instant injectFault(String node, ComponentFault fault) {
        return new ComponentFaultInjector(handle).injectFault(node, fault);
    }

    /**
     * Undoes every {@link #injectFault} of the given components. A failed disk keeps its flushed
     * data.
     *
     * @return the faults that were repaired
     */
    public List<ComponentFault> repair(String node, ComponentFault.Component... components) {
        return new ComponentFaultInjector(handle).repair(node, List.of(components));
    }

    /** Returns a server's copy of a {@link TestVm}'s mirrored disk, to damage or inspect it. */
    public DiskCopy diskCopy(String server, String vm) {
        return diskCopy(server, vm, DiskCopy.DEFAULT_DISK);
    }

    /** Returns a server's copy of any mirrored disk, to damage or inspect it. */
    public DiskCopy diskCopy(String server, String vm, String disk) {
        return new DiskCopy(handle, server, vm, disk, disksDirectory(server));
    }

    /** Repairs all of a node's components and links, and undoes {@link #pauseNodeProcess}. */
    public void repairNode(String node) {
        faults().repairNode(node);
    }

    /** Calls {@link #repairNode} for every node, and powers the switch on. */
    public void repairAll() {
        nodes().forEach(this::repairNode);
        powerOnSwitch();
    }

    /**
     * Alternately cuts and heals a node's cluster network, and leaves it healed.
     *
     * @param interval the length of each cut and of each gap between cuts, at least 100 ms
     */
    public void flapNetwork(String node, Duration interval, Duration duration) {
        faults().flapNetwork(node, interval, duration);
    }

    /**
     * Offsets a node's wall clock from this machine's clock. The monotonic and boot clocks are
     * unaffected.
     *
     * @throws LabException unless {@link LabOptions#withFakeClock} was enabled
     */
    public void shiftClock(String node, Duration offset) {
        faults().shiftClock(node, offset);
    }

    /**
     * Starts a stopped node without waiting until it is ready. If the node was powered off, this
     * simulates a reboot of its machine. If the node crashed, only the node process restarts.
     *
     * @return false if the node was already running
     */
    public boolean start(String node) {
        return faults().start(node);
    }

    /** Boots all nodes that are off at the same time, as when power returns to a rack. */
    public void powerOnAll() {
        faults().powerOnAll();
    }

    /** Returns how often the node's process has started since the node was last powered on. */
    public long processStartCount(String node) {
        return nodeFiles(node).startCount();
    }

    /** Returns the PID of the node's process, without asking any node. */
    public long nodeProcessId(String node) {
        return nodeFiles(node).jvmPid().orElseThrow();
    }

    /** Returns the link to another lab, which makes that a second site once it is connected. */
    public SiteLink linkTo(Lab other) {
        return new SiteLink(handle, other.handle);
    }

    /** Sends a PUT request to any responding node, and throws unless it is accepted. */
    public JsonNode put(String path, JsonNode body) {
        return LabApi.put(apiUris(), path, body);
    }

    // --- membership ---

    /** Returns whether nodes can join and leave. Otherwise the lab has a static node list. */
    public boolean supportsJoining() {
        return handle.state().supportsJoining();
    }

    /**
     * Adds a server to the cluster, and returns the server's name once it is ready.
     *
     * @throws LabException unless {@link LabOptions#withJoining} was enabled
     */
    public String addServer() {
        return new LabMembership(handle).joinNewServer();
    }

    /**
     * Migrates all VMs off a server, removes the server from the cluster and powers it off.
     *
     * @throws LabException if the VMs cannot be migrated, in which case the server remains a member
     */
    public void removeServer(String server) {
        new LabMembership(handle).evacuateAndRemove(server);
    }

    // --- guests ---

    /** Creates a VM that runs the test guest and, by default, waits until the guest responds. */
    public Guest createVm(TestVm vm) {
        return new LabGuests(handle).createVm(vm);
    }

    /**
     * Creates a VM with a custom specification, and does not wait for it.
     *
     * @param specForAddress builds the API request body from the guest's address
     */
    public Guest createVm(String name, Function<String, ObjectNode> specForAddress) {
        return new LabGuests(handle)
                .createFromSpec(LabPlan.requireValidVmName(name), specForAddress);
    }

    /** Returns an address for a VM that is not created through the lab. */
    public String reserveAddress(String name) {
        return new LabGuests(handle).reserveAddress(LabPlan.requireValidVmName(name));
    }

    /**
     * Waits until the test guest responds on port 9, where it serves its boot ID. Returns the
     * response.
     */
    public String awaitGuest(String address, Duration timeout) {
        return new LabGuests(handle).awaitGuest(address, timeout);
    }

    public boolean hasSecondLink() {
        return handle.state().hasSecondLink();
    }

    /** Injects a fault into one of a node's cluster links, which are numbered from 1. */
    public void cutLink(String node, int link, LinkFault fault, Direction direction) {
        var state = handle.state();
        new LabLinks(state).cut(state.node(node), link, fault, direction);
    }

    /** Undoes only {@link #cutLink}. */
    public void healLink(String node, int link) {
        var state = handle.state();
        new LabLinks(state).heal(state.node(node), link);
    }

    /** Returns the number of the link on which a node sends to a peer. */
    public int linkInUse(String node, String peer) {
        var state = handle.state();
        return new LabLinks(state).linkInUse(state.node(node), state.node(peer));
    }

    public boolean isPoweredOn(String node) {
        return handle.isPoweredOn(node);
    }

    /** Returns a voter's Raft term, which every election increases. */
    public String raftTerm(String node) {
        return Shell.run(
                        "grep",
                        "-rh",
                        "--include=raft-meta",
                        "^term=",
                        dataDirectory(node).resolve("journal").toString())
                .strip()
                .substring("term=".length());
    }
}
