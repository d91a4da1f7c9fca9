package dev.belay.bench.scale;

import java.util.HashSet;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executors;
import java.util.function.Predicate;
import java.util.stream.IntStream;

/** VMs of a cluster without guests; their names say so. */
public final class SimulatedVms {
    private static final int AT_ONCE = 4;
    private static final int MOST_TRIES = 10;

    private final SimulatedCluster cluster;
    private int created;

    public SimulatedVms(SimulatedCluster cluster) {
        this.cluster = cluster;
    }

    /** Creates more VMs. Returns when they are stored, and run if they shall. */
    public void create(int count, boolean start) {
        try (var threads = Executors.newFixedThreadPool(AT_ONCE)) {
            var done =
                    threads.invokeAll(
                            IntStream.range(created, created + count)
                                    .<Callable<Object>>mapToObj(i -> () -> createOne(i, start))
                                    .toList());
            for (var one : done) {
                one.get();
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IllegalStateException(e);
        } catch (ExecutionException e) {
            throw new IllegalStateException(e.getCause());
        }
        created += count;
        if (start) {
            int all = running().size();
            SimulatedCluster.await(
                    "all VMs to start; initially running: " + all,
                    () ->
                            names(state -> !state.equals("Running") && !state.equals("Stopped"))
                                    .isEmpty());
        }
    }

    /** On a busy machine an answer may be lost; what is there already is taken as it is. */
    private Object createOne(int number, boolean start) {
        var spec =
                """
                {"name": "simulated-%d", "memoryMiB": 16, "kernel": "/simulated", "initrd": "/simulated"}
                """
                        .formatted(number);
        for (int tries = 1; ; tries++) {
            try {
                var nodes = cluster.names();
                return cluster.post(
                        nodes.get((number + tries) % nodes.size()),
                        "vms?ifMissing=true&start=" + start,
                        spec);
            } catch (RuntimeException e) {
                if (tries == MOST_TRIES) {
                    throw e;
                }
                SimulatedCluster.pause();
            }
        }
    }

    public Set<String> running() {
        return names("Running"::equals);
    }

    private Set<String> names(Predicate<String> state) {
        var names = new HashSet<String>();
        for (var vm : cluster.get(SimulatedCluster.SERVERS.getFirst(), "vms")) {
            if (state.test(vm.path("state").asText())) {
                names.add(vm.path("name").asText());
            }
        }
        return names;
    }

    Set<String> on(String server) {
        var names = new HashSet<String>();
        for (var vm : cluster.get(SimulatedCluster.SERVERS.getFirst(), "vms")) {
            if (vm.path("primary").asText().equals(server)) {
                names.add(vm.path("name").asText());
            }
        }
        return names;
    }
}
