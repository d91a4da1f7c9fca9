package dev.belay.http;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.admin.Readiness;
import dev.belay.decision.SyncStage;
import dev.belay.decision.backup.BackupPlan;
import dev.belay.decision.drill.Drill;
import dev.belay.decision.drill.plan.DrillPlan;
import dev.belay.decision.status.Concern;
import dev.belay.decision.status.Forecast;
import dev.belay.decision.status.HealthSummary;
import dev.belay.decision.status.LogSize;
import dev.belay.decision.status.VmCondition;
import dev.belay.decision.status.VmForecast;
import dev.belay.decision.task.Activity;
import dev.belay.decision.vm.explanation.VmEvacuationStatus;
import dev.belay.decision.vm.explanation.VmExplanation.Protection;
import dev.belay.feature.access.AccessResource;
import dev.belay.feature.access.SessionResource;
import dev.belay.feature.backup.BackupCatalog;
import dev.belay.feature.backup.BackupInventoryResource;
import dev.belay.feature.backup.BackupJobResource;
import dev.belay.feature.backup.BackupPlanResource;
import dev.belay.feature.backup.BackupTargetResource;
import dev.belay.feature.drill.DrillPlanResource;
import dev.belay.feature.drill.DrillView;
import dev.belay.feature.image.ImageResource;
import dev.belay.feature.membership.MembershipResource;
import dev.belay.feature.server.DisarmView;
import dev.belay.feature.server.MaintenanceView;
import dev.belay.feature.server.NodeView;
import dev.belay.feature.site.ReplicationView;
import dev.belay.feature.site.SiteResource;
import dev.belay.feature.site.TakeoverResource;
import dev.belay.feature.status.EventView;
import dev.belay.feature.status.OverviewView;
import dev.belay.feature.vm.DiskCopiesView;
import dev.belay.feature.vm.DiskFileView;
import dev.belay.feature.vm.DiskResource;
import dev.belay.feature.vm.FailoverView;
import dev.belay.feature.vm.OutdatedCopiesView;
import dev.belay.feature.vm.VmView;
import dev.belay.model.DesiredState;
import dev.belay.model.VmName;
import dev.belay.model.WireNames;
import dev.belay.model.spec.CloudInit;
import dev.belay.model.spec.CloudNetwork;
import dev.belay.model.spec.DiskKind;
import dev.belay.model.spec.DiskSpec;
import dev.belay.model.spec.NicSpec;
import dev.belay.model.spec.Placement;
import dev.belay.model.spec.ProtectionLevel;
import dev.belay.model.spec.VmSpec;
import dev.belay.replica.LoadSample;
import dev.belay.replica.LockstepStatistics;
import dev.belay.spec.ChangePreview;
import dev.belay.spec.FieldChange;
import dev.belay.spec.SpecFields;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.TreeSet;
import java.util.stream.Stream;
import java.util.stream.StreamSupport;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;
import tools.jackson.databind.JsonNode;
import tools.jackson.dataformat.yaml.YAMLMapper;

/** Checks that the OpenAPI document matches the code. */
class OpenApiTest {
    /** The parts of a VmView that a response omits when they are not set, or inlines. */
    static final List<String> NOT_ALWAYS_IN_VM =
            List.of("spec", "pending", "adding", "declined", "healthState", "standbyOf");

    private static TestNode node;
    private static JsonNode document;

    @BeforeAll
    static void fetchDocument() throws IOException {
        node = new TestNode();
        var response = node.get("/api/v1/openapi.yaml");
        assertThat(response.status()).isEqualTo(200);
        assertThat(response.contentType()).startsWith("application/yaml");
        document = new YAMLMapper().readTree(response.raw().body());
    }

    @AfterAll
    static void stop() {
        node.close();
    }

    /**
     * In a YAML flow mapping, an unquoted string ends at its first comma, and the remainder becomes
     * a field without a value.
     */
    @Test
    void noDescriptionIsTruncatedAtComma() {
        assertThat(fieldsWithoutValue(document)).isEmpty();
    }

    private static Stream<String> fieldsWithoutValue(JsonNode json) {
        return Stream.concat(
                json.propertyStream()
                        .filter(field -> field.getValue().isNull())
                        .map(java.util.Map.Entry::getKey),
                json.valueStream().flatMap(OpenApiTest::fieldsWithoutValue));
    }

    private record Operation(String method, String path) {}

