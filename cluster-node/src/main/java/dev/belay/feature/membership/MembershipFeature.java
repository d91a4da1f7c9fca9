package dev.belay.feature.membership;

import dev.belay.config.HostAddress;
import dev.belay.config.RecoveryNotices;
import dev.belay.decision.membership.NodeRemovalCheck;
import dev.belay.decision.server.ServerState;
import dev.belay.feature.Feature;
import dev.belay.feature.NodeContext;
import dev.belay.http.ApiContext;
import dev.belay.http.Endpoint;
import dev.belay.http.Resource;
import dev.belay.os.PeriodicTask;
import dev.belay.tls.Fingerprint;
import dev.belay.tls.SelfSignedCertificate;
import java.io.IOException;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Sets up the routes and background tasks that add and remove cluster nodes. */
public final class MembershipFeature {
    private static final Logger LOG = LoggerFactory.getLogger(MembershipFeature.class);

    private MembershipFeature() {}

    /**
     * Creates the feature.
     *
     * @param exitForRestart exits this process immediately, so that it restarts with a changed
     *     voting role
     * @param exitAfterRemoval exits this process without a restart, after the node has been removed
     */
    public static Feature of(NodeContext node, Runnable exitForRestart, Runnable exitAfterRemoval) {
        var voterReconciler =
                new VoterReconciler(
                        node.model(), node.journal(), node.settings().intValue("journal.port"));
        return new Feature(
                api -> resources(api, membershipContext(node)),
                node.settings()
                        .savedMembers()
                        .map(savedMembers ->
                                List.of(
                                        new PeriodicTask(
                                                "membership",
                                                "track cluster membership",
                                                new MembershipSync(
                                                                node,
                                                                savedMembers,
                                                                exitForRestart,
                                                                exitAfterRemoval)
                                                        ::reconcile),
                                        new PeriodicTask(
                                                "voters",
                                                "update the voting nodes",
                                                voterReconciler::reconcile)))
                        .orElse(List.of()));
    }

    public static List<Resource> resources(
            ApiContext api, MembershipResource.MembershipContext context) {
        return List.of(new MembershipResource(api, context));
    }

    private static MembershipResource.MembershipContext membershipContext(NodeContext node) {
        var model = node.model();
        return new MembershipResource.MembershipContext(
                node.settings().savedMembers().isPresent(),
                name ->
                        new NodeRemovalCheck(
                                        name,
                                        name.equals(node.settings().self().name())
                                                || model.isReachable(name),
                                        node.journal().isOnlyVoter(name.value()),
                                        node.reader().view().quorum(),
                                        model.server(name).orElseGet(ServerState.Unknown::new),
                                        model.mayBeRunningVms(name))
                                .refusalReason(node.reader().vms()),
                node.settings().recoveryId());
    }

    /**
     * Opens the join port asynchronously and returns its certificate's fingerprint, or empty if the
     * certificate cannot be loaded or created. A failure to bind is only logged.
     */
    public static Optional<Fingerprint> openJoinPort(NodeContext node, Endpoint endpoint) {
        var settings = node.settings();
        var address = HostAddress.withoutBrackets(settings.self().address());
        int port = settings.intValue("cluster.join-port");
        SelfSignedCertificate certificate;
        try {
            certificate =
                    SelfSignedCertificate.loadOrCreate(
                            settings.dataDir(),
                            settings.self().name().value(),
                            address,
                            Instant.now());
        } catch (IOException e) {
            LOG.error("cannot accept join requests: {}", e.toString());
            return Optional.empty();
        }
        JoinPort.open(
                        node.system(),
                        address,
                        port,
                        new MembershipResource(node.apiContext(endpoint), membershipContext(node)),
                        name ->
                                settings.recoveryId()
                                        .flatMap(_ ->
                                                new RecoveryNotices(settings.dataDir()).find(name)),
                        certificate)
                .whenComplete((_, failure) -> {
                    if (failure != null) {
                        LOG.error(
                                "cannot accept join requests on {} port {} (belay.cluster.join-port): {}",
                                address,
                                port,
                                failure.toString());
                    }
                });
        return Optional.of(certificate.fingerprint());
    }
}
