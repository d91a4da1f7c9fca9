package dev.belay.bench;

import dev.belay.bench.CostFigures.Sample;
import dev.belay.lab.Conversation;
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

/** Clients who do the same with a guest at the same time, each as soon as it has its last reply. */
final class Crowd {
    /** The slowest: eight who log in at once, in an emulated guest that is paused now and then. */
    private static final Duration PATIENCE = Duration.ofMinutes(2);

    private final DebianGuest guest;
    private final Workload work;
    private final int clients;
    private final Queue<Conversation> open = new ConcurrentLinkedQueue<>();

    private Crowd(DebianGuest guest, Workload work, int clients) {
        this.guest = guest;
        this.work = work;
        this.clients = clients;
    }

    /**
     * Lets them ask for that long. To get to the program does not count.
     *
     * @throws LabException if any of them is not served
     */
    static Sample ask(DebianGuest guest, Workload work, int clients, Duration time) {
        return new Crowd(guest, work, clients).ask(time);
    }

    private Sample ask(Duration time) {
        try (var threads =
                Executors.newThreadPerTaskExecutor(Thread.ofPlatform().daemon().factory())) {
            try {
                all(threads, time, () -> open.add(work.door().open(guest)));
                var left = new ConcurrentLinkedQueue<>(open);
                var began = System.nanoTime();
                var end = began + time.toNanos();
                var latencies =
                        all(threads, time, () -> latencies(left.remove(), end)).stream()
                                .flatMap(List::stream)
                                .toList();
                var seconds = (System.nanoTime() - began) / 1e9;
                return new Sample(latencies, List.of(latencies.size() / seconds));
            } finally {
                hangUp();
            }
        }
    }

    private List<Double> latencies(Conversation conversation, long end)
            throws IOException, InterruptedException {
        var took = new ArrayList<Double>();
        for (long number = 1; System.nanoTime() < end; number++) {
            var asked = System.nanoTime();
            if (!conversation.ask(number)) {
                throw new IOException("unexpected reply");
            }
            took.add((System.nanoTime() - asked) / 1e6);
            Thread.sleep(work.pause());
        }
        return took;
    }

    /** Has each client do this, and waits for all. */
    private <T> List<T> all(ExecutorService threads, Duration time, Callable<T> each) {
        try {
            var done = new ArrayList<T>();
            for (var client :
                    threads.invokeAll(
                            Collections.nCopies(clients, each),
                            time.plus(PATIENCE).toMillis(),
                            TimeUnit.MILLISECONDS)) {
                done.add(client.get());
            }
            return done;
        } catch (ExecutionException e) {
            throw new LabException("a client request failed: " + e.getCause(), e);
        } catch (CancellationException e) {
            throw new LabException("a client timed out after " + PATIENCE.toMinutes() + " min", e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new LabException("interrupted", e);
        }
    }

    private void hangUp() {
        for (var conversation : open) {
            try {
                conversation.close();
            } catch (IOException e) {
                // The connection was lost, and whoever asked on it has said so.
            }
        }
    }
}