    private List<Operation> operations() {
        var operations = new ArrayList<Operation>();
        document.path("paths")
                .properties()
                .forEach(path ->
                        path.getValue().properties().stream()
                                .filter(entry -> !entry.getKey().equals("parameters"))
                                .map(entry -> entry.getKey().toUpperCase(java.util.Locale.ROOT))
                                .forEach(method ->
                                        operations.add(new Operation(method, path.getKey()))));
        return operations;
    }

    /**
     * Each request has an invalid query parameter, so that it is rejected before it can change
     * state or start a stream.
     */
    @Test
    void everyOperationIsRouted() {
        for (var operation : operations()) {
            var path = "/api/v1" + operation.path().replaceAll("\\{\\w+}", "alpha") + "?invalid=1";

            var response = node.send(operation.method(), path, "", "");

            assertThat(response.status()).as("%s", operation).isBetween(400, 499);
            assertThat(response.body().path("type").asString())
                    .as("%s", operation)
                    .isNotEqualTo("urn:belay:problem:unknown-path")
                    .isNotEqualTo("urn:belay:problem:method-not-allowed");
        }
    }

    /**
     * Pairs each schema with the record that it describes. Schema names are part of the published
     * API and often differ from the Java names.
     */
    static Stream<Arguments> recordsBySchemaName() {
        return Stream.of(
                Arguments.of("Progress", VmView.Progress.class),
                Arguments.of("Placement", Placement.class),
                Arguments.of("Disk", DiskSpec.class),
                Arguments.of("DiskFiles", DiskResource.DiskListView.class),
                Arguments.of("OutdatedCopies", OutdatedCopiesView.class),
                Arguments.of("OutdatedCopy", OutdatedCopiesView.Copy.class),
                Arguments.of("DiskFile", DiskFileView.class),
                Arguments.of("DiskCopies", DiskCopiesView.class),
                Arguments.of("DiskCopy", DiskCopiesView.Copy.class),
                Arguments.of("DiskPlace", DiskCopiesView.Place.class),
                Arguments.of("DiskCopyIncident", DiskCopiesView.Incident.class),
                Arguments.of("BackupPlan", BackupPlanResource.BackupPlanView.class),
                Arguments.of("BackupTarget", BackupTargetResource.TargetView.class),
                Arguments.of("BackupJob", BackupJobResource.JobView.class),
                Arguments.of("BackupJobResult", BackupJobResource.VmResultView.class),
                Arguments.of("CatalogEntry", BackupInventoryResource.CatalogEntry.class),
                Arguments.of("VmWithoutBackup", BackupInventoryResource.VmWithoutBackup.class),
                Arguments.of("BackupTry", BackupPlan.BackupAttempt.class),
                Arguments.of("Image", ImageResource.ImageView.class),
                Arguments.of("Site", SiteResource.SiteView.class),
                Arguments.of("SiteInvitation", SiteResource.InvitationView.class),
                Arguments.of("Replication", ReplicationView.class),
                Arguments.of("Takeover", TakeoverResource.TakeoverView.class),
                Arguments.of("LackingServer", ImageResource.MissingCopy.class),
                Arguments.of("Backup", BackupCatalog.BackupView.class),
                Arguments.of("Load", LoadSample.class),
                Arguments.of("Task", TaskRegistry.Task.class),
                Arguments.of("Activity", Activity.class),
                Arguments.of("FieldChange", FieldChange.class),
                Arguments.of("ChangePreview", ChangePreview.class),
                Arguments.of("Nic", NicSpec.class),
                Arguments.of("Lockstep", LockstepStatistics.class),
                Arguments.of("Failover", FailoverView.class),
                Arguments.of("Step", FailoverView.StepView.class),
                Arguments.of("Node", NodeView.class),
                Arguments.of("Maintenance", MaintenanceView.class),
                Arguments.of("Departure", VmEvacuationStatus.class),
                Arguments.of("Ticket", MembershipResource.JoinTokenView.class),
                Arguments.of("Removal", MembershipResource.RemovalView.class),
                Arguments.of("Disarming", DisarmView.class),
                Arguments.of("Overview", OverviewView.class),
                Arguments.of("NodeLine", OverviewView.NodeSummary.class),
                Arguments.of("VmLine", OverviewView.VmSummary.class),
                Arguments.of("Passage", OverviewView.FailoverSummary.class),
                Arguments.of("Status", HealthSummary.class),
                Arguments.of("LogSize", LogSize.class),
                Arguments.of("Concern", Concern.class),
                Arguments.of("Forecast", Forecast.class),
                Arguments.of("Fate", VmForecast.class),
                Arguments.of("Drill", DrillView.class),
                Arguments.of("DrillPlan", DrillPlanResource.DrillPlanView.class),
                Arguments.of("PastDrill", DrillPlanResource.PastDrill.class),
                Arguments.of("Trial", DrillView.VmResultView.class),
                Arguments.of("Measured", Drill.Measurement.class),
                Arguments.of("Session", SessionResource.SessionView.class),
                Arguments.of("User", AccessResource.UserView.class),
                Arguments.of("LoginEntry", AccessResource.LoginView.class),
                Arguments.of("Invitation", AccessResource.InvitationView.class),
                Arguments.of("Token", AccessResource.TokenView.class),
                Arguments.of("NewToken", AccessResource.NewToken.class),
                Arguments.of("Event", EventView.class));
    }

