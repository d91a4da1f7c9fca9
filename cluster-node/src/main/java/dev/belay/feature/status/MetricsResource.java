package dev.belay.feature.status;

import dev.belay.cluster.DurationTally;
import dev.belay.cluster.DurationTally.Counted;
import dev.belay.decision.Component.Health;
import dev.belay.decision.cluster.ClusterView.ServerView;
import dev.belay.decision.server.ServerState;
import dev.belay.decision.status.Condition;
import dev.belay.decision.status.ObservedCluster;
import dev.belay.decision.status.Status;
import dev.belay.decision.vm.state.Rights;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.http.Answers;
import dev.belay.http.ApiContext;
import dev.belay.http.Caller;
import dev.belay.http.Query;
import dev.belay.http.Resource;
import dev.belay.http.RouteTable;
import dev.belay.model.VmName;
import dev.belay.replica.LoadSample;
import dev.belay.replica.LockstepFigures;
import io.prometheus.metrics.expositionformats.PrometheusTextFormatWriter;
import io.prometheus.metrics.model.snapshots.ClassicHistogramBuckets;
import io.prometheus.metrics.model.snapshots.CounterSnapshot;
import io.prometheus.metrics.model.snapshots.CounterSnapshot.CounterDataPointSnapshot;
import io.prometheus.metrics.model.snapshots.Exemplars;
import io.prometheus.metrics.model.snapshots.GaugeSnapshot;
import io.prometheus.metrics.model.snapshots.GaugeSnapshot.GaugeDataPointSnapshot;
import io.prometheus.metrics.model.snapshots.HistogramSnapshot;
import io.prometheus.metrics.model.snapshots.HistogramSnapshot.HistogramDataPointSnapshot;
import io.prometheus.metrics.model.snapshots.Labels;
import io.prometheus.metrics.model.snapshots.MetricMetadata;
import io.prometheus.metrics.model.snapshots.MetricSnapshot;
import io.prometheus.metrics.model.snapshots.MetricSnapshots;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.function.ToDoubleFunction;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.apache.pekko.http.javadsl.model.HttpRequest;
import org.apache.pekko.http.javadsl.model.HttpResponse;

/**
 * {@code /metrics}, as Prometheus reads them: what this node measures itself, and what it knows of
 * the whole cluster. The latter only while it follows the others, so that an old figure never
 * contradicts a new one.
 */
public record MetricsResource(ApiContext api, Local local) implements Resource {
    private static final double BYTES_PER_MIB = 1024.0 * 1024;

    /**
     * What this node measures itself.
     *
     * @param lockstep of each VM whose primary runs here
     * @param leaseRenewals empty on a witness
     */
    public record Local(
            Supplier<List<LockstepFigures>> lockstep,
            Supplier<Optional<DurationTally.Counted>> leaseRenewals,
            Supplier<DurationTally.Counted> journalAppends,
            Supplier<Map<Optional<VmName>, LoadSample>> load) {}

    @Override
    public void register(RouteTable routes) {
        routes.on("metrics", this::show);
    }

    private HttpResponse show(HttpRequest request) {
        Query.of(request);
        var caller = Caller.of(request);
        var all =
                new ArrayList<>(
                        lockstep(
                                local.lockstep().get().stream()
                                        .filter(pair -> caller.mayAskFor(pair.vm()))
                                        .toList()));
        all.add(components());
        all.addAll(load(caller));
        local.leaseRenewals()
                .get()
                .ifPresent(renewals ->
                        all.add(
                                histogram(
                                        "belay_lease_renewal_seconds",
                                        "Time taken to renew this server's lease.",
                                        renewals)));
        all.add(
                histogram(
                        "belay_journal_append_seconds",
                        "Time taken to commit this node's writes to the cluster log.",
                        local.journalAppends().get()));
        var seen = ClusterObserver.by(api.reader(), caller);
        if (seen.isCurrent()) {
            var conditions = seen.conditions();
            all.addAll(vms(seen, conditions));
            all.addAll(servers(seen));
            all.add(concerns(Status.of(seen, conditions)));
        }
        return Answers.text(text(all));
    }

