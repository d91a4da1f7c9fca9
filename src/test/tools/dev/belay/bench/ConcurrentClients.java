package dev.belay.bench;

import dev.belay.bench.LockstepCostReport.Sample;
import dev.belay.lab.GuestConnection;
import dev.belay.lab.LabException;
import dev.belay.programs.DebianGuest;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.Callable;
import java.util.concurrent.CancellationException;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;

/**
 * Runs a workload against a guest from several clients at once. Each client waits for a reply
 * before it sends the next request.
 */
final class ConcurrentClients {
    /**
     * Long enough for the slowest workload, in which eight clients log in to an emulated guest at
     * once.
     */
    private static final Duration TIMEOUT = Duration.ofMinutes(2);

    private final DebianGuest guest;
    private final Workload workload;
    private final int clientCount;
    private final Queue<GuestConnection> connections = new ConcurrentLinkedQueue<>();

    private ConcurrentClients(DebianGuest guest, Workload workload, int clientCount) {
        this.guest = guest;
        this.workload = workload;
        this.clientCount = clientCount;
    }

    /**
     * Sends requests for the given duration, which excludes connection setup.
     *
     * @throws LabException if any client fails
     */
    static Sample measure(
            DebianGuest guest, Workload workload, int clientCount, Duration duration) {
        return new ConcurrentClients(guest, workload, clientCount).measure(duration);
    }

    private Sample measure(Duration duration) {
        try (var executor =
                Executors.newThreadPerTaskExecutor(Thread.ofPlatform().daemon().factory())) {
            try {
                runOncePerClient(
                        executor,
                        duration,
                        () -> connections.add(workload.connector().open(guest)));
                var unassignedConnections = new ConcurrentLinkedQueue<>(connections);
                var startNanos = System.nanoTime();
                var deadlineNanos = startNanos + duration.toNanos();
                var latencies =
                        runOncePerClient(
                                        executor,
                                        duration,
                                        () ->
                                                measureLatenciesMillis(
                                                        unassignedConnections.remove(),
                                                        deadlineNanos))
                                .stream()
                                .flatMap(List::stream)
                                .toList();
                var seconds = (System.nanoTime() - startNanos) / 1e9;
                return new Sample(latencies, List.of(latencies.size() / seconds));
            } finally {
                closeConnections();
            }
        }
    }

    private List<Double> measureLatenciesMillis(GuestConnection connection, long deadlineNanos)
            throws IOException, InterruptedException {
        var latencies = new ArrayList<Double>();
        for (long requestNumber = 1; System.nanoTime() < deadlineNanos; requestNumber++) {
            var sentNanos = System.nanoTime();
            if (!connection.sendAndCheckReply(requestNumber)) {
                throw new IOException("unexpected reply");
            }
            latencies.add((System.nanoTime() - sentNanos) / 1e6);
            Thread.sleep(workload.thinkTime());
        }
        return latencies;
    }

    private <T> List<T> runOncePerClient(
            ExecutorService executor, Duration duration, Callable<T> task) {
        try {
            var results = new ArrayList<T>();
            for (var future :
                    executor.invokeAll(
                            Collections.nCopies(clientCount, task),
                            duration.plus(TIMEOUT).toMillis(),
                            TimeUnit.MILLISECONDS)) {
                results.add(future.get());
            }
            return results;
        } catch (ExecutionException e) {
            throw new LabException("a client request failed: " + e.getCause(), e);
        } catch (CancellationException e) {
            throw new LabException("a client timed out after " + TIMEOUT.toMinutes() + " min", e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new LabException("interrupted", e);
        }
    }

    private void closeConnections() {
        for (var connection : connections) {
            try {
                connection.close();
            } catch (IOException e) {
                // The connection is already broken, and its client has reported that.
            }
        }
    }
}
