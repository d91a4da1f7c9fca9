package dev.belay.chaos;

import com.fasterxml.jackson.databind.JsonNode;
import dev.belay.lab.Lab;
import dev.belay.lab.Lab.Direction;
import dev.belay.lab.LabException;
import dev.belay.lab.LabOptions;
import dev.belay.lab.LabOptions.Progress;
import dev.belay.lab.PartFault;
import dev.belay.lab.TestVm;
import dev.belay.programs.DebianGuest;
import dev.belay.programs.LibvirtServer;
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

/** A lab of its own, with a VM of each level. */
final class LabCluster implements TestedCluster {
    private static final String NAME = "chaos";
    private static final Duration PATIENCE = Duration.ofSeconds(120);

    /** A hundredth of what servers have between them. */
    private static final int SLOW_MEGABITS = 10;

    /** How far a clock jumps. */
    static final Duration JUMP = Duration.ofMinutes(10);

    /** The same servers are lost and used over and over here, so none may come into quarantine. */
    private static final String SETTINGS = "belay.calm.cool-down = 1s";

    /** With each server that comes or goes, so do votes. */
    private static final String FIVE_VOTE = "\nbelay.cluster.voters = 5";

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

    private static final Duration ALL_BACK = Duration.ofSeconds(30);

    private static final String PROGRAMS = "programs";

    /** If there were more servers, the VMs' memory would become scarce on a small machine. */
    private static final int MOST_SERVERS = 4;

    /** What changes in the cluster while things fail. A new cluster has no older nodes. */
    enum Change {
        NOTHING,
        /** Nodes get this build instead of the last release, and that again. */
        UPDATE,
        /** Servers join, and leave for good. */
        JOIN
    }

    /**
     * What the lab is made of.
     *
     * @param withPrograms one more VM at level SYSTEM, of Debian with nginx and PostgreSQL
     * @param withLibvirt one more VM at level COMPONENT, adopted from libvirt
     * @param lease empty: as long as nodes have it by default
     */
    record Layout(
            int servers,
            boolean withPrograms,
            boolean withLibvirt,
            Change change,
            Optional<Duration> lease) {
        private String settings() {
            return SETTINGS
                    + (change == Change.JOIN ? FIVE_VOTE : "")
                    + lease.map(time -> "\nbelay.lease.duration = %dms".formatted(time.toMillis()))
                            .orElse("");
        }
    }

    private final Lab lab;
    private final Optional<Installations> installations;
    private final List<Guest> guests;

    private LabCluster(Lab lab, Optional<Installations> installations, List<Guest> guests) {
        this.lab = lab;
        this.installations = installations;
        this.guests = List.copyOf(guests);
    }

    static LabCluster up(Layout layout, Progress progress) {
        var change = layout.change();

        var options =
                LabOptions.of(NAME, layout.servers(), 1)
                        .withPatience(PATIENCE)
                        .withSettings(layout.settings())
                        .withFakeClock(true)
                        .withJoining(change == Change.JOIN)
                        .withProgress(progress)
                        .boundToThisProcess();
        if (change != Change.UPDATE) {
            return up(
                    layout.withLibvirt() ? LibvirtServer.in(options) : options,
                    Optional.empty(),
                    layout,
                    progress);
        }
        progress.say("installing the last release alongside this build");
        var installations = Installations.of(options.nodes());
        try {
            return up(installations.in(options), Optional.of(installations), layout, progress);
        } catch (RuntimeException e) {
            installations.close();
            throw e;
        }
    }

    private static LabCluster up(
            LabOptions options,
            Optional<Installations> installations,
            Layout layout,
            Progress progress) {
        var lab = Lab.up(options);
        try {
            // It is up before the others begin to take the processors.
            var extra = new ArrayList<Guest>();
            if (layout.withPrograms()) {
                extra.add(programs(lab, progress));
            }
            if (layout.withLibvirt()) {
                extra.add(adopted(lab));
            }
            var small =
                    VMS.stream()
                            // The last release has no fast path.
                            .filter(vm -> !vm.fastPath() || installations.isEmpty())
                            .map(vm -> lab.vm(vm.withAwait(PATIENCE)))
                            .map(vm -> new Guest(vm.name(), vm.address()));
            return new LabCluster(
                    lab, installations, Stream.concat(small, extra.stream()).toList());
        } catch (RuntimeException e) {
            lab.close();
            throw e;
        }
    }

    private static Guest adopted(Lab lab) {
        var server = new LibvirtServer(lab, lab.servers().getFirst());
        var address = server.install("adopted", "/var/lib/libvirt/images/adopted.qcow2", "");
        server.run(server.belay("vm adopt adopted --mirror"));
        lab.post("/api/v1/vms/adopted/start");
        lab.awaitGuest(address, PATIENCE);
        return new Guest("adopted", address);
    }

