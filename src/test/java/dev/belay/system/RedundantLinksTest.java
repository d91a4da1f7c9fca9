package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.lab.Lab;
import dev.belay.lab.Lab.Direction;
import dev.belay.lab.LinkFault;
import dev.belay.os.Await;
import java.io.IOException;
import java.nio.file.Files;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Callable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** Breaks one of two cluster links under a lockstep VM and a mirrored VM. */
@Tag("network")
class RedundantLinksTest {
    private static final String LINKS = "/api/v1/cluster/links";
    private static final Duration TIMEOUT = Duration.ofSeconds(90);

    @RegisterExtension
    static final LabExtension LAB =
            new LabExtension(
                    "links",
                    options -> options.withLinks(2).withSettings("belay.calm.cool-down = 1s"));

    private static Lab lab;
    private static ClusterDriver cluster;
    private static MirroredVmDriver mirrored;
    private static LockstepVmDriver twin;
    private static String subnet;

    @BeforeAll
    static void createVms() {
        lab = LAB.lab();
        cluster = new ClusterDriver(lab);
        mirrored = MirroredVmDriver.create(cluster, "mirrored");
        twin = LockstepVmDriver.create(lab);
        subnet = lab.get(LINKS).orElseThrow().at("/links/0/subnet").asString();
    }

    @AfterAll
    static void closeClient() {
        if (twin != null) {
            twin.close();
        }
    }

    @AfterEach
    void repair() {
        twin.restoreHealth();
        mirrored.awaitMirrored();
        awaitAllPathsUp();
    }

    private static List<String> pathStates() {
        return lab.get(LINKS).orElseThrow().findValuesAsString("state");
    }

    private static void awaitAllPathsUp() {
        await().pollInterval(Duration.ofMillis(500))
                .atMost(TIMEOUT)
                .untilAsserted(() -> assertThat(pathStates()).hasSize(12).containsOnly("UP"));
    }

    private static void awaitConcern(String text) {
        await().pollInterval(Duration.ofMillis(500))
                .atMost(TIMEOUT)
                .untilAsserted(() -> assertThat(cluster.overview()).contains(text));
    }

    private static List<Object> roles() {
        return List.of(
                cluster.epoch("mirrored"),
                cluster.vm("mirrored").path("secondary"),
                cluster.epoch("twin"),
                twin.secondary(),
                lab.raftTerm("witness"));
    }

    private static void assertUnnoticed(Await.Step disruption) throws IOException {
        // Leadership returns to the witness by itself, which also starts a new term.
        await().atMost(TIMEOUT)
                .ignoreExceptions()
                .until(() -> cluster.raftLeader().equals("witness"));
        var before = roles();
        try (var writer = new ContinuousClient(mirrored.guest().address(), 8)) {
            disruption.run();
            writer.awaitMoreReplies(20);
            twin.awaitReplies();
        }
        assertThat(roles()).as("epochs, secondaries and the Raft term").isEqualTo(before);
    }

    private static void breakLinkInUse(String node, LinkFault fault, Direction direction) {
        int link = lab.linkInUse(node, "bravo");
        lab.cutLink(node, link, fault, direction);
        await().pollInterval(Duration.ofMillis(500))
                .atMost(TIMEOUT)
                .until(() -> pathStates().contains(fault == LinkFault.LOSSY ? "LOSSY" : "DOWN"));
        assertThat(lab.linkInUse(node, "bravo")).as("%s %s", fault, direction).isNotEqualTo(link);
        lab.healLink(node, link);
        awaitAllPathsUp();
    }

    @Test
    void noKindOfFaultIsNoticed() throws IOException {
        for (var fault : LinkFault.values()) {
            assertUnnoticed(() -> breakLinkInUse("alpha", fault, Direction.BOTH));
        }
        assertUnnoticed(() -> breakLinkInUse("alpha", LinkFault.SILENT, Direction.IN));
        assertUnnoticed(() -> breakLinkInUse("witness", LinkFault.SILENT, Direction.OUT));
    }

    @Test
    void encryptionIsSwitchedOnAndOffWithoutTheMainLink() throws IOException {
        assertUnnoticed(() -> {
            lab.cutLink("alpha", 1, LinkFault.SILENT, Direction.BOTH);
            assertThat(cluster.belay("cluster encrypt")).contains("is encrypted");
            lab.healLink("alpha", 1);
            awaitAllPathsUp();
            cluster.belay("cluster link add --prefer " + subnet);
            awaitTrafficOn("cl1", "cl0");
            cluster.belay("cluster link add " + subnet);
            awaitTrafficOn("cl0", "cl1");
            breakLinkInUse("alpha", LinkFault.CARRIER, Direction.BOTH);
            lab.cutLink("alpha", 1, LinkFault.SILENT, Direction.BOTH);
            awaitConcern("The main cluster link is down");
            assertThat(runOn("alpha", "ip route get " + lab.clusterAddress("bravo")))
                    .contains("belay0");
            assertThat(cluster.belay("cluster encrypt --off")).contains("no longer encrypted");
        });
    }

    /** Reads the NICs' counters, because a tunnel could ignore the routes. */
    private static void awaitTrafficOn(String busyNic, String idleNic) {
        var script =
                "sent() { cat /sys/class/net/$1/statistics/tx_bytes; }; a=$(sent %1$s) b=$(sent %2$s); sleep 2; echo $((($(sent %1$s) - a) / ($(sent %2$s) - b + 1)))"
                        .formatted(busyNic, idleNic);
        await().atMost(TIMEOUT).until(() -> Long.parseLong(runOn(twin.primary(), script)) >= 2);
    }

