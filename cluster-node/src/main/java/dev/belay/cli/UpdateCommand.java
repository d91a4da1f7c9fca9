package dev.belay.cli;

import com.fasterxml.jackson.databind.JsonNode;
import dev.belay.cli.ApiClient.Answer;
import dev.belay.cli.CliCommands.Environment;
import dev.belay.cluster.Build;
import dev.belay.installed.InstalledVersions;
import dev.belay.installed.InstalledVersions.Installed;
import dev.belay.installed.InstalledVersions.Which;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.Callable;
import picocli.CommandLine.ArgGroup;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** {@code belay update}. */
@Command(
        name = "update",
        description = {
            "Let this machine's node go on with the version of Belay that is installed, while its VMs run.",
            "Run it as root on one machine after the other. It refuses while a node is missing, a VM is getting its second copy, or one with a shared disk runs here."
        },
        mixinStandardHelpOptions = true)
final class UpdateCommand implements Callable<Integer> {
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
            defaultValue = "600",
            converter = Seconds.class,
            description =
                    "Wait no longer than this until all VMs are covered again; default: ${DEFAULT-VALUE}")
    private int timeout;

    @Option(
            names = "--anyway",
            description =
                    "Also while VMs with a shared disk run here. They reboot if the node starts slowly")
    private boolean anyway;

    private static final class Instead {
        @Option(
                names = "--back",
                description =
                        "Return to the version that ran before. That works until the update is final, and also while a node is missing if the others are a majority without this one")
        private boolean back;

        @Option(
                names = "--finish",
                description =
                        "When all nodes are updated: make that final now, and not ten minutes later")
        private boolean finish;
    }

    UpdateCommand(Environment environment) {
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
                session.print(
                        answer,
                        () ->
                                session.out()
                                        .println(
                                                "The update is final: no node can go back to the version before."));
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
            session.err().println("%s has %s already.".formatted(node, release()));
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
                                        "There is no version on this machine to go back to.",
                                        "Only Debian's package keeps the version before, until the update is final."));
        // A node that does not start with the new version answers nothing, and needs this most.
        var ready = session.client().look("/health/ready").map(Answer::body);
        if (ready.isPresent()) {
            session.client()
                    .find(VERSIONS)
                    .map(answer -> answer.body().path("version").asInt())
                    .filter(version -> version > previous.speaks())
                    .ifPresent(_ -> {
                        throw new CliException(
                                "There is no way back to %s: the update is final, and the cluster uses what that does not understand."
                                        .formatted(plain(previous.name())),
                                "");
                    });
        }
        if (service.needs().version() > previous.speaks()) {
            throw new CliException(
                    "There is no way back to %s: this machine's node has noted that the cluster is about to use what that does not understand."
                            .formatted(plain(previous.name())),
                    "The update becomes final as soon as all nodes have noted it. To try that now, and hear which one cannot: belay update --finish");
        }
        var unknown = service.settingsUnknownTo(previous.folder());
        if (!unknown.isEmpty()) {
            throw new CliException(
                    "Nothing was changed: %s does not know %s, and would not start."
                            .formatted(plain(previous.name()), String.join(", ", unknown)),
                    "Take that out of /etc/belay/belay.conf first.");
        }
        var node = ready.map(body -> body.path("node").asText()).orElse("This machine's node");
        if (ready.isPresent() && service.runsFrom(previous.folder())) {
            versions.orElseThrow().choose(previous);
            session.err().println("%s has %s already.".formatted(node, plain(previous.name())));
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
                        System.nanoTime(),
                        Duration.ofSeconds(timeout));
        session.client()
                .look("/servers")
                .flatMap(nodes -> UpdateGuard.price(nodes.body(), node))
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
                    "A container's files never change: it gets a new version as a whole.",
                    "How, while its VMs run on elsewhere, is in docker.md of the manual.");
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
            session.print(
                    seen,
                    () -> session.out().println(howFar(seen.body(), release(), Instant.now())));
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
        return "All have %s.%s"
                .formatted(
                        release,
                        due.isTextual()
                                ? " In %s that is for good (now: belay update --finish)."
                                        .formatted(
                                                inWords(
                                                        Duration.between(
                                                                now, Instant.parse(due.asText()))))
                                : "");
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
