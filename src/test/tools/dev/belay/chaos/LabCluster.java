package dev.belay.chaos;

import dev.belay.lab.ComponentFault;
import dev.belay.lab.Lab;
import dev.belay.lab.Lab.Direction;
import dev.belay.lab.LabException;
import dev.belay.lab.LabOptions;
import dev.belay.lab.LabOptions.ProgressListener;
import dev.belay.lab.LinkFault;
import dev.belay.lab.TestVm;
import dev.belay.programs.DebianGuest;
import dev.belay.programs.LibvirtServer;
import dev.belay.programs.SharedDiskVm;
import dev.belay.programs.StorageServers;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Duration;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;
import tools.jackson.databind.JsonNode;

/**
 * Runs chaos tests against a lab, which is a test cluster on this machine. The lab has VMs at every
 * protection level.
 */
final class LabCluster implements TargetCluster {
    private static final String LAB_NAME = "chaos";
    private static final Path ALERT_FILE =
            Path.of("/var/tmp", "belay-chaos-alerts-" + ProcessHandle.current().pid());
    private static final Duration TIMEOUT = Duration.ofSeconds(120);

    /** One percent of a gigabit link. */
    private static final int LOW_BANDWIDTH_MBPS = 10;

    static final Duration CLOCK_JUMP = Duration.ofMinutes(10);

    /**
     * Shortens the quarantine of servers that fail repeatedly, because a chaos run makes them fail
     * on purpose.
     */
    private static final String BASE_SETTINGS = "belay.calm.cool-down = 1s";

    /**
     * Lets every node vote, so that adding or removing a server also changes the Raft membership.
     */
    private static final String FIVE_VOTERS_SETTING = "\nbelay.cluster.voters = 5";

    private static final List<TestVm> VMS =
            List.of(
                    TestVm.of("plain").withDisk(TestVm.Disk.SHARED),
                    TestVm.of("parts").withLevel("COMPONENT").withDisk(TestVm.Disk.MIRRORED),
                    TestVm.of("twin").withLevel("SYSTEM").withDisk(TestVm.Disk.MIRRORED),
                    TestVm.of("fast-shared").withDisk(TestVm.Disk.SHARED).withFastPath(true),
                    TestVm.of("fast-mirror")
                            .withLevel("COMPONENT")
                            .withDisk(TestVm.Disk.MIRRORED)
                            .withFastPath(true));

    private static final Duration READY_TIMEOUT = Duration.ofSeconds(30);

    /** The first cluster version in which Belay recognizes a damaged disk copy. */
    private static final int MIN_VERSION_FOR_DAMAGE = 5;

    private static final String DEBIAN_VM = "programs";

    /** More servers would exhaust the memory of a small machine. */
    private static final int MAX_SERVERS = 4;

    /**
     * The kind of cluster change that a run injects in addition to faults. The kinds are mutually
     * exclusive, because a lab that lets servers join cannot run the previous release.
     */
    enum ClusterChange {
        NOTHING,
        /** Nodes switch between the previous release and this build. */
        UPDATE,
        /** Servers join and leave. */
        JOIN,
        /** The mirrored VMs have standbys at a second site, and move there and back at the end. */
        SITE
    }

    /**
     * The configuration of the lab.
     *
     * @param withDebianVm whether to add a lockstep VM that runs nginx and PostgreSQL
     * @param withLibvirt whether to add an adopted VM, which is a VM that libvirt defines and
     *     launches
     * @param withCeph whether to add a VM on a Ceph image
     * @param lease the lease duration, or empty for the default
     */
    record Layout(
            int serverCount,
            boolean withDebianVm,
            boolean withLibvirt,
            boolean withCeph,
            ClusterChange change,
            Optional<Duration> lease,
            int linkCount) {
        private String settings() {
            return BASE_SETTINGS
                    + (change == ClusterChange.JOIN ? FIVE_VOTERS_SETTING : "")
                    // Release 0.4.0 does not know this setting.
                    + (change == ClusterChange.UPDATE
                            ? ""
                            : "\nbelay.journal.checkpoint-events = 20")
                    + lease.map(duration ->
                                    "\nbelay.lease.duration = %dms".formatted(duration.toMillis()))
                            .orElse("");
        }
    }

