package dev.belay.feature.vm;

import dev.belay.cluster.Singletons;
import dev.belay.decision.VmInput;
import dev.belay.decision.backup.BackupJobs;
import dev.belay.decision.backup.JobGap;
import dev.belay.decision.vm.state.VmState;
import dev.belay.http.ProblemException;
import dev.belay.http.QueryParameters;
import dev.belay.http.RequestBody;
import dev.belay.http.Responses;
import dev.belay.input.DocumentParser;
import dev.belay.input.FieldReader;
import dev.belay.input.TextDecoder;
import dev.belay.model.VmName;
import dev.belay.model.spec.VmSpec;
import dev.belay.spec.ChangePreview;
import dev.belay.spec.VmMetadataReader;
import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;
import org.apache.pekko.http.javadsl.model.ContentTypes;
import org.apache.pekko.http.javadsl.model.HttpEntities;
import org.apache.pekko.http.javadsl.model.HttpEntity;
import org.apache.pekko.http.javadsl.model.HttpRequest;
import org.apache.pekko.http.javadsl.model.HttpResponse;
import tools.jackson.databind.JsonNode;

/**
 * Serves {@code POST /plan}, which judges several creations, changes and deletions together, and
 * finds an order in which each of them is accepted. It stores nothing, and asks no server: a dry
 * run of each VM alone does that.
 */
record PlanHandler(VmCreationHandler handler, Admission admission) {
    /** Makes a dry run skip the checks that a plan makes. */
    static final String ALONE_PARAMETER = "alone";

    private static final int MAX_STEPS = 5000;

    /** Limits how long a chain of steps can be in which each waits for one that is listed later. */
    private static final int MAX_ROUNDS = 10;

    /**
     * The response.
     *
     * @param order the VMs whose steps are accepted, in the order in which to send them
     */
    record PlanView(List<VmName> order, List<Refusal> refusals, List<String> warnings) {}

    record Refusal(VmName vm, String code, String detail, String hint) {}

    /** Has no specification if the VM is to be deleted. */
    private record Step(VmName vm, Optional<HttpEntity.Strict> spec) {}

    static boolean isAlone(QueryParameters query) {
        return query.flag(ALONE_PARAMETER, false) && query.flag(ChangePreview.PARAMETER, false);
    }

    HttpResponse plan(HttpRequest request) {
        boolean start =
                QueryParameters.parseAndValidate(request, "start", Admission.OVERRIDE_PARAMETER)
                        .flag("start", true);
        var plan = read((HttpEntity.Strict) request.entity());
        var remaining = stepsOf(plan);
        var rehearsal = admission.rehearsal();
        var order = new ArrayList<VmName>();
        var refusals = new LinkedHashMap<VmName, Refusal>();
        // A step may need the memory or the MAC address that a later one frees.
        for (int round = 1; ; round++) {
            refusals.clear();
            for (var step : remaining) {
                try {
                    rehearse(rehearsal, step, start, refusals.keySet());
                    order.add(step.vm);
                } catch (ProblemException e) {
                    var problem = e.problem();
                    refusals.put(
                            step.vm,
                            new Refusal(
                                    step.vm,
                                    problem.code().id(),
                                    problem.detail(),
                                    problem.hint()));
                }
            }
            if (refusals.isEmpty() || refusals.size() == remaining.size() || round == MAX_ROUNDS) {
                return Responses.json(
                        200,
                        new PlanView(
                                order,
                                List.copyOf(refusals.values()),
                                backupWarnings(plan, rehearsal.vms())),
                        Responses.freshnessHeader(handler.reader().isCaughtUp()));
            }
            remaining = remaining.stream().filter(step -> refusals.containsKey(step.vm)).toList();
        }
    }

    private void rehearse(Rehearsal rehearsal, Step step, boolean start, Set<VmName> refused) {
        var planned = handler.among(rehearsal::vms);
        var state = rehearsal.stateOf(step.vm);
        VmInput.Request request = new VmInput.Delete(false);
        if (step.spec.isPresent() && state instanceof VmState.Present existing) {
            var current = existing.vm().requestedSpec();
            var requested =
                    ImageResolver.of(handler.reader())
                            .resolve(
                                    VmChangeHandler.parseRequest(step.spec.get()).applyTo(current),
                                    Optional.of(current));
            var spec = new HardwareResolver(handler.reader()).forChange(requested, existing);
            if (!spec.startAfter().equals(current.startAfter())) {
                planned.rejectCircularStartOrder(spec, List.of());
            }
            if (!VmChangeHandler.hasSameRequirements(current, spec)) {
                planned.requireNoConflicts(spec, List.of());
            }
            requirePermitted(spec, Optional.of(current));
            request = VmChangeHandler.toRequest(existing, spec);
        } else if (step.spec.isPresent()) {
            var spec =
                    planned.withDefaultHardware(
                            planned.parse(step.spec.get(), DiskReuse.NONE).specs().getFirst());
            planned.enforceVmLimit(List.of(spec));
            planned.requireNoConflicts(spec, List.of());
            requirePermitted(spec, Optional.empty());
            if (start) {
                requireEarlierVmsAccepted(spec, refused);
            }
            request = new VmInput.Create(spec, start);
        }
        admission.rehearse(rehearsal, step.vm, state, List.of(request));
    }

