package dev.belay.feature.vm;

import dev.belay.http.Caller;
import dev.belay.model.NicSpec;
import dev.belay.model.VmSpec;
import java.util.List;
import java.util.stream.Stream;

/** Warns about addresses and UUIDs that a new VM shares with another one. */
public final class AddressConflicts {
    private AddressConflicts() {}

    public static List<String> warnings(VmSpec spec, Stream<VmSpec> others, Caller caller) {
        return others.filter(other -> !other.name().equals(spec.name()))
                .flatMap(other ->
                        Stream.concat(
                                sameAddress(spec, other, caller), sameUuid(spec, other, caller)))
                .distinct()
                .toList();
    }

    private static Stream<String> sameAddress(VmSpec spec, VmSpec other, Caller caller) {
        return nics(spec)
                .flatMap(own ->
                        nics(other)
                                .flatMap(nic -> shared(own, nic))
                                .map(what ->
                                        "Clients may reach the wrong VM: %s also uses %s. Assign a unique address."
                                                .formatted(caller.shown(other.name()), what)));
    }

    private static Stream<String> sameUuid(VmSpec spec, VmSpec other, Caller caller) {
        return spec
                .hardware()
                .uuid()
                .filter(_ -> spec.hardware().uuid().equals(other.hardware().uuid()))
                .stream()
                .map(_ ->
                        "The UUID is also used by %s, which confuses licensing and inventory tools. If both VMs will run, give one another uuid."
                                .formatted(caller.shown(other.name())));
    }

    private static Stream<String> shared(NicSpec own, NicSpec other) {
        if (!own.bridge().equals(other.bridge()) || !own.vlan().equals(other.vlan())) {
            return Stream.of();
        }
        return own.address().filter(_ -> own.address().equals(other.address())).stream()
                .map(address -> "the address " + address);
    }

    /** Lists the NICs, and the first one again with the address that cloud-init gives it. */
    private static Stream<NicSpec> nics(VmSpec spec) {
        return Stream.concat(
                spec.nics().stream(),
                spec.nics().stream()
                        .limit(1)
                        .map(nic -> nic.withAddress(spec.cloudNetwork().ip())));
    }
}
