package dev.belay.cli.update;

import com.fasterxml.jackson.databind.JsonNode;
import dev.belay.cli.client.ApiClient.Answer;
import dev.belay.cli.client.CliException;
import dev.belay.cli.common.Durations;
import dev.belay.cli.common.Environment;
import dev.belay.cli.common.Session;
import dev.belay.cli.common.Target;
import dev.belay.cli.common.WaitLimit;
import dev.belay.cluster.Build;
import dev.belay.installed.InstalledVersions;
import dev.belay.installed.InstalledVersions.Installed;
import dev.belay.installed.InstalledVersions.Which;
import dev.belay.os.TimeMark;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.ArgGroup;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** {@code belay update}. */
@Command(
        name = "update",
        description = {
            "Restart the local node with the newly installed Belay version. VMs keep running.",
            "Run as root, on one machine at a time. The update is refused while a node is down, a VM is syncing, or a VM with a shared disk is running on this server."
        })
public final class UpdateCommand implements Callable<Integer> {
    private static final String VERSIONS = "/cluster/version";
    private static final Duration LOOK = Duration.ofMillis(250);
    private static final int LOOKS = 20;

    private final NodeService service;
    private final Optional<InstalledVersions> versions;
    @Mixin private final Target target;

    @ArgGroup private Instead instead = new Instead();

    @Option(
            names = "--timeout",
            paramLabel = "<seconds>",
            converter = Durations.Seconds.class,
            description =
                    "Maximum time to wait for all VMs to be protected again. Default: 600, extended to cover syncs")
    private @Nullable Integer timeout;

    @Option(
            names = "--anyway",
            description =
                    "Update even if VMs with shared disks are running here. They reboot if the node is slow to start")
    private boolean anyway;

    private static final class Instead {
        @Option(
                names = "--back",
                description =
                        "Roll back to the previous version. Possible until the update is final, even with a node down, provided the cluster keeps quorum without the local node")
        private boolean back;

        @Option(
                names = "--finish",
                description =
                        "Once all nodes are updated, finalize the update now instead of after ten minutes")
        private boolean finish;
    }

    public UpdateCommand(Environment environment) {
        this(environment, new SystemdNode(), InstalledVersions.here());
    }

    UpdateCommand(
            Environment environment, NodeService service, Optional<InstalledVersions> versions) {
        target = new Target(environment, true);
        this.service = service;
        this.versions = versions;
    }

    @Override
    public Integer call() {
        return target.run(session -> {
            if (instead.finish) {
                var answer = session.client().change("POST", VERSIONS + "/finish");
                session.printLine(
                        answer, () -> "The update is final. Nodes can no longer be rolled back.");
            } else if (instead.back) {
                goBack(session);
            } else {
                update(session);
            }
        });
    }

    private void update(Session session) throws IOException, InterruptedException {
        var node = session.client().get("/health/ready").body().path("node").asText();
        var newest = versions.flatMap(all -> all.get(Which.NEWEST));
        if (service.runsFrom(newest.map(Installed::folder).orElseGet(UpdateCommand::ownFolder))) {
            session.err().println("%s is already running %s.".formatted(node, release()));
        } else {
            new UpdateGuard(session).check(node);
            spareSharedDisks(Optional.of(session.client().get("/vms")), node);
            newest.ifPresent(version -> versions.orElseThrow().choose(version));
            restart(session, node, release());
        }
        tellHowFar(session);
    }

    private void goBack(Session session) throws IOException, InterruptedException {
        var previous =
                versions.flatMap(all -> all.get(Which.PREVIOUS))
                        .orElseThrow(() ->
                                new CliException(
                                        "This machine has no previous version to roll back to.",
                                        "Only the Debian package keeps the previous version, and only until the update is final."));
        // A node that does not start with the new version answers nothing, and needs this most.
        var ready = session.client().look("/health/ready").map(Answer::body);
        if (ready.isPresent()) {
            session.client()
                    .find(VERSIONS)
                    .map(answer -> answer.body().path("version").asInt())
                    .filter(version -> version > previous.speaks())
                    .ifPresent(_ -> {
                        throw new CliException(
                                "Cannot roll back to %s: the update is final, and that release does not support the new cluster version."
                                        .formatted(plain(previous.name())),
                                "");
                    });
        }
        if (service.needs().version() > previous.speaks()) {
            throw new CliException(
                    "Cannot roll back to %s: the local node has already acknowledged a new cluster version, which that release does not support."
                            .formatted(plain(previous.name())),
                    "The update becomes final once all nodes have acknowledged it. To retry now and see which node is blocking it: belay update --finish");
        }
        var unknown = service.settingsUnknownTo(previous.folder());
        if (!unknown.isEmpty()) {
            throw new CliException(
                    "Nothing was changed: %s does not support %s and would fail to start."
                            .formatted(plain(previous.name()), String.join(", ", unknown)),
                    "Remove the unsupported settings from /etc/belay/belay.conf first.");
        }
        var node = ready.map(body -> body.path("node").asText()).orElse("The local node");
        if (ready.isPresent() && service.runsFrom(previous.folder())) {
            versions.orElseThrow().choose(previous);
            session.err()
                    .println("%s is already running %s.".formatted(node, plain(previous.name())));
            return;
        }
        session.client()
                .look("/servers")
                .ifPresent(nodes -> UpdateGuard.refuseWithoutMajority(nodes.body(), node));
        spareSharedDisks(session.client().look("/vms"), node);
        versions.orElseThrow().choose(previous);
        restart(session, node, plain(previous.name()));
    }

