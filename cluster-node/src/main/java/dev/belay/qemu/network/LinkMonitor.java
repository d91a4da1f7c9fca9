package dev.belay.qemu.network;

import dev.belay.os.Await;
import dev.belay.os.TimeMark;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.ThreadFactory;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Reports the list of network devices to a listener, initially and whenever a device changes. */
public final class LinkMonitor implements AutoCloseable {
    private static final Logger log = LoggerFactory.getLogger(LinkMonitor.class);
    private static final int RTNLGRP_LINK = 1;

    /**
     * The list is reloaded after this long without messages, because notifications can be lost
     * under load.
     */
    private static final Duration IDLE_TIMEOUT = Duration.ofSeconds(5);

    private static final long RETRY_DELAY_MILLIS = 100;

    private final Consumer<List<Link>> listener;
    private volatile boolean closed;

    /**
     * Starts monitoring.
     *
     * @param threadFactory creates the thread that calls the listener; that thread's network
     *     namespace is monitored
     */
    public LinkMonitor(ThreadFactory threadFactory, Consumer<List<Link>> listener) {
        this.listener = listener;
        threadFactory.newThread(this::listen).start();
    }

    private void listen() {
        while (!closed) {
            var startedAt = TimeMark.now();
            try (var netlink = Netlink.open(Netlink.Subsystem.ROUTE, IDLE_TIMEOUT)) {
                netlink.joinGroup(RTNLGRP_LINK);
                netlink.send(LinkTable.dumpRequest());
                processNotifications(netlink);
            } catch (IOException e) {
                log.debug("Reloading the list of network interfaces: {}", e.getMessage());
            }
            if (!startedAt.isOlderThan(IDLE_TIMEOUT)) {
                Await.sleepMillis(RETRY_DELAY_MILLIS);
            }
        }
    }

    /**
     * Processes notifications until the monitor is closed. Throws if an error occurs or the idle
     * timeout expires. The caller then reloads the list.
     */
    private void processNotifications(Netlink netlink) throws IOException {
        var table = new LinkTable();
        var dumpComplete = false;
        for (var reportedLinks = List.<Link>of(); !closed; ) {
            dumpComplete |= table.applyMessages(netlink.receive());
            var currentLinks = table.links();
            if (dumpComplete && !currentLinks.equals(reportedLinks)) {
                reportedLinks = currentLinks;
                listener.accept(currentLinks);
            }
        }
    }

    /** Stops monitoring. The thread exits within seconds. */
    @Override
    public void close() {
        closed = true;
    }
}
