package dev.belay.bench.scale;

import java.util.HashSet;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executors;
import java.util.function.Predicate;
import java.util.stream.IntStream;

/** Creates and lists the VMs of a {@link SimulatedCluster}. */
public final class SimulatedVms {
    private static final int PARALLELISM = 4;
    private static final int MAX_ATTEMPTS = 10;

    private final SimulatedCluster cluster;
    private int createdCount;

    public SimulatedVms(SimulatedCluster cluster) {
        this.cluster = cluster;
    }

    /** Creates VMs and, if {@code start} is set, waits until they run. */
    public void create(int count, boolean start) {
        try (var executor = Executors.newFixedThreadPool(PARALLELISM)) {
            var results =
                    executor.invokeAll(
                            IntStream.range(createdCount, createdCount + count)
                                    .<Callable<Object>>mapToObj(i -> () -> createVm(i, start))
                                    .toList());
            for (var result : results) {
                result.get();
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IllegalStateException(e);
        } catch (ExecutionException e) {
            throw new IllegalStateException(e.getCause());
        }
        createdCount += count;
        if (start) {
            int initiallyRunning = runningVmNames().size();
            SimulatedCluster.await(
                    "all VMs to start; initially running: " + initiallyRunning,
                    () ->
                            namesInState(state ->
                                            !state.equals("Running") && !state.equals("Stopped"))
                                    .isEmpty());
        }
    }

    /**
     * Creates one VM, with retries. The query parameter {@code ifMissing} makes a retry safe if an
     * earlier request succeeded despite a timeout.
     */
    private Object createVm(int number, boolean start) {
        var spec =
                """
                {"name": "simulated-%d", "memoryMiB": 16, "kernel": "/simulated", "initrd": "/simulated"}
                """
                        .formatted(number);
        for (int attempt = 1; ; attempt++) {
            try {
                var nodes = cluster.nodeNames();
                return cluster.post(
                        nodes.get((number + attempt) % nodes.size()),
                        "vms?ifMissing=true&start=" + start,
                        spec);
            } catch (RuntimeException e) {
                if (attempt == MAX_ATTEMPTS) {
                    throw e;
                }
                SimulatedCluster.sleepOnePollInterval();
            }
        }
    }

    public Set<String> runningVmNames() {
        return namesInState("Running"::equals);
    }

    private Set<String> namesInState(Predicate<String> stateFilter) {
        var names = new HashSet<String>();
        for (var vm : cluster.get(SimulatedCluster.SERVERS.getFirst(), "vms")) {
            if (stateFilter.test(vm.path("state").asString())) {
                names.add(vm.path("name").asString());
            }
        }
        return names;
    }

    Set<String> vmNamesOn(String server) {
        var names = new HashSet<String>();
        for (var vm : cluster.get(SimulatedCluster.SERVERS.getFirst(), "vms")) {
            if (vm.path("primary").asString().equals(server)) {
                names.add(vm.path("name").asString());
            }
        }
        return names;
    }
}
