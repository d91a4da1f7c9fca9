package dev.belay.http;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.dataformat.yaml.YAMLMapper;
import dev.belay.admin.Readiness;
import dev.belay.decision.CopyStage;
import dev.belay.decision.backup.BackupPlan;
import dev.belay.decision.drill.Drill;
import dev.belay.decision.drill.plan.DrillPlan;
import dev.belay.decision.status.Concern;
import dev.belay.decision.status.Condition;
import dev.belay.decision.status.Fate;
import dev.belay.decision.status.Forecast;
import dev.belay.decision.status.Status;
import dev.belay.decision.vm.words.Departure;
import dev.belay.decision.vm.words.Explanation.Protection;
import dev.belay.feature.access.AccessResource;
import dev.belay.feature.access.SessionResource;
import dev.belay.feature.backup.BackupCatalog;
import dev.belay.feature.backup.BackupPlanResource;
import dev.belay.feature.drill.DrillPlanResource;
import dev.belay.feature.drill.DrillView;
import dev.belay.feature.image.ImageResource;
import dev.belay.feature.membership.MembershipResource;
import dev.belay.feature.server.DisarmView;
import dev.belay.feature.server.MaintenanceView;
import dev.belay.feature.server.NodeView;
import dev.belay.feature.status.EventView;
import dev.belay.feature.status.OverviewView;
import dev.belay.feature.vm.DiskFileView;
import dev.belay.feature.vm.DiskResource;
import dev.belay.feature.vm.FailoverView;
import dev.belay.feature.vm.VmView;
import dev.belay.model.CloudInit;
import dev.belay.model.CloudNetwork;
import dev.belay.model.Desired;
import dev.belay.model.DiskKind;
import dev.belay.model.DiskSpec;
import dev.belay.model.Level;
import dev.belay.model.NicSpec;
import dev.belay.model.Placement;
import dev.belay.model.VmName;
import dev.belay.model.VmSpec;
import dev.belay.model.WireNames;
import dev.belay.replica.LoadSample;
import dev.belay.replica.LockstepFigures;
import dev.belay.spec.SpecFields;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.TreeSet;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import java.util.stream.StreamSupport;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;

/** The OpenAPI document says what the code does. */
class OpenApiTest {
    private static final Pattern DOCUMENTED =
            Pattern.compile("`(GET|POST|PUT|PATCH|DELETE) (/[a-z{}./-]*)`");

    private TestNode node;
    private JsonNode document;

    @BeforeEach
    void read() throws IOException {
        node = new TestNode();
        var answer = node.get("/api/v1/openapi.yaml");
        assertThat(answer.status()).isEqualTo(200);
        assertThat(answer.type()).startsWith("application/yaml");
        document = new YAMLMapper().readTree(answer.raw().body());
    }

    @AfterEach
    void stop() {
        node.close();
    }

    /** Without quotes, a text in braces ends at its first comma, and the rest is a field. */
    @Test
    void noTextIsCutAtAComma() {
        assertThat(withoutValue(document)).isEmpty();
    }

    private static Stream<String> withoutValue(JsonNode node) {
        return Stream.concat(
                node.propertyStream()
                        .filter(field -> field.getValue().isNull())
                        .map(java.util.Map.Entry::getKey),
                node.valueStream().flatMap(OpenApiTest::withoutValue));
    }

    private record Operation(String method, String path) {}

    private List<Operation> operations() {
        var found = new ArrayList<Operation>();
        document.path("paths")
                .properties()
                .forEach(path ->
                        path.getValue().properties().stream()
                                .filter(entry -> !entry.getKey().equals("parameters"))
                                .map(entry -> entry.getKey().toUpperCase(java.util.Locale.ROOT))
                                .forEach(
                                        method -> found.add(new Operation(method, path.getKey()))));
        return found;
    }

    @Test
    void itHasThePathsOfTheDocumentation() throws IOException {
        var documented = new TreeSet<String>();
        var rows = DOCUMENTED.matcher(Files.readString(Path.of("../docs/api.md")));
        while (rows.find()) {
            documented.add(rows.group(1) + " " + rows.group(2));
        }

        assertThat(operations().stream().map(one -> one.method() + " " + one.path()))
                .containsExactlyInAnyOrderElementsOf(documented);
    }

    /** Asked for so that it is refused where it would change something or never end. */
    @Test
    void eachPathIsThere() {
        for (var operation : operations()) {
            var path = "/api/v1" + operation.path().replaceAll("\\{\\w+}", "alpha") + "?never=so";

            var answer = node.send(operation.method(), path, "", "");

            assertThat(answer.status()).as("%s", operation).isBetween(400, 499);
            assertThat(answer.body().path("type").asText())
                    .as("%s", operation)
                    .isNotEqualTo("urn:belay:problem:unknown-path")
                    .isNotEqualTo("urn:belay:problem:method-not-allowed");
        }
    }

