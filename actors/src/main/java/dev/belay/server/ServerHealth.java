package dev.belay.server;

import dev.belay.decision.Component;
import dev.belay.decision.StartReport;
import dev.belay.decision.server.ServerInput;
import dev.belay.decision.vm.placement.FailoverCandidates.Candidate;
import dev.belay.model.Incarnation;
import dev.belay.model.VmName;
import dev.belay.model.spec.VmSpec;
import java.time.Duration;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletionStage;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.apache.pekko.actor.typed.ActorRef;
import org.apache.pekko.actor.typed.Behavior;
import org.apache.pekko.actor.typed.javadsl.AbstractBehavior;
import org.apache.pekko.actor.typed.javadsl.ActorContext;
import org.apache.pekko.actor.typed.javadsl.Behaviors;
import org.apache.pekko.actor.typed.javadsl.Receive;

/**
 * Sends two kinds of report to this server's {@link ServerEntity}: the health of components such as
 * NICs and drives, and the missing prerequisites for VMs that might fail over to this server.
 * Reports are sent only while the server is admitted to the cluster. Each admission gives the
 * server a new incarnation number, which the reports carry.
 */
public final class ServerHealth extends AbstractBehavior<ServerHealth.Message> {
    /**
     * Throttles unchanged reports while all components are healthy. The first ten are sent, and
     * after that only one in ten.
     */
    private static final int HEALTHY_REPORT_THROTTLE_FACTOR = 10;

    public sealed interface Message {}

    /** The incarnation that the server now holds, if any. */
    record IncarnationChanged(Optional<Incarnation> incarnation) implements Message {}

    /** Causes the component report to be resent, because messages can be lost. */
    record Tick() implements Message {}

    record SensorReported(String sensor, List<Component> components) implements Message {}

    record PrerequisitesChecked(Map<VmName, StartReport> problemsByVm) implements Message {}

    /**
     * The collaborators and settings of the actor.
     *
     * @param maxRecoveryTime the longest time that a failed component must stay healthy before it
     *     is trusted again
     * @param failoverCandidates supplies the VMs that might fail over to this server
     * @param findProblems returns the problems that prevent this server from running a VM; must be
     *     cheap
     */
    public record Dependencies(
            List<Sensor> sensors,
            Duration maxRecoveryTime,
            Supplier<List<Candidate>> failoverCandidates,
            Function<VmSpec, CompletionStage<StartReport>> findProblems,
            Consumer<ServerInput> sendToEntity) {}

    private final Dependencies dependencies;
    private final ActorRef<FailoverCheck.Message> failoverCheck;

    private final Map<String, List<Component>> componentsBySensor = new HashMap<>();

    private Optional<Incarnation> servingIncarnation = Optional.empty();

    private Optional<ServerInput> lastReport = Optional.empty();

    private long repeatCount;

    public static Behavior<Message> create(Dependencies dependencies) {
        return Behaviors.setup(context -> new ServerHealth(context, dependencies));
    }

    private ServerHealth(ActorContext<Message> context, Dependencies dependencies) {
        super(context);
        context.setLoggerName(ServerHealth.class);
        this.dependencies = dependencies;
        var self = context.getSelf();
        this.failoverCheck =
                context.spawn(
                        FailoverCheck.create(
                                dependencies.failoverCandidates(),
                                dependencies.findProblems(),
                                problemsByVm -> self.tell(new PrerequisitesChecked(problemsByVm))),
                        "failover-check");
        for (var sensor : dependencies.sensors()) {
            context.spawn(
                    ComponentActor.create(
                            sensor,
                            dependencies.maxRecoveryTime(),
                            components -> self.tell(new SensorReported(sensor.name(), components))),
                    "sensor-" + sensor.name());
        }
    }

    @Override
    public Receive<Message> createReceive() {
        return newReceiveBuilder().onAnyMessage(this::onMessage).build();
    }

    private Behavior<Message> onMessage(Message message) {
        switch (message) {
            case IncarnationChanged(var incarnation) -> servingIncarnation = incarnation;
            case Tick() -> {
                reportComponents();
                servingIncarnation.ifPresent(_ -> failoverCheck.tell(new FailoverCheck.Tick()));
            }
            case SensorReported(var sensor, var components) -> {
                componentsBySensor.put(sensor, components);
                reportComponents();
            }
            case PrerequisitesChecked(var problemsByVm) ->
                    servingIncarnation.ifPresent(incarnation ->
                            dependencies
                                    .sendToEntity()
                                    .accept(
                                            new ServerInput.MissingPrerequisitesReported(
                                                    incarnation, problemsByVm)));
        }
        return this;
    }

    /**
     * Until a slow sensor has answered, the cluster log keeps the faults that it has found before.
     */
    private Stream<Component> unreadComponents() {
        return dependencies.sensors().stream()
                .filter(sensor -> !componentsBySensor.containsKey(sensor.name()))
                .flatMap(sensor -> sensor.knownComponents().stream())
                .filter(component -> component.kind().describesRedundancy());
    }

    /**
     * Reports at once if a component is unhealthy, and otherwise only after every sensor has
     * delivered a result.
     */
    private void reportComponents() {
        var allComponents =
                Stream.concat(
                                componentsBySensor.values().stream().flatMap(List::stream),
                                unreadComponents())
                        .sorted(
                                Comparator.comparing(Component::kind)
                                        .thenComparing(Component::name))
                        .toList();
        boolean allSensorsReported = componentsBySensor.size() == dependencies.sensors().size();
        boolean anyUnhealthy = allComponents.stream().anyMatch(Component::isUnhealthy);
        if (servingIncarnation.isPresent() && (allSensorsReported || anyUnhealthy)) {
            var report =
                    new ServerInput.ComponentsReported(servingIncarnation.get(), allComponents);
            repeatCount = lastReport.filter(report::equals).isPresent() ? repeatCount + 1 : 1;
            lastReport = Optional.of(report);
            if (anyUnhealthy
                    || repeatCount <= HEALTHY_REPORT_THROTTLE_FACTOR
                    || repeatCount % HEALTHY_REPORT_THROTTLE_FACTOR == 0) {
                dependencies.sendToEntity().accept(report);
            }
        }
    }
}
