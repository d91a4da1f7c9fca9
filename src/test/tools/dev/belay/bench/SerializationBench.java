package dev.belay.bench;

import dev.belay.decision.Component;
import dev.belay.decision.DiskHistory;
import dev.belay.decision.Failover;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.server.ServerInput;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmState;
import dev.belay.model.DesiredState;
import dev.belay.model.Epoch;
import dev.belay.model.Incarnation;
import dev.belay.model.ReplicaId;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.spec.VmSpec;
import dev.belay.persistence.kryo.DecisionTypes;
import dev.belay.persistence.kryo.KryoCodec;
import dev.belay.persistence.kryo.MessageTypes;
import dev.belay.persistence.kryo.ModelTypes;
import dev.belay.replica.PairHeartbeats;
import dev.belay.server.ServerEntity;
import dev.belay.server.ServerNode;
import dev.belay.vm.VmEntity;
import java.io.IOException;
import java.lang.reflect.Method;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;

/** Implements {@code belay bench serialization}. */
@Command(
        name = "serialization",
        mixinStandardHelpOptions = true,
        description =
                "Measure how long typical messages take to serialize and deserialize, in turn with the last release. Needs a clone with history.")
final class SerializationBench implements Callable<Integer> {
    private static final int WARM_UP_ROUNDS = 10;
    private static final int ROUNDS = 31;
    private static final int CALLS_PER_ROUND = 2000;

    /** One build's codec. Both builds get their own class loader, so that they run alike. */
    private record Build(Object codec, Method manifest, Method toBytes, Method fromBytes) {
        static Build load(String checkout) throws IOException, ReflectiveOperationException {
            var jars = new ArrayList<URL>();
            try (var files =
                    Files.newDirectoryStream(Path.of(checkout, "target", "lib"), "*.jar")) {
                for (var jar : files) {
                    jars.add(jar.toUri().toURL());
                }
            }
            var loader =
                    new URLClassLoader(
                            jars.toArray(URL[]::new), ClassLoader.getPlatformClassLoader());
            var types = new ArrayList<>();
            for (var type : List.of(ModelTypes.class, DecisionTypes.class, MessageTypes.class)) {
                types.add(loader.loadClass(type.getName()).getConstructor().newInstance());
            }
            var codec = loader.loadClass(KryoCodec.class.getName());
            return new Build(
                    codec.getMethod("of", Collection.class).invoke(null, types),
                    codec.getMethod("manifest", Object.class),
                    codec.getMethod("toBytes", Object.class),
                    codec.getMethod("fromBytes", byte[].class, String.class));
        }

        /** Makes the same calls as Pekko. */
        double nanosToWrite(byte[] bytes, String name) throws ReflectiveOperationException {
            var message = fromBytes.invoke(codec, bytes, name);
            long start = System.nanoTime();
            for (int i = 0; i < CALLS_PER_ROUND; i++) {
                manifest.invoke(codec, message);
                toBytes.invoke(codec, message);
            }
            return (double) (System.nanoTime() - start) / CALLS_PER_ROUND;
        }

        double nanosToRead(byte[] bytes, String name) throws ReflectiveOperationException {
            long start = System.nanoTime();
            for (int i = 0; i < CALLS_PER_ROUND; i++) {
                fromBytes.invoke(codec, bytes, name);
            }
            return (double) (System.nanoTime() - start) / CALLS_PER_ROUND;
        }
    }

    private interface Measurement {
        double nanos(Build build) throws ReflectiveOperationException;
    }

    @Override
    public Integer call() throws IOException, ReflectiveOperationException {
        var release = Build.load(Objects.requireNonNull(System.getenv("BELAY_RELEASE")));
        var current = Build.load(System.getProperty("belay.root"));
        var codec =
                KryoCodec.of(List.of(new ModelTypes(), new DecisionTypes(), new MessageTypes()));
        System.out.println(
                "Medians in microseconds, and as a ratio to the last release. The target for writing is 1.1.");
        System.out.printf("%-24s %6s %15s %15s%n", "Message", "Bytes", "Write", "Read");
        for (var sample : samples().entrySet()) {
            var bytes = codec.toBytes(sample.getValue());
            var manifest = codec.manifest(sample.getValue());
            System.out.printf(
                    "%-24s %6d %15s %15s%n",
                    sample.getKey(),
                    bytes.length,
                    compare(release, current, build -> build.nanosToWrite(bytes, manifest)),
                    compare(release, current, build -> build.nanosToRead(bytes, manifest)));
        }
        return 0;
    }

    private static String compare(Build release, Build current, Measurement measurement)
            throws ReflectiveOperationException {
        var nanos = new double[ROUNDS];
        var ratios = new double[ROUNDS];
        for (int round = -WARM_UP_ROUNDS; round < ROUNDS; round++) {
            double baseline = measurement.nanos(release);
            double measured = measurement.nanos(current);
            if (round >= 0) {
                nanos[round] = measured;
                ratios[round] = measured / baseline;
            }
        }
        return "%.2f (%.2f)".formatted(median(nanos) / 1000, median(ratios));
    }

    private static double median(double[] values) {
        Arrays.sort(values);
        return values[values.length / 2];
    }

    private static Map<String, Object> samples() {
        var now = Instant.parse("2027-01-01T00:00:00Z");
        var spec = VmSpec.of(new VmName("web"), 1024).withScreen(Optional.of(true));
        var alpha = new ServerName("alpha");
        var replica = new ReplicaId(spec.name(), new Epoch(7), alpha, new Incarnation(2));
        var steps = Collections.nCopies(8, new Failover.Step(now, "alpha", "QEMU started", 40));
        var failover =
                new Failover(
                        1,
                        "server bravo is down",
                        alpha,
                        Optional.of(alpha),
                        now,
                        Optional.of(now),
                        steps);
        var vm = Vm.create(spec, DesiredState.RUNNING, replica.epoch());
        var disk =
                new Component(Component.Kind.DISK, "/var/lib/belay", Component.Health.HEALTHY, "");

        var samples = new LinkedHashMap<String, Object>();
        samples.put("Lockstep heartbeat", new PairHeartbeats.Heartbeat(replica, replica, true));
        samples.put("Event of a start", new VmEvent.VmStarted(now, replica, "QEMU 11.1"));
        samples.put("Report to a VM", new VmEntity.DeliverInput(new VmInput.ReplicaSeen(replica)));
        samples.put(
                "Report to a server",
                new ServerEntity.DeliverInput(
                        new ServerInput.ComponentsReported(
                                replica.incarnation(), Collections.nCopies(4, disk))));
        samples.put(
                "Command to start a VM",
                new ServerNode.ForwardToReplica(
                        new VmAction.StartReplica(replica, spec, DiskHistory.NONE)));
        samples.put(
                "VM with 5 failovers",
                new VmEntity.CurrentState(
                        new VmState.Running(
                                vm.withFailureHistory(
                                        new Vm.FailureHistory(
                                                0,
                                                5,
                                                Optional.empty(),
                                                Collections.nCopies(5, failover))),
                                replica)));
        return samples;
    }
}