    static Stream<Arguments> records() {
        return Stream.of(
                Arguments.of("Progress", VmView.Progress.class),
                Arguments.of("Placement", Placement.class),
                Arguments.of("Disk", DiskSpec.class),
                Arguments.of("DiskFiles", DiskResource.Listed.class),
                Arguments.of("DiskFile", DiskFileView.class),
                Arguments.of("BackupPlan", BackupPlanResource.BackupPlanView.class),
                Arguments.of("BackupTry", BackupPlan.BackupTry.class),
                Arguments.of("Image", ImageResource.ImageView.class),
                Arguments.of("LackingServer", ImageResource.LackingServer.class),
                Arguments.of("Backup", BackupCatalog.BackupView.class),
                Arguments.of("Load", LoadSample.class),
                Arguments.of("Task", Tasks.Task.class),
                Arguments.of("Nic", NicSpec.class),
                Arguments.of("Lockstep", LockstepFigures.class),
                Arguments.of("Failover", FailoverView.class),
                Arguments.of("Step", FailoverView.StepView.class),
                Arguments.of("Node", NodeView.class),
                Arguments.of("Maintenance", MaintenanceView.class),
                Arguments.of("Departure", Departure.class),
                Arguments.of("Ticket", MembershipResource.Ticket.class),
                Arguments.of("Removal", MembershipResource.Removal.class),
                Arguments.of("Disarming", DisarmView.class),
                Arguments.of("Overview", OverviewView.class),
                Arguments.of("NodeLine", OverviewView.NodeLine.class),
                Arguments.of("VmLine", OverviewView.VmLine.class),
                Arguments.of("Passage", OverviewView.Passage.class),
                Arguments.of("Status", Status.class),
                Arguments.of("Concern", Concern.class),
                Arguments.of("Forecast", Forecast.class),
                Arguments.of("Fate", Fate.class),
                Arguments.of("Drill", DrillView.class),
                Arguments.of("DrillPlan", DrillPlanResource.DrillPlanView.class),
                Arguments.of("PastDrill", DrillPlanResource.PastDrill.class),
                Arguments.of("Trial", DrillView.TrialView.class),
                Arguments.of("Measured", Drill.Measured.class),
                Arguments.of("Session", SessionResource.SessionView.class),
                Arguments.of("User", AccessResource.UserView.class),
                Arguments.of("LoginEntry", AccessResource.LoginView.class),
                Arguments.of("Invitation", AccessResource.InvitationView.class),
                Arguments.of("Token", AccessResource.TokenView.class),
                Arguments.of("NewToken", AccessResource.NewToken.class),
                Arguments.of("Event", EventView.class));
    }

    @ParameterizedTest
    @MethodSource("records")
    void aSchemaHasTheFieldsOfItsRecord(String name, Class<? extends Record> type) {
        var fields =
                Arrays.stream(type.getRecordComponents()).map(WireNames::of).toList();

        // The specification stores the slots of its devices.
        assertThat(properties(name))
                .filteredOn(field -> !field.equals("slot"))
                .containsExactlyElementsOf(fields);
        assertThat(texts(schema(name).path("required")))
                .containsExactlyElementsOf(
                        fields.stream()
                                .filter(field -> !SpecFields.OMITTED_WHEN_OFF.contains(field))
                                .filter(field -> !List.of("vlan", "ipv6", "apart").contains(field))
                                .toList());
    }

    /** Exactly what may be absent there is null. */
    @ParameterizedTest
    @MethodSource("records")
    void whatMayBeAbsentMayBeNull(String name, Class<? extends Record> type) {
        for (var component : type.getRecordComponents()) {
            assertThat(mayBeNull(property(name, WireNames.of(component))))
                    .as("%s.%s", name, WireNames.of(component))
                    .isEqualTo(
                            component.getType() == java.util.Optional.class
                                    && !WireNames.of(component).equals("apart"));
        }
    }

    /** The fields of its specification stand beside its own. */
    @Test
    void theSchemaOfAVmHasItsFieldsAndThoseOfItsSpecification() {
        var spec = SpecFields.of(VmSpec.of(new VmName("web"), 64));
        var own =
                Arrays.stream(VmView.class.getRecordComponents())
                        .filter(component -> !WireNames.of(component).equals("spec"))
                        .toList();

        assertThat(Stream.of(VmView.class.getRecordComponents()).map(WireNames::of))
                .containsExactlyElementsOf(SpecFields.STATUS);
        var names = new TreeSet<>(own.stream().map(WireNames::of).toList());
        names.addAll(SpecFields.names());
        assertThat(texts(schema("VM").path("required"))).containsExactlyInAnyOrderElementsOf(names);
        // Present only when they are set.
        names.addAll(
                List.of(
                        "secureBoot2023 vapic cpu uuid rng tpm generationId timeZone description tags after adopted cpuFlags bootOrder"
                                .split(" ")));
        assertThat(properties("VM")).containsExactlyInAnyOrderElementsOf(names);
        for (var component : own) {
            assertThat(mayBeNull(property("VM", WireNames.of(component))))
                    .as(WireNames.of(component))
                    .isEqualTo(component.getType() == java.util.Optional.class);
        }
        // A VM that does not exist has no specification, and only its lists are empty.
        spec.remove("name");
        for (var field : spec.properties()) {
            assertThat(mayBeNull(property("VM", field.getKey())))
                    .as(field.getKey())
                    .isEqualTo(!field.getValue().isArray());
        }
    }