    private void requirePermitted(VmSpec spec, Optional<VmSpec> current) {
        var caller = handler.caller();
        caller.requirePermitted(spec, current, caller.accessibleVms(handler.reader()));
    }

    /** Keeps a new VM from starting before one that comes first in its start order. */
    private static void requireEarlierVmsAccepted(VmSpec spec, Set<VmName> refused) {
        for (var earlier : spec.startAfter()) {
            if (refused.contains(earlier)) {
                throw ProblemException.conflict(
                        "It starts after '%s', which is refused.".formatted(earlier),
                        "Fix that VM first.");
            }
        }
    }

    private static JsonNode read(HttpEntity.Strict body) {
        try {
            return DocumentParser.read(
                            RequestBody.decodeText(body, "a plan"),
                            RequestBody.syntaxOf(body.getContentType()))
                    .getFirst();
        } catch (TextDecoder.UnreadableInputException e) {
            throw RequestBody.malformedBodyError("a plan", e.reason());
        }
    }

    private List<Step> stepsOf(JsonNode plan) {
        var steps = new ArrayList<Step>();
        for (var spec : plan.path("vms")) {
            steps.add(
                    new Step(
                            VmResource.parseName(spec.path("name").asString("").strip()),
                            Optional.of(
                                    HttpEntities.create(
                                            ContentTypes.APPLICATION_JSON, spec.toString()))));
        }
        plan.path("delete")
                .forEach(name ->
                        steps.add(
                                new Step(
                                        VmResource.parseName(name.asString("")),
                                        Optional.empty())));
        if (!plan.isObject()
                || !plan.propertyStream()
                        .allMatch(field ->
                                Set.of("vms", "delete", "jobs").contains(field.getKey())
                                        && field.getValue().isArray())
                || steps.size() > MAX_STEPS
                || steps.stream().map(Step::vm).distinct().count() < steps.size()) {
            throw RequestBody.malformedBodyError(
                    "a plan",
                    "expected an object with the lists vms, delete and jobs, which name up to %d VMs, each once"
                            .formatted(MAX_STEPS));
        }
        steps.forEach(step -> handler.caller().requireAccess(step.vm));
        return steps;
    }

    /** Returns what the jobs would newly leave out, once their tags and the VMs have changed. */
    private List<String> backupWarnings(JsonNode plan, Collection<VmState.Present> vms) {
        var existing = handler.reader().state(Singletons.BACKUP_JOBS);
        var tags = new TreeMap<String, Optional<String>>();
        existing.jobs().forEach(job -> tags.put(job.name(), job.tag()));
        plan.path("jobs")
                .valueStream()
                .limit(BackupJobs.MAX_ENTRIES)
                .forEach(job ->
                        tags.put(
                                FieldReader.toDisplayText(job.path("name").asString("")),
                                tagOf(job)));
        var before =
                handler.reader().vms().stream()
                        .collect(
                                Collectors.toMap(
                                        VmState.Present::name, vm -> vm.vm().requestedSpec()));
        var specs =
                vms.stream()
                        .map(vm -> vm.vm().requestedSpec())
                        .filter(spec -> handler.caller().canAccess(spec.name()))
                        .toList();
        var warnings = new ArrayList<String>();
        tags.forEach((name, tag) -> {
            var oldJob = existing.findJob(name);
            for (var spec : specs) {
                var oldSpec = Optional.ofNullable(before.get(spec.name()));
                boolean wasSelected =
                        oldJob.flatMap(job -> oldSpec.filter(job::selects)).isPresent();
                if (wasSelected || oldJob.isEmpty() || oldSpec.isEmpty()) {
                    JobGap.of(name, tag, spec, wasSelected)
                            .map(JobGap::warning)
                            .ifPresent(warnings::add);
                }
            }
            tag.filter(_ -> handler.caller().permissions().isForAllVms())
                    .filter(text -> specs.stream().noneMatch(spec -> spec.tags().contains(text)))
                    .ifPresent(text ->
                            warnings.add(
                                    "The backup job %s selects no VM, because none has the tag '%s'."
                                            .formatted(name, text)));
        });
        return warnings;
    }

    /** Only a valid tag can match a VM's, and it needs no cleaning for display. */
    private static Optional<String> tagOf(JsonNode job) {
        return Optional.ofNullable(job.path("tag").stringValue(null))
                .map(tag ->
                        VmMetadataReader.LABEL_PATTERN.matcher(tag).matches()
                                ? tag
                                : FieldReader.toDisplayText(tag));
    }
}
