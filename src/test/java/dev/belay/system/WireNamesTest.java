package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.Main;
import dev.belay.cluster.QuickSplitBrainResolver;
import dev.belay.cluster.Singletons;
import dev.belay.decision.SiteInput;
import dev.belay.decision.VmInput;
import dev.belay.decision.access.AccessInput;
import dev.belay.decision.access.LoginProviders;
import dev.belay.decision.access.RevokedSessions;
import dev.belay.decision.access.SecondFactors;
import dev.belay.decision.alert.AlertReceivers;
import dev.belay.decision.backup.BackupJobs;
import dev.belay.decision.backup.BackupPlanInput;
import dev.belay.decision.capacity.CapacityPolicy;
import dev.belay.decision.cluster.ClusterInput;
import dev.belay.decision.drill.plan.DrillPlanInput;
import dev.belay.decision.encryption.EncryptionInput;
import dev.belay.decision.image.ImageInput;
import dev.belay.decision.link.ClusterLinks;
import dev.belay.decision.membership.MembershipInput;
import dev.belay.decision.server.ServerInput;
import dev.belay.decision.shutdown.ClusterShutdown;
import dev.belay.decision.site.Sites;
import dev.belay.decision.task.ClusterTasks;
import dev.belay.model.Incarnation;
import dev.belay.model.JournalEvent;
import dev.belay.model.JournalGuard;
import dev.belay.model.ServerName;
import dev.belay.model.WireNames;
import dev.belay.persistence.kryo.KryoNames;
import dev.belay.persistence.kryo.KryoSerializer;
import dev.belay.qemu.host.QemuBuild;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import tools.jackson.databind.ObjectMapper;

/**
 * Compares the wire names with a golden list. These are the names that other nodes, stored data or
 * clients depend on. Internal renames do not change the list.
 *
 * <p>Record components are listed in serialized order, each as {@code name@declaredPosition}.
 */
class WireNamesTest {
    private static final Path GOLDEN_FILE = Path.of("resources/wire-names.txt");

    /**
     * The type names of these inputs are stored in audit events, and in the event that ends a
     * replica.
     */
    private static final List<Class<?>> INPUTS =
            List.of(
                    VmInput.class,
                    ServerInput.Request.class,
                    ClusterInput.class,
                    AccessInput.class,
                    RevokedSessions.RevokeSession.class,
                    CapacityPolicy.Input.class,
                    ClusterTasks.Input.class,
                    SecondFactors.Input.class,
                    AlertReceivers.Input.class,
                    LoginProviders.Input.class,
                    BackupJobs.Input.class,
                    Sites.Input.class,
                    SiteInput.class,
                    SiteInput.Action.class,
                    ClusterShutdown.Input.class,
                    ClusterLinks.Input.class,
                    BackupPlanInput.class,
                    DrillPlanInput.class,
                    EncryptionInput.class,
                    ImageInput.class,
                    MembershipInput.class);

    private final KryoNames kryo = new KryoNames();
    private final List<String> lines = new ArrayList<>();

    /** Maps the labels in the list back to classes, to help diagnose a failure. */
    private final Set<String> legend = new TreeSet<>();

    @Test
    void wireNamesMatchTheGoldenList() throws Exception {
        lines.addAll(kryo.lines());
        kryo.labels().forEach((type, label) -> addToLegend("kryo", type, label));
        addJsonNames();
        addTypeNames();
        addRecordStringForms();
        addClusterNames();
        lines.sort(Comparator.naturalOrder());
        Files.write(Path.of("target/wire-classes.txt"), legend);
        Files.write(Path.of("target/wire-names.txt"), lines);

        var golden = Files.readAllLines(GOLDEN_FILE);
        assertThat(
                        Stream.concat(
                                linesOnlyInFirst("- ", golden, lines),
                                linesOnlyInFirst("+ ", lines, golden)))
                .as("changes to %s; see docs/developer/wire-names.md", GOLDEN_FILE)
                .isEmpty();
    }

    @Test
    void everyStoredEventHasTimestamp() {
        assertThat(kryo.eventTypes()).isNotEmpty().allMatch(JournalEvent.class::isAssignableFrom);
    }

    private static Stream<String> linesOnlyInFirst(
            String sign, List<String> first, List<String> second) {
        var unmatched = new ArrayList<>(first);
        second.forEach(unmatched::remove);
        return unmatched.stream().map(line -> "\n" + sign + line);
    }

    private void addToLegend(String kind, Class<?> type, String label) {
        legend.add(kind + " " + type.getName() + " " + label);
    }

    private void addJsonNames() throws IOException, ReflectiveOperationException {
        var namesPerMapper = new ArrayList<JsonNames>();
        for (var line : Files.readAllLines(Path.of("resources/json-roots.txt"))) {
            if (line.isEmpty() || line.startsWith("#")) {
                continue;
            }
            var fields = line.split(" ", -1);
            var type = Class.forName(fields[2]);
            if (fields[0].equals("mapper")) {
                namesPerMapper.add(new JsonNames(fields[1], mapperOf(type), kryo.labels()));
            } else {
                namesPerMapper.getLast().add(fields[1], type);
            }
        }
        var apiNames = namesPerMapper.getFirst();
        for (var event : kryo.eventTypes()) {
            apiNames.add("event", event);
        }
        for (var names : namesPerMapper) {
            lines.addAll(names.lines());
            names.labels().forEach((type, label) -> addToLegend("json", type, label));
        }
    }

    private static ObjectMapper mapperOf(Class<?> owner) throws IllegalAccessException {
        var field =
                Stream.of(owner.getDeclaredFields())
                        .filter(candidate ->
                                ObjectMapper.class.isAssignableFrom(candidate.getType()))
                        .findFirst()
                        .orElseThrow();
        field.setAccessible(true);
        return (ObjectMapper) Objects.requireNonNull(field.get(null));
    }

    private void addTypeNames() {
        var inputs = INPUTS.stream().flatMap(JsonNames::implementations).distinct();
        for (var type : Stream.concat(kryo.eventTypes().stream(), inputs).toList()) {
            var label = kryo.labels().getOrDefault(type, "local");
            lines.add("type " + label + " " + WireNames.of(type));
            addToLegend("type", type, label);
        }
    }

    private void addRecordStringForms() throws ReflectiveOperationException {
        // When a guard (a write's precondition) fails, each Raft voter stores the guard's text
        // form. If that text changed, voters that run different releases would end up with
        // different state.
        for (var type : JsonNames.implementations(JournalGuard.class).toList()) {
            var guard =
                    type.getConstructor(ServerName.class, Incarnation.class)
                            .newInstance(new ServerName("alpha"), new Incarnation(1));
            lines.add("text " + ((JournalGuard) guard).wireText());
            addToLegend("type", type, "guard");
        }
        // This text is hashed into the names of the files that record successful self-tests.
        lines.add("text " + new QemuBuild(Path.of("qemu"), 1, 2));
    }

    private void addClusterNames() {
        // Pekko compares the downing provider when a node joins.
        lines.add("class " + QuickSplitBrainResolver.class.getName());
        // The CLI recognizes a node's process by its main class.
        lines.add("class " + Main.class.getName());
        lines.add("serializer " + KryoSerializer.IDENTIFIER);
        Singletons.ALL.forEach(singleton -> lines.add("entity " + singleton.persistenceId()));
    }
}