    /** What is described elsewhere says so there. */
    private boolean mayBeNull(JsonNode described) {
        var elsewhere = described.at("/allOf/0/$ref").asText();
        return (elsewhere.isEmpty() ? described : document.at(elsewhere.substring(1)))
                .path("nullable")
                .asBoolean();
    }

    @Test
    void wordsAreThoseOfTheCode() {
        assertThat(words("VM", "level")).isEqualTo(names(Level.values()));
        assertThat(words("VM", "desired")).isEqualTo(names(Desired.values()));
        assertThat(words("VM", "protection")).isEqualTo(names(Protection.values()));
        assertThat(words("Progress", "stage")).isEqualTo(names(CopyStage.values()));
        assertThat(words("Disk", "kind")).isEqualTo(names(DiskKind.values()));
        assertThat(words("VmLine", "condition")).isEqualTo(names(Condition.values()));
        assertThat(words("Concern", "kind")).isEqualTo(names(Concern.Kind.values()));
        assertThat(words("Concern", "urgency")).isEqualTo(names(Concern.Urgency.values()));
        assertThat(words("Fate", "outcome")).isEqualTo(names(Fate.Outcome.values()));
        assertThat(words("Measured", "outcome")).isEqualTo(names(Fate.Outcome.values()));
        assertThat(words("PastDrill", "course")).isEqualTo(names(DrillPlan.Course.values()));
        assertThat(words("Drill", "stage")).isEqualTo(names(Drill.Stage.values()));
    }

    @Test
    void readinessHasItsFieldsAndOneMore() {
        var fields = Arrays.stream(Readiness.class.getRecordComponents());

        assertThat(properties("Readiness"))
                .containsExactlyElementsOf(
                        Stream.concat(fields.map(WireNames::of), Stream.of("disarmed"))
                                .toList());
    }

    @Test
    void problemsComeWithTheirStatus() {
        for (var code : Problem.Code.values()) {
            boolean anywhere = code == Problem.Code.INTERNAL || isOfAnyRequest(code);
            assertThat(anywhere || isListed(code)).as("%s", code).isTrue();
        }
    }

    private static boolean isOfAnyRequest(Problem.Code code) {
        return switch (code) {
            case MALFORMED_REQUEST,
                    FOREIGN_PAGE,
                    FORBIDDEN,
                    UNKNOWN_PATH,
                    METHOD_NOT_ALLOWED,
                    SLOW_BODY,
                    TOO_MANY_REQUESTS ->
                    true;
            default -> false;
        };
    }

    private boolean isListed(Problem.Code code) {
        return document.path("paths").findValues("responses").stream()
                .map(responses -> responses.path(String.valueOf(code.status())).path("$ref"))
                .map(to -> document.at(to.asText().substring(Math.min(1, to.asText().length()))))
                .map(response -> response.path("description").asText())
                .anyMatch(text -> text.matches(".*\\b" + code.id() + "\\b.*"));
    }

    private JsonNode schema(String name) {
        return document.path("components").path("schemas").path(name);
    }

    private List<String> properties(String schema) {
        return schema(schema).path("properties").properties().stream()
                .map(java.util.Map.Entry::getKey)
                .toList();
    }

    private JsonNode property(String schema, String name) {
        return schema(schema).path("properties").path(name);
    }

    private List<String> words(String schema, String property) {
        return texts(property(schema, property).path("enum"));
    }

    private static List<String> texts(JsonNode list) {
        return StreamSupport.stream(list.spliterator(), false)
                .filter(word -> !word.isNull())
                .map(JsonNode::asText)
                .toList();
    }

    private static List<String> names(Enum<?>[] values) {
        return Arrays.stream(values).map(Enum::name).toList();
    }

    @Test
    void theSchemaOfCloudInitHasOptionalNetworkFields() {
        var fields =
                new ArrayList<>(
                        Stream.of(CloudInit.class.getRecordComponents())
                                .map(WireNames::of)
                                .toList());
        assertThat(texts(schema("CloudInit").path("required"))).isEqualTo(fields);
        Stream.of(CloudNetwork.class.getRecordComponents())
                .forEach(field -> fields.add(WireNames.of(field)));
        assertThat(properties("CloudInit")).containsExactlyInAnyOrderElementsOf(fields);
        assertThat(properties("CloudInitWish")).containsExactlyInAnyOrderElementsOf(fields);
    }
}
