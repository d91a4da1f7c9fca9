package dev.belay.feature.status;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.stream.Collectors.groupingBy;

import dev.belay.cluster.lease.DurationHistogram;
import dev.belay.cluster.lease.DurationHistogram.Snapshot;
import dev.belay.decision.Component.Health;
import dev.belay.decision.CopyHealth;
import dev.belay.decision.CopyVerdict;
import dev.belay.decision.Replication;
import dev.belay.decision.backup.RestoreTests;
import dev.belay.decision.cluster.ClusterView.ServerView;
import dev.belay.decision.server.ServerState;
import dev.belay.decision.site.StandbyStatus;
import dev.belay.decision.status.HealthSummary;
import dev.belay.decision.status.LogSize;
import dev.belay.decision.status.ObservedCluster;
import dev.belay.decision.status.VmCondition;
import dev.belay.decision.vm.state.ReplicaIds;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.http.ApiContext;
import dev.belay.http.Caller;
import dev.belay.http.QueryParameters;
import dev.belay.http.Resource;
import dev.belay.http.Responses;
import dev.belay.http.RouteTable;
import dev.belay.model.VmName;
import dev.belay.replica.LoadSample;
import dev.belay.replica.LockstepStatistics;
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
import java.time.Duration;
import java.time.Instant;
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
 * Serves {@code /metrics} in the Prometheus text format. Local metrics are always included.
 * Cluster-wide metrics are included only while this node's view of the cluster is up to date, so
 * that a lagging node does not contradict the other nodes.
 */
public record MetricsResource(ApiContext api, LocalMetrics localMetrics) implements Resource {
    private static final double BYTES_PER_MIB = 1024.0 * 1024;

    /**
     * The sources of this node's own measurements.
     *
     * @param lockstepStatistics covers the VMs whose primary is on this server
     * @param leaseRenewals empty on a witness
     * @param logSize empty on a node that does not vote
     * @param latestLoad the latest resource usage of each VM; the empty key stands for the server
     *     itself
     * @param restoreTests this node's record of each VM's restore tests
     */
    public record LocalMetrics(
            Supplier<List<LockstepStatistics>> lockstepStatistics,
            Supplier<Optional<DurationHistogram.Snapshot>> leaseRenewals,
            Supplier<DurationHistogram.Snapshot> journalAppends,
            Supplier<Optional<LogSize>> logSize,
            Supplier<Map<Optional<VmName>, LoadSample>> latestLoad,
            Function<Present, RestoreTests> restoreTests,
            Function<Replication, StandbyStatus> standbys) {}

    @Override
    public void register(RouteTable routes) {
        routes.on("metrics", this::serveMetrics);
    }

    private HttpResponse serveMetrics(HttpRequest request) {
        QueryParameters.parseAndValidate(request);
        var caller = Caller.of(request);
        var metrics =
                new ArrayList<>(
                        lockstepMetrics(
                                localMetrics.lockstepStatistics().get().stream()
                                        .filter(stats -> caller.canAccess(stats.vm()))
                                        .toList()));
        metrics.add(componentHealthGauge());
        metrics.addAll(loadMetrics(caller));
        localMetrics
                .leaseRenewals()
                .get()
                .ifPresent(renewals ->
                        metrics.add(
                                histogram(
                                        "belay_lease_renewal_seconds",
                                        "Time taken to renew this server's lease.",
                                        renewals)));
        metrics.add(
                histogram(
                        "belay_journal_append_seconds",
                        "Time taken to commit this node's writes to the cluster log.",
                        localMetrics.journalAppends().get()));
        localMetrics.logSize().get().map(MetricsResource::logMetrics).ifPresent(metrics::addAll);
        var cluster = ClusterObserver.observe(api.reader(), caller);
        if (cluster.isCurrent()) {
            var conditions = cluster.vmConditions();
            metrics.addAll(vmMetrics(cluster, conditions));
            metrics.addAll(serverMetrics(cluster));
            metrics.addAll(restoreTestMetrics(cluster));
            metrics.addAll(standbyMetrics(cluster));
            metrics.add(openProblemsGauge(HealthSummary.of(cluster, conditions)));
        }
        return Responses.text(format(metrics));
    }

