package dev.belay.decision.backup;

import static dev.belay.decision.CopyVerdict.DAMAGED;
import static dev.belay.decision.CopyVerdict.SOUND;
import static dev.belay.decision.CopyVerdict.SUSPECT;
import static dev.belay.decision.Samples.ALPHA;
import static dev.belay.decision.Samples.BETA;
import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.CopyCheck;
import dev.belay.decision.CopySamples;
import dev.belay.decision.vm.state.VmState;
import dev.belay.model.ServerName;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class BackupCopyRankingTest {
    private static List<String> rank(VmState.Present state, Map<ServerName, CopyCheck> inspected) {
        return BackupCopyRanking.rank(state.vm(), CompleteDiskCopies.of(state), inspected).stream()
                .map(candidate ->
                        candidate.disks().server() + candidate.doubt().map(_ -> "?").orElse(""))
                .toList();
    }

    @Test
    void readsMirrorUnlessItIsWorse() {
        assertThat(rank(CopySamples.MIRRORED, Map.of())).containsExactly("beta", "alpha");
        assertThat(rank(CopySamples.withVerdicts(CopySamples.MIRRORED, SOUND, SUSPECT), Map.of()))
                .containsExactly("alpha", "beta?");
        assertThat(rank(CopySamples.withVerdicts(CopySamples.MIRRORED, SUSPECT, DAMAGED), Map.of()))
                .containsExactly("alpha?", "beta");
    }

    @Test
    void doubtsDifferingCopiesUntilOneHasWon() {
        assertThat(rank(CopySamples.withDispute(CopySamples.MIRRORED, Optional.empty()), Map.of()))
                .containsExactly("alpha?", "beta?");
        assertThat(
                        rank(
                                CopySamples.withDispute(CopySamples.MIRRORED, Optional.of(ALPHA)),
                                Map.of()))
                .containsExactly("beta", "alpha?");
    }

    @Test
    void stoppedVmIsRankedByWhatItsServersFindNow() {
        var stopped =
                new VmState.Stopped(CopySamples.STOPPED.vm().withUpToDateDisksOn(ALPHA, BETA));
        assertThat(rank(stopped, Map.of(ALPHA, CopySamples.check(SUSPECT))))
                .containsExactly("beta", "alpha?");
    }
}
