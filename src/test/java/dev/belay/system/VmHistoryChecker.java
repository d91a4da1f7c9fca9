package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.chaos.NetworkNamespace;
import dev.belay.lab.Lab;
import dev.belay.lab.TestVm;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * Records a VM's externally visible behavior during faults, and checks that it is consistent.
 *
 * <p>Three kinds of observers run until this object is closed. Probes request the guest's boot ID
 * from several locations: each server's network, and the outside network. A {@link
 * PacketFilterMonitor} checks whether two servers forward the VM's packets at the same time. A
 * writer appends lines to the guest's shared disk.
 */
final class VmHistoryChecker implements AutoCloseable {
    private static final long POLL_INTERVAL_MILLIS = 100;
    private static final String OUTSIDE = "outside";

    private final Lab lab;
    private final String vm;
    private final GuestClient guest;
    private final PacketFilterMonitor filterMonitor;
    private final List<Thread> observers = new ArrayList<>();
    private final Set<String> locations = new HashSet<>();
    private final List<ProbeReply> replies = new ArrayList<>();
    private final List<Long> acknowledgedLineNumbers = new ArrayList<>();
    private volatile boolean closed;

    private record ProbeReply(String bootId, String location, long sentNanos, long receivedNanos) {}

    private VmHistoryChecker(Lab lab, String vm, GuestClient guest) {
        this.lab = lab;
        this.vm = vm;
        this.guest = guest.withShortTimeout();
        this.filterMonitor = new PacketFilterMonitor(lab, vm);
    }

    /**
     * Starts the observers. The writer runs only if the disk is shared. Any other disk is recreated
     * by a failover and loses the written lines.
     */
    static VmHistoryChecker start(Lab lab, String vm, GuestClient guest, TestVm.Disk disk) {
        var checker = new VmHistoryChecker(lab, vm, guest);
        for (var server : lab.servers()) {
            checker.startProbing(server, () -> checker.probeFrom(server));
        }
        checker.startProbing(OUTSIDE, () -> checker.probe(OUTSIDE));
        if (disk == TestVm.Disk.SHARED) {
            checker.startObserver("writer", checker::appendLine);
        }
        return checker;
    }

    private void startProbing(String location, Runnable task) {
        locations.add(location);
        startObserver("probe " + location, task);
    }

    private void startObserver(String threadName, Runnable task) {
        observers.add(
                Thread.ofPlatform()
                        .daemon()
                        .name(threadName)
                        .start(() -> {
                            while (!closed) {
                                task.run();
                                try {
                                    Thread.sleep(POLL_INTERVAL_MILLIS);
                                } catch (InterruptedException e) {
                                    return;
                                }
                            }
                        }));
    }

    private void probeFrom(String server) {
        // Enter the namespace on every probe, because a server gets a new namespace after a power
        // cut.
        if (NetworkNamespace.enter(lab.namespace(server))) {
            probe(server);
        }
    }

    private void probe(String location) {
        var sentNanos = System.nanoTime();
        guest.bootId()
                .ifPresent(bootId -> {
                    synchronized (this) {
                        replies.add(new ProbeReply(bootId, location, sentNanos, System.nanoTime()));
                    }
                });
    }

    private void appendLine() {
        guest.appendLineToDisk("line")
                .ifPresent(number -> {
                    synchronized (this) {
                        acknowledgedLineNumbers.add(number);
                    }
                });
    }

    synchronized long bootCount() {
        return replies.stream().map(ProbeReply::bootId).distinct().count();
    }

    /**
     * Fails if two instances were active at once, an acknowledged line was lost, or an observer was
     * not working. The guest must be reachable when this method is called.
     */
    void check() {
        awaitRepliesAtAllLocations();
        assertThat(observers).as("observers of %s", vm).allMatch(Thread::isAlive);
        assertConsistent();
    }

    /**
     * Waits for a new reply at every location. For a powered-off server, any earlier reply is
     * sufficient.
     */
    private void awaitRepliesAtAllLocations() {
        var now = System.nanoTime();
        var poweredLocations = locations.stream().filter(this::isPoweredOn).toList();
        await().atMost(ClusterDriver.TIMEOUT)
                .untilAsserted(() -> {
                    assertThat(locationsWithRepliesSince(now)).containsAll(poweredLocations);
                    assertThat(locationsWithRepliesSince(Long.MIN_VALUE)).containsAll(locations);
                });
    }

    private boolean isPoweredOn(String location) {
        return location.equals(OUTSIDE)
                || Files.exists(Path.of("/run/netns", lab.namespace(location)));
    }

    private synchronized Set<String> locationsWithRepliesSince(long sinceNanos) {
        return replies.stream()
                .filter(reply -> reply.sentNanos >= sinceNanos)
                .map(ProbeReply::location)
                .collect(Collectors.toSet());
    }

    private synchronized void assertConsistent() {
        assertThat(findOverlappingBoots())
                .as("boots of %s that answered at the same time", vm)
                .isEmpty();
        filterMonitor.assertNoViolation();
        assertThat(acknowledgedLineNumbers)
                .as("acknowledged line numbers (a duplicate indicates a lost line)")
                .isSorted()
                .doesNotHaveDuplicates();
        if (!acknowledgedLineNumbers.isEmpty()) {
            assertThat(new GuestClient(guest.address()).diskLineCount())
                    .as("lines on the disk")
                    .isGreaterThanOrEqualTo(acknowledgedLineNumbers.getLast());
        }
    }

    /**
     * Finds proof that two boots of the guest ran at once: a probe was sent after the newer boot
     * had replied, yet the older boot answered it.
     */
    private List<String> findOverlappingBoots() {
        Map<String, List<ProbeReply>> repliesByBoot = new LinkedHashMap<>();
        replies.stream()
                .sorted(Comparator.comparingLong(ProbeReply::receivedNanos))
                .forEach(reply ->
                        repliesByBoot
                                .computeIfAbsent(reply.bootId, _ -> new ArrayList<>())
                                .add(reply));
        var violations = new ArrayList<String>();
        var boots = new ArrayList<>(repliesByBoot.values());
        for (int i = 1; i < boots.size(); i++) {
            var firstReply = boots.get(i).getFirst();
            for (var earlierBootReplies : boots.subList(0, i)) {
                earlierBootReplies.stream()
                        .filter(reply -> reply.sentNanos > firstReply.receivedNanos)
                        .map(reply ->
                                "%s answered %d ms after the newer boot's first reply, %s"
                                        .formatted(
                                                reply,
                                                (reply.sentNanos - firstReply.receivedNanos)
                                                        / 1_000_000,
                                                firstReply))
                        .forEach(violations::add);
            }
        }
        return violations;
    }

    @Override
    public void close() {
        closed = true;
        filterMonitor.close();
        observers.forEach(Thread::interrupt);
    }
}
