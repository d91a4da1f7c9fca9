package dev.belay.feature.site;

import dev.belay.admin.ClusterReader;
import dev.belay.admin.NodeInfo;
import dev.belay.cluster.Singletons;
import dev.belay.config.HostAddress;
import dev.belay.decision.Handover;
import dev.belay.decision.Replication;
import dev.belay.decision.SiteInput;
import dev.belay.decision.VmInput;
import dev.belay.decision.access.Permissions;
import dev.belay.decision.access.Secret;
import dev.belay.decision.site.Sites;
import dev.belay.decision.site.Sites.Site;
import dev.belay.decision.vm.state.VmState;
import dev.belay.feature.vm.VmCreator;
import dev.belay.feature.vm.VmResource;
import dev.belay.http.ApiContext;
import dev.belay.http.Caller;
import dev.belay.http.ExceptionMapper;
import dev.belay.http.HandlerGroup;
import dev.belay.http.Problem;
import dev.belay.http.ProblemException;
import dev.belay.http.ReplyAwaiter;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.spec.VmSpec;
import dev.belay.replica.HypervisorException;
import dev.belay.tls.SelfSignedCertificate;
import java.io.IOException;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeoutException;
import java.util.stream.Stream;

/** What the parts of this feature share on one node. This class is thread-safe. */
final class SiteContext {
    private static final Duration CATCH_UP_TIMEOUT = Duration.ofSeconds(5);
    private static final Caller BELAY =
            new Caller("Belay", Permissions.ALL, true, "", "", Optional.empty());

    private final ApiContext api;
    private final int port;
    private final Duration silence;
    private final Map<String, SiteClient> clients = new ConcurrentHashMap<>();
    private final Map<Secret, SelfSignedCertificate> certificates = new ConcurrentHashMap<>();

    /** The silence is how long the other site may say nothing before it counts as gone. */
    SiteContext(ApiContext api, int port, Duration silence) {
        this.api = api;
        this.port = port;
        this.silence = silence;
    }

    ApiContext api() {
        return api;
    }

    ClusterReader reader() {
        return api.reader();
    }

    int port() {
        return port;
    }

    Duration silence() {
        return silence;
    }

    Sites sites() {
        return api.state(Singletons.SITES);
    }

    VmCreator vms() {
        return new VmCreator(api, BELAY);
    }

    Optional<SelfSignedCertificate> certificate() {
        return sites().certificate()
                .map(stored ->
                        certificates.computeIfAbsent(
                                stored, _ -> SelfSignedCertificate.ofPinned(stored.value())));
    }

    /** Returns the VMs that are shared with any site. */
    List<VmState.Present> sharedVms() {
        return reader().vms().stream().filter(vm -> vm.vm().replication().isPresent()).toList();
    }

    static Replication replicationOf(VmState.Present vm) {
        return vm.vm().replication().orElseThrow();
    }

    Optional<VmState.Present> find(String id) {
        return sharedVms().stream().filter(vm -> replicationOf(vm).id().equals(id)).findFirst();
    }

    /** Like {@link #find}, but empty only if no commit before this call has the VM. Blocks. */
    Optional<VmState.Present> findOrProveAbsent(String id) {
        var found = find(id);
        if (found.isPresent()) {
            return found;
        }
        long barriers = submit(new Sites.Barrier()).barriers();
        if (!HandlerGroup.pollUntil(CATCH_UP_TIMEOUT, () -> sites().barriers() >= barriers)
                || renamedReplications().anyMatch(own -> own.id().equals(id))) {
            throw new ProblemException(ExceptionMapper.notResponding(new TimeoutException()));
        }
        return find(id);
    }

    /** Returns those of the VMs that a rename has deleted, and not yet created again. */
    Stream<Replication> renamedReplications() {
        return reader().unfinishedRenames().values().stream()
                .flatMap(renamed -> renamed.handover().flatMap(Handover::replication).stream());
    }

