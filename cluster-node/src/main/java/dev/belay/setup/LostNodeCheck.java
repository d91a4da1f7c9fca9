package dev.belay.setup;

import dev.belay.cluster.NodeDirectory.Node;
import dev.belay.cluster.liveness.ConnectErrors;
import dev.belay.config.NodeSettings;
import dev.belay.setup.LocalHost.SetupException;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/**
 * Refuses a recovery while a node that would be given up responds (safety rule 36). Silence proves
 * nothing, so the operator must still confirm that the nodes are off.
 *
 * @param wipedNodes the nodes whose machines may be on, as long as Belay does not run there
 */
record LostNodeCheck(NodeSettings settings, List<String> wipedNodes) {
    private static final int TIMEOUT_MILLIS = 2000;

    private enum Response {
        ACCEPTED,
        REFUSED,
        NONE
    }

    void requireSilence(List<Node> nodes) {
        // The join port bypasses the tunnel, which may be down while this node is stopped.
        var ports =
                List.of(
                        settings.livenessPorts().node(),
                        settings.livenessPorts().watchdogs(),
                        settings.intValue("cluster.join-port"));
        var probes = new LinkedHashMap<Node, List<CompletableFuture<Response>>>();
        for (var node : nodes) {
            probes.put(
                    node,
                    ports.stream()
                            .map(port ->
                                    CompletableFuture.supplyAsync(
                                            () -> probe(node, port), Thread::startVirtualThread))
                            .toList());
        }
        probes.forEach((node, responses) ->
                check(node, responses.stream().map(CompletableFuture::join).toList()));
    }

    private void check(Node node, List<Response> responses) {
        if (responses.contains(Response.ACCEPTED)) {
            throw new SetupException(
                    "%s (%s) is still running Belay or its VMs. If more than half of the voting nodes can run, start them instead. Otherwise, power it off first"
                            .formatted(node.name(), node.address()));
        }
        if (responses.contains(Response.REFUSED) && !wipedNodes.contains(node.name().value())) {
            throw new SetupException(
                    "A machine responds at the address of %1$s (%2$s). Start its node, or power it off. If it has no data of this cluster and runs none of its VMs, add --wiped %1$s"
                            .formatted(node.name(), node.address()));
        }
    }

    private static Response probe(Node node, int port) {
        try (var socket = new Socket()) {
            socket.connect(new InetSocketAddress(node.address(), port), TIMEOUT_MILLIS);
            return Response.ACCEPTED;
        } catch (IOException e) {
            return ConnectErrors.isRefused(e) ? Response.REFUSED : Response.NONE;
        }
    }
}
