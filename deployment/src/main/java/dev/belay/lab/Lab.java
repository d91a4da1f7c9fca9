package dev.belay.lab;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import dev.belay.os.BootClock;
import java.net.URI;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;

/**
 * A real cluster on this machine: every node its own JVM in its own network namespace, with its own
 * data folder, real QEMUs, and guests that this machine reaches.
 *
 * <pre>{@code
 * try (var lab = Lab.up(LabOptions.of("try", 2, 1).boundToThisProcess())) {
 *     var guest = lab.vm(TestVm.of("web"));
 *     lab.kill(lab.serversRunning("web").getFirst());
 *     lab.awaitGuest(guest.address(), Duration.ofSeconds(30));
 * }
 * }</pre>
 *
 * <p>The lab itself is in the kernel and in files, not in this object: it outlives the process, any
 * number of processes may {@link #open} it, and each may do everything. It needs root.
 */
public final class Lab implements AutoCloseable {
    private final LabHandle lab;

    private Lab(LabHandle lab) {
        this.lab = lab;
    }

    /** What {@link #cut} is to stop. */
    public enum Direction {
        /** What others send to the node. */
        IN,
        /** What the node sends. */
        OUT,
        BOTH
    }

    /** A VM of the test guest, and where it answers. */
    public record Guest(String name, String address) {}

    /**
     * A QEMU process found in a node's namespace.
     *
     * @param startTimeTicks when it was started, in 10 ms from the machine's boot
     */
    public record Qemu(String node, long pid, long startTimeTicks) {
        private static final long NANOS_PER_TICK = 10_000_000;

        /** When it was started, to 10 ms, by this machine's wall clock. */
        public Instant startedAt() {
            return Instant.now().minusNanos(BootClock.nanos() - startTimeTicks * NANOS_PER_TICK);
        }
    }

    // --- life of a lab ---

    /**
     * Brings a lab up and waits till every node is ready. What a killed lab left behind is removed
     * first.
     *
     * @throws LabException if a lab of that name is up, or a node does not get ready in time
     */
    public static Lab up(LabOptions options) {
        return new Lab(LabLifecycle.up(options));
    }

    /** Opens a lab that is there. */
    public static Lab open(String name) {
        return open(name, LabStore.defaultHome());
    }

    public static Lab open(String name, Path home) {
        var store = new LabStore(home);
        LabPlan.requireValidLabName(name);
        if (store.read(name).isEmpty()) {
            throw store.notFound(name);
        }
        return new Lab(new LabHandle(store, name, _ -> {}));
    }

    /** The same lab, with lines about its progress going there. */
    public Lab withProgress(LabOptions.ProgressListener progress) {
        return new Lab(new LabHandle(lab.store(), lab.name(), progress));
    }

    /** The names of all labs in that home. */
    public static List<String> list(Path home) {
        var store = new LabStore(home);
        return store.labNames().stream().filter(labName -> store.read(labName).isPresent()).toList();
    }

    public static List<String> list() {
        return list(LabStore.defaultHome());
    }

    /** Removes the lab: processes, namespaces, bridges, files. Does nothing if it is gone. */
    public void down() {
        new LabLifecycle(lab).down();
    }

    /** {@link #down}. */
    @Override
    public void close() {
        down();
    }

    /** The lab of that name, if this process brought it up. */
    static Optional<Lab> ownedByThisProcess(String name, Path home) {
        return new LabStore(home)
                .read(name)
                .filter(state -> state.ownerPid() == ProcessHandle.current().pid())
                .filter(LabState::isOwnerAlive)
                .map(_ -> open(name, home));
    }

    // --- looking at it ---

    public String name() {
        return lab.name();
    }

    /** Everything of this lab on disk. */
    public Path directory() {
        return lab.directory();
    }

    /** A folder that is the same for all servers, as on shared storage. */
    public Path sharedDirectory() {
        return lab.sharedDirectory();
    }

    public Path log(String node) {
        return nodeFiles(node).log();
    }

    /** A node's data folder, which survives power cuts. */
    public Path dataDirectory(String node) {
        return nodeFiles(node).dataDirectory();
    }

    /** Where the disks of a node's VMs are; they survive power cuts, too. */
    public Path disksDirectory(String node) {
        var files = nodeFiles(node);
        return files.diskMountPoint().orElseGet(files::dataDirectory);
    }

    public Path config(String node) {
        return nodeFiles(node).config();
    }

    /** The command that starts a node, but for its last word, the configuration. */
    public List<String> nodeCommand() {
        return lab.state().program();
    }

    /** The end of a node's log. */
    public List<String> lastLogLines(String node, int count) {
        return nodeFiles(node).lastLogLines(count);
    }

