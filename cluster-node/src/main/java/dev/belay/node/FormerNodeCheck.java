package dev.belay.node;

import dev.belay.cluster.NodeDirectory;
import dev.belay.cluster.NodeDirectory.Node;
import dev.belay.config.HostAddress;
import dev.belay.config.Manual;
import dev.belay.config.NodeSettings;
import dev.belay.config.RecoveryNotices;
import dev.belay.model.ServerName;
import dev.belay.os.DurableFile;
import dev.belay.os.PeriodicTask;
import dev.belay.qemu.UnattendedReplicas;
import dev.belay.tls.ClientTls;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Predicate;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Asks the silent servers whether one of them has recovered the cluster without this node (safety
 * rule 36). If so, the node kills its VMs and stays off for good.
 *
 * @param isSilent a survivor sends no beacons to former nodes
 * @param exit ends the process without a restart
 */
record FormerNodeCheck(NodeSettings settings, Predicate<ServerName> isSilent, Runnable exit) {
    private static final Logger LOG = LoggerFactory.getLogger(FormerNodeCheck.class);
    private static final Duration INTERVAL = Duration.ofSeconds(3);
    private static final int CONNECT_TIMEOUT_MILLIS = 500;
    private static final int READ_TIMEOUT_MILLIS = 3000;
    private static final int MAX_RESPONSE_BYTES = 2048;

    PeriodicTask task() {
        return new PeriodicTask(
                "former-node",
                "look for a recovered cluster",
                INTERVAL,
                () -> INTERVAL,
                this::askSilentServers);
    }

    void stopIfGivenUp() {
        if (Files.exists(marker())) {
            stop();
        }
    }

    void askSilentServers() {
        var answers =
                settings.nodeDirectory().nodes().stream()
                        .filter(node ->
                                node.role() == NodeDirectory.Role.SERVER
                                        && !node.name().equals(settings.self().name())
                                        && isSilent.test(node.name()))
                        .map(node ->
                                CompletableFuture.runAsync(
                                        () -> ask(node), Thread::startVirtualThread))
                        .toList();
        answers.forEach(CompletableFuture::join);
    }

    private void ask(Node peer) {
        var statement = RecoveryNotices.statement(peer.name(), settings.self().name());
        try {
            var response = fetchNotice(peer);
            if (!response.contains(statement + "\n")
                    || !response.endsWith(
                            LocalTunnel.proofFor(settings, peer.name(), statement).orElse(""))) {
                return;
            }
        } catch (IOException _) {
            return;
        }
        try {
            DurableFile.write(marker(), statement + "\n");
        } catch (IOException e) {
            LOG.warn("cannot write {}: {}", marker(), e.toString());
        }
        stop();
    }

    /** The proof authenticates the notice, so any certificate will do. */
    private String fetchNotice(Node peer) throws IOException {
        var host = HostAddress.withoutBrackets(peer.address());
        int port = settings.intValue("cluster.join-port");
        try (var plain = new Socket()) {
            plain.connect(new InetSocketAddress(host, port), CONNECT_TIMEOUT_MILLIS);
            plain.setSoTimeout(READ_TIMEOUT_MILLIS);
            try (var socket =
                    ClientTls.pinnedOrTrustingAll(Optional.empty())
                            .getSocketFactory()
                            .createSocket(plain, host, port, true)) {
                socket.getOutputStream()
                        .write(
                                "GET %s%s HTTP/1.1\r\nHost: belay\r\nConnection: close\r\n\r\n"
                                        .formatted(RecoveryNotices.PATH, settings.self().name())
                                        .getBytes(StandardCharsets.US_ASCII));
                return new String(
                        socket.getInputStream().readNBytes(MAX_RESPONSE_BYTES),
                        StandardCharsets.US_ASCII);
            }
        }
    }

    private void stop() {
        LOG.error(
                "The cluster was recovered without this node, so it kills its VMs and stays off. Its disks are kept. To reuse it, see {}. To give up the recovered cluster instead, power that off, and delete {}",
                Manual.pagePath("recovery.md"),
                marker());
        new UnattendedReplicas(settings.runDir()).killAll();
        exit.run();
    }

    private Path marker() {
        return settings.dataDir().resolve("given-up");
    }
}
