package dev.belay.decision.vm.placement;

import dev.belay.model.spec.NicSpec;
import dev.belay.model.spec.Slots;
import dev.belay.model.spec.VmSpec;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.BiPredicate;
import java.util.function.Function;
import java.util.function.Predicate;

/**
 * Matches the NICs in a requested spec to the NICs of the existing VM. NICs have no names, so they
 * are matched by their properties.
 */
final class NicMatching {
    /** The properties to compare, from the strictest match to the loosest. */
    private static final List<Function<NicSpec, Object>> MATCH_KEYS =
            List.of(
                    nic -> nic.withMac(""),
                    nic -> List.of(nic.bridge(), nic.vlan(), nic.address()),
                    nic -> List.of(nic.bridge(), nic.vlan()),
                    NicSpec::bridge);

    private final List<NicSpec> requested;
    private final List<NicSpec> existing;
    private final Map<Integer, Integer> matches = new HashMap<>();

    private NicMatching(List<NicSpec> requested, List<NicSpec> existing) {
        this.requested = requested;
        this.existing = existing;
    }

    /**
     * Maps NIC indexes in the requested spec to indexes in the current spec. A new NIC has no
     * entry.
     */
    static Map<Integer, Integer> of(VmSpec requestedSpec, VmSpec currentSpec) {
        var requested = requestedSpec.nics();
        var existing = currentSpec.nics();
        var matching = new NicMatching(requested, existing);
        matching.match((newIndex, oldIndex) ->
                requested.get(newIndex).mac().equals(existing.get(oldIndex).mac()));
        matching.match((newIndex, oldIndex) ->
                requestedSpec.slots().getOrDefault(Slots.nic(requestedSpec, newIndex).key(), -1)
                        == Slots.nic(currentSpec, oldIndex).slotIn(currentSpec));
        // A NIC that specifies an unknown MAC address is more likely to be new, so it is matched
        // last.
        matching.matchByKeys(nic -> nic.mac().isEmpty());
        matching.matchByKeys(_ -> true);
        matching.match(Integer::equals);
        return matching.matches;
    }

    private void matchByKeys(Predicate<NicSpec> filter) {
        for (var key : MATCH_KEYS) {
            BiPredicate<Integer, Integer> hasSameKey =
                    (newIndex, oldIndex) ->
                            filter.test(requested.get(newIndex))
                                    && key.apply(requested.get(newIndex))
                                            .equals(key.apply(existing.get(oldIndex)));
            // List positions are comparable only if the number of NICs is unchanged.
            if (requested.size() == existing.size()) {
                match(hasSameKey.and(Integer::equals));
            }
            match(hasSameKey);
        }
    }

    private void match(BiPredicate<Integer, Integer> rule) {
        for (int newIndex = 0; newIndex < requested.size(); newIndex++) {
            for (int oldIndex = 0; oldIndex < existing.size(); oldIndex++) {
                if (!matches.containsValue(oldIndex) && rule.test(newIndex, oldIndex)) {
                    matches.putIfAbsent(newIndex, oldIndex);
                }
            }
        }
    }
}
