package dev.belay.feature.backup;

import dev.belay.os.PeriodicTask;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs one piece of work at a time in each lane, so that a lane that hangs delays no other. This
 * class is thread-safe.
 */
final class Lanes implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(Lanes.class);

    private final Map<String, Thread> threads = new ConcurrentHashMap<>();
    private final Set<String> failingLanes = ConcurrentHashMap.newKeySet();

    boolean isFree(String lane) {
        return !threads.containsKey(lane);
    }

    boolean isIdle() {
        return threads.isEmpty();
    }

    boolean startIfFree(String lane, PeriodicTask.Work work) {
        var thread = Thread.ofVirtual().name("backups-" + lane).unstarted(() -> run(lane, work));
        if (threads.putIfAbsent(lane, thread) != null) {
            return false;
        }
        thread.start();
        return true;
    }

    private void run(String lane, PeriodicTask.Work work) {
        try {
            work.run();
            failingLanes.remove(lane);
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
        } catch (RuntimeException e) {
            if (failingLanes.add(lane)) {
                LOG.warn("cannot run the backups to {}; will retry", lane, e);
            }
        } finally {
            threads.remove(lane);
        }
    }

    @Override
    public void close() {
        threads.values().forEach(Thread::interrupt);
    }
}
