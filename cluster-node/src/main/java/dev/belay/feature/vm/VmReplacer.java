package dev.belay.feature.vm;

import dev.belay.cluster.Singletons;
import dev.belay.decision.VmInput;
import dev.belay.decision.backup.JobGap;
import dev.belay.decision.vm.state.VmState;
import dev.belay.http.Problem;
import dev.belay.http.ProblemException;
import dev.belay.http.QueryParameters;
import dev.belay.http.RequestBody;
import dev.belay.http.Responses;
import dev.belay.model.FieldError;
import dev.belay.model.spec.VmSpec;
import dev.belay.spec.ChangePreview;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.apache.pekko.http.javadsl.model.HttpEntity;
import org.apache.pekko.http.javadsl.model.HttpResponse;

/**
 * Restores a backup over an existing VM, with all its settings. That is a revert, so the VM stays
 * the same VM and can undo it. Unlike a revert, it aborts a running backup, which may take hours.
 *
 * @param sender does not ask the admission again, which would judge only one step
 */
record VmReplacer(
        VmCreationHandler handler, Admission admission, VmCreationHandler.RequestSender sender) {
    HttpResponse replace(VmState.Present state, HttpEntity.Strict body, QueryParameters query) {
        var spec = parse(state, body);
        return handler.backupPins()
                .withPinned(
                        List.of(spec),
                        () -> {
                            var validated = handler.validate(spec, List.of());

                            // This check goes by the current settings.
                            if (state.vm().shouldRun()
                                    && spec.memoryMiB() == state.spec().memoryMiB()
                                    && spec.placement().equals(state.spec().placement())) {
                                new DiskPreflight(handler)
                                        .requireServerForRestart(
                                                state,
                                                handler.queries()
                                                        .checkEligibility(validated.spec()));
                            }
                            var requests =
                                    requests(state, validated.spec(), query.flag("start", true));
                            admission.rehearse(state, requests);
                            if (query.flag(ChangePreview.PARAMETER, false)) {
                                return HttpResponse.create().withStatus(204);
                            }
                            VmState result = state;
                            for (var step : requests) {
                                result = sender.send(state.name(), step);
                            }
                            var warnings = new ArrayList<>(validated.warnings());
                            ReplacedDisks.revertWarning(state.spec(), validated.spec())
                                    .ifPresent(warnings::add);
                            warnings.addAll(
                                    JobGap.warnings(
                                            handler.reader().state(Singletons.BACKUP_JOBS),
                                            handler.reader().state(Singletons.BACKUP_PLANS),
                                            state.spec(),
                                            validated.spec()));
                            return Responses.json(
                                    202,
                                    VmView.of(state.name(), result, handler.reader().view())
                                            .withWarnings(warnings));
                        });
    }

    private VmSpec parse(VmState.Present state, HttpEntity.Strict body) {
        var specs = handler.parse(body, DiskReuse.NONE).specs();
        if (specs.size() != 1 || !specs.getFirst().name().equals(state.name())) {
            throw RequestBody.invalidFieldsError(
                    Problem.Code.INVALID_SPEC,
                    List.of(
                            new FieldError(
                                    "name",
                                    "expected one specification named '%s'"
                                            .formatted(state.name()))));
        }
        if (state.spec().adopted().isPresent()) {
            throw ProblemException.conflict(
                    "Replacing '%s' would remove it from libvirt.%s"
                            .formatted(state.name(), VmResource.NOTHING_CHANGED),
                    "Revert it instead: belay vm revert " + state.name());
        }
        var caller = handler.caller();
        caller.requirePermitted(
                specs.getFirst(),
                Optional.of(state.spec()),
                caller.accessibleVms(handler.reader()));
        return handler.withDefaultHardware(specs.getFirst());
    }

    /** A revert starts the VM again only if it was meant to run. */
    private static List<VmInput.Request> requests(
            VmState.Present state, VmSpec spec, boolean start) {
        var requests = new ArrayList<VmInput.Request>();
        boolean isStopped = state instanceof VmState.Stopped;
        if (state.vm().pendingChange().isPresent()) {
            requests.add(VmChangeHandler.toRequest(state, state.spec()));
        }
        if (!isStopped && start != state.vm().isMeantToRun()) {
            requests.add(start ? new VmInput.Start() : new VmInput.Stop(true));
        }
        requests.add(new VmInput.Revert(spec, state.spec()));
        if (isStopped && start) {
            requests.add(new VmInput.Start());
        }
        return requests;
    }
}
