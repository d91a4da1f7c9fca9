package dev.belay.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.typesafe.config.ConfigFactory;
import dev.belay.cluster.lease.LeaseAuthority.Verdict;
import dev.belay.cluster.lease.LeaseRenewer;
import dev.belay.decision.DiskHistory;
import dev.belay.decision.Samples;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.server.ServerState;
import dev.belay.model.LeaseTerms;
import dev.belay.model.ReplicaId;
import dev.belay.model.VmName;
import dev.belay.replica.EpochFloorStore;
import dev.belay.replica.Hypervisor;
import dev.belay.replica.PairOperations;
import dev.belay.replica.PairRole;
import dev.belay.replica.ReplicaEvent;
import dev.belay.replica.ReplicaStatus;
import dev.belay.replica.Replicas;
import dev.belay.replica.ServerInspector;
import dev.belay.replica.StopMode;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Proxy;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.apache.pekko.actor.testkit.typed.javadsl.ActorTestKit;
import org.apache.pekko.actor.typed.ActorRef;
import org.apache.pekko.actor.typed.javadsl.Behaviors;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests how a server starts its VMs and reports their events to the cluster. */
class ServerNodeTest {
    private static final ActorTestKit KIT =
            ActorTestKit.create(
                    ConfigFactory.parseString("pekko.loglevel = OFF")
                            .withFallback(ConfigFactory.load()));
    private static final LeaseTerms LEASE_TERMS =
            new LeaseTerms(Duration.ofSeconds(3), Duration.ofSeconds(1), Duration.ofSeconds(1));
    private static final String BOOT_ID = "boot";

    private static final ReplicaStatus RUNNING_PRIMARY =
            new ReplicaStatus(
                    Samples.ALPHA_REPLICA, true, "", new PairRole.Primary(Samples.BETA_REPLICA));

    @TempDir private Path directory;
    private final CompletableFuture<Consumer<ReplicaEvent>> hypervisorListener =
            new CompletableFuture<>();
    private final CompletableFuture<Object> requestedStopMode = new CompletableFuture<>();
    private final BlockingQueue<VmInput> vmReports = new LinkedBlockingQueue<>();
    private final BlockingQueue<ReplicaId> startedReplicas = new LinkedBlockingQueue<>();
    private final Map<ReplicaId, CompletableFuture<ReplicaStatus>> startResults =
            new ConcurrentHashMap<>();

    @AfterAll
    static void stop() {
        KIT.shutdownTestKit();
    }

    /** Returns a hypervisor with one running guest. Requests to stop the guest never complete. */
    @SuppressWarnings("unchecked")
    private Hypervisor fakeHypervisor() {
        InvocationHandler handler =
                (self, method, arguments) ->
                        switch (method.getName()) {
                            case "setListener" -> {
                                hypervisorListener.complete((Consumer<ReplicaEvent>) arguments[0]);
                                yield null;
                            }
                            case "runningReplicas" -> List.of(RUNNING_PRIMARY);
                            case "guestProblem" -> Optional.empty();
                            case "start" -> {
                                startedReplicas.add((ReplicaId) arguments[0]);
                                yield startResult((ReplicaId) arguments[0]);
                            }
                            case "stop" -> {
                                requestedStopMode.complete(arguments[2]);
                                yield new CompletableFuture<>();
                            }
                            case "qemuInfo" -> Optional.empty();
                            case "remainingSyncTimes" -> Map.of();
                            default -> method.getReturnType() == boolean.class ? false : null;
                        };
        return new Hypervisor(
                proxy(Replicas.class, handler),
                proxy(PairOperations.class, handler),
                proxy(ServerInspector.class, handler));
    }

    private static <T> T proxy(Class<T> type, InvocationHandler handler) {
        return type.cast(
                Proxy.newProxyInstance(type.getClassLoader(), new Class<?>[] {type}, handler));
    }

    private ServerNode.Dependencies dependencies(LeaseRenewer leaseRenewer) {
        var incarnationFile = new IncarnationFile(directory.resolve("incarnation"), LEASE_TERMS);
        incarnationFile.write(new IncarnationFile.Entry(BOOT_ID, Samples.INCARNATION_2, false));
        return new ServerNode.Dependencies(
                fakeHypervisor(),
                CompletableFuture.completedFuture(List.of(RUNNING_PRIMARY)),
                leaseRenewer,
                incarnationFile,
                new EpochFloorStore(directory),
                BOOT_ID,
                Samples.MEMORY_MIB,
                1,
                LEASE_TERMS,
                _ -> {},
                _ -> {},
                (_, report) -> vmReports.add(report),
                _ -> Behaviors.ignore(),
                Behaviors.ignore(),
                false);
    }

