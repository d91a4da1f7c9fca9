package dev.belay.persistence.raft.voter;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.persistence.raft.codec.Query;
import dev.belay.persistence.raft.codec.QueryCodec;
import dev.belay.persistence.raft.codec.WireReader;
import dev.belay.persistence.raft.store.JournalReply;
import dev.belay.persistence.raft.store.ReplyCodec;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;

/**
 * Tests the majority rules of {@link VoterConfiguration} and the steps chosen by {@link
 * VoterChangePlanner}.
 */
class VoterConfigurationTest {
    /** Voter IDs. The optional numeric suffix has no effect on these tests. */
    private static final List<String> IDS = List.of("a", "b", "c.2", "d.3", "e.4", "f.5");

    @Test
    void jointConfigurationNeedsOldAndNewMajority() {
        var jointConfiguration =
                new VoterConfiguration(7, voters("a", "b", "d.3"), voters("a", "b", "c.2"));

        assertThat(jointConfiguration.isMajority(Set.of("a", "b")::contains)).isTrue();
        assertThat(jointConfiguration.isMajority(Set.of("a", "d.3")::contains)).isFalse();
        assertThat(jointConfiguration.isMajority(Set.of("a", "c.2")::contains)).isFalse();
        assertThat(jointConfiguration.isMajority(Set.of("a", "c.2", "d.3")::contains)).isTrue();
        assertThat(VoterConfiguration.of(Map.of()).isMajority(_ -> true)).isFalse();
    }

    @Test
    void roundTripsThroughReadResponse() {
        var jointConfiguration =
                new VoterConfiguration(7, voters("a", "b", "d.3"), voters("a", "b", "c.2"));
        var response =
                ReadWithVotersCodec.unwrapReply(
                        ReadWithVotersCodec.wrapReply(jointConfiguration, new byte[] {1, 2}));

        assertThat(response.voters()).contains(jointConfiguration);
        assertThat(response.reply()).containsExactly(1, 2);
    }

    /**
     * {@link ReadWithVotersCodec} requests the voter list by wrapping a query. This test imitates
     * an older release, which does not recognize the wrapper and passes it directly to {@link
     * QueryCodec}.
     */
    @Test
    void olderReleaseRejectsWrappedQueryAndReportsNoVoters() {
        var request = ReadWithVotersCodec.wrapQuery(QueryCodec.encode(new Query.Status()));

        org.assertj.core.api.Assertions.assertThatThrownBy(() -> QueryCodec.decode(request))
                .isInstanceOf(WireReader.MalformedException.class);
        assertThat(
                        ReadWithVotersCodec.unwrapReply(
                                        ReplyCodec.encode(new JournalReply.Malformed("?")))
                                .voters())
                .isEmpty();
    }

    /**
     * Tries every combination of initial and desired voters. Some of the voters that are to be
     * removed may be dead, as long as a majority of the initial voters is alive.
     */
    @Test
    void plannerReachesDesiredVotersInSafeSteps() {
        int caseCount = 0;
        for (var initialVoters : voterSetsOfAtMostFive()) {
            for (var desiredVoters : voterSetsOfAtMostFive()) {
                for (var deadVoters : voterSetsOfAtMostFive()) {
                    if (desiredVoters.isEmpty()
                            || !deadVoters.stream()
                                    .allMatch(id ->
                                            initialVoters.contains(id)
                                                    && !desiredVoters.contains(id))
                            || 2 * deadVoters.size() >= initialVoters.size()) {
                        continue;
                    }
                    assertConverges(initialVoters, desiredVoters, deadVoters);
                    caseCount++;
                }
            }
        }
        assertThat(caseCount).isGreaterThan(4000);
    }

    private static void assertConverges(
            Set<String> initialVoters, Set<String> desiredVoters, Set<String> deadVoters) {
        var current = initialVoters;
        int steps = 0;
        while (!current.equals(desiredVoters)) {
            var plannedVoters =
                    VoterChangePlanner.nextVoters(
                            VoterConfiguration.of(voters(current)),
                            voters(desiredVoters),
                            id -> !deadVoters.contains(id));
            assertThat(plannedVoters)
                    .as(
                            "from %s via %s to %s with dead voters %s",
                            initialVoters, current, desiredVoters, deadVoters)
                    .isPresent();
            var next = plannedVoters.get().keySet();
            long retainedCount = next.stream().filter(current::contains).count();
            long addedCount = next.size() - retainedCount;
            assertThat(addedCount).isLessThanOrEqualTo(1);
            assertThat(addedCount < retainedCount || (current.size() == 1 && next.size() == 2))
                    .as("Ratis accepts the change from %s to %s", current, next)
                    .isTrue();
            current = new HashSet<>(next);
            steps++;
            assertThat(steps).isLessThanOrEqualTo(2 * IDS.size());
        }
    }

    @Test
    void plannerDoesNotAddUnresponsiveVoter() {
        var soleVoter = VoterConfiguration.of(voters("a"));
        var threeVoters = voters("a", "b", "c.2");

        assertThat(
                        VoterChangePlanner.nextVoters(
                                soleVoter, threeVoters, Set.of("a", "b")::contains))
                .isEmpty();
        assertThat(VoterChangePlanner.nextVoters(soleVoter, threeVoters, _ -> true))
                .contains(voters("a", "b"));
        assertThat(
                        VoterChangePlanner.nextVoters(
                                VoterConfiguration.of(threeVoters),
                                voters("a", "b", "d.3"),
                                Set.of("a", "b")::contains))
                .isEmpty();
    }

    @Test
    void plannerWaitsWhileChangeIsInProgress() {
        var jointConfiguration = new VoterConfiguration(7, voters("a", "b"), voters("a"));
        assertThat(
                        VoterChangePlanner.nextVoters(
                                jointConfiguration, voters("a", "b", "c.2"), _ -> true))
                .isEmpty();
    }

    private static List<Set<String>> voterSetsOfAtMostFive() {
        var subsets = new ArrayList<Set<String>>();
        for (int bits = 0; bits < 1 << IDS.size(); bits++) {
            var subset = new HashSet<String>();
            for (int i = 0; i < IDS.size(); i++) {
                if ((bits >> i & 1) == 1) {
                    subset.add(IDS.get(i));
                }
            }
            if (subset.size() <= 5) {
                subsets.add(subset);
            }
        }
        return subsets;
    }

    private static Map<String, String> voters(String... ids) {
        return voters(Set.of(ids));
    }

    private static Map<String, String> voters(Set<String> ids) {
        var voters = new TreeMap<String, String>();
        ids.forEach(id -> voters.put(id, id + ":1"));
        return voters;
    }
}