    private final Lab lab;
    private final SingleLinkFaults linkFaults;

    /**
     * The previous release and this build, installed side by side. Present only when testing
     * updates.
     */
    private final Optional<Installations> installations;

    private final Optional<StorageServers> storage;
    private final List<Guest> guests;
    private final Optional<SecondSite> secondSite;

    private LabCluster(
            Lab lab,
            Optional<Installations> installations,
            Optional<StorageServers> storage,
            List<Guest> guests,
            Optional<SecondSite> secondSite) {
        this.secondSite = secondSite;
        this.storage = storage;
        this.lab = lab;
        this.linkFaults = new SingleLinkFaults(lab);
        this.installations = installations;
        this.guests = List.copyOf(guests);
    }

    @Override
    public Optional<Path> alertFile() {
        return Optional.of(ALERT_FILE);
    }

    static LabCluster start(Layout layout, ProgressListener progress) {
        ALERT_FILE.toFile().delete();
        ALERT_FILE.toFile().deleteOnExit();
        var change = layout.change();

        var options =
                LabOptions.of(LAB_NAME, layout.serverCount(), 1)
                        .withStartupTimeout(TIMEOUT)
                        .withSettings(layout.settings() + AlertRecorder.settings(ALERT_FILE))
                        .withFakeClock(true)
                        .withBadSectors(change != ClusterChange.UPDATE)
                        .withLinks(layout.linkCount())
                        .withJoining(change == ClusterChange.JOIN)
                        .withProgress(progress)
                        .boundToThisProcess();
        if (layout.withCeph()) {
            progress.report("starting Ceph");
            var storage = StorageServers.start("ceph");
            try {
                return start(
                        storage.connect(options, layout.settings()),
                        Optional.empty(),
                        Optional.of(storage),
                        layout,
                        progress);
            } catch (RuntimeException e) {
                storage.close();
                throw e;
            }
        }
        if (change != ClusterChange.UPDATE) {
            return start(
                    layout.withLibvirt() ? LibvirtServer.withLibvirt(options) : options,
                    Optional.empty(),
                    Optional.empty(),
                    layout,
                    progress);
        }
        progress.report("installing the previous release alongside this build");
        var installations = Installations.install(options.nodeNames());
        try {
            return start(
                    installations.applyTo(options),
                    Optional.of(installations),
                    Optional.empty(),
                    layout,
                    progress);
        } catch (RuntimeException e) {
            installations.close();
            throw e;
        }
    }

    private static LabCluster start(
            LabOptions options,
            Optional<Installations> installations,
            Optional<StorageServers> storage,
            Layout layout,
            ProgressListener progress) {
        var lab = Lab.up(options);
        try {
            // Boot the Debian and libvirt guests first, before the other guests compete for the
            // CPUs.
            var extraGuests = new ArrayList<Guest>();
            if (layout.withDebianVm()) {
                extraGuests.add(createDebianGuest(lab, progress));
            }
            if (layout.withLibvirt()) {
                extraGuests.add(createAdoptedGuest(lab));
            }
            storage.ifPresent(servers -> extraGuests.add(createCephGuest(lab, servers)));
            var testGuests =
                    VMS.stream()
                            .map(vm -> lab.createVm(vm.withBootTimeout(TIMEOUT)))
                            .map(vm -> new Guest(vm.name(), vm.address()));
            return new LabCluster(
                    lab,
                    installations,
                    storage,
                    Stream.concat(testGuests, extraGuests.stream()).toList(),
                    Optional.of(lab)
                            .filter(_ -> layout.change() == ClusterChange.SITE)
                            .map(first ->
                                    new SecondSite(
                                            first,
                                            VMS.stream()
                                                    .filter(vm -> vm.disk() == TestVm.Disk.MIRRORED)
                                                    .map(TestVm::name)
                                                    .toList(),
                                            progress)));
        } catch (RuntimeException e) {
            lab.close();
            throw e;
        }
    }

    private static Guest createCephGuest(Lab lab, StorageServers storage) {
        storage.run("rbd create --size 64M vms/chaos");
        var guest =
                lab.createVm(
                        "ceph",
                        address -> SharedDiskVm.spec("ceph", address, List.of("rbd:vms/chaos")));
        lab.awaitGuest(guest.address(), TIMEOUT);
        return new Guest(guest.name(), guest.address());
    }