    private static Guest programs(Lab lab, Progress progress) {
        var guest = DebianGuest.create(lab, PROGRAMS, progress);
        lab.post("/api/v1/vms/" + PROGRAMS + "/protect?level=system");
        return new Guest(PROGRAMS, guest.address(), new RealPrograms(guest));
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
    public Set<FaultKind> faults() {
        var all = EnumSet.allOf(FaultKind.class);
        if (!lab.hasDisks()) {
            all.removeIf(kind -> kind.word().startsWith("disk-"));
        }
        if (installations.isEmpty()) {
            all.remove(FaultKind.UPDATE);
        }
        if (!lab.letsJoin()) {
            all.removeAll(Set.of(FaultKind.JOIN, FaultKind.REMOVE));
        }
        return all;
    }

    @Override
    public Optional<DiskActions> diskActions(Recorder recorder) {
        return Optional.of(new DiskActions(lab, recorder));
    }

    @Override
    public Mending vacate(String server) {
        var mending = fail(FaultKind.POWER, "", server);
        // Until then a VM may be told to start there, and must wait for its return (safety.md 20).
        if (!Patience.insist(PATIENCE, () -> isFenced(server))) {
            throw new LabException(server + " was not fenced after its power cut");
        }
        return mending;
    }

    private boolean isFenced(String server) {
        try {
            return lab.get("/api/v1/servers/" + server)
                    .filter(view -> view.path("state").asText().equals("fenced"))
                    .isPresent();
        } catch (LabException _) {
            return false;
        }
    }

    /** What was done to a server that left since needs no mending. */
    @Override
    public Mending fail(FaultKind kind, String vm, String node) {
        var mending = begin(kind, vm, node);
        return () -> {
            if (lab.nodes().contains(node)) {
                mending.mend();
            }
        };
    }

    private Mending begin(FaultKind kind, String vm, String node) {
        return switch (kind) {
            case QEMU_KILLED -> {
                lab.qemus(vm).stream()
                        .filter(qemu -> qemu.node().equals(node))
                        .flatMap(qemu -> ProcessHandle.of(qemu.pid()).stream())
                        .forEach(ProcessHandle::destroyForcibly);
                yield () -> {};
            }
            case NODE_KILLED -> {
                lab.crash(node);
                yield () -> {};
            }
            case POWER -> {
                // The signal that kills waits for what a frozen disk holds up.
                lab.repair(node, PartFault.Part.DISK);
                lab.kill(node);
                yield () -> lab.start(node);
            }
            case PROCESSES_KILLED -> {
                lab.killProcesses(node);
                yield () -> lab.start(node);
            }
            case REBOOTED -> {
                lab.repair(node, PartFault.Part.DISK);
                lab.shutDown(node);
                yield () -> lab.start(node);
            }
            case FROZEN -> {
                lab.pause(node);
                yield () -> lab.resume(node);
            }
            case CUT -> cut(node, Direction.BOTH);
            case CUT_IN -> cut(node, Direction.IN);
            case CUT_OUT -> cut(node, Direction.OUT);
            case CUT_BETWEEN -> {
                lab.cut(node, partner(vm, node), Direction.BOTH);
                yield () -> lab.heal(node);
            }
            case WIRE_SLOW -> {
                lab.slow(node, SLOW_MEGABITS);
                yield () -> lab.heal(node);
            }
            case WIRE_LOSES -> {
                lab.lose(node);
                yield () -> lab.heal(node);
            }
            case CLOCK_AHEAD -> clock(node, JUMP);
            case CLOCK_BEHIND -> clock(node, JUMP.negated());
            case LOAD -> Load.begin();
            case DISK_READ_ONLY -> fail(node, PartFault.DISK_READ_ONLY);
            case DISK_ERROR -> fail(node, PartFault.DISK_ERROR);
            case DISK_HANG -> fail(node, PartFault.DISK_HANG);
            case DISK_FULL -> fail(node, PartFault.DISK_FULL);
            case UPLINK_CARRIER -> fail(node, PartFault.UPLINK_CARRIER);
            case UPLINK_SILENT -> fail(node, PartFault.UPLINK_SILENT);
            case UPDATE -> {
                // The command refuses while a node is missing, so its operator waits for that.
                boolean _ = Patience.insist(ALL_BACK, () -> lab.status().isReady());
                yield NotDone.attempt(
                        () -> installations.orElseThrow().update(lab, node), () -> {});
            }
            case JOIN -> NotDone.attempt(this::takeIn, () -> {});
            case REMOVE -> NotDone.attempt(() -> remove(node), () -> {});
            case STOPPED,
                    SHUT_DOWN,
                    PROTECTED,
                    SWITCHED_OVER,
                    MAINTAINED,
                    SNAPSHOT,
                    REVERT,
                    BACKUP,
                    GROW ->
                    throw new IllegalArgumentException(kind.word() + " is an operator action");
        };
    }

    private void takeIn() {
        if (lab.servers().size() >= MOST_SERVERS) {
            throw new LabException("the lab already has the maximum number of servers");
        }
        lab.join();
    }

    /** No server can be spared if there are only two. */
    private void remove(String server) {
        if (lab.servers().size() == 2) {
            lab.join();
        }
        lab.leave(server);
    }

    private String partner(String vm, String node) {
        var pair =
                lab.get("/api/v1/vms/" + vm).stream()
                        .flatMap(view -> Stream.of(view.path("primary"), view.path("secondary")))
                        .map(JsonNode::asText);
        return Stream.concat(pair, lab.servers().stream())
                .filter(lab.servers()::contains)
                .filter(server -> !server.equals(node))
                .findFirst()
                .orElseThrow();
    }

    private Mending clock(String node, Duration ahead) {
        lab.clock(node, ahead);
        return () -> lab.clock(node, Duration.ZERO);
    }

    private Mending cut(String node, Direction direction) {
        lab.cut(node, direction);
        return () -> lab.heal(node);
    }

    private Mending fail(String node, PartFault fault) {
        lab.fail(node, fault);
        return () -> lab.repair(node, fault.part());
    }

    @Override
    public void startAll() {
        lab.nodes().forEach(lab::start);
    }

    @Override
    public boolean enter(String server) {
        return lab.nodes().contains(server) && Namespace.enter(lab.namespace(server));
    }

    @Override
    public void keepLogs(Path folder) throws IOException {
        for (var node : lab.nodes()) {
            Files.copy(
                    lab.log(node),
                    folder.resolve(node + ".log"),
                    StandardCopyOption.REPLACE_EXISTING);
        }
    }

    @Override
    public void close() {
        lab.close();
        installations.ifPresent(Installations::close);
    }
}
