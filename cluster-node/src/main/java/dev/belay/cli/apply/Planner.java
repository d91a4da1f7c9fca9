package dev.belay.cli.apply;

import dev.belay.cli.client.ApiClient;
import dev.belay.cli.client.ApiClient.Content;
import dev.belay.cli.client.ApiClient.Response;
import dev.belay.cli.client.CliException;
import dev.belay.cli.common.VmOrder;
import dev.belay.model.FieldError;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.EnumMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.MissingNode;
import tools.jackson.databind.node.ObjectNode;

/** Compares definitions with the cluster, and has it check each difference. It changes nothing. */
final class Planner {
    /** These concern the connection or the caller, and would only repeat for every file. */
    private static final Set<String> GENERAL_ERRORS =
            Set.of(
                    "",
                    "unauthorized",
                    "outcome-unknown",
                    "not-answering",
                    "not-ready",
                    "too-many-requests");

    private final ApiClient client;
    private final List<Definition> definitions;
    private final VmOptions options;
    private final Map<Definition.Kind, Map<String, JsonNode>> existing =
            new EnumMap<>(Definition.Kind.class);
    private final List<String> errors = new ArrayList<>();
    private final List<String> warnings = new ArrayList<>();

    /** Belay 0.4.0 cannot plan, so it checks each VM against the cluster as it is now. */
    private final boolean canPlan;

    Planner(ApiClient client, List<Definition> definitions, VmOptions options)
            throws InterruptedException {
        this.options = options;
        this.client = client;
        this.definitions = definitions;
        for (var kind : Definition.Kind.values()) {
            var byName = new TreeMap<String, JsonNode>();
            // Belay 0.4.0 has no replications.
            client.getIfExists(kind.listPath())
                    .map(Planner::requireUpToDate)
                    .ifPresent(response ->
                            response.body()
                                    .forEach(item ->
                                            byName.put(item.path("name").asString(""), item)));
            existing.put(kind, byName);
        }
        canPlan = canPlan();
    }

    private static Response requireUpToDate(Response response) {
        if (!response.isUpToDate()) {
            throw new CliException(
                    "This node may be out of date. Nothing was changed.",
                    "Try again, or select another node with --api.");
        }
        return response;
    }

    private boolean canPlan() throws InterruptedException {
        try {
            client.post(options.planPath(), ApiClient.MAPPER.createObjectNode());
            return true;
        } catch (CliException e) {
            if (e.code().equals("unknown-path")) {
                return false;
            }
            throw e;
        }
    }

    private String dryRun(Definition.Kind kind, String path) {
        return path
                + (path.contains("?") ? "&" : "?")
                + "dryRun=true"
                + (canPlan && kind == Definition.Kind.VM ? "&alone=true" : "");
    }

    /** Has the cluster judge the VMs' steps together, and returns all steps in a possible order. */
    List<Step> orderTogether(List<Step> steps) throws InterruptedException {
        var vmSteps = new LinkedHashMap<String, Step>();
        var request = ApiClient.MAPPER.createObjectNode();
        for (var step : steps) {
            if (step.kind() == Definition.Kind.BACKUP_JOB && step.action() != Step.Action.DELETE) {
                request.withArrayProperty("jobs")
                        .addObject()
                        .put("name", step.name())
                        .set("tag", step.body().get("tag"));
            }
            if (step.kind() == Definition.Kind.VM && step.action() != Step.Action.KEEP) {
                vmSteps.put(step.name(), step);
                if (step.action() == Step.Action.DELETE) {
                    request.withArrayProperty("delete").add(step.name());
                } else {
                    request.withArrayProperty("vms").add(step.body());
                }
            }
        }
        if (!canPlan || request.isEmpty() || !errors.isEmpty()) {
            return steps;
        }
        var plan = requireUpToDate(client.post(options.planPath(), request)).body();
        plan.path("warnings").forEach(warning -> warnings.add(warning.asString("")));
        for (var refusal : plan.path("refusals")) {
            var name = refusal.path("vm").asString("");
            var location =
                    definitions.stream()
                            .filter(each ->
                                    each.kind() == Definition.Kind.VM && each.name().equals(name))
                            .map(each -> each.locationOf("name"))
                            .findFirst()
                            .orElse("--prune");
            addError(
                    location,
                    refusal.path("detail").asString(""),
                    refusal.path("hint").asString(""));
        }
        var order =
                plan.path("order")
                        .valueStream()
                        .map(name -> vmSteps.get(name.asString("")))
                        .iterator();
        return errors.isEmpty()
                ? steps.stream()
                        .map(step -> step.equals(vmSteps.get(step.name())) ? order.next() : step)
                        .toList()
                : steps;
    }

    private void addError(String location, String detail, String hint) {
        errors.add(
                location
                        + ": "
                        + (detail + " " + hint).replace(" Nothing was changed.", "").strip());
    }

    List<String> warnings() {
        return List.copyOf(warnings);
    }

    List<String> errors() {
        return List.copyOf(errors);
    }