    private static Guest createAdoptedGuest(Lab lab) {
        var server = new LibvirtServer(lab, lab.servers().getFirst());
        var address = server.defineVm("adopted", "/var/lib/libvirt/images/adopted.qcow2", "");
        server.run(server.belayCommand("vm adopt adopted --mirror"));
        lab.post("/api/v1/vms/adopted/start");
        lab.awaitGuest(address, TIMEOUT);
        return new Guest("adopted", address);
    }

    private static Guest createDebianGuest(Lab lab, ProgressListener progress) {
        var guest = DebianGuest.create(lab, DEBIAN_VM, progress);
        lab.post("/api/v1/vms/" + DEBIAN_VM + "/protect?level=system");
        return new Guest(DEBIAN_VM, guest.address(), new DebianGuestProtocol(guest));
    }

    @Override
    public List<String> nodes() {
        return lab.nodes();
    }

    @Override
    public List<String> servers() {
        return lab.servers();
    }

    @Override
    public List<Guest> guests() {
        return guests;
    }

    @Override
    public Optional<JsonNode> get(String path) {
        return lab.get(path);
    }

    @Override
    public JsonNode post(String path) {
        return lab.post(path);
    }

    @Override
    public Set<FaultKind> supportedFaults() {
        var faults = EnumSet.allOf(FaultKind.class);
        if (!lab.hasDedicatedDisks()) {
            faults.removeIf(kind -> kind.label().startsWith("disk-"));
        }
        if (!lab.hasDedicatedDisks() || clusterVersion() < MIN_VERSION_FOR_DAMAGE) {
            faults.removeIf(kind -> kind.damage().isPresent());
        }
        if (installations.isEmpty()) {
            faults.remove(FaultKind.UPDATE_NODE);
        }
        if (secondSite.isEmpty()) {
            faults.removeIf(FaultKind::hitsSecondSite);
        }
        if (!lab.hasSecondLink()) {
            faults.removeIf(kind -> kind.label().startsWith("link-"));
        }
        if (!lab.supportsJoining()) {
            faults.removeAll(Set.of(FaultKind.ADD_SERVER, FaultKind.REMOVE_SERVER));
        }
        return faults;
    }

    private int clusterVersion() {
        return lab.get("/api/v1/cluster/version").orElseThrow().path("version").asInt();
    }

    /** Damage needs a test guest with two up-to-date copies. */
    @Override
    public boolean appliesTo(FaultKind kind, String vm) {
        return kind.damage().isEmpty()
                || VMS.stream()
                        .filter(candidate -> candidate.name().equals(vm))
                        .anyMatch(candidate -> candidate.disk() == TestVm.Disk.MIRRORED);
    }

    @Override
    public Optional<DiskActions> diskActions(HistoryRecorder recorder) {
        return Optional.of(new DiskActions(lab, recorder));
    }

    /** Cuts the server's power, and returns the action that powers it on again. */
    @Override
    public Action takeOutOfService(String server) {
        var undo = inject(FaultKind.POWER_LOSS, "", server);
        // Until it is fenced, the server could be assigned a VM, which would be stuck until the
        // server returns (safety rule 20).
        if (!StoppableWaiter.awaitEvenIfRunStopped(TIMEOUT, () -> isFenced(server))) {
            throw new LabException(server + " was not fenced after its power cut");
        }
        return undo;
    }

    private boolean isFenced(String server) {
        try {
            return lab.get("/api/v1/servers/" + server)
                    .filter(view -> view.path("state").asString().equals("fenced"))
                    .isPresent();
        } catch (LabException _) {
            return false;
        }
    }

    /** Injects a fault. Its undo action does nothing if the node has left the cluster by then. */
    @Override
    public Action inject(FaultKind kind, String vm, String node) {
        var undo = applyFault(kind, vm, node);
        return () -> {
            if (kind.affectsWholeCluster() || lab.nodes().contains(node)) {
                undo.run();
            }
        };
    }