    /**
     * @param vms empty: the node does not answer, and has to go back all the same
     */
    private void spareSharedDisks(Optional<Answer> vms, String node) {
        if (!anyway) {
            vms.ifPresent(answer -> UpdateGuard.refuseWithSharedDisks(answer.body(), node));
        }
    }

    private void restart(Session session, String node, String release)
            throws IOException, InterruptedException {
        var before = session.client().look("/vms").map(UpdateProgress::vms);
        var progress =
                new UpdateProgress(
                        session,
                        node,
                        before.orElse(Map.of()),
                        TimeMark.now(),
                        new WaitLimit(timeout, 600));
        session.client()
                .look("/servers")
                .flatMap(nodes -> UpdateGuard.warning(nodes.body(), node))
                .ifPresent(session.err()::println);
        session.err().flush();
        service.restart();
        progress.awaitNode(release);
        progress.awaitCover();
    }

    /** Where the jars of this program are, unless a Debian package brought it. */
    private static Path ownFolder() {
        var root = Path.of(System.getProperty("belay.root", ""));
        if (Files.exists(root.resolve("docker"))) {
            throw new CliException(
                    "A container cannot be updated in place. Replace it using the new image.",
                    "See docker.md in the manual for how to keep its VMs running meanwhile.");
        }
        return Files.exists(root.resolve("lib")) ? root : root.resolve("target");
    }

    private static void tellHowFar(Session session) throws InterruptedException {
        var answer = session.client().find(VERSIONS);
        // The node that was asked sees only a moment later that it was the last one.
        for (int looks = 0;
                looks < LOOKS && answer.filter(UpdateCommand::isSettled).isEmpty();
                looks++) {
            Thread.sleep(LOOK);
            answer = session.client().find(VERSIONS);
        }
        if (answer.isPresent()) {
            var seen = answer.get();
            session.printLine(seen, () -> howFar(seen.body(), release(), Instant.now()));
        }
    }

    private static boolean isSettled(Answer answer) {
        var versions = answer.body();
        return versions.path("next").isNull()
                || versions.path("due").isTextual()
                || !others(versions, release()).isEmpty();
    }

    private static List<String> others(JsonNode versions, String release) {
        return versions.path("nodes")
                .valueStream()
                .filter(node -> !plain(node.path("release").asText()).equals(release))
                .map(node -> node.path("name").asText())
                .toList();
    }

    static String howFar(JsonNode versions, String release, Instant now) {
        var others = others(versions, release);
        int all = versions.path("nodes").size();
        if (!others.isEmpty()) {
            return "%d of %d nodes %s %s. Next: %s."
                    .formatted(
                            all - others.size(),
                            all,
                            all - others.size() == 1 ? "has" : "have",
                            release,
                            String.join(", ", others));
        }
        var due = versions.path("due");
        if (!due.isTextual()) {
            return "All nodes have %s.".formatted(release);
        }
        return "All nodes have %s. The update becomes final in %s. To finalize it now: belay update --finish"
                .formatted(release, inWords(Duration.between(now, Instant.parse(due.asText()))));
    }

    private static String inWords(Duration time) {
        long minutes = Math.ceilDiv(Math.max(1, time.toSeconds()), 60);
        return minutes == 1 ? "a minute" : minutes == 10 ? "ten minutes" : minutes + " minutes";
    }

    /** This program's own, as people call it. */
    private static String release() {
        return plain(Build.own().release());
    }

    /** What is between two releases is called as the one that it becomes. */
    private static String plain(String version) {
        return version.replaceFirst("[-~].*", "");
    }
}