    private CompletableFuture<ReplicaStatus> startResult(ReplicaId replicaId) {
        return startResults.computeIfAbsent(replicaId, _ -> new CompletableFuture<>());
    }

    private static LeaseRenewer createLeaseRenewer() {
        return new LeaseRenewer(
                Samples.ALPHA,
                (_, _) -> CompletableFuture.completedFuture(Verdict.GRANTED),
                System::nanoTime,
                Duration.ofMinutes(5),
                LEASE_TERMS.renewalInterval(),
                (_, _) -> {});
    }

    private ActorRef<ServerNode.Message> spawnAdmittedNode(LeaseRenewer leaseRenewer) {
        var node = KIT.spawn(ServerNode.create(dependencies(leaseRenewer), () -> Duration.ZERO));
        var server =
                new ServerState.Server(
                        Samples.ALPHA,
                        Samples.INCARNATION_2,
                        BOOT_ID,
                        Samples.MEMORY_MIB,
                        Optional.of(LEASE_TERMS));
        await().atMost(Duration.ofSeconds(60))
                .until(() -> {
                    node.tell(new ServerNode.Admitted(server));
                    return leaseRenewer.heldIncarnation().equals(Samples.INCARNATION_2);
                });
        return node;
    }

    private static VmAction.StartReplica startCommand(String vm, int priority) {
        var name = new VmName(vm);
        var spec = Samples.spec(name);
        return new VmAction.StartReplica(
                new ReplicaId(name, Samples.EPOCH_7, Samples.ALPHA, Samples.INCARNATION_2),
                spec.withPriority(priority),
                DiskHistory.NONE);
    }

    @Test
    void startsVmsByPriorityWithinConcurrencyLimit() throws Exception {
        try (var leaseRenewer = createLeaseRenewer()) {
            leaseRenewer.start();
            var node = spawnAdmittedNode(leaseRenewer);
            await().atMost(Duration.ofSeconds(60)).until(leaseRenewer::hasValidLease);
            var firstStart = startCommand("first", 100);
            var lowPriorityStart = startCommand("low", 1);
            var highPriorityStart = startCommand("high", 100);
            for (var command : List.of(firstStart, lowPriorityStart, highPriorityStart)) {
                node.tell(new ServerNode.ForwardToReplica(command));
            }
            assertThat(startedReplicas.poll(60, TimeUnit.SECONDS))
                    .isEqualTo(firstStart.replicaId());
            var probe = KIT.<ServerNode.QueuePositions>createTestProbe();
            node.tell(new ServerNode.GetQueuePositions(probe.getRef()));
            assertThat(probe.receiveMessage().byVm())
                    .isEqualTo(
                            Map.of(
                                    highPriorityStart.replicaId().vm(),
                                    1,
                                    lowPriorityStart.replicaId().vm(),
                                    2));

            startResult(firstStart.replicaId())
                    .complete(
                            new ReplicaStatus(
                                    firstStart.replicaId(), true, "", new PairRole.Alone()));
            assertThat(startedReplicas.poll(60, TimeUnit.SECONDS))
                    .isEqualTo(highPriorityStart.replicaId());
            startResult(highPriorityStart.replicaId())
                    .complete(
                            new ReplicaStatus(
                                    highPriorityStart.replicaId(),
                                    false,
                                    "",
                                    new PairRole.Alone()));
            assertThat(startedReplicas.poll(60, TimeUnit.SECONDS))
                    .isEqualTo(lowPriorityStart.replicaId());
        }
    }

    /**
     * On {@code Leave}, the server shuts down and powers off its guests. If it reported that a
     * guest had powered itself off, Belay would never restart that VM. The test sends a panic event
     * last, only to detect when all reports have arrived.
     */
    @Test
    void serverShutdownIsNotReportedAsGuestPowerOff() throws Exception {
        try (var leaseRenewer = createLeaseRenewer()) {
            var node = spawnAdmittedNode(leaseRenewer);
            var listener = hypervisorListener.get(60, TimeUnit.SECONDS);
            node.tell(new ServerNode.Leave());
            assertThat(requestedStopMode.get(60, TimeUnit.SECONDS))
                    .isEqualTo(StopMode.SERVER_SHUTDOWN);

            listener.accept(new ReplicaEvent.PoweredOff(Samples.ALPHA_REPLICA));
            listener.accept(new ReplicaEvent.Panicked(Samples.ALPHA_REPLICA));

            VmInput report;
            do {
                report = vmReports.poll(60, TimeUnit.SECONDS);
                assertThat(report)
                        .isNotNull()
                        .isNotInstanceOf(VmInput.LockstepGuestPoweredOff.class);
            } while (!report.equals(new VmInput.GuestPanicked(Samples.ALPHA_REPLICA)));
        }
    }
}