    /**
     * Copies the logs of all nodes, QEMUs and guest consoles below the directory that {@code
     * BELAY_LAB_LOGS} names. A lab also does that when it goes down.
     *
     * @param label becomes part of the name of the copy
     * @return the copy; empty if the variable is not set
     */
    public Optional<Path> saveLogs(String label) {
        return LabLogs.save(lab, label);
    }

    private NodeFiles nodeFiles(String node) {
        return lab.files(lab.state().node(node).name());
    }

    /** Names of all nodes, servers first. */
    public List<String> nodes() {
        return lab.nodes();
    }

    /** Names of the servers. */
    public List<String> servers() {
        return lab.servers();
    }

    /** The network namespace of a node, for {@code ip netns exec}. */
    public String namespace(String node) {
        return LabPlan.namespace(name(), lab.state().node(node).name());
    }

    /** The namespace of the switch between the nodes; a node's port there is {@code c-NODE}. */
    public String switchNamespace() {
        return LabPlan.switchNamespace(name());
    }

    /** A node's address on the cluster network. */
    public String clusterAddress(String node) {
        return lab.state().node(node).clusterAddress();
    }

    /** Where a node's HTTP API is, whether or not it answers. */
    public URI api(String node) {
        return lab.state().node(node).api();
    }

    /** The APIs of all nodes whose power is on. */
    public List<URI> apis() {
        return lab.apis();
    }

    /** What a path of the API says, from whichever node answers; absent if it is not found. */
    public Optional<JsonNode> get(String path) {
        return LabApi.get(apis(), path);
    }

    /**
     * Has whichever node answers do what a path of the API asks for that needs no body.
     *
     * @throws LabException if none does
     */
    public JsonNode post(String path) {
        return LabApi.post(apis(), path, LabStore.JSON.createObjectNode());
    }

    /** Has whichever node answers delete what is at a path of the API; done if it is not there. */
    public void delete(String path) {
        LabApi.delete(apis(), path);
    }

    public LabStatus status() {
        return new LabInspector(lab).status();
    }

    /** Process ids of everything that runs on a node. */
    public List<Long> processIds(String node) {
        return lab.processes(lab.state().node(node).name()).all().stream()
                .map(NodeProcesses.ProcessInfo::pid)
                .toList();
    }

    /**
     * The QEMU processes of a VM, as the kernel's process table says: nothing that Belay reports is
     * asked for this.
     */
    public List<Qemu> qemus(String vm) {
        return new LabGuests(lab).qemus(vm);
    }

    /** The QEMU processes of a VM that no signal has stopped. */
    public List<Qemu> runningQemus(String vm) {
        return new LabGuests(lab).runningQemus(vm);
    }

    /** The taps of a server whose guests may send, as its kernel's packet filter says. */
    public List<String> openTaps(String server) {
        return LabNetwork.openTaps(namespace(server));
    }

    /** The servers on which a VM has a QEMU process. */
    public List<String> serversRunning(String vm) {
        return qemus(vm).stream().map(Qemu::node).toList();
    }

    /**
     * Waits till every node that has power is ready.
     *
     * @throws LabException with the last log lines of those that are not
     */
    public void awaitReady(Duration timeout) {
        new LabInspector(lab).awaitReady(timeout);
    }

    /** Waits till that node is ready. */
    public void awaitReady(String node, Duration timeout) {
        new LabInspector(lab).awaitReady(List.of(node), timeout);
    }

    /** Waits till a VM runs on two servers in lockstep, and says how far it is. */
    public void awaitLockstep(String vm, Duration timeout) {
        new LabGuests(lab).awaitLockstep(vm, timeout);
    }

    // --- faults ---

    private LabFaults faults() {
        return new LabFaults(lab);
    }

    /**
     * Cuts a node's power: its links drop first, silently, then everything that runs there gets
     * SIGKILL. Nobody receives a last word from it. Its data folder stays as it is.
     *
     * @return when the links were dropped, just before
     */
    public Instant kill(String node) {
        return faults().kill(node);
    }

    /**
     * SIGKILL to everything on a node while its kernel and its links live on: the others hear of it
     * by FIN and RST. It is the same boot if the node is started again.
     *
     * @return just before the signals
     */
    public Instant killProcesses(String node) {
        return faults().killProcesses(node);
    }

    /**
     * Shuts a node's machine down in order, as an operator does, and returns when it is off.
     *
     * @return when its links were dropped, at the end
     */
    public Instant shutDown(String node) {
        return faults().shutDown(node);
    }

    /**
     * SIGKILL to the node's JVM only; its guests go on. Its supervisor starts it again at once.
     *
     * @return just before the signal
     */
    public Instant crash(String node) {
        return faults().crash(node);
    }

