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
     * Maps NIC indexes in the requested spec to indexes in the existing spec. A new NIC has no
     * entry.
     */
    static Map<Integer, Integer> matchIndexes(VmSpec requestedSpec, VmSpec existingSpec) {
        var requested = requestedSpec.nics();
        var existing = existingSpec.nics();
        var matching = new NicMatching(requested, existing);
        matching.matchRemaining((requestedIndex, existingIndex) ->
                requested.get(requestedIndex).mac().equals(existing.get(existingIndex).mac()));
        matching.matchRemaining((requestedIndex, existingIndex) ->
                requestedSpec
                                .slots()
                                .getOrDefault(Slots.nic(requestedSpec, requestedIndex).key(), -1)
                        == Slots.nic(existingSpec, existingIndex).slotIn(existingSpec));
        // Match NICs without a MAC address first. A NIC with a MAC address that the VM does not
        // have is more likely to be new.
        matching.matchByKeys(nic -> nic.mac().isEmpty());
        matching.matchByKeys(_ -> true);
        matching.matchRemaining(Integer::equals);
        return matching.matches;
    }

    private void matchByKeys(Predicate<NicSpec> filter) {
        for (var key : MATCH_KEYS) {
            BiPredicate<Integer, Integer> hasSameKey =
                    (requestedIndex, existingIndex) ->
                            filter.test(requested.get(requestedIndex))
                                    && key.apply(requested.get(requestedIndex))
                                            .equals(key.apply(existing.get(existingIndex)));
            // Prefer the NIC at the same list position, unless the number of NICs has changed.
            if (requested.size() == existing.size()) {
                matchRemaining(hasSameKey.and(Integer::equals));
            }
            matchRemaining(hasSameKey);
        }
    }

    private void matchRemaining(BiPredicate<Integer, Integer> rule) {
        for (int requestedIndex = 0; requestedIndex < requested.size(); requestedIndex++) {
            for (int existingIndex = 0; existingIndex < existing.size(); existingIndex++) {
                if (!matches.containsValue(existingIndex)
                        && rule.test(requestedIndex, existingIndex)) {
                    matches.putIfAbsent(requestedIndex, existingIndex);
                }
            }
        }
    }
}
