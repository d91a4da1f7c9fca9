package dev.belay.decision.vm.state;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.model.DesiredState;
import dev.belay.model.Epoch;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.spec.DiskKind;
import dev.belay.model.spec.DiskSpec;
import dev.belay.model.spec.VmSpec;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import org.junit.jupiter.api.Test;

class HandoverTest {
    private static final DiskSpec DISK =
            new DiskSpec("d", DiskKind.MIRRORED, Optional.empty(), "raw", 8);
    private static final ServerName ALPHA = new ServerName("alpha");

    private record Copy(VmName storedName, Epoch firstEpoch) {}

    private static Vm create(VmName name, long lastEpoch) {
        return Vm.create(
                VmSpec.of(name, 64).withDisks(List.of(DISK)),
                DesiredState.STOPPED,
                new Epoch(lastEpoch));
    }

    @Test
    void everyCopyKeepsAnEpochOfItsOwnThroughRenames() {
        for (int seed = 0; seed < 200; seed++) {
            var random = new Random(seed);
            var lastEpochs = new HashMap<VmName, Long>();
            var copies = new ArrayList<Copy>();
            var vm = create(new VmName("a"), 0);
            for (int rename = 0; rename < 8; rename++) {
                var name = vm.spec().name();
                for (int start = rename == 0 ? 2 : random.nextInt(3); start > 0; start--) {
                    vm = vm.withEpoch(vm.epoch().next()).withUpToDateDisksOn(ALPHA);
                    copies.add(new Copy(name, vm.epoch()));
                }
                lastEpochs.put(name, vm.epoch().value());
                var newName = new VmName(String.valueOf((char) ('a' + random.nextInt(3))));
                long strangersEpoch = lastEpochs.getOrDefault(newName, 0L) + 1;
                var disks = Optional.of(DiskChange.orphanedDisksAfterDeletion(vm).getFirst());
                vm =
                        Handovers.takeOver(
                                Handovers.of(vm, disks),
                                create(newName, strangersEpoch),
                                name,
                                disks);

                var history = vm.diskHistory();
                var epochs =
                        copies.stream()
                                .map(copy ->
                                        history.ownEpochOf(copy.storedName, copy.firstEpoch)
                                                .orElseThrow()
                                                .value())
                                .toList();
                assertThat(epochs).as("seed %d", seed).doesNotHaveDuplicates();
                assertThat(Collections.max(epochs)).isEqualTo(vm.epoch().value());
                assertThat(history.ownEpochOf(newName, new Epoch(strangersEpoch))).isEmpty();
            }
        }
    }

    @Test
    void choiceOfOutdatedCopyDisownsTheOtherCopyUnderFormerName() {
        var web = new VmName("web");
        var old = create(web, 0).withEpoch(new Epoch(2)).withUpToDateDisksOn(ALPHA);
        var disks = Optional.of(DiskChange.orphanedDisksAfterDeletion(old).getFirst());
        var vm =
                Handovers.takeOver(
                        Handovers.of(old, disks), create(new VmName("shop"), 7), web, disks);

        var chosen =
                OutdatedCopyChoice.apply(
                        vm,
                        new VmEvent.OutdatedCopyChosen(
                                Instant.EPOCH, ALPHA, new Epoch(9), false, Optional.empty()));

        assertThat(chosen.diskHistory().ownEpochOf(web, new Epoch(2))).contains(new Epoch(9));
        assertThat(chosen.diskHistory().ownEpochOf(web, new Epoch(1))).isEmpty();
    }
}
