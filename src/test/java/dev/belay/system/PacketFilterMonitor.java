package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.lab.Lab;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;

/**
 * Checks in the background that no two servers forward a VM's packets at the same time. The clients
 * of a lockstep VM cannot detect such an overlap, because both instances of the VM share a boot ID
 * and send identical replies.
 */
final class PacketFilterMonitor implements AutoCloseable {
    private static final long POLL_INTERVAL_MILLIS = 100;

    private final Lab lab;
    private final String vm;
    private final List<String> violations = new ArrayList<>();
    private final Thread thread;
    private long sampleCount;
    private volatile boolean closed;

    PacketFilterMonitor(Lab lab, String vm) {
        this.lab = lab;
        this.vm = vm;
        this.thread = Thread.ofPlatform().daemon().name("packet filter monitor").start(this::run);
    }

    private void run() {
        while (!closed) {
            poll();
            try {
                Thread.sleep(POLL_INTERVAL_MILLIS);
            } catch (InterruptedException e) {
                return;
            }
        }
    }

    private void poll() {
        var serversRunningVm = lab.unpausedQemuProcesses(vm).stream().map(Lab.Qemu::node).toList();
        if (serversRunningVm.size() < 2) {
            return;
        }
        // The servers are queried one after another, so a takeover between two queries could look
        // like a violation. To rule that out, query the servers again.
        var forwardingServers = serversRunningVm.stream().filter(this::isForwarding).toList();
        var isViolation =
                forwardingServers.size() > 1
                        && forwardingServers.stream().allMatch(this::isForwarding)
                        && lab.unpausedQemuProcesses(vm).stream()
                                        .filter(qemu -> !isSilencedByRelay(qemu))
                                        .count()
                                > 1;
        synchronized (this) {
            sampleCount++;
            if (isViolation) {
                violations.add(forwardingServers.toString());
            }
        }
    }

    /** A relay that has closed its connections to the secondary releases nothing. */
    static boolean isSilencedByRelay(Lab.Qemu qemu) {
        var relay = qemu.relay();
        try {
            return relay.isPresent() && TcpConnections.noDelayFlags(relay.get().pid()).isEmpty();
        } catch (IOException | InterruptedException | AssertionError e) {
            if (relay.filter(ProcessHandle::isAlive).isEmpty()) {
                return true;
            }
            throw new IllegalStateException(e);
        }
    }

    private boolean isForwarding(String server) {
        return !lab.unblockedTaps(server).isEmpty();
    }

    /** Returns the number of polls that found at least two running QEMUs. */
    synchronized long sampleCount() {
        return sampleCount;
    }

    synchronized void assertNoViolation() {
        assertThat(thread.isAlive()).as("monitor thread is alive").isTrue();
        assertThat(violations)
                .as("servers that forwarded the packets of %s at the same time", vm)
                .isEmpty();
    }

    @Override
    public void close() {
        closed = true;
        try {
            thread.join();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }
}
