package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.lab.Lab;
import java.util.ArrayList;
import java.util.List;

/**
 * Looks, until it is closed, whether of the servers that run a QEMU of a VM more than one has an
 * open gate. Two copies in lockstep are one boot of the guest and answer alike, so this is the only
 * way to see that both are heard.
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
        var serversRunningVm = lab.runningQemus(vm).stream().map(Lab.Qemu::node).toList();
        if (serversRunningVm.size() < 2) {
            return;
        }
        // Not one state of the world: so each is asked again after the last.
        var forwardingServers = serversRunningVm.stream().filter(this::isForwarding).toList();
        var isViolation = forwardingServers.size() > 1 && forwardingServers.stream().allMatch(this::isForwarding);
        synchronized (this) {
            sampleCount++;
            if (isViolation) {
                violations.add(forwardingServers.toString());
            }
        }
    }

    private boolean isForwarding(String server) {
        return !lab.openTaps(server).isEmpty();
    }

    /** How often two copies were there to look at. */
    synchronized long sampleCount() {
        return sampleCount;
    }

    synchronized void check() {
        assertThat(thread.isAlive()).as("monitor thread is alive").isTrue();
        assertThat(violations).as("servers that forwarded the packets of %s at the same time", vm).isEmpty();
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
