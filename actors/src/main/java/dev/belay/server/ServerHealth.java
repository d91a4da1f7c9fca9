package dev.belay.server;

import dev.belay.decision.Component;
import dev.belay.decision.server.ServerInput;
import dev.belay.decision.vm.fit.FailoverCandidates.Candidate;
import dev.belay.model.Incarnation;
import dev.belay.model.VmName;
import dev.belay.model.VmSpec;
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
import org.apache.pekko.actor.typed.ActorRef;
import org.apache.pekko.actor.typed.Behavior;
import org.apache.pekko.actor.typed.javadsl.AbstractBehavior;
import org.apache.pekko.actor.typed.javadsl.ActorContext;
import org.apache.pekko.actor.typed.javadsl.Behaviors;
import org.apache.pekko.actor.typed.javadsl.Receive;

/**
 * Tells this server's entity how the server's parts are, and what it lacks for VMs that it may have
 * to take. It does so only while the server holds an incarnation.
 */
public final class ServerHealth extends AbstractBehavior<ServerHealth.Message> {
    /** That all parts are well is told so often in a row, and from then on so much less often. */
    private static final int HEALTHY_REPORT_THROTTLE = 10;

    public sealed interface Message {}

    /** Which incarnation the server serves from now on; empty: none. */
    record IncarnationChanged(Optional<Incarnation> incarnation) implements Message {}

    /** It is time to tell again, as news may get lost. */
    record Tick() implements Message {}

    /** How the parts are now that one sensor looks at. */
    record SensorReported(String sensor, List<Component> components) implements Message {}

    /** What this server lacks to start VMs that it may have to take. */
    record PrerequisitesChecked(Map<VmName, String> problemsByVm) implements Message {}

    /**
     * What is looked at, and who is told.
     *
     * @param sensors of the server's parts
     * @param coolDown after which a part that was well all the time is trusted, however often it
     *     failed before
     * @param candidates VMs that this server may have to take
     * @param check what keeps the server from running a VM; cheap
     * @param sendToEntity sends to this server's entity
     */
    public record Dependencies(
            List<Sensor> sensors,
            Duration coolDown,
            Supplier<List<Candidate>> candidates,
            Function<VmSpec, CompletionStage<List<String>>> check,
            Consumer<ServerInput> sendToEntity) {}

    private final Dependencies dependencies;
    private final ActorRef<FailoverCheck.Message> failoverCheck;

    /** By the name of their sensor. */
    private final Map<String, List<Component>> componentsBySensor = new HashMap<>();

    private Optional<Incarnation> servingIncarnation = Optional.empty();

    /** What was told last of the server's parts, and how often in a row. */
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
                                dependencies.candidates(),
                                dependencies.check(),
                                problemsByVm -> self.tell(new PrerequisitesChecked(problemsByVm))),
                        "failover-check");
        for (var sensor : dependencies.sensors()) {
            context.spawn(
                    ComponentActor.create(
                            sensor,
                            dependencies.coolDown(),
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
                    servingIncarnation.ifPresent(
                            incarnation -> dependencies.sendToEntity().accept(new ServerInput.MissingPrerequisitesReported(incarnation, problemsByVm)));
        }
        return this;
    }

    /**
     * After a start the parts are told together, unless one of them is sick: that does not wait for
     * a sensor that takes its time.
     */
    private void reportComponents() {
        var allComponents =
                componentsBySensor.values().stream()
                        .flatMap(List::stream)
                        .sorted(
                                Comparator.comparing(Component::kind)
                                        .thenComparing(Component::name))
                        .toList();
        boolean allSensorsReported = componentsBySensor.size() == dependencies.sensors().size();
        boolean anyUnhealthy = allComponents.stream().anyMatch(Component::isSick);
        if (servingIncarnation.isPresent() && (allSensorsReported || anyUnhealthy)) {
            var report = new ServerInput.ComponentsReported(servingIncarnation.get(), allComponents);
            repeatCount = lastReport.filter(report::equals).isPresent() ? repeatCount + 1 : 1;
            lastReport = Optional.of(report);
            if (anyUnhealthy || repeatCount <= HEALTHY_REPORT_THROTTLE || repeatCount % HEALTHY_REPORT_THROTTLE == 0) {
                dependencies.sendToEntity().accept(report);
            }
        }
    }
}