    @ParameterizedTest
    @MethodSource("recordsBySchemaName")
    void schemaHasSameFieldsAsRecord(String schemaName, Class<? extends Record> type) {
        var fields = Arrays.stream(type.getRecordComponents()).map(WireNames::of).toList();

        // The API shows a slot for each device, but slots are stored in VmSpec rather than in the
        // device's record.
        assertThat(propertyNames(schemaName))
                .filteredOn(field -> !field.equals("slot"))
                // Each node adds the size of its own log to the cluster's status.
                .filteredOn(field -> !(type == HealthSummary.class && field.equals("log")))
                .containsExactlyElementsOf(fields);
        assertThat(textValues(schema(schemaName).path("required")))
                .containsExactlyElementsOf(
                        fields.stream()
                                .filter(field ->
                                        !SpecFields.FLAGS_OMITTED_WHEN_FALSE.contains(field))
                                .filter(field -> !List.of("vlan", "ipv6", "apart").contains(field))
                                .toList());
    }

    /**
     * An optional record component is normally nullable in the schema. The anti-affinity field
     * {@code apart} is not, because the API omits it when it is unset.
     */
    @ParameterizedTest
    @MethodSource("recordsBySchemaName")
    void onlyOptionalComponentsAreNullable(String schemaName, Class<? extends Record> type) {
        for (var component : type.getRecordComponents()) {
            assertThat(isNullable(property(schemaName, WireNames.of(component))))
                    .as("%s.%s", schemaName, WireNames.of(component))
                    .isEqualTo(
                            component.getType() == java.util.Optional.class
                                    && !WireNames.of(component).equals("apart"));
        }
    }

    @Test
    void vmSchemaHasStatusAndSpecFields() {
        var spec = SpecFields.toJson(VmSpec.of(new VmName("web"), 64));
        var statusComponents =
                Arrays.stream(VmView.class.getRecordComponents())
                        .filter(component -> !NOT_ALWAYS_IN_VM.contains(WireNames.of(component)))
                        .toList();

        assertThat(Stream.of(VmView.class.getRecordComponents()).map(WireNames::of))
                .containsExactlyElementsOf(SpecFields.STATUS_FIELDS);
        var fieldNames = new TreeSet<>(statusComponents.stream().map(WireNames::of).toList());
        fieldNames.addAll(SpecFields.fieldNames());
        assertThat(textValues(schema("VM").path("required")))
                .containsExactlyInAnyOrderElementsOf(fieldNames);
        // These fields are present only when they are set.
        fieldNames.addAll(
                List.of(
                        "secureBoot2023 vapic cpu uuid rng tpm generationId timeZone description tags after adopted cpuFlags bootOrder healthCheck hotplug maxCpus pending adding declined healthState standbyOf"
                                .split(" ")));
        assertThat(propertyNames("VM")).containsExactlyInAnyOrderElementsOf(fieldNames);
        for (var component : statusComponents) {
            assertThat(isNullable(property("VM", WireNames.of(component))))
                    .as(WireNames.of(component))
                    .isEqualTo(component.getType() == java.util.Optional.class);
        }
        // A deleted VM has no specification, so its lists are empty and its other fields are null.
        spec.remove("name");
        for (var field : spec.properties()) {
            assertThat(isNullable(property("VM", field.getKey())))
                    .as(field.getKey())
                    .isEqualTo(!field.getValue().isArray());
        }
    }

    /** Follows the property's {@code $ref}, if it has one. */
    private boolean isNullable(JsonNode property) {
        var reference = property.at("/allOf/0/$ref").asString();
        return (reference.isEmpty() ? property : document.at(reference.substring(1)))
                .path("nullable")
                .asBoolean();
    }

