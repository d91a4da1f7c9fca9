package dev.belay.feature.vm;

import dev.belay.admin.ClusterReader;
import dev.belay.admin.EntityRequests;
import dev.belay.admin.ServerQueries;
import dev.belay.cluster.version.ClusterFeature;
import dev.belay.decision.CopyComparison;
import dev.belay.decision.VmInput;
import dev.belay.decision.access.AuditRecord;
import dev.belay.decision.vm.state.ReplicaIds;
import dev.belay.decision.vm.state.VmState;
import dev.belay.entity.Reply;
import dev.belay.http.HandlerGroup;
import dev.belay.job.ComparisonField;
import dev.belay.job.ProgressChannel;
import dev.belay.job.ProgressLine;
import dev.belay.model.ReplicaId;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.os.TimeMark;
import dev.belay.replica.ComparisonRequest;
import dev.belay.server.ServerQueryHandler;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.AtomicReference;
import org.apache.pekko.NotUsed;
import org.apache.pekko.stream.javadsl.Source;

/**
 * Has a VM's servers compare their copies of its disks, and records the outcome in the cluster log
 * (safety rule 48).
 */
record CopyComparer(
        ClusterReader reader, EntityRequests entities, ServerQueries servers, Duration timeout) {
    private static final Duration POLL_INTERVAL = Duration.ofMillis(100);
    private static final Duration RESYNC_START_TIMEOUT = Duration.ofMinutes(2);

    /** Blocks until the comparison has started. The stream ends once any repair has. */
    Reply<Source<ProgressLine, ?>> start(ReplicaIds.Pair pair, ComparisonRequest request) {
        var peerReply = startOn(pair.peer(), request);
        if (!(peerReply instanceof Reply.Done<Source<ProgressLine, ?>>(var peerStream))) {
            return peerReply;
        }
        // The peer's stream carries no data, but must be consumed so that it closes.
        return startOn(pair.primary(), request)
                .map(progress ->
                        progress.merge(peerStream)
                                .flatMapConcat(line ->
                                        line.result().has(ComparisonField.NAME)
                                                ? finish(pair, line)
                                                : Source.single(line)));
    }

    private Reply<Source<ProgressLine, ?>> startOn(ReplicaId replica, ComparisonRequest request) {
        var query = Optional.of(request).filter(_ -> reader.supports(ClusterFeature.COPY_CHECKS));
        var pendingReply =
                servers.openStream(
                        replica.server(),
                        replyTo ->
                                new ServerQueryHandler.VerifyDisks(
                                        replica, request.winner().isPresent(), replyTo, query));
        return VerifyResource.awaitServerReply(
                        replica, HandlerGroup.withTimeout(pendingReply, timeout))
                .map(ProgressChannel::decode);
    }

    private Source<ProgressLine, NotUsed> finish(ReplicaIds.Pair pair, ProgressLine last)
            throws IOException {
        var result = ComparisonField.removeFrom(last);
        return Source.completionStage(record(pair, result))
                .flatMapConcat(failure ->
                        failure.isPresent()
                                ? Source.single(ProgressLine.failed(failure.get()))
                                : awaitOutcome(pair, result, last));
    }

    /** Completes with the reason if the result may not have been recorded. */
    CompletionStage<Optional<String>> record(ReplicaIds.Pair pair, CopyComparison result) {
        return send(
                        entities,
                        pair.primary().vm(),
                        new VmInput.CopiesCompared(pair.primary(), pair.peer(), result))
                .handle((reply, _) ->
                        switch (reply) {
                            case Reply.Done<VmState> _ -> Optional.<String>empty();
                            case Reply.Refused<VmState> refused ->
                                    Optional.of(
                                            refused.message()
                                                    + ". Try again when the VM is protected");
                            case null, default ->
                                    Optional.of(
                                            "the cluster did not confirm that it recorded the result. Try again");
                        });
    }

    static CompletionStage<Reply<VmState>> send(
            EntityRequests entities, VmName vm, VmInput.CopyReport report) {
        return entities.request(
                vm, report, new AuditRecord(Instant.now(), "Belay", "", "", "ReportCopies"));
    }

    private Source<ProgressLine, NotUsed> awaitOutcome(
            ReplicaIds.Pair pair, CopyComparison result, ProgressLine last) {
        if (result.loser().isEmpty()) {
            return Source.single(last);
        }
        var idleSince = new AtomicReference<>(TimeMark.now());
        return Source.single(
                        ProgressLine.ofWarning(
                                "the copies differ; the VM is unprotected until the resync completes"))
                .concat(
                        Source.tick(Duration.ZERO, POLL_INTERVAL, pair)
                                .mapConcat(_ ->
                                        resyncOutcome(pair, result.loser().orElseThrow(), idleSince)
                                                .stream()
                                                .toList())
                                .take(1)
                                .map(isRepaired -> {
                                    last.result().put("repaired", isRepaired);
                                    return last;
                                }));
    }

    /** Returns empty while the resync is still to be expected. */
    private Optional<Boolean> resyncOutcome(
            ReplicaIds.Pair compared, ServerName loser, AtomicReference<TimeMark> idleSince) {
        var state =
                reader.vms().stream()
                        .filter(vm -> vm.name().equals(compared.primary().vm()))
                        .findFirst();
        if (state.filter(vm -> vm.vm().shouldRun()).isEmpty()) {
            return Optional.of(false);
        }
        var resynced = ReplicaIds.syncedPair(state.get()).filter(pair -> !pair.equals(compared));
        if (resynced.isPresent()) {
            // A failover may have reversed the direction.
            return Optional.of(!resynced.get().primary().server().equals(loser));
        }
        if (state.get() instanceof VmState.Syncing) {
            idleSince.set(TimeMark.now());
        }
        return Optional.of(false)
                .filter(_ ->
                        Objects.requireNonNull(idleSince.get()).isOlderThan(RESYNC_START_TIMEOUT));
    }
}
