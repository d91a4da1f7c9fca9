package dev.belay.node;

import dev.belay.admin.AdminActor;
import dev.belay.admin.EntityRequests;
import dev.belay.admin.NodeInfo;
import dev.belay.admin.ServerQueries;
import dev.belay.cluster.NodeDirectory.Node;
import dev.belay.cluster.Singletons;
import dev.belay.decision.Decision.Reason;
import dev.belay.decision.Singleton;
import dev.belay.decision.VmInput;
import dev.belay.decision.access.Asked;
import dev.belay.decision.cluster.ClusterInput;
import dev.belay.decision.cluster.ClusterState;
import dev.belay.decision.server.ServerInput;
import dev.belay.decision.server.ServerState;
import dev.belay.decision.vm.state.VmHistory;
import dev.belay.decision.vm.state.VmState;
import dev.belay.entity.Reply;
import dev.belay.entity.SingletonEntity;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.server.GuestStreams;
import dev.belay.server.ServerDesk;
import dev.belay.vm.VmEntity;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;
import org.apache.pekko.actor.typed.ActorRef;
import org.apache.pekko.actor.typed.ActorSystem;
import org.apache.pekko.actor.typed.javadsl.AskPattern;

/** Turns calls from the features into messages to the {@link AdminActor}, each with a timeout. */
record AdminClient(
        ActorSystem<?> system,
        ActorRef<AdminActor.Command> admin,
        NodeStatus status,
        VmRegister register)
        implements EntityRequests, ServerQueries {
    private static final Duration REQUEST_TIMEOUT = Duration.ofSeconds(8);
    private static final Duration SHOW_TIMEOUT = Duration.ofSeconds(2);

    /** A join registers a key and then a member, and its client waits 15 s for both. */
    private static final Duration KEY_TIMEOUT = Duration.ofSeconds(3);

    private <A> CompletionStage<A> send(
            Function<ActorRef<A>, AdminActor.Command> command, Duration timeout) {
        return AskPattern.ask(admin, command::apply, timeout, system.scheduler());
    }

    @Override
    public CompletionStage<Reply<VmState>> request(VmName vm, VmInput.Request request, Asked by) {
        boolean creates =
                request instanceof VmInput.Create || request instanceof VmInput.CreateWithDisks;
        return (creates ? CompletableFuture.completedFuture(true) : register.knows(vm))
                .thenCompose(known ->
                        known
                                ? this.<Reply<VmState>>send(
                                        replyTo -> new AdminActor.ToVm(vm, request, by, replyTo),
                                        REQUEST_TIMEOUT)
                                : CompletableFuture.completedFuture(
                                        new Reply.Refused<>(Reason.NOT_FOUND, "No such VM")));
    }

    @Override
    public CompletionStage<Reply<NodeInfo>> request(
            ServerName server, ServerInput.Request request, Asked by) {
        var node = status.settings().directory().node(server).orElseThrow();
        return this.<Reply<ServerState>>send(
                        replyTo -> new AdminActor.ToServer(server, request, by, replyTo),
                        REQUEST_TIMEOUT)
                .thenApply(reply ->
                        switch (reply) {
                            case Reply.Done<ServerState>(var state) ->
                                    new Reply.Done<>(status.info(node, Optional.of(state)));
                            case Reply.Refused<ServerState>(var reason, var message) ->
                                    new Reply.Refused<>(reason, message);
                        });
    }

    @Override
    public CompletionStage<Reply<ClusterState>> request(ClusterInput.Request request, Asked by) {
        return send(replyTo -> new AdminActor.ToCluster(request, by, replyTo), REQUEST_TIMEOUT);
    }

    @Override
    public <I, S> CompletionStage<Reply<S>> request(
            Singleton<I, ?, S> singleton, I input, Optional<Asked> by) {
        return send(
                replyTo ->
                        new AdminActor.ToSingleton<>(
                                singleton, new SingletonEntity.Request<>(input, by, replyTo)),
                singleton.equals(Singletons.ENCRYPTION) ? KEY_TIMEOUT : REQUEST_TIMEOUT);
    }

    @Override
    public CompletionStage<Shown> show(VmName vm) {
        return register.knows(vm)
                .thenCompose(known ->
                        known
                                ? askEntity(vm)
                                : CompletableFuture.completedFuture(
                                        new Shown(VmHistory.NEW, true)));
    }

    private CompletionStage<Shown> askEntity(VmName vm) {
        return this.<VmEntity.Shown>send(
                        replyTo -> new AdminActor.ShowVm(vm, replyTo), SHOW_TIMEOUT)
                // Without a quorum it may be an entity that was cut off together with this node.
                .thenApply(shown -> new Shown(shown.state(), status.journal().isLed()))
                .exceptionally(failure -> lastKnown(vm, failure));
    }

    /** That nothing is known here of a VM does not say that there is none. */
    private Shown lastKnown(VmName vm, Throwable failure) {
        var known = status.model().vm(vm);
        if (known instanceof VmState.Absent) {
            throw new CompletionException(failure);
        }
        return new Shown(known, false);
    }

    @Override
    public List<ServerName> reachable() {
        return status.settings().directory().servers().stream()
                .map(Node::name)
                .filter(status::isReachable)
                .toList();
    }

    @Override
    public <A> CompletionStage<A> ask(ServerName server, Question<A> question, Duration timeout) {
        return send(
                replyTo -> new AdminActor.QueryServer(server, question.apply(replyTo)), timeout);
    }

    @Override
    public CompletionStage<Reply<GuestStreams>> open(
            ServerName server, Question<ServerDesk.GuestOpened> question) {
        return open(server, question, Duration.ZERO);
    }

    @Override
    public CompletionStage<Reply<GuestStreams>> open(
            ServerName server, Question<ServerDesk.GuestOpened> question, Duration extra) {
        return ask(server, question, REQUEST_TIMEOUT.plus(extra))
                .thenApply(answer ->
                        answer.refusal()
                                .map(Reply::<GuestStreams>conflict)
                                .orElseGet(
                                        () -> new Reply.Done<>(GuestStreams.of(answer, system))));
    }
}