    private Action applyFault(FaultKind kind, String vm, String node) {
        return switch (kind) {
            case QEMU_KILLED -> {
                lab.qemuProcesses(vm).stream()
                        .filter(qemu -> qemu.node().equals(node))
                        .flatMap(qemu -> ProcessHandle.of(qemu.pid()).stream())
                        .forEach(ProcessHandle::destroyForcibly);
                yield () -> {};
            }
            case RELAY_KILLED -> {
                guests.stream()
                        .flatMap(guest -> lab.qemuProcesses(guest.name()).stream())
                        .filter(qemu -> qemu.node().equals(node))
                        .flatMap(qemu -> qemu.relay().stream())
                        .forEach(ProcessHandle::destroyForcibly);
                yield () -> {};
            }
            case NODE_KILLED -> {
                lab.crashNodeProcess(node);
                yield () -> {};
            }
            case NODE_HUNG -> {
                lab.pauseNodeProcess(node);
                yield () -> lab.resumeNodeProcess(node);
            }
            case POWER_LOSS -> {
                // Repair the disk first, because SIGKILL does not take effect while a process is
                // blocked on a hung disk.
                lab.repair(node, ComponentFault.Component.DISK);
                lab.cutPower(node);
                yield () -> lab.start(node);
            }
            case PROCESSES_KILLED -> {
                lab.killProcesses(node);
                yield () -> lab.start(node);
            }
            case REBOOTED -> {
                lab.repair(node, ComponentFault.Component.DISK);
                lab.shutDown(node);
                yield () -> lab.start(node);
            }
            case SERVER_FROZEN -> {
                lab.pause(node);
                yield () -> lab.resume(node);
            }
            case PARTITION -> cutNetwork(node, Direction.BOTH);
            case INBOUND_BLOCKED -> cutNetwork(node, Direction.IN);
            case OUTBOUND_BLOCKED -> cutNetwork(node, Direction.OUT);
            case PEER_LINK_CUT -> {
                lab.cutNetwork(node, peerOf(vm, node), Direction.BOTH);
                yield () -> lab.healNetwork(node);
            }
            case LOW_BANDWIDTH -> {
                lab.limitBandwidth(node, LOW_BANDWIDTH_MBPS);
                yield () -> lab.healNetwork(node);
            }
            case PACKET_LOSS -> failComponent(node, ComponentFault.LINK_LOSSY);
            case CONGESTION -> failComponent(node, ComponentFault.LINK_CONGESTED);
            case LINK_SILENT -> linkFaults.inject(node, LinkFault.SILENT, Direction.BOTH);
            case LINK_LOSSY -> linkFaults.inject(node, LinkFault.LOSSY, Direction.BOTH);
            case LINK_LARGE -> linkFaults.inject(node, LinkFault.LARGE, Direction.BOTH);
            case LINK_CARRIER -> linkFaults.inject(node, LinkFault.CARRIER, Direction.BOTH);
            case LINK_ONE_WAY -> linkFaults.inject(node, LinkFault.SILENT, Direction.IN);
            case SITE_LINK_CUT, SITE_LINK_SLOW, SITE_POWER_LOSS, SITE_NODE_KILLED ->
                    secondSite.orElseThrow().inject(kind);
            case SWITCH_OUTAGE -> {
                lab.powerOffSwitch();
                yield lab::powerOnSwitch;
            }
            case CLOCK_AHEAD -> shiftClock(node, CLOCK_JUMP);
            case CLOCK_BEHIND -> shiftClock(node, CLOCK_JUMP.negated());
            case CPU_LOAD -> CpuLoad.start();
            case DISK_READ_ONLY -> failComponent(node, ComponentFault.DISK_READ_ONLY);
            case DISK_ERROR -> failComponent(node, ComponentFault.DISK_ERROR);
            case DISK_HANG -> failComponent(node, ComponentFault.DISK_HANG);
            case DISK_SLOW -> failComponent(node, ComponentFault.DISK_SLOW);
            case DISK_FULL -> failComponent(node, ComponentFault.DISK_FULL);
            case UPLINK_DOWN -> failComponent(node, ComponentFault.UPLINK_CARRIER);
            case UPLINK_BLACKHOLE -> failComponent(node, ComponentFault.UPLINK_SILENT);
            case UPDATE_NODE -> {
                // An update is rejected while any node is down.
                boolean _ =
                        StoppableWaiter.awaitEvenIfRunStopped(
                                READY_TIMEOUT, () -> lab.status().isReady());
                yield InjectionFailedException.attemptWithUndo(
                        () -> installations.orElseThrow().switchVersion(lab, node), () -> {});
            }
            case ADD_SERVER -> InjectionFailedException.attemptWithUndo(this::addServer, () -> {});
            case REMOVE_SERVER ->
                    InjectionFailedException.attemptWithUndo(() -> removeServer(node), () -> {});
            case VM_FORCED_STOP,
                    VM_SHUTDOWN,
                    LEVEL_CHANGE,
                    SWITCHOVER,
                    MIGRATION,
                    MAINTENANCE,
                    SNAPSHOT,
                    REVERT,
                    BACKUP,
                    GROW_DISK,
                    HOTPLUG ->
                    throw new IllegalArgumentException(kind.label() + " is an operator action");
            case OWN_COPY_TRUNCATE,
                    OWN_COPY_ROLL_BACK,
                    OWN_COPY_DELETE,
                    OWN_COPY_CORRUPT,
                    OWN_COPY_UNREADABLE,
                    SECOND_COPY_TRUNCATE,
                    SECOND_COPY_ROLL_BACK,
                    SECOND_COPY_DELETE,
                    SECOND_COPY_CORRUPT,
                    SECOND_COPY_UNREADABLE,
                    STOPPED_COPY_TRUNCATE,
                    STOPPED_COPY_ROLL_BACK,
                    STOPPED_COPY_DELETE,
                    STOPPED_COPY_CORRUPT,
                    STOPPED_COPY_UNREADABLE,
                    STOPPED_COPY_EDIT ->
                    throw new IllegalArgumentException(kind.label() + " is a disk action");
        };
    }

