package dev.belay.lab;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests the names, addresses and voters that are chosen for a lab, a test cluster on one machine.
 */
class LabPlanTest {
    @Test
    void allNodesVoteInThreeNodeLab() {
        var nodes = LabPlan.nodes(2, 1);

        assertThat(nodes)
                .containsExactly(
                        new LabPlan.PlannedNode("alpha", LabPlan.Role.SERVER, true, 0),
                        new LabPlan.PlannedNode("bravo", LabPlan.Role.SERVER, true, 1),
                        new LabPlan.PlannedNode("witness", LabPlan.Role.WITNESS, true, 2));
    }

    @ParameterizedTest
    @CsvSource({
        "1, 0, alpha",
        "2, 0, alpha bravo",
        "3, 0, alpha bravo charlie",
        "3, 1, alpha bravo witness",
        "4, 0, alpha bravo charlie",
        "4, 1, alpha bravo charlie delta witness",
        "2, 2, alpha witness witness2",
        "10, 1, alpha bravo charlie delta witness",
        "1, 5, witness witness2 witness3 witness4 witness5",
    })
    void picksAtMostFiveVotersAndPrefersWitnesses(
            int serverCount, int witnessCount, String expectedVoters) {
        var names =
                LabPlan.nodes(serverCount, witnessCount).stream()
                        .filter(LabPlan.PlannedNode::voter)
                        .map(LabPlan.PlannedNode::name)
                        .toList();

        assertThat(names).containsExactlyInAnyOrder(expectedVoters.split(" "));
    }

    @ParameterizedTest
    @CsvSource({"0, 1", "21, 1", "2, -1", "2, 6"})
    void rejectsInvalidNodeCounts(int serverCount, int witnessCount) {
        assertThatThrownBy(() -> LabPlan.nodes(serverCount, witnessCount))
                .isInstanceOf(LabException.class)
                .hasMessageContaining("a lab must have");
    }

    @Test
    void derivesAddressesFromLabNumber() {
        assertThat(LabPlan.clusterAddress(7, 0)).isEqualTo("10.90.7.11");
        assertThat(LabPlan.clientAddress(7, 2)).isEqualTo("10.91.7.13");
        assertThat(LabPlan.gateway(7)).isEqualTo("10.91.7.1");
        assertThat(LabPlan.mac(7, 1, 2)).isEqualTo("02:be:1a:07:01:0d");
    }

    @Test
    void guestsGetTheLowestFreeAddress() {
        assertThat(LabPlan.firstFreeGuestAddress(3, List.of())).isEqualTo("10.91.3.101");
        assertThat(LabPlan.firstFreeGuestAddress(3, List.of("10.91.3.101", "10.91.3.103")))
                .isEqualTo("10.91.3.102");
    }

    @Test
    void labsGetTheLowestFreeNumber() {
        assertThat(LabPlan.firstFreeLabNumber(List.of())).isZero();
        assertThat(LabPlan.firstFreeLabNumber(List.of(0, 1, 3))).isEqualTo(2);
        var allNumbers = java.util.stream.IntStream.rangeClosed(0, 99).boxed().toList();
        assertThatThrownBy(() -> LabPlan.firstFreeLabNumber(allNumbers))
                .isInstanceOf(LabException.class);
    }

    @ParameterizedTest
    @ValueSource(strings = {"", "Lab", "1st", "a b", "a/b", "..", "a-", "abcdefghijklmnopqrstu"})
    void rejectsInvalidLabName(String name) {
        assertThatThrownBy(() -> LabPlan.requireValidLabName(name))
                .isInstanceOf(LabException.class);
    }

    @Test
    void interfaceNamesFitKernelLimit() {
        var maxLength = 15;
        assertThat(LabPlan.uplinkName(99, 14)).hasSizeLessThanOrEqualTo(maxLength);
        for (var node : LabPlan.nodes(10, 5)) {
            assertThat(LabPlan.switchPortName(node.name())).hasSizeLessThanOrEqualTo(maxLength);
            // A dash would break the parsing of namespace names, which end in "-NODE".
            assertThat(node.name()).doesNotContain("-");
        }
    }
}