    private static String text(List<MetricSnapshot> metrics) {
        var out = new ByteArrayOutputStream();
        try {
            PrometheusTextFormatWriter.create().write(out, new MetricSnapshots(metrics));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        return out.toString(StandardCharsets.UTF_8);
    }

    private static GaugeSnapshot gauge(
            String name, String help, Stream<GaugeDataPointSnapshot> values) {
        return new GaugeSnapshot(new MetricMetadata(name, help), values.toList());
    }

    private static MetricSnapshot histogram(String name, String help, Counted durations) {
        var bounds =
                Stream.concat(
                                durations.bounds().stream().map(MetricsResource::seconds),
                                Stream.of(Double.POSITIVE_INFINITY))
                        .toList();
        return new HistogramSnapshot(
                new MetricMetadata(name, help),
                List.of(
                        new HistogramDataPointSnapshot(
                                ClassicHistogramBuckets.of(bounds, durations.counts()),
                                seconds(durations.sum()),
                                Labels.EMPTY,
                                Exemplars.EMPTY,
                                0)));
    }

    private static double seconds(Duration time) {
        return time.toNanos() / 1e9;
    }

    private static GaugeDataPointSnapshot value(double value, String... labels) {
        return new GaugeDataPointSnapshot(value, Labels.of(labels), null);
    }

    private static <T> GaugeSnapshot ofEach(
            String name,
            String help,
            List<T> all,
            String label,
            Function<T, Object> of,
            ToDoubleFunction<T> value) {
        return gauge(
                name,
                help,
                all.stream()
                        .map(one ->
                                value(value.applyAsDouble(one), label, of.apply(one).toString())));
    }

    private List<MetricSnapshot> load(Caller caller) {
        var latest = local.load().get();
        var vms =
                latest.entrySet().stream()
                        .flatMap(one ->
                                one
                                        .getKey()
                                        .filter(caller::mayAskFor)
                                        .map(vm -> Map.entry(vm.value(), one.getValue()))
                                        .stream())
                        .toList();
        var server =
                Stream.ofNullable(latest.get(Optional.<VmName>empty()))
                        .map(sample -> Map.entry(api.reader().readiness().node().value(), sample))
                        .toList();
        var all = new ArrayList<MetricSnapshot>();
        Map.of("vm", vms, "server", server)
                .forEach((label, samples) -> {
                    all.add(
                            load(
                                    label,
                                    samples,
                                    "cpu_ratio",
                                    "Share of all its CPUs that is busy.",
                                    one -> one.cpuPercent() / 100));
                    all.add(
                            load(
                                    label,
                                    samples,
                                    "memory_used_bytes",
                                    "Memory in use on a server, or resident for a VM.",
                                    LoadSample::memoryBytes));
                    all.add(
                            load(
                                    label,
                                    samples,
                                    "disk_read_bytes_per_second",
                                    "Rate of disk reads.",
                                    LoadSample::diskReadBytes));
                    all.add(
                            load(
                                    label,
                                    samples,
                                    "disk_write_bytes_per_second",
                                    "Rate of disk writes.",
                                    LoadSample::diskWriteBytes));
                    all.add(
                            load(
                                    label,
                                    samples,
                                    "network_in_bytes_per_second",
                                    "Rate of received traffic.",
                                    LoadSample::networkInBytes));
                    all.add(
                            load(
                                    label,
                                    samples,
                                    "network_out_bytes_per_second",
                                    "Rate of sent traffic.",
                                    LoadSample::networkOutBytes));
                });
        all.add(
                load(
                        "server",
                        server,
                        "disk_free_bytes",
                        "Free space in the disk directory.",
                        LoadSample::diskFreeBytes));
        all.add(
                load(
                        "server",
                        server,
                        "disk_size_bytes",
                        "Capacity of the disk directory.",
                        LoadSample::diskTotalBytes));
        return all;
    }

    private static MetricSnapshot load(
            String label,
            List<Map.Entry<String, LoadSample>> samples,
            String name,
            String help,
            ToDoubleFunction<LoadSample> value) {
        return ofEach(
                "belay_%s_%s".formatted(label, name),
                help,
                samples,
                label,
                Map.Entry::getKey,
                one -> value.applyAsDouble(one.getValue()));
    }

    /** How the parts of this server are. */
    private MetricSnapshot components() {
        var self = api.reader().readiness().node();
        return gauge(
                "belay_component_health",
                "Health of a server component: 0 healthy, 1 unknown, 2 degraded, 3 failed.",
                api.reader().nodes().stream()
                        .filter(node -> node.name().equals(self))
                        .flatMap(node -> node.server().flatMap(ServerState::live).stream())
                        .flatMap(live -> live.components().stream())
                        .map(part ->
                                value(
                                        number(part.health()),
                                        "server",
                                        self.value(),
                                        "kind",
                                        part.kind().name().toLowerCase(Locale.ROOT),
                                        "name",
                                        part.name())));
    }

    private static int number(Health health) {
        return switch (health) {
            case HEALTHY -> 0;
            case UNKNOWN -> 1;
            case DEGRADED -> 2;
            case FAILED -> 3;
        };
    }

    private static List<MetricSnapshot> vms(
            ObservedCluster seen, Map<VmName, Condition> conditions) {
        var wanted = conditions.entrySet().stream().filter(vm -> vm.getValue().isWanted()).toList();
        return List.of(
                gauge(
                        "belay_vm_up",
                        "Whether a VM that should be running is up: 1 if up, 0 if down or unknown.",
                        wanted.stream()
                                .map(vm ->
                                        value(
                                                vm.getValue().isUp() ? 1 : 0,
                                                "vm",
                                                vm.getKey().value()))),
                gauge(
                        "belay_vm_protected",
                        "Whether a VM that should be running is protected against the next failure.",
                        wanted.stream()
                                .map(vm ->
                                        value(
                                                vm.getValue() == Condition.PROTECTED ? 1 : 0,
                                                "vm",
                                                vm.getKey().value()))),
                gauge(
                        "belay_vm_info",
                        "Placement and protection level of a VM.",
                        seen.vms().stream().map(MetricsResource::info)),
                new CounterSnapshot(
                        new MetricMetadata(
                                "belay_vm_failovers",
                                "Failovers since the VM was created, excluding planned migrations."),
                        seen.vms().stream()
                                .map(vm ->
                                        new CounterDataPointSnapshot(
                                                vm.vm().failoverCount(),
                                                Labels.of("vm", name(vm)),
                                                null,
                                                0))
                                .toList()),
                gauge(
                        "belay_vm_last_failover_seconds",
                        "Duration of the VM's last failover, from the first sign of failure until the VM was running again.",
                        seen.vms().stream()
                                .flatMap(vm ->
                                        vm.vm().reports().reversed().stream()
                                                .filter(report -> !report.isPlanned())
                                                .flatMap(report -> report.length().stream())
                                                .limit(1)
                                                .map(length ->
                                                        value(
                                                                length.toMillis() / 1000.0,
                                                                "vm",
                                                                name(vm))))));
    }

    private static String name(Present vm) {
        return vm.vm().spec().name().value();
    }

    private static GaugeDataPointSnapshot info(Present vm) {
        return value(
                1,
                "vm",
                name(vm),
                "level",
                vm.vm().spec().level().name().toLowerCase(Locale.ROOT),
                "server",
                Rights.right(vm).map(right -> right.server().value()).orElse(""),
                "second",
                Rights.secondary(vm).map(right -> right.server().value()).orElse(""));
    }

    private static List<MetricSnapshot> servers(ObservedCluster seen) {
        var servers = seen.view().servers();
        var votes = seen.view().votes();
        return List.of(
                ofEach(
                        "belay_server_up",
                        "Whether a server is reachable and allowed to run VMs.",
                        servers,
                        "server",
                        ServerView::name,
                        server -> server.answers() ? 1 : 0),
                ofEach(
                        "belay_server_memory_bytes",
                        "Total memory for VMs on a server.",
                        servers,
                        "server",
                        ServerView::name,
                        server -> server.memoryMiB() * BYTES_PER_MIB),
                ofEach(
                        "belay_server_memory_free_bytes",
                        "Memory for VMs that is not yet reserved on a server.",
                        servers,
                        "server",
                        ServerView::name,
                        server -> server.freeMiB() * BYTES_PER_MIB),
                gauge(
                        "belay_journal_votes_to_spare",
                        "Number of additional voting nodes that can fail without losing quorum, which would pause all VMs.",
                        Stream.of(value(votes.toSpare()))));
    }

    private static MetricSnapshot concerns(Status status) {
        return gauge(
                "belay_concerns",
                "Number of open problems, as shown by belay status. Action is required if urgency is now or soon.",
                status.concerns().stream()
                        .collect(
                                Collectors.groupingBy(
                                        concern ->
                                                List.of(
                                                        word(concern.kind()),
                                                        word(concern.urgency())),
                                        Collectors.counting()))
                        .entrySet()
                        .stream()
                        .map(entry ->
                                value(
                                        entry.getValue(),
                                        "kind",
                                        entry.getKey().getFirst(),
                                        "urgency",
                                        entry.getKey().getLast())));
    }

    private static String word(Enum<?> value) {
        return value.name().toLowerCase(Locale.ROOT);
    }

    private static List<MetricSnapshot> lockstep(List<LockstepFigures> pairs) {
        return List.of(
                counter(
                        pairs,
                        "checkpoints",
                        "Lockstep checkpoints completed.",
                        pair -> Optional.of((double) pair.checkpoints())),
                counter(
                        pairs,
                        "diverged_checkpoints",
                        "Checkpoints triggered early because the output of the primary and secondary diverged.",
                        pair -> Optional.of((double) pair.diverged())),
                counter(
                        pairs,
                        "paused_seconds",
                        "Total time the VM was paused for checkpoints.",
                        pair -> Optional.of(pair.pausedMillis() / 1000.0)),
                counter(
                        pairs,
                        "sent_bytes",
                        "Checkpoint data sent to the secondary.",
                        pair -> pair.sentBytes().map(Long::doubleValue)),
                figure(
                        pairs,
                        "pause_seconds",
                        "Typical duration of recent checkpoint pauses.",
                        pair -> pair.pauseMillis() / 1000.0),
                figure(
                        pairs,
                        "longest_pause_seconds",
                        "Longest recent checkpoint pause.",
                        pair -> pair.longestPauseMillis() / 1000.0),
                figure(
                        pairs,
                        "checkpoint_delay_seconds",
                        "Interval between periodic checkpoints.",
                        pair -> pair.delayMillis() / 1000.0),
                figure(
                        pairs,
                        "latency_budget_seconds",
                        "Target upper limit for the checkpoint interval.",
                        pair -> pair.budgetMillis() / 1000.0));
    }

    private static MetricSnapshot figure(
            List<LockstepFigures> pairs,
            String name,
            String help,
            ToDoubleFunction<LockstepFigures> value) {
        return ofEach("belay_lockstep_" + name, help, pairs, "vm", LockstepFigures::vm, value);
    }

    /** The writer adds {@code _total} to the name. */
    private static MetricSnapshot counter(
            List<LockstepFigures> pairs,
            String name,
            String help,
            Function<LockstepFigures, Optional<Double>> value) {
        return new CounterSnapshot(
                new MetricMetadata("belay_lockstep_" + name, help),
                pairs.stream()
                        .flatMap(pair ->
                                value.apply(pair).stream()
                                        .map(number ->
                                                new CounterDataPointSnapshot(
                                                        number,
                                                        Labels.of("vm", pair.vm().value()),
                                                        null,
                                                        0)))
                        .toList());
    }
}
