package dev.belay.feature.vm;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.belay.decision.Decision;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.vm.lifecycle.VmDecisionContext;
import dev.belay.decision.vm.lifecycle.VmStateMachine;
import dev.belay.decision.vm.state.DiskChange;
import dev.belay.decision.vm.state.OutdatedCopies;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmEventHandler;
import dev.belay.decision.vm.state.VmState;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.http.ProblemException;
import dev.belay.model.DesiredState;
import dev.belay.model.Epoch;
import dev.belay.model.Incarnation;
import dev.belay.model.ReplicaId;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.spec.DiskKind;
import dev.belay.model.spec.DiskSpec;
import dev.belay.model.spec.VmSpec;
import dev.belay.replica.DiskCopyStatus;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** The VM was mirrored to bravo and then to charlie. It lost both mirrors, and then alpha. */
class OutdatedCopySurveyTest {
    private static final VmName WEB = new VmName("web");
    private static final VmSpec SPEC = VmSpec.of(WEB, 64).withDisks(List.of(disk("root")));
    private static final ReplicaId ALPHA = replica("alpha", 1);
    private static final ReplicaId BRAVO = replica("bravo", 2);
    private static final ReplicaId CHARLIE = replica("charlie", 3);
    private static final Instant AT = Instant.EPOCH;

    private final Map<ServerName, DiskCopyStatus> statuses = new HashMap<>();
    private ClusterView cluster =
            new ClusterView(
                    List.of(server(ALPHA, false), server(BRAVO, true), server(CHARLIE, true)));
    private VmState state = VmEventHandler.INITIAL_STATE;
    private OutdatedCopies history = OutdatedCopies.NONE;

    private static DiskSpec disk(String name) {
        return new DiskSpec(name, DiskKind.MIRRORED, Optional.empty(), "raw", 1);
    }

    private static ReplicaId replica(String server, int epoch) {
        return new ReplicaId(WEB, new Epoch(epoch), new ServerName(server), new Incarnation(1));
    }

    private static ClusterView.ServerView server(ReplicaId id, boolean isUp) {
        return new ClusterView.ServerView(
                id.server(),
                id.incarnation(),
                isUp,
                isUp,
                false,
                false,
                false,
                1024,
                1024,
                Optional.empty(),
                Optional.empty());
    }

    private void apply(VmEvent event) {
        var before = state;
        state = VmEventHandler.apply(before, event);
        history = history.after(before, event, state);
    }

    private void reportFiles(ReplicaId id, String... disks) {
        statuses.put(
                id.server(),
                new DiskCopyStatus(Optional.of(id.epoch()), List.of(disks), Optional.empty()));
    }

    private OutdatedCopySurvey survey() {
        return new OutdatedCopySurvey((Present) state, cluster, history, statuses);
    }

    private Decision<VmEvent, VmAction> decide(VmInput input) {
        return VmStateMachine.decide(state, new VmDecisionContext(AT, "witness", cluster), input);
    }

    private void runAgainOnAlpha() {
        apply(new VmEvent.StartGranted(AT, replica("alpha", 4)));
        apply(new VmEvent.VmStarted(AT, replica("alpha", 4), ""));
        apply(new VmEvent.ReplicaEnded(AT, replica("alpha", 4), "", false));
    }

    @BeforeEach
    void loseBothMirrors() {
        apply(new VmEvent.VmCreated(AT, SPEC, DesiredState.RUNNING));
        apply(new VmEvent.StartGranted(AT, ALPHA));
        apply(new VmEvent.VmStarted(AT, ALPHA, ""));
        for (var mirror : List.of(BRAVO, CHARLIE)) {
            apply(new VmEvent.PairGranted(AT, ALPHA, mirror));
            apply(new VmEvent.MirrorReached(AT, ALPHA, mirror));
            apply(
                    new VmEvent.SoloGranted(
                            AT.plusSeconds(mirror.epoch().value()), ALPHA, mirror, ""));
            apply(new VmEvent.SoloReached(AT, ALPHA));
            apply(new VmEvent.LoserEnded(AT, mirror, ""));
            reportFiles(mirror, "root");
        }
        apply(new VmEvent.ReplicaEnded(AT, ALPHA, "", false));
    }

    @Test
    void listsNewestCopyFirst() {
        assertThat(survey().toView().copies())
                .extracting(OutdatedCopiesView.Copy::explanation)
                .satisfiesExactly(
                        text -> assertThat(text).contains("charlie", "00:00:03Z"),
                        text -> assertThat(text).contains("bravo", "00:00:02Z"));
    }

    @Test
    void orphansAllOtherCopies() {
        var request = survey().requestFor("bravo");
        ((Decision.Accepted<VmEvent, VmAction>) decide(request)).events().forEach(this::apply);

        assertThat(((VmState.Placing) state).candidate()).isEqualTo(BRAVO.server());
        var disks = ((Present) state).vm().diskHistory();
        var all = List.of(ALPHA, BRAVO, CHARLIE);
        assertThat(all).filteredOn(id -> disks.ownsDisksOfEpoch(id.epoch())).containsExactly(BRAVO);
        assertThat(all)
                .filteredOn(id -> disks.orphanedDisks().getFirst().includesEpoch(id.epoch()))
                .containsExactly(ALPHA, CHARLIE);
        assertThat(decide(request)).isInstanceOf(Decision.Rejected.class);
    }

    @Test
    void refusesIfVmHasRunSinceSurvey() {
        var request = survey().requestFor("charlie");
        runAgainOnAlpha();
        assertThat(decide(request)).isInstanceOf(Decision.Rejected.class);
    }

    @Test
    void refusesUnlessLiveServerHasLostItsUpToDateDisks() {
        cluster = cluster.withServer(server(ALPHA, true));
        assertThat(survey().toView().refusal().orElseThrow()).contains("has not been fenced");
        reportFiles(ALPHA, "root");
        assertThat(survey().toView().refusal().orElseThrow()).contains("start the VM normally");
        statuses.put(ALPHA.server(), DiskCopyStatus.MISSING);
        assertThat(survey().toView().copies().getFirst().explanation())
                .contains("alpha is up", "missing");
        assertThat(survey().toView().refusal()).isEmpty();
    }

    @Test
    void refusesUntilAddedDiskIsDetached() {
        apply(new VmEvent.SpecChanged(AT, SPEC.withDisks(List.of(disk("root"), disk("data")))));
        assertThat(survey().toView().refusal()).as("the new disk has no data yet").isEmpty();
        runAgainOnAlpha();
        reportFiles(CHARLIE, "root", "data");
        assertThat(survey().toView().refusal().orElseThrow()).contains("lacks these disks: data");
        apply(new VmEvent.SpecChanged(AT, SPEC));
        assertThat(survey().toView().refusal()).isEmpty();

        apply(new VmEvent.OutdatedCopyChosen(AT, CHARLIE.server(), CHARLIE.epoch()));
        var reattached = SPEC.withDisks(List.of(disk("root"), disk("data")));
        assertThat(DiskChange.rejectionReason(((Present) state).vm(), reattached).orElseThrow())
                .contains("given up");
    }

    @Test
    void refusesServerWithoutUsableCopy() {
        statuses.remove(CHARLIE.server());
        for (var server : List.of("alpha", "charlie", "", "../x")) {
            assertThatThrownBy(() -> survey().requestFor(server))
                    .isInstanceOf(ProblemException.class);
        }
    }
}