    private void addServer() {
        if (lab.servers().size() >= MAX_SERVERS) {
            throw new LabException("the lab already has the maximum number of servers");
        }
        lab.addServer();
    }

    /** Removes a server. If the cluster has only two servers, first adds a replacement. */
    private void removeServer(String server) {
        if (lab.servers().size() == 2) {
            lab.addServer();
        }
        lab.removeServer(server);
    }

    /** Returns a server other than {@code node}, preferably the VM's primary or secondary. */
    private String peerOf(String vm, String node) {
        var pair =
                lab.get("/api/v1/vms/" + vm).stream()
                        .flatMap(view -> Stream.of(view.path("primary"), view.path("secondary")))
                        .map(JsonNode::asString);
        return Stream.concat(pair, lab.servers().stream())
                .filter(lab.servers()::contains)
                .filter(server -> !server.equals(node))
                .findFirst()
                .orElseThrow();
    }

    private Action shiftClock(String node, Duration offset) {
        lab.shiftClock(node, offset);
        return () -> lab.shiftClock(node, Duration.ZERO);
    }

    private Action cutNetwork(String node, Direction direction) {
        lab.cutNetwork(node, direction);
        return () -> lab.healNetwork(node);
    }

    private Action failComponent(String node, ComponentFault fault) {
        lab.injectFault(node, fault);
        return () -> lab.repair(node, fault.component());
    }

    @Override
    public void passDisksThroughStandbys() {
        secondSite.ifPresent(SecondSite::takeOverAndFailBack);
    }

    @Override
    public void powerOnAllNodes() {
        lab.nodes().forEach(lab::start);
    }

    @Override
    public boolean tryEnterNetworkOf(String server) {
        return lab.nodes().contains(server) && NetworkNamespace.enter(lab.namespace(server));
    }

    @Override
    public void saveLogs(Path directory) throws IOException {
        if (secondSite.isPresent()) {
            secondSite.get().saveLog(directory);
        }
        for (var node : lab.nodes()) {
            Files.copy(
                    lab.logFile(node),
                    directory.resolve(node + ".log"),
                    StandardCopyOption.REPLACE_EXISTING);
        }
    }

    @Override
    public void close() {
        secondSite.ifPresent(SecondSite::close);
        lab.close();
        installations.ifPresent(Installations::close);
        storage.ifPresent(StorageServers::close);
    }
}