    /** Returns the steps, with each VM after those that it starts after. */
    List<Step> plan(Runnable onChecked) throws InterruptedException {
        var startOrder =
                VmOrder.namesInStartOrder(
                        definitions.stream()
                                .filter(each -> each.kind() == Definition.Kind.VM)
                                .<JsonNode>map(Definition::body)
                                .toList());
        var steps = new ArrayList<Step>();
        for (var definition : definitions) {
            try {
                steps.add(check(definition));
            } catch (CliException e) {
                if (GENERAL_ERRORS.contains(e.code())) {
                    throw e;
                }
                e.faults().stream().map(definition::describe).forEach(errors::add);
                if (e.faults().isEmpty()) {
                    addError(
                            definition.locationOf("name"),
                            String.valueOf(e.getMessage()),
                            e.hint());
                }
            }
            onChecked.run();
        }
        steps.sort(
                Comparator.comparing(Step::kind)
                        .thenComparingInt(step -> startOrder.indexOf(step.name())));
        return steps;
    }

    private Step check(Definition definition) throws InterruptedException {
        var kind = definition.kind();
        if ((kind == Definition.Kind.VM || kind == Definition.Kind.REPLICATION)
                && isStandby(definition.name())) {
            if (kind == Definition.Kind.VM) {
                warnings.add(
                        "VM '%s' is a standby here, so it follows its source."
                                .formatted(definition.name()));
            }
            return new Step(
                    Step.Action.KEEP,
                    kind,
                    definition.name(),
                    definition.body(),
                    MissingNode.getInstance());
        }
        if (kind == Definition.Kind.REPLICATION
                && !existingOf(Definition.Kind.VM).containsKey(definition.name())
                && !isDefined(Definition.Kind.VM, definition.name())) {
            errors.add(definition.describe(new FieldError("name", "there is no such VM")));
        }
        boolean exists = existingOf(kind).containsKey(definition.name());
        var content = Content.json(definition.body());
        var preview =
                kind == Definition.Kind.VM && !exists
                        ? client.send("POST", dryRun(kind, options.creationPath()), content).body()
                        : client.send(
                                        "PUT",
                                        dryRun(kind, options.changePath(kind, definition.name())),
                                        content)
                                .body();
        if (kind == Definition.Kind.BACKUP_JOB && preview instanceof ObjectNode fields) {
            // They are about today's VMs. The plan has those for the VMs in the files.
            fields.remove("warnings");
        }
        var target = definition.body().path("target").asString("");
        if (kind == Definition.Kind.BACKUP_JOB
                && !existingOf(Definition.Kind.BACKUP_TARGET).containsKey(target)
                && !isDefined(Definition.Kind.BACKUP_TARGET, target)) {
            errors.add(
                    definition.describe(
                            new FieldError(
                                    "target", "there is no backup target '%s'".formatted(target))));
        }
        var action =
                !exists
                        ? Step.Action.CREATE
                        : preview.path("changes").isEmpty() ? Step.Action.KEEP : Step.Action.CHANGE;
        return new Step(action, kind, definition.name(), definition.body(), preview);
    }

    /** Returns the deletions of the jobs and VMs that no file defines. */
    List<Step> planDeletions() {
        var steps = new ArrayList<Step>();
        for (var kind : List.of(Definition.Kind.BACKUP_JOB, Definition.Kind.VM)) {
            existingOf(kind)
                    .forEach((name, item) -> {
                        // Deleting an adopted VM would also remove it from libvirt.
                        if (isDefined(kind, name)
                                || item.has("adopted")
                                || (kind == Definition.Kind.VM && isStandby(name))) {
                            return;
                        }
                        if (kind == Definition.Kind.VM
                                && !item.path("state").asString("").equals("Stopped")) {
                            errors.add(
                                    "--prune: VM '%s' is in no file, but is not stopped"
                                            .formatted(name));
                        }
                        steps.add(
                                new Step(
                                        Step.Action.DELETE,
                                        kind,
                                        name,
                                        MissingNode.getInstance(),
                                        previewOfDeletion(item)));
                    });
        }
        return steps;
    }

    private static JsonNode previewOfDeletion(JsonNode item) {
        var preview = ApiClient.MAPPER.createObjectNode();
        var vms = item.path("vms").findValuesAsString("vm");
        if (!vms.isEmpty()) {
            preview.putArray("warnings")
                    .add("This ends its backups of %s.".formatted(String.join(", ", vms)));
        }
        return preview;
    }

    private Map<String, JsonNode> existingOf(Definition.Kind kind) {
        return existing.getOrDefault(kind, Map.of());
    }

    private boolean isStandby(String vm) {
        return existingOf(Definition.Kind.VM)
                .getOrDefault(vm, MissingNode.getInstance())
                .has("standbyOf");
    }

    private boolean isDefined(Definition.Kind kind, String name) {
        return definitions.stream()
                .anyMatch(each -> each.kind() == kind && each.name().equals(name));
    }
}