    private static String runOn(String node, String command) throws IOException {
        return Script.run("ip", "netns", "exec", lab.namespace(node), "sh", "-ec", command);
    }

    @Test
    void nodeBootsWithEitherLinkDead() {
        for (int link : List.of(1, 2)) {
            lab.cutPower("witness");
            lab.healNetwork("witness");
            lab.cutLink("witness", link, LinkFault.SILENT, Direction.BOTH);
            lab.start("witness");
            lab.awaitReady(TIMEOUT);
            awaitConcern(
                    link == 1
                            ? "The main cluster link is down"
                            : "Cluster link " + subnet + " is down");
        }
    }

    /** A network manager removes the address of a NIC without a carrier. */
    @Test
    void nodeRestartsWithoutItsAddressOnAnyNic() throws IOException {
        var address = lab.clusterAddress("witness") + "/24 dev cl0";
        var alphaAddress = lab.clusterAddress("alpha") + "/24 dev cl0";
        try {
            assertUnnoticed(() -> {
                runOn("witness", "ip address del " + address);
                runOn("alpha", "ip address del " + alphaAddress);
                await().atMost(TIMEOUT)
                        .during(Duration.ofSeconds(3))
                        .pollInterval(Duration.ofMillis(500))
                        .until(() -> Collections.frequency(pathStates(), "DOWN") == 6);
            });
            lab.killProcesses("witness");
            runOn(
                    "witness",
                    "ip route flush table 7355; ip route del local %s table local"
                            .formatted(lab.clusterAddress("witness")));
            lab.start("witness");
            lab.awaitReady(TIMEOUT);
        } finally {
            runOn("witness", "ip address add " + address);
            runOn("alpha", "ip address add " + alphaAddress);
        }
    }

    @Test
    void damagedLinksFileKeepsTheRoutesInUse() throws IOException {
        lab.cutLink("witness", 1, LinkFault.SILENT, Direction.BOTH);
        awaitConcern("The main cluster link is down");
        var file = lab.dataDirectory("witness").resolve("links");
        var content = Files.readString(file);
        var prober = proberOn("witness");
        Files.writeString(file, "damaged");
        lab.crashNodeProcess("witness");
        await().atMost(TIMEOUT).until(() -> Files.readString(file).equals(content));
        lab.awaitReady(TIMEOUT);
        assertThat(proberOn("witness")).isPresent().isEqualTo(prober);
    }

    @Test
    void killedProberIsReplacedAndTheLastWorkingLinkStays() throws IOException {
        assertUnnoticed(() -> {
            lab.cutLink("alpha", 1, LinkFault.SILENT, Direction.BOTH);
            awaitConcern("The main cluster link is down");
            assertThat(RawApi.call(lab, "DELETE", LINKS + "?subnet=" + subnet, "").errorText())
                    .contains("last working link");
            var prober = proberOn("alpha").orElseThrow();
            prober.destroyForcibly();
            await().atMost(TIMEOUT)
                    .until(() ->
                            proberOn("alpha").filter(other -> !other.equals(prober)).isPresent());
        });
    }

    private static Optional<ProcessHandle> proberOn(String node) {
        return lab.processIds(node).stream()
                .flatMap(pid -> ProcessHandle.of(pid).stream())
                .filter(process -> process.info().command().orElse("").endsWith("belay-links"))
                .findFirst();
    }

    @Test
    void directCableIsAddedAndRemovedUnderLoad() throws IOException {
        runOn(
                "alpha",
                "sysctl -q net.ipv4.conf.all.rp_filter=1; ip link add cable mtu 9000 up type veth peer cable mtu 9000 netns %s; ip address add 10.93.0.1/30 dev cable"
                        .formatted(lab.namespace("bravo")));
        try {
            addAndRemoveCable();
        } finally {
            runOn("alpha", "sysctl -q net.ipv4.conf.all.rp_filter=0; ip link delete cable");
        }
    }

    private static void addAndRemoveCable() throws IOException {
        runOn("bravo", "ip link set cable up; ip address add 10.93.0.2/30 dev cable");
        Callable<Boolean> usesCable =
                () ->
                        runOn("alpha", "ip route show table all " + lab.clusterAddress("bravo"))
                                .contains("cable");
        assertUnnoticed(() -> {
            assertThat(cluster.belay("cluster link add 10.93.0.0/30 --prefer"))
                    .contains("does not reach witness")
                    .doesNotContain("DOWN");
            await().atMost(TIMEOUT).until(usesCable);
            runOn("bravo", "ip link set cable down");
            awaitConcern("Cluster link 10.93.0.0/30 is down");
            runOn("bravo", "ip link set cable up");
            await().pollInterval(Duration.ofSeconds(1)).atMost(TIMEOUT).until(usesCable);
            cluster.belay("cluster link remove 10.93.0.0/30");
            await().atMost(TIMEOUT).until(() -> !usesCable.call());
            cluster.belay("cluster link remove " + subnet);
            await().atMost(TIMEOUT)
                    .until(() ->
                            proberOn("alpha").isEmpty()
                                    && !runOn("alpha", "ip rule; ip route show table all")
                                            .contains("7355"));
            cluster.belay("cluster link add " + subnet);
        });
    }
}
