package dev.belay.qemu;

import dev.belay.model.VmName;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.ReentrantLock;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Work on one VM is done one piece at a time, in no certain order; work on several side by side.
 * All on virtual threads.
 */
final class VmWorkQueue {
    private static final Logger log = LoggerFactory.getLogger(VmWorkQueue.class);

    interface Work<T> {
        T run() throws IOException;
    }

    interface Step {
        void run() throws IOException;
    }

    private final Map<VmName, ReentrantLock> locks = new ConcurrentHashMap<>();

    /**
     * Returns at once; the work waits for its turn.
     *
     * @param description goes on from "could not"
     */
    <T> CompletionStage<T> submit(String description, VmName vm, Work<T> work) {
        return runInBackground(description, () -> runExclusively(vm, work));
    }

    /** As {@link #submit}, of what has no result. */
    CompletionStage<Void> submitStep(String description, VmName vm, Step step) {
        return runInBackground(
                description,
                () -> {
                    runStepExclusively(vm, step);
                    return voidResult();
                });
    }

    /** Waits for the VM's turn and does it here. */
    <T> T runExclusively(VmName vm, Work<T> work) throws IOException {
        var lock = locks.computeIfAbsent(vm, _ -> new ReentrantLock());
        lock.lock();
        try {
            return work.run();
        } finally {
            lock.unlock();
        }
    }

    /** Likewise, unless the turn does not come in time: then nothing is done, and this is false. */
    boolean tryRunExclusively(Duration timeout, VmName vm, Step step) throws IOException {
        var lock = locks.computeIfAbsent(vm, _ -> new ReentrantLock());
        try {
            if (!lock.tryLock(timeout.toMillis(), TimeUnit.MILLISECONDS)) {
                return false;
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return false;
        }
        try {
            step.run();
            return true;
        } finally {
            lock.unlock();
        }
    }

    void runStepExclusively(VmName vm, Step step) throws IOException {
        runExclusively(
                vm,
                () -> {
                    step.run();
                    return voidResult();
                });
    }

    /** Beside all that goes on, whatever VM it is about. */
    static <T> CompletionStage<T> runInBackground(String description, Work<T> work) {
        var result = new CompletableFuture<T>();
        Thread.ofVirtual()
                .name(description)
                .start(() -> {
                    try {
                        result.complete(work.run());
                    } catch (HypervisorException e) {
                        result.completeExceptionally(e);
                    } catch (IOException | RuntimeException | Error e) {
                        log.warn("Could not {}", description, e);
                        result.completeExceptionally(
                                new HypervisorException("Could not " + description + ": " + e, true));
                    }
                });
        return result;
    }

    /** A method of its own because null is not a value elsewhere. */
    @SuppressWarnings("NullAway")
    static Void voidResult() {
        return null;
    }
}