    private static List<MetricSnapshot> logMetrics(LogSize size) {
        return List.of(
                gauge(
                        "belay_journal_events",
                        "Events in the cluster log that are not trimmed.",
                        Stream.of(dataPoint((double) size.events()))),
                gauge(
                        "belay_journal_bytes",
                        "Size of this node's copy of the cluster log, without the archive.",
                        Stream.of(dataPoint((double) size.bytes()))),
                gauge(
                        "belay_journal_archive_bytes",
                        "Size of this node's archive of trimmed events.",
                        Stream.of(dataPoint((double) size.archiveBytes()))),
                gauge(
                        "belay_journal_disk_free_bytes",
                        "Free space on the disk of the cluster log.",
                        Stream.of(dataPoint((double) size.freeBytes()))));
    }

    private static String format(List<MetricSnapshot> metrics) {
        var out = new ByteArrayOutputStream();
        try {
            PrometheusTextFormatWriter.create().write(out, new MetricSnapshots(metrics));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        return out.toString(UTF_8);
    }

    private static GaugeSnapshot gauge(
            String name, String help, Stream<GaugeDataPointSnapshot> values) {
        return new GaugeSnapshot(new MetricMetadata(name, help), values.toList());
    }

    private static MetricSnapshot histogram(String name, String help, Snapshot durations) {
        var bounds =
                Stream.concat(
                                durations.bounds().stream().map(MetricsResource::toSeconds),
                                Stream.of(Double.POSITIVE_INFINITY))
                        .toList();
        return new HistogramSnapshot(
                new MetricMetadata(name, help),
                List.of(
                        new HistogramDataPointSnapshot(
                                ClassicHistogramBuckets.of(bounds, durations.counts()),
                                toSeconds(durations.sum()),
                                Labels.EMPTY,
                                Exemplars.EMPTY,
                                0)));
    }

    private static double toSeconds(Duration duration) {
        return duration.toNanos() / 1e9;
    }

    private static GaugeDataPointSnapshot dataPoint(double value, String... labels) {
        return new GaugeDataPointSnapshot(value, Labels.of(labels), null);
    }

    private static <T> GaugeSnapshot gaugePerItem(
            String name,
            String help,
            List<T> items,
            String label,
            Function<T, Object> labelValue,
            ToDoubleFunction<T> value) {
        return gauge(
                name,
                help,
                items.stream()
                        .map(item ->
                                dataPoint(
                                        value.applyAsDouble(item),
                                        label,
                                        labelValue.apply(item).toString())));
    }

    private List<MetricSnapshot> loadMetrics(Caller caller) {
        var latestSamples = localMetrics.latestLoad().get();
        var vmSamples =
                latestSamples.entrySet().stream()
                        .flatMap(item ->
                                item
                                        .getKey()
                                        .filter(caller::canAccess)
                                        .map(vm -> Map.entry(vm.value(), item.getValue()))
                                        .stream())
                        .toList();
        var serverSamples =
                Stream.ofNullable(latestSamples.get(Optional.<VmName>empty()))
                        .map(sample -> Map.entry(api.reader().readiness().node().value(), sample))
                        .toList();
        var metrics = new ArrayList<MetricSnapshot>();
        Map.of("vm", vmSamples, "server", serverSamples)
                .forEach((scope, samples) -> {
                    metrics.add(
                            loadGauge(
                                    scope,
                                    samples,
                                    "cpu_ratio",
                                    "CPU utilization across all CPUs of the VM or server, as a fraction.",
                                    item -> item.cpuPercent() / 100));
                    metrics.add(
                            loadGauge(
                                    scope,
                                    samples,
                                    "memory_used_bytes",
                                    "Memory in use on a server, or resident for a VM.",
                                    LoadSample::memoryBytes));
                    metrics.add(
                            loadGauge(
                                    scope,
                                    samples,
                                    "disk_read_bytes_per_second",
                                    "Rate of disk reads.",
                                    LoadSample::diskReadBytes));
                    metrics.add(
                            loadGauge(
                                    scope,
                                    samples,
                                    "disk_write_bytes_per_second",
                                    "Rate of disk writes.",
                                    LoadSample::diskWriteBytes));
                    metrics.add(
                            loadGauge(
                                    scope,
                                    samples,
                                    "network_in_bytes_per_second",
                                    "Rate of received traffic.",
                                    LoadSample::networkInBytes));
                    metrics.add(
                            loadGauge(
                                    scope,
                                    samples,
                                    "network_out_bytes_per_second",
                                    "Rate of sent traffic.",
                                    LoadSample::networkOutBytes));
                });
        metrics.add(
                loadGauge(
                        "server",
                        serverSamples,
                        "disk_free_bytes",
                        "Free space in the disk directory.",
                        LoadSample::diskFreeBytes));
        metrics.add(
                loadGauge(
                        "server",
                        serverSamples,
                        "disk_size_bytes",
                        "Capacity of the disk directory.",
                        LoadSample::diskTotalBytes));
        return metrics;
    }

    private static MetricSnapshot loadGauge(
            String scope,
            List<Map.Entry<String, LoadSample>> samples,
            String name,
            String help,
            ToDoubleFunction<LoadSample> value) {
        return gaugePerItem(
                "belay_%s_%s".formatted(scope, name),
                help,
                samples,
                scope,
                Map.Entry::getKey,
                entry -> value.applyAsDouble(entry.getValue()));
    }

    private MetricSnapshot componentHealthGauge() {
        var self = api.reader().readiness().node();
        return gauge(
                "belay_component_health",
                "Health of a server component: 0 healthy, 1 unknown, 2 degraded, 3 failed.",
                api.reader().nodes().stream()
                        .filter(node -> node.name().equals(self))
                        .flatMap(node -> node.server().flatMap(ServerState::asLive).stream())
                        .flatMap(liveServer -> liveServer.components().stream())
                        .map(component ->
                                dataPoint(
                                        healthCode(component.health()),
                                        "server",
                                        self.value(),
                                        "kind",
                                        component.kind().name().toLowerCase(Locale.ROOT),
                                        "name",
                                        component.name())));
    }

    private static int healthCode(Health health) {
        return switch (health) {
            case HEALTHY -> 0;
            case UNKNOWN -> 1;
            case DEGRADED -> 2;
            case FAILED -> 3;
        };
    }

    private static List<MetricSnapshot> vmMetrics(
            ObservedCluster cluster, Map<VmName, VmCondition> conditions) {
        var vmsThatShouldRun =
                conditions.entrySet().stream()
                        .filter(entry -> entry.getValue().shouldBeRunning())
                        .toList();
        return List.of(
                gauge(
                        "belay_vm_up",
                        "Whether a VM that should be running is up: 1 if up, 0 if down or unknown.",
                        vmsThatShouldRun.stream()
                                .map(entry ->
                                        dataPoint(
                                                entry.getValue().isUp() ? 1 : 0,
                                                "vm",
                                                entry.getKey().value()))),
                gauge(
                        "belay_vm_protected",
                        "Whether a VM that should be running is protected against the next failure.",
                        vmsThatShouldRun.stream()
                                .map(entry ->
                                        dataPoint(
                                                entry.getValue() == VmCondition.PROTECTED ? 1 : 0,
                                                "vm",
                                                entry.getKey().value()))),
                gauge(
                        "belay_vm_copies_compared_timestamp_seconds",
                        "When both copies of a VM's disks were last compared to their end.",
                        cluster.vms().stream()
                                .flatMap(entry ->
                                        entry.vm().copyHealth().comparedAt().stream()
                                                .map(at ->
                                                        dataPoint(
                                                                (double) at.getEpochSecond(),
                                                                "vm",
                                                                vmName(entry))))),
                gauge(
                        "belay_vm_copies_differing_bytes",
                        "A lower bound for the unrepaired differences between the copies of a VM's disks.",
                        cluster.vms().stream()
                                .filter(entry -> entry.spec().isMirrored())
                                .map(entry ->
                                        dataPoint(
                                                (double)
                                                        entry.vm()
                                                                .copyHealth()
                                                                .dispute()
                                                                .map(CopyHealth.Dispute::bytes)
                                                                .orElse(0L),
                                                "vm",
                                                vmName(entry)))),
                gauge(
                        "belay_vm_copies_unsound",
                        "The number of a VM's up-to-date disk copies that are suspect or damaged.",
                        cluster.vms().stream()
                                .filter(entry -> entry.spec().isMirrored())
                                .map(entry ->
                                        dataPoint(
                                                (double)
                                                        entry.vm().upToDateServers().stream()
                                                                .filter(server ->
                                                                        entry.vm()
                                                                                        .copyHealth()
                                                                                        .checkOn(
                                                                                                server)
                                                                                        .verdict()
                                                                                != CopyVerdict
                                                                                        .SOUND)
                                                                .count(),
                                                "vm",
                                                vmName(entry)))),
                gauge(
                        "belay_vm_info",
                        "Placement and protection level of a VM.",
                        cluster.vms().stream().map(MetricsResource::vmInfo)),
                new CounterSnapshot(
                        new MetricMetadata(
                                "belay_vm_failovers",
                                "Failovers since the VM was created, excluding planned migrations."),
                        cluster.vms().stream()
                                .map(entry ->
                                        new CounterDataPointSnapshot(
                                                entry.vm().failoverCount(),
                                                Labels.of("vm", vmName(entry)),
                                                null,
                                                0))
                                .toList()),
                gauge(
                        "belay_vm_last_failover_seconds",
                        "Duration of the VM's last failover, from the first sign of failure until the VM was running again and had passed any health check.",
                        cluster.vms().stream()
                                .flatMap(entry ->
                                        entry.vm().failoverReports().reversed().stream()
                                                .filter(report -> !report.isPlanned())
                                                .filter(report -> report.endedAt().isPresent())
                                                .limit(1)
                                                .flatMap(report -> report.duration().stream())
                                                .map(duration ->
                                                        dataPoint(
                                                                duration.toMillis() / 1000.0,
                                                                "vm",
                                                                vmName(entry))))));
    }

    private List<MetricSnapshot> restoreTestMetrics(ObservedCluster cluster) {
        var failed = new ArrayList<GaugeDataPointSnapshot>();
        var passedAt = new ArrayList<GaugeDataPointSnapshot>();
        for (var vm : cluster.vms()) {
            var tests = localMetrics.restoreTests().apply(vm);
            if (tests.failure().or(tests::lastPassed).isPresent()) {
                failed.add(dataPoint(tests.failure().isPresent() ? 1 : 0, "vm", vmName(vm)));
            }
            tests.lastPassed()
                    .ifPresent(test ->
                            passedAt.add(
                                    dataPoint(
                                            (double) test.at().getEpochSecond(),
                                            "vm",
                                            vmName(vm))));
        }
        return List.of(
                gauge(
                        "belay_vm_restore_test_failed",
                        "Whether a backup of a VM failed its restore test, and neither it nor the newest of its series has passed since.",
                        failed.stream()),
                gauge(
                        "belay_vm_restore_test_passed_timestamp_seconds",
                        "When a backup of a VM last passed a restore test.",
                        passedAt.stream()));
    }

    private List<MetricSnapshot> standbyMetrics(ObservedCluster cluster) {
        var ages = new ArrayList<GaugeDataPointSnapshot>();
        var tooOld = new ArrayList<GaugeDataPointSnapshot>();
        for (var vm : cluster.vms()) {
            vm.vm()
                    .replication()
                    .filter(own -> !own.alone())
                    .ifPresent(own -> {
                        var labels =
                                new String[] {
                                    "vm",
                                    vmName(vm),
                                    "site",
                                    own.site(),
                                    "role",
                                    own.role().isOwner() ? "source" : "standby"
                                };
                        tooOld.add(dataPoint(own.lag().isPresent() ? 1 : 0, labels));
                        localMetrics
                                .standbys()
                                .apply(own)
                                .pointAt()
                                .ifPresent(at ->
                                        ages.add(
                                                dataPoint(
                                                        (double)
                                                                Duration.between(at, Instant.now())
                                                                        .toSeconds(),
                                                        labels)));
                    });
        }
        return List.of(
                gauge(
                        "belay_vm_standby_age_seconds",
                        "Age of the newest whole point of a VM's standby.",
                        ages.stream()),
                gauge(
                        "belay_vm_standby_too_old",
                        "Whether a VM's standby is older than its interval allows.",
                        tooOld.stream()));
    }

    private static String vmName(Present state) {
        return state.name().value();
    }

    private static GaugeDataPointSnapshot vmInfo(Present state) {
        return dataPoint(
                1,
                "vm",
                vmName(state),
                "level",
                state.spec().level().name().toLowerCase(Locale.ROOT),
                "server",
                ReplicaIds.current(state).map(replicaId -> replicaId.server().value()).orElse(""),
                "second",
                ReplicaIds.secondary(state)
                        .map(replicaId -> replicaId.server().value())
                        .orElse(""));
    }

    private static List<MetricSnapshot> serverMetrics(ObservedCluster cluster) {
        var servers = cluster.view().servers();
        var quorum = cluster.view().quorum();
        return List.of(
                gaugePerItem(
                        "belay_server_up",
                        "Whether a server is reachable and allowed to run VMs.",
                        servers,
                        "server",
                        ServerView::name,
                        server -> server.acceptsWork() ? 1 : 0),
                gaugePerItem(
                        "belay_server_memory_bytes",
                        "Total memory for VMs on a server.",
                        servers,
                        "server",
                        ServerView::name,
                        server -> server.memoryMiB() * BYTES_PER_MIB),
                gaugePerItem(
                        "belay_server_memory_free_bytes",
                        "Memory for VMs that is not yet reserved on a server.",
                        servers,
                        "server",
                        ServerView::name,
                        server -> server.freeMiB() * BYTES_PER_MIB),
                gauge(
                        "belay_journal_votes_to_spare",
                        "Number of additional voting nodes that can fail without losing quorum, which would pause VMs.",
                        Stream.of(dataPoint(quorum.tolerableFailures()))));
    }

    private static MetricSnapshot openProblemsGauge(HealthSummary summary) {
        return gauge(
                "belay_concerns",
                "Number of open problems, as shown by belay status. Action is required if urgency is now or soon.",
                summary.concerns().stream()
                        .collect(
                                groupingBy(
                                        concern ->
                                                List.of(
                                                        enumLabel(concern.kind()),
                                                        enumLabel(concern.urgency())),
                                        Collectors.counting()))
                        .entrySet()
                        .stream()
                        .map(entry ->
                                dataPoint(
                                        entry.getValue(),
                                        "kind",
                                        entry.getKey().getFirst(),
                                        "urgency",
                                        entry.getKey().getLast())));
    }

    private static String enumLabel(Enum<?> value) {
        return value.name().toLowerCase(Locale.ROOT);
    }

    private static List<MetricSnapshot> lockstepMetrics(List<LockstepStatistics> statistics) {
        return List.of(
                lockstepCounter(
                        statistics,
                        "checkpoints",
                        "Lockstep checkpoints completed.",
                        stats -> Optional.of((double) stats.checkpoints())),
                lockstepCounter(
                        statistics,
                        "diverged_checkpoints",
                        "Checkpoints triggered early because the output of the primary and secondary diverged.",
                        stats -> Optional.of((double) stats.divergedCheckpoints())),
                lockstepCounter(
                        statistics,
                        "paused_seconds",
                        "Total time the VM was paused for checkpoints.",
                        stats -> Optional.of(stats.totalPausedMillis() / 1000.0)),
                lockstepCounter(
                        statistics,
                        "sent_bytes",
                        "Checkpoint data sent to the secondary.",
                        stats -> stats.sentBytes().map(Long::doubleValue)),
                lockstepGauge(
                        statistics,
                        "pause_seconds",
                        "Typical duration of recent checkpoint pauses.",
                        stats -> stats.typicalPauseMillis() / 1000.0),
                lockstepGauge(
                        statistics,
                        "longest_pause_seconds",
                        "Longest recent checkpoint pause.",
                        stats -> stats.longestPauseMillis() / 1000.0),
                lockstepGauge(
                        statistics,
                        "checkpoint_delay_seconds",
                        "Interval between periodic checkpoints.",
                        stats -> stats.checkpointIntervalMillis() / 1000.0),
                lockstepGauge(
                        statistics,
                        "latency_budget_seconds",
                        "Target upper limit for the checkpoint interval.",
                        stats -> stats.budgetMillis() / 1000.0));
    }

    private static MetricSnapshot lockstepGauge(
            List<LockstepStatistics> statistics,
            String name,
            String help,
            ToDoubleFunction<LockstepStatistics> value) {
        return gaugePerItem(
                "belay_lockstep_" + name, help, statistics, "vm", LockstepStatistics::vm, value);
    }

    /** The Prometheus writer appends {@code _total} to the name. */
    private static MetricSnapshot lockstepCounter(
            List<LockstepStatistics> statistics,
            String name,
            String help,
            Function<LockstepStatistics, Optional<Double>> value) {
        return new CounterSnapshot(
                new MetricMetadata("belay_lockstep_" + name, help),
                statistics.stream()
                        .flatMap(stats ->
                                value.apply(stats).stream()
                                        .map(number ->
                                                new CounterDataPointSnapshot(
                                                        number,
                                                        Labels.of("vm", stats.vm().value()),
                                                        null,
                                                        0)))
                        .toList());
    }
}
