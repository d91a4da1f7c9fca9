package dev.belay.qemu.network;

import dev.belay.os.TimeMark;
import dev.belay.os.Waiting;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.ThreadFactory;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Tells what network devices there are, and again as soon as one changes. */
public final class LinkWatch implements AutoCloseable {
    private static final Logger log = LoggerFactory.getLogger(LinkWatch.class);
    private static final int LINKS = 1;

    /** When it was quiet for so long, all is asked anew: news may be lost under load. */
    private static final Duration QUIET = Duration.ofSeconds(5);

    private static final long AFTER_FAILURE_MILLIS = 100;

    private final Consumer<List<Link>> news;
    private volatile boolean closed;

    /**
     * @param threads makes the one that listens, and calls {@code news}; the devices are those of
     *     its network namespace
     */
    public LinkWatch(ThreadFactory threads, Consumer<List<Link>> news) {
        this.news = news;
        threads.newThread(this::listen).start();
    }

    private void listen() {
        while (!closed) {
            var begun = TimeMark.now();
            try (var kernel = Netlink.open(Netlink.Subsystem.ROUTE, QUIET)) {
                kernel.join(LINKS);
                kernel.send(LinkTable.question());
                listen(kernel);
            } catch (IOException e) {
                log.debug("Reloading the list of network interfaces: {}", e.getMessage());
            }
            if (!begun.isOlderThan(QUIET)) {
                Waiting.millis(AFTER_FAILURE_MILLIS);
            }
        }
    }

    /** Until it was quiet for long, or something went wrong. */
    private void listen(Netlink kernel) throws IOException {
        var table = new LinkTable();
        var complete = false;
        for (var told = List.<Link>of(); !closed; ) {
            complete |= table.hear(kernel.receive());
            var now = table.all();
            if (complete && !now.equals(told)) {
                told = now;
                news.accept(now);
            }
        }
    }

    /** Its thread ends within seconds. */
    @Override
    public void close() {
        closed = true;
    }
}