    @Test
    void enumValuesMatchJavaEnums() {
        assertThat(enumValues("VM", "level")).isEqualTo(enumNames(ProtectionLevel.values()));
        assertThat(enumValues("VM", "desired")).isEqualTo(enumNames(DesiredState.values()));
        assertThat(enumValues("VM", "protection")).isEqualTo(enumNames(Protection.values()));
        assertThat(enumValues("Progress", "stage")).isEqualTo(enumNames(SyncStage.values()));
        assertThat(enumValues("Disk", "kind")).isEqualTo(enumNames(DiskKind.values()));
        assertThat(enumValues("VmLine", "condition")).isEqualTo(enumNames(VmCondition.values()));
        assertThat(enumValues("Concern", "kind")).isEqualTo(enumNames(Concern.Kind.values()));
        assertThat(enumValues("Concern", "urgency")).isEqualTo(enumNames(Concern.Urgency.values()));
        assertThat(enumValues("Fate", "outcome")).isEqualTo(enumNames(VmForecast.Outcome.values()));
        assertThat(enumValues("Measured", "outcome"))
                .isEqualTo(enumNames(VmForecast.Outcome.values()));
        assertThat(enumValues("PastDrill", "course"))
                .isEqualTo(enumNames(DrillPlan.Verdict.values()));
        assertThat(enumValues("Drill", "stage")).isEqualTo(enumNames(Drill.Stage.values()));
    }

    @Test
    void readinessSchemaMatchesRecordAndAddsDisarmedField() {
        var fields = Arrays.stream(Readiness.class.getRecordComponents());

        assertThat(propertyNames("Readiness"))
                .containsExactlyElementsOf(
                        Stream.concat(fields.map(WireNames::of), Stream.of("disarmed")).toList());
    }

    @Test
    void everyProblemCodeIsDocumentedUnderItsHttpStatus() {
        for (var code : Problem.Code.values()) {
            boolean isGeneric = code == Problem.Code.INTERNAL || appliesToAnyRequest(code);
            assertThat(isGeneric || isDocumentedUnderHttpStatus(code)).as("%s", code).isTrue();
        }
    }

    private static boolean appliesToAnyRequest(Problem.Code code) {
        return switch (code) {
            case MALFORMED_REQUEST,
                    CROSS_SITE_REQUEST,
                    FORBIDDEN,
                    TOTP_REQUIRED,
                    UNKNOWN_PATH,
                    METHOD_NOT_ALLOWED,
                    BODY_TIMEOUT,
                    TOO_MANY_REQUESTS ->
                    true;
            default -> false;
        };
    }

    private boolean isDocumentedUnderHttpStatus(Problem.Code code) {
        return document.path("paths").findValues("responses").stream()
                .map(responses -> responses.path(String.valueOf(code.status())).path("$ref"))
                .map(reference ->
                        document.at(
                                reference
                                        .asString()
                                        .substring(Math.min(1, reference.asString().length()))))
                .map(response -> response.path("description").asString())
                .anyMatch(text -> text.matches(".*\\b" + code.id() + "\\b.*"));
    }

    private JsonNode schema(String name) {
        return document.path("components").path("schemas").path(name);
    }

    private List<String> propertyNames(String schemaName) {
        return schema(schemaName).path("properties").properties().stream()
                .map(java.util.Map.Entry::getKey)
                .toList();
    }

    private JsonNode property(String schemaName, String name) {
        return schema(schemaName).path("properties").path(name);
    }

    private List<String> enumValues(String schemaName, String property) {
        return textValues(property(schemaName, property).path("enum"));
    }

    private static List<String> textValues(JsonNode list) {
        return StreamSupport.stream(list.spliterator(), false)
                .filter(value -> !value.isNull())
                .map(JsonNode::asString)
                .toList();
    }

    private static List<String> enumNames(Enum<?>[] values) {
        return Arrays.stream(values).map(WireNames::of).toList();
    }

    @Test
    void cloudInitSchemaHasOptionalNetworkFields() {
        var fields =
                new ArrayList<>(
                        Stream.of(CloudInit.class.getRecordComponents())
                                .map(WireNames::of)
                                .toList());
        assertThat(textValues(schema("CloudInit").path("required"))).isEqualTo(fields);
        Stream.of(CloudNetwork.class.getRecordComponents())
                .forEach(field -> fields.add(WireNames.of(field)));
        assertThat(propertyNames("CloudInit")).containsExactlyInAnyOrderElementsOf(fields);
        assertThat(propertyNames("CloudInitWish")).containsExactlyInAnyOrderElementsOf(fields);
    }
}
