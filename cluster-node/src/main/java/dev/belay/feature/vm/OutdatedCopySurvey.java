package dev.belay.feature.vm;

import static java.util.stream.Collectors.joining;

import dev.belay.admin.ClusterReader;
import dev.belay.admin.ServerQueries;
import dev.belay.decision.VmInput;
import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.vm.placement.OutdatedCopyEligibility;
import dev.belay.decision.vm.state.OutdatedCopies;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.feature.vm.OutdatedCopiesView.Copy;
import dev.belay.http.ProblemException;
import dev.belay.http.QueryParameters;
import dev.belay.http.ReplyAwaiter;
import dev.belay.model.ServerName;
import dev.belay.replica.DiskCopyStatus;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * Combines what the cluster log and the servers know about a VM's outdated disk copies.
 *
 * @param state the VM's state from before the servers were asked (safety rule 35)
 * @param statuses the replies of the servers that responded
 */
record OutdatedCopySurvey(
        Present state,
        ClusterView cluster,
        OutdatedCopies history,
        Map<ServerName, DiskCopyStatus> statuses) {
    static OutdatedCopySurvey take(Present state, ClusterReader reader, ServerQueries servers) {
        var statuses =
                new VmQueries(reader, servers)
                        .inspectCopies(state.vm(), servers.reachableServers());
        return new OutdatedCopySurvey(
                state, reader.view(), reader.outdatedCopies(state.name()), statuses);
    }

    OutdatedCopiesView toView() {
        var copies =
                cluster.servers().stream()
                        .map(ClusterView.ServerView::name)
                        .filter(this::hasOutdatedCopy)
                        .map(this::describe)
                        .sorted(
                                Comparator.comparing((Copy copy) ->
                                                copy.outdatedSince().orElse(Instant.MIN))
                                        .reversed())
                        .toList();
        var refusal =
                OutdatedCopyEligibility.vmRefusal(state, cluster)
                        .or(this::upToDateCopyRefusal)
                        .or(() -> noUsableCopyRefusal(copies));
        return new OutdatedCopiesView(refusal.map(ReplyAwaiter::asSentence), copies);
    }

    /** Returns the request to start from this server's copy, or throws if that is not allowed. */
    VmInput.StartFromOutdatedCopy requestFor(String server) {
        var view = toView();
        if (view.refusal().isPresent()) {
            throw conflict(view.refusal().get());
        }
        var copy =
                view.copies().stream()
                        .filter(candidate -> candidate.server().value().equals(server))
                        .findFirst()
                        .orElseThrow(() ->
                                conflict(
                                        "There is no outdated copy on '%s'."
                                                .formatted(QueryParameters.toDisplayText(server))));
        if (!copy.usable()) {
            throw conflict(copy.explanation());
        }
        return new VmInput.StartFromOutdatedCopy(
                copy.server(),
                statusOn(copy.server()).firstEpoch().orElseThrow(),
                state.vm().epoch(),
                state.spec());
    }

    ProblemException conflict(String reason) {
        return ProblemException.conflict(
                reason + VmResource.NOTHING_CHANGED,
                "List the copies: GET /api/v1/vms/%s/outdated-copies.".formatted(state.name()));
    }

    private boolean hasOutdatedCopy(ServerName server) {
        return !state.vm().upToDateServers().contains(server)
                && (history.byServer().containsKey(server)
                        || statusOn(server).firstEpoch().isPresent());
    }

    DiskCopyStatus statusOn(ServerName server) {
        return statuses.getOrDefault(
                server, DiskCopyStatus.unusable(Optional.empty(), "the server is not responding"));
    }

    /** Refuses to give up data that may still be within reach. */
    private Optional<String> upToDateCopyRefusal() {
        for (var server : state.vm().upToDateServers()) {
            if (statusOn(server).problem().isEmpty()
                    && statusOn(server)
                            .diskNames()
                            .containsAll(OutdatedCopies.disksWithData(state.vm()))) {
                return Optional.of(
                        "Server %s has up-to-date disks, so start the VM normally. If they are damaged, choose another copy (belay vm start %s --copy-on <server>), or move their directory away first"
                                .formatted(server, state.name()));
            }
            if (!statuses.containsKey(server)
                    && cluster.server(server).filter(ClusterView.ServerView::live).isPresent()) {
                return Optional.of(
                        "Server %s has up-to-date disks. It did not respond, but has not been fenced (see belay server list)"
                                .formatted(server));
            }
        }
        return Optional.empty();
    }

    private Optional<String> noUsableCopyRefusal(List<Copy> copies) {
        return copies.stream().anyMatch(Copy::usable)
                ? Optional.empty()
                : Optional.of(
                        "VM '%s' has no usable outdated copy.".formatted(state.name())
                                + copies.stream()
                                        .map(copy -> " " + copy.explanation())
                                        .collect(joining()));
    }

    private Copy describe(ServerName server) {
        var recorded = Optional.ofNullable(history.byServer().get(server));
        var since = recorded.map(OutdatedCopies.Copy::outdatedSince);
        var problem =
                statusOn(server)
                        .problem()
                        .or(() -> missingDiskProblem(server, recorded))
                        .or(() ->
                                Optional.of("its records are missing")
                                        .filter(_ -> statusOn(server).firstEpoch().isEmpty()))
                        .or(() ->
                                OutdatedCopyEligibility.serverRefusal(state.vm(), server, cluster));
        return new Copy(
                server,
                since,
                problem.isEmpty(),
                problem.map(reason ->
                                ReplyAwaiter.asSentence(
                                        "The copy on %s cannot be used: %s"
                                                .formatted(server, reason)))
                        .orElseGet(() -> describeLoss(server, since) + repairHints()));
    }

    /** A disk that was detached at the last sync may have a file, but of unknown contents. */
    Optional<String> missingDiskProblem(ServerName server, Optional<OutdatedCopies.Copy> recorded) {
        var present = new ArrayList<>(statusOn(server).diskNames());
        recorded.ifPresent(copy -> present.retainAll(copy.diskNames()));
        var missing = new ArrayList<>(OutdatedCopies.disksWithData(state.vm()));
        missing.removeAll(present);
        return missing.isEmpty()
                ? Optional.empty()
                : Optional.of(
                        "it lacks these disks: %s. To start without them, first stop the VM and detach them"
                                .formatted(String.join(", ", missing)));
    }

    /** Names the responding servers whose up-to-date disks might still be repaired. */
    private String repairHints() {
        return state.vm().upToDateServers().stream()
                .filter(statuses::containsKey)
                .flatMap(server ->
                        statusOn(server)
                                .problem()
                                .or(() -> missingDiskProblem(server, Optional.empty()))
                                .map(problem ->
                                        " Server %s is up and should have the up-to-date copy, but %s. Check its storage and mounts first: a repair may lose nothing."
                                                .formatted(server, problem))
                                .stream())
                .collect(joining());
    }

    String describeLoss(ServerName server, Optional<Instant> since) {
        boolean hasSharedDisk = state.spec().hasWritableSharedDisk();
        return "The copy on %s fell behind at %s. Anything that the VM wrote after that may be lost.%s"
                .formatted(
                        server,
                        since.map(time -> time.truncatedTo(ChronoUnit.SECONDS).toString())
                                .orElse("an unknown time"),
                        hasSharedDisk ? " Its shared disks keep their newer contents." : "");
    }
}