    /** Like {@link #crash}, and the JVM stays away until {@link #start}. */
    public Instant crashWithoutRestart(String node) {
        return faults().crashWithoutRestart(node);
    }

    /** SIGSTOP to everything on a node, JVM, QEMUs and storage daemons. */
    public void pause(String node) {
        faults().pause(node);
    }

    /** SIGCONT to everything on a node. */
    public void resume(String node) {
        faults().resume(node);
    }

    /**
     * Lets a node's cluster network silently drop packets: nobody is told, nothing is refused. This
     * adds to what is cut already, and outlasts a power cut, as a broken cable would.
     */
    public void cut(String node, Direction direction) {
        faults().cut(node, direction);
    }

    /**
     * As {@link #cut(String, Direction)}, but only between two nodes: everybody else hears both.
     */
    public void cut(String node, String otherNode, Direction direction) {
        faults().cut(node, otherNode, direction);
    }

    /** Lets a node's cluster network lose one packet in twenty, each way. */
    public void addPacketLoss(String node) {
        faults().addPacketLoss(node);
    }

    /**
     * Limits what a node's cluster network bears, each way. A power cut ends that.
     *
     * @param megabitsPerSecond a second
     */
    public void limitBandwidth(String node, int megabitsPerSecond) {
        faults().limitBandwidth(node, megabitsPerSecond);
    }

    /** Undoes every {@link #cut}, {@link #addPacketLoss} and {@link #limitBandwidth} of that node. */
    public void heal(String node) {
        faults().heal(node);
    }

    /** Whether each server's VMs have a disk of their own, which can {@link #fail}. */
    public boolean hasDedicatedDisks() {
        return servers().stream().allMatch(lab.disks()::hasDisk);
    }

    /**
     * Lets one part of a node fail, and nothing else. That outlasts a power cut.
     *
     * @return just before it fails
     * @throws LabException if it is broken already, or the node has no such part
     */
    public Instant fail(String node, ComponentFault fault) {
        return new ComponentFaultInjector(lab).fail(node, fault);
    }

    /**
     * Undoes every {@link #fail} of those parts. What was on a disk that failed is kept.
     *
     * @return what was broken
     */
    public List<ComponentFault> repair(String node, ComponentFault.Component... components) {
        return new ComponentFaultInjector(lab).repair(node, List.of(components));
    }

    /**
     * Cuts and heals a node's cluster network in turn for that long, then leaves it whole.
     *
     * @param interval how long each cut and each pause between two cuts lasts; 100 ms at least
     */
    public void flap(String node, Duration interval, Duration duration) {
        faults().flap(node, interval, duration);
    }

    /**
     * Lets a node's wall clock jump: it is that much ahead of this machine's, or behind. What
     * measures time (monotonic, boot time) is not touched.
     *
     * @throws LabException unless the lab was brought up {@link LabOptions#withFakeClock}
     */
    public void shiftClock(String node, Duration offset) {
        faults().shiftClock(node, offset);
    }

    /**
     * Starts what does not run: after a power cut as a new boot, after a crash as the same one.
     * Does not wait till it is ready.
     *
     * @return false if the node runs, and nothing was changed
     */
    public boolean start(String node) {
        return faults().start(node);
    }

    // --- machines that come and go ---

    /** Whether machines can join and leave: if not, all nodes have a list of all. */
    public boolean supportsJoining() {
        return lab.state().joining();
    }

    /**
     * Has one more server join the cluster, and returns its name when it is ready.
     *
     * @throws LabException unless the lab was brought up {@link LabOptions#withJoining}
     */
    public String join() {
        return new LabMembership(lab).join();
    }

    /**
     * Empties a server, takes it out of the cluster for good, and its power away.
     *
     * @throws LabException if its VMs cannot leave; then it stays
     */
    public void leave(String server) {
        new LabMembership(lab).leave(server);
    }

    // --- guests ---

    /** Creates a VM of the test guest and, unless told otherwise, waits till it answers. */
    public Guest createVm(TestVm vm) {
        return new LabGuests(lab).createVm(vm);
    }

    /**
     * Creates a VM of any other guest, and does not wait for it.
     *
     * @param specForAddress the request that creates it, in the words of the API, when its address is given
     */
    public Guest createVm(String name, Function<String, ObjectNode> specForAddress) {
        return new LabGuests(lab).create(LabPlan.requireValidVmName(name), specForAddress);
    }

    /** Returns an address for a VM that is not created through the lab. */
    public String reserveAddress(String name) {
        return new LabGuests(lab).reserveAddress(LabPlan.requireValidVmName(name));
    }

    /** Waits till the guest at an address answers on port 9, and returns what it says. */
    public String awaitGuest(String address, Duration timeout) {
        return new LabGuests(lab).awaitGuest(address, timeout);
    }
}
