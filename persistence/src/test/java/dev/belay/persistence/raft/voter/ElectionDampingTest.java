package dev.belay.persistence.raft.voter;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.cluster.PeerHints;
import dev.belay.model.ServerName;
import dev.belay.os.TimeMark;
import dev.belay.persistence.raft.TestVoters;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.storage.RaftStorage;
import org.apache.ratis.statemachine.impl.BaseStateMachine;
import org.apache.ratis.util.NetUtils;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ElectionDampingTest {
    private static final Duration CONFIGURED = Duration.ofMillis(400);
    private static final RaftPeerId LEADER = RaftPeerId.valueOf("a");

    private boolean isLeaderAlive = true;
    private boolean isBusy = true;

    /** Each round of waiting reads the hints again. */
    private final AtomicInteger checks = new AtomicInteger();

    private final ElectionDamping damping =
            new ElectionDamping(
                    CONFIGURED,
                    () ->
                            new PeerHints() {
                                @Override
                                public boolean isAlive(ServerName peer) {
                                    return isLeaderAlive && peer.value().equals("a");
                                }

                                @Override
                                public boolean isQuorumBusy() {
                                    checks.incrementAndGet();
                                    return isBusy;
                                }
                            });

    @ParameterizedTest
    @CsvSource({"false, true", "true, false"})
    void deadLeaderOrIdleQuorumDoesNotPostponeAnElection(boolean alive, boolean busy) {
        isLeaderAlive = alive;
        isBusy = busy;
        damping.onLeader(LEADER);
        damping.awaitSlowLeader();
        assertThat(checks).hasValue(1);
    }

    @Test
    void slowLeaderPostponesOneElectionEachTimeItIsHeard() {
        for (int round = 0; round < 2; round++) {
            damping.onLeader(LEADER);
            var startedAt = TimeMark.now();
            damping.awaitSlowLeader();
            assertThat(startedAt.elapsed())
                    .isGreaterThanOrEqualTo(ElectionDamping.MAX_POSTPONEMENT);

            checks.set(0);
            damping.awaitSlowLeader();
            assertThat(checks).hasValue(1);
        }
    }

    /** Also fails if a new version of Ratis no longer has the private field. */
    @Test
    void leaderWaitsLongerForItsFollowersOnlyWhileTheyAreBusy(@TempDir Path directory)
            throws Exception {
        var settings = TestVoters.createUnstarted(directory, 1, defaults -> defaults).settings("a");
        int port =
                NetUtils.createSocketAddr(Objects.requireNonNull(settings.voters().get("a")))
                        .getPort();
        var permit = new VotingPermit();
        permit.grant();
        try (var voter =
                RaftServer.newBuilder()
                        .setServerId(LEADER)
                        .setGroup(RatisConfig.group(settings))
                        .setProperties(RatisConfig.serverProperties(settings, "127.0.0.1", port))
                        .setParameters(
                                VoterRpc.parameters(
                                        permit,
                                        settings,
                                        new ReceivedSnapshots(settings.directory().resolve("tmp"))))
                        .setStateMachine(new BaseStateMachine())
                        .setOption(RaftStorage.StartupOption.FORMAT)
                        .build()) {
            voter.start();
            var division = voter.getDivision(RatisConfig.DEFAULT_GROUP_ID);
            await().atMost(Duration.ofSeconds(60))
                    .until(() -> {
                        damping.adjustTimeout(division);
                        return division.properties().maxRpcTimeoutMs()
                                == ElectionDamping.EXTENDED_TIMEOUT.toMillis();
                    });

            isBusy = false;
            damping.adjustTimeout(division);
            assertThat((long) division.properties().maxRpcTimeoutMs())
                    .isEqualTo(CONFIGURED.toMillis());
        }
    }
}
