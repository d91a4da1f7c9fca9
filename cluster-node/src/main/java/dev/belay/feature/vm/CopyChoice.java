package dev.belay.feature.vm;

import dev.belay.decision.CopyCheck;
import dev.belay.decision.CopyVerdict;
import dev.belay.decision.VmInput;
import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.vm.placement.OutdatedCopyEligibility;
import dev.belay.decision.vm.state.OutdatedCopies;
import dev.belay.feature.vm.OutdatedCopiesView.Copy;
import dev.belay.http.QueryParameters;
import dev.belay.http.ReplyAwaiter;
import dev.belay.model.ServerName;
import java.util.Comparator;
import java.util.Optional;

/**
 * Lets an operator start a VM from any complete copy of its disks, even a damaged one (safety rules
 * 35 and 47).
 */
record CopyChoice(OutdatedCopySurvey survey) {
    /** Lists the up-to-date copies first. */
    OutdatedCopiesView toView() {
        var vm = survey.state().vm();
        var copies =
                survey.cluster().servers().stream()
                        .map(ClusterView.ServerView::name)
                        .filter(server ->
                                vm.upToDateServers().contains(server)
                                        || survey.history().byServer().containsKey(server)
                                        || !survey.statusOn(server).diskNames().isEmpty())
                        .sorted(
                                Comparator.comparing(
                                        server -> !vm.upToDateServers().contains(server)))
                        .map(this::describe)
                        .toList();
        return new OutdatedCopiesView(
                OutdatedCopyEligibility.vmChoiceRefusal(survey.state(), survey.cluster())
                        .map(ReplyAwaiter::asSentence),
                copies);
    }

    /** Returns the request to start from this server's copy, or throws if that is not allowed. */
    VmInput.StartFromOutdatedCopy requestFor(String server) {
        var view = toView();
        if (view.refusal().isPresent()) {
            throw survey.conflict(view.refusal().get());
        }
        var copy =
                view.copies().stream()
                        .filter(candidate -> candidate.server().value().equals(server))
                        .findFirst()
                        .orElseThrow(() ->
                                survey.conflict(
                                        "There is no copy on '%s'."
                                                .formatted(QueryParameters.toDisplayText(server))));
        if (!copy.usable()) {
            throw survey.conflict(copy.explanation());
        }
        var vm = survey.state().vm();
        // A copy without records needs a first epoch that no other copy has. The choice skips one.
        var firstEpoch = survey.statusOn(copy.server()).firstEpoch().orElse(vm.epoch().next());
        var damage =
                survey.statusOn(copy.server())
                        .check()
                        .filter(check -> check.verdict().isLost())
                        .map(CopyCheck::reason);
        return new VmInput.StartFromOutdatedCopy(
                copy.server(), firstEpoch, vm.epoch(), vm.spec(), true, damage);
    }

    private Copy describe(ServerName server) {
        var vm = survey.state().vm();
        var status = survey.statusOn(server);
        boolean isUpToDate = vm.upToDateServers().contains(server);
        var recorded =
                Optional.ofNullable(survey.history().byServer().get(server))
                        .filter(_ -> !isUpToDate);
        var since = recorded.map(OutdatedCopies.Copy::outdatedSince);
        var obstacle =
                status.problem()
                        .filter(_ -> status.check().isEmpty())
                        .or(() -> survey.missingDiskProblem(server, recorded))
                        .or(() ->
                                OutdatedCopyEligibility.choiceRefusal(
                                        vm, server, survey.cluster()));
        if (obstacle.isPresent()) {
            return new Copy(
                    server,
                    since,
                    false,
                    ReplyAwaiter.asSentence(
                            "The copy on %s cannot be used: %s".formatted(server, obstacle.get())));
        }
        var verdict =
                status.check()
                        .filter(check -> check.verdict() != CopyVerdict.SOUND)
                        .map(check ->
                                (check.verdict().isLost()
                                                ? " It is damaged: %s. Restoring a backup may lose less."
                                                : " It is suspect: %s.")
                                        .formatted(check.reason()))
                        .orElse(" It shows no sign of damage.");
        var age =
                isUpToDate
                        ? "The copy on %s received every write.".formatted(server)
                        : survey.describeLoss(server, since);
        return new Copy(server, since, true, age + verdict);
    }
}
