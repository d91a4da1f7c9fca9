package dev.belay.decision.vm.fit;

import dev.belay.model.NicSpec;
import dev.belay.model.Slots;
import dev.belay.model.VmSpec;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.BiPredicate;
import java.util.function.Function;
import java.util.function.Predicate;

/** Finds which NIC of an existing VM each requested NIC stands for, because NICs have no names. */
final class NicMatching {
    /** From the closest resemblance to the loosest. */
    private static final List<Function<NicSpec, Object>> TRAITS =
            List.of(
                    nic -> nic.withMac(""),
                    nic -> List.of(nic.bridge(), nic.vlan(), nic.address()),
                    nic -> List.of(nic.bridge(), nic.vlan()),
                    NicSpec::bridge);

    private final List<NicSpec> wanted;
    private final List<NicSpec> existing;
    private final Map<Integer, Integer> matches = new HashMap<>();

    private NicMatching(List<NicSpec> wanted, List<NicSpec> existing) {
        this.wanted = wanted;
        this.existing = existing;
    }

    /** Maps indexes in {@code wish} to indexes in {@code now}. A new NIC has no entry. */
    static Map<Integer, Integer> of(VmSpec wish, VmSpec now) {
        var wanted = wish.nics();
        var existing = now.nics();
        var matching = new NicMatching(wanted, existing);
        matching.match((k, old) -> wanted.get(k).mac().equals(existing.get(old).mac()));
        matching.match((k, old) ->
                wish.slots().getOrDefault(Slots.nic(wish, k).key(), -1)
                        == Slots.nic(now, old).slotIn(now));
        // A NIC with a new MAC address is more likely to be new itself, so it goes last.
        matching.matchByTraits(nic -> nic.mac().isEmpty());
        matching.matchByTraits(_ -> true);
        matching.match(Integer::equals);
        return matching.matches;
    }

    private void matchByTraits(Predicate<NicSpec> included) {
        for (var trait : TRAITS) {
            BiPredicate<Integer, Integer> alike =
                    (k, old) ->
                            included.test(wanted.get(k))
                                    && trait.apply(wanted.get(k))
                                            .equals(trait.apply(existing.get(old)));
            // Positions mean nothing once an entry was added or removed.
            if (wanted.size() == existing.size()) {
                match(alike.and(Integer::equals));
            }
            match(alike);
        }
    }

    private void match(BiPredicate<Integer, Integer> rule) {
        for (int k = 0; k < wanted.size(); k++) {
            for (int old = 0; old < existing.size(); old++) {
                if (!matches.containsValue(old) && rule.test(k, old)) {
                    matches.putIfAbsent(k, old);
                }
            }
        }
    }
}
