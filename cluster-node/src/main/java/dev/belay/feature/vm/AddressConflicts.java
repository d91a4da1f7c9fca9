package dev.belay.feature.vm;

import dev.belay.http.Caller;
import dev.belay.model.spec.NicSpec;
import dev.belay.model.spec.VmSpec;
import java.util.List;
import java.util.stream.Stream;

/** Warns about addresses and UUIDs that a new VM shares with another VM. */
public final class AddressConflicts {
    private AddressConflicts() {}

    public static List<String> warnings(VmSpec spec, Stream<VmSpec> otherSpecs, Caller caller) {
        return otherSpecs
                .filter(otherSpec -> !otherSpec.name().equals(spec.name()))
                .flatMap(otherSpec ->
                        Stream.concat(
                                addressWarnings(spec, otherSpec, caller),
                                uuidWarnings(spec, otherSpec, caller)))
                .distinct()
                .toList();
    }

    private static Stream<String> addressWarnings(VmSpec spec, VmSpec otherSpec, Caller caller) {
        return nicsToCheck(spec)
                .flatMap(nic ->
                        nicsToCheck(otherSpec)
                                .flatMap(otherNic -> describeSharedAddress(nic, otherNic))
                                .map(conflict ->
                                        "Clients may reach the wrong VM: %s also uses %s. Assign a unique address."
                                                .formatted(
                                                        caller.describeVm(otherSpec.name()),
                                                        conflict)));
    }

    private static Stream<String> uuidWarnings(VmSpec spec, VmSpec otherSpec, Caller caller) {
        return spec
                .hardware()
                .uuid()
                .filter(_ -> spec.hardware().uuid().equals(otherSpec.hardware().uuid()))
                .stream()
                .map(_ ->
                        "The UUID is also used by %s, which confuses licensing and inventory tools. If both VMs will run, change the uuid of one of them."
                                .formatted(caller.describeVm(otherSpec.name())));
    }

    private static Stream<String> describeSharedAddress(NicSpec nic, NicSpec otherNic) {
        if (!nic.bridge().equals(otherNic.bridge()) || !nic.vlan().equals(otherNic.vlan())) {
            return Stream.of();
        }
        return nic.address().filter(_ -> nic.address().equals(otherNic.address())).stream()
                .map(address -> "the address " + address);
    }

    /** Returns the VM's NICs, plus a copy of the first NIC with the cloud-init address. */
    private static Stream<NicSpec> nicsToCheck(VmSpec spec) {
        return Stream.concat(
                spec.nics().stream(),
                spec.nics().stream()
                        .limit(1)
                        .map(nic -> nic.withAddress(spec.cloudNetwork().ip())));
    }
}