    /** Blocks, and throws unless the cluster accepts the input. */
    Sites submit(Sites.Input input) {
        return ReplyAwaiter.getOrThrow(
                api.replyAwaiter()
                        .awaitOrThrowNotResponding(
                                api.entities().request(Singletons.SITES, input, Optional.empty())),
                ReplyAwaiter.asConflict(""));
    }

    VmState send(VmName vm, SiteInput input) {
        return send(vm, input, BELAY);
    }

    /** Blocks, and throws unless the VM's entity accepts the input. */
    VmState send(VmName vm, SiteInput input, Caller caller) {
        var audit =
                caller.auditRecord(input instanceof SiteInput.Step step ? step.action() : input);
        return api.replyAwaiter()
                .await(
                        ReplyAwaiter.RequestInfo.idempotent(
                                "%s for vm %s".formatted(audit.requestType(), vm),
                                "/api/v1/replications"),
                        api.entities().request(vm, new VmInput.Site(input), audit),
                        ReplyAwaiter.asConflict("", "See: belay site list"));
    }

    SiteClient.Answer call(String site, String name, Object body) throws IOException {
        return call(site, name, body, SiteClient.TIMEOUT);
    }

    SiteClient.Answer call(String site, String name, Object body, Duration timeout)
            throws IOException {
        var peer =
                sites().find(site)
                        .flatMap(Site::peer)
                        .orElseThrow(() ->
                                new IOException("This cluster is not paired with site " + site));
        return clients.computeIfAbsent(peer.fingerprint(), SiteClient::new)
                .call(peer, name, body, timeout);
    }

    /**
     * Returns where another site reaches this one. Servers come first, because they have the data.
     */
    List<String> ownAddresses(Sites.Settings settings) {
        return !settings.ownAddresses().isEmpty()
                ? settings.ownAddresses()
                : reader().nodes().stream()
                        .sorted(
                                Comparator.comparing(NodeInfo::role)
                                        .thenComparing(node -> node.name().value()))
                        .map(node -> hostOf(node) + ":" + port)
                        .distinct()
                        .limit(SiteMessages.MAX_ADDRESSES)
                        .toList();
    }

    /** A node's API address is more likely to be routed than its cluster address. */
    private static String hostOf(NodeInfo node) {
        return Optional.of(node.apiUrl().replaceFirst("^https?://(\\[.*]|[^:/]*).*", "$1"))
                .filter(host ->
                        SiteMessages.isAddress(host + ":1")
                                && HostAddress.validateJoinAddress(
                                                HostAddress.withoutBrackets(host))
                                        .isEmpty())
                .orElse(HostAddress.withBrackets(HostAddress.withoutBrackets(node.address())));
    }

    /**
     * Returns why a standby could not start on its server. Blocks, and throws if that is unknown.
     */
    Optional<String> obstacleToStart(VmSpec spec, ServerName server) {
        if (!spec.placement().allows(server)) {
            return Optional.of("Its placement excludes %s, which has its disks".formatted(server));
        }
        try {
            vms().requireRunnableOn(spec, server);
            return Optional.empty();
        } catch (ProblemException e) {
            if (isTransient(e)) {
                throw e;
            }
            return Optional.of(describe(e));
        }
    }

    static boolean isTransient(ProblemException failure) {
        return Set.of(
                        Problem.Code.NOT_RESPONDING,
                        Problem.Code.OUTCOME_UNKNOWN,
                        Problem.Code.NOT_READY)
                .contains(failure.problem().code());
    }

    /** Returns what went wrong, for an operator of either site. */
    static String describe(Exception failure) {
        var text =
                failure instanceof ProblemException problem
                        ? problem.problem().detail()
                        : failure instanceof IOException || failure instanceof HypervisorException
                                ? String.valueOf(failure.getMessage())
                                : ExceptionMapper.toProblem(failure, "replication").detail();
        // A standby is checked like a new VM that is placed on its server.
        return SiteClient.textOf(
                text.replace(VmResource.NOTHING_CHANGED, "")
                        .replace("any reachable server in placement.only", "its standby's server")
                        .replace(
                                "specify another bridge for the VM",
                                "map another to it with --network"));
    }

    void close() {
        clients.values().forEach(SiteClient::close);
    }
}
