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
 * Runs at most one task at a time for each VM, using a per-VM lock. Waiting tasks may run in any
 * order. Tasks for different VMs run in parallel. Asynchronous tasks run on virtual threads.
 */
final class VmWorkQueue {
    private static final Logger log = LoggerFactory.getLogger(VmWorkQueue.class);

    interface Task<T> {
        T run() throws IOException;
    }

    interface VoidTask {
        void run() throws IOException;
    }

    private final Map<VmName, ReentrantLock> locks = new ConcurrentHashMap<>();

    /**
     * Runs the task asynchronously under the VM's lock.
     *
     * @param description a verb phrase that completes the error message "Could not ..."
     */
    <T> CompletionStage<T> submit(String description, VmName vm, Task<T> task) {
        return runInBackground(description, () -> runExclusively(vm, task));
    }

    CompletionStage<Void> submitVoid(String description, VmName vm, VoidTask task) {
        return runInBackground(
                description,
                () -> {
                    runVoidExclusively(vm, task);
                    return voidResult();
                });
    }

    /** Waits for the VM's lock and runs the task on the calling thread. */
    <T> T runExclusively(VmName vm, Task<T> task) throws IOException {
        var lock = locks.computeIfAbsent(vm, _ -> new ReentrantLock());
        lock.lock();
        try {
            return task.run();
        } finally {
            lock.unlock();
        }
    }

    /**
     * Runs the task on the calling thread under the VM's lock. Returns false without running it if
     * the lock is not acquired in time.
     */
    boolean tryRunExclusively(Duration timeout, VmName vm, VoidTask task) throws IOException {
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
            task.run();
            return true;
        } finally {
            lock.unlock();
        }
    }

    void runVoidExclusively(VmName vm, VoidTask task) throws IOException {
        runExclusively(
                vm,
                () -> {
                    task.run();
                    return voidResult();
                });
    }

    /** Runs the task asynchronously, without taking any VM's lock. */
    static <T> CompletionStage<T> runInBackground(String description, Task<T> task) {
        var result = new CompletableFuture<T>();
        Thread.ofVirtual()
                .name(description)
                .start(() -> {
                    try {
                        result.complete(task.run());
                    } catch (HypervisorException e) {
                        result.completeExceptionally(e);
                    } catch (IOException | RuntimeException | Error e) {
                        log.warn("Could not {}", description, e);
                        result.completeExceptionally(
                                new HypervisorException(
                                        "Could not " + description + ": " + e, true));
                    }
                });
        return result;
    }

    /**
     * Returns the null result of a {@code Void} task, so that callers need no NullAway suppression.
     */
    @SuppressWarnings("NullAway")
    static Void voidResult() {
        return null;
    }
}
