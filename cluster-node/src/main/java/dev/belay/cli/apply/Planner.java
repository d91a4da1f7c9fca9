package dev.belay.cli.apply;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.MissingNode;
import dev.belay.cli.client.ApiClient;
import dev.belay.cli.client.ApiClient.Content;
import dev.belay.cli.client.CliException;
import dev.belay.cli.common.VmOrder;
import dev.belay.model.FieldError;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;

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

    Planner(ApiClient client, List<Definition> definitions, VmOptions options)
            throws InterruptedException {
        this.options = options;
        this.client = client;
        this.definitions = definitions;
        for (var kind : Definition.Kind.values()) {
            var response = client.get(kind.listPath());
            if (!response.isUpToDate()) {
                throw new CliException(
                        "This node may be out of date. Nothing was changed.",
                        "Try again, or select another node with --api.");
            }
            var byName = new TreeMap<String, JsonNode>();
            response.body().forEach(item -> byName.put(item.path("name").asText(), item));
            existing.put(kind, byName);
        }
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
                    errors.add(
                            definition.locationOf("name")
                                    + ": "
                                    + (e.getMessage() + " " + e.hint())
                                            .replace(" Nothing was changed.", "")
                                            .strip());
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
        boolean exists = existingOf(kind).containsKey(definition.name());
        var content = Content.json(definition.body());
        var preview =
                kind == Definition.Kind.VM && !exists
                        ? client.send("POST", options.creationPath(true), content).body()
                        : client.send(
                                        "PUT",
                                        options.changePath(kind, definition.name(), true),
                                        content)
                                .body();
        var target = definition.body().path("target").asText();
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
                        if (isDefined(kind, name) || item.has("adopted")) {
                            return;
                        }
                        if (kind == Definition.Kind.VM
                                && !item.path("state").asText().equals("Stopped")) {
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
                                        MissingNode.getInstance()));
                    });
        }
        return steps;
    }

    private Map<String, JsonNode> existingOf(Definition.Kind kind) {
        return existing.getOrDefault(kind, Map.of());
    }

    private boolean isDefined(Definition.Kind kind, String name) {
        return definitions.stream()
                .anyMatch(each -> each.kind() == kind && each.name().equals(name));
    }
}
