package dev.belay.persistence.kryo;

import dev.belay.decision.DiskHistory;
import dev.belay.decision.Failover;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.Vm.PairingAttempts;
import dev.belay.decision.vm.state.Vm.Problem;
import dev.belay.decision.vm.state.VmState;
import dev.belay.model.DesiredState;
import dev.belay.model.Epoch;
import dev.belay.model.ReplicaId;
import dev.belay.model.ServerName;
import dev.belay.model.WireName;
import dev.belay.model.spec.VmSpec;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;

/**
 * A VM as the first two releases stored it, in formats 1 and 2. Both formats store a VM as one flat
 * record. Unlike later formats, they do not store how many components a record has. Format 2 added
 * components at the end of some record types.
 *
 * <p>The strings in this class, such as "legs" and "heirTo", are the names that the components had
 * in those releases. Never change the components or these names.
 */
record LegacyVm(
        VmSpec spec,
        DesiredState desired,
        boolean deleting,
        Epoch epoch,
        int failures,
        int failoverCount,
        Optional<Failover> failover,
        List<Failover> reports,
        @WireName("legs") Set<ServerName> upToDateServers,
        @WireName("ending") List<ReplicaId> terminatingReplicas,
        @WireName("pursuit") PairingAttempts pairingAttempts,
        Optional<ReplicaId> mirror,
        @WireName("past") DiskHistory diskHistory,
        @WireName("trouble") Optional<Problem> problem) {

    /** The legacy formats of the types nested in a VM or in a VM event. */
    static final LegacyFormat<?>[] FORMAT_1 = nestedFormats(1);

    static final LegacyFormat<?>[] FORMAT_2 = nestedFormats(2);

    private static LegacyFormat<?>[] nestedFormats(int formatNumber) {
        return Stream.of(
                        LegacyFormat.withoutComponentCount(
                                        fromCurrent(SerializationDefaults.VM),
                                        wireNames(
                                                "spec desired deleting epoch failures failoverCount failover reports legs ending pursuit mirror past",
                                                formatNumber == 1 ? "" : "trouble"))
                                .mapTo(Vm.class, LegacyVm::toCurrent, LegacyVm::fromCurrent),
                        LegacyFormat.withoutComponentCount(
                                SerializationDefaults.SPEC,
                                wireNames(
                                        "name cpus memoryMiB boot disks nics level placement priority latencyBudgetMillis",
                                        formatNumber == 1 ? "" : "shutdown")),
                        LegacyFormat.withoutComponentCount(
                                SerializationDefaults.DISK,
                                wireNames(
                                        "name kind path format sizeMiB",
                                        formatNumber == 1 ? "" : "readOnly")),
                        LegacyFormat.withoutComponentCount(
                                SerializationDefaults.DISK_HISTORY,
                                wireNames(
                                        "before ran",
                                        formatNumber == 1 ? "" : "heirTo fresh kept legacy")),
                        LegacyFormat.withoutComponentCount(
                                SerializationDefaults.ORPHANED_DISKS,
                                wireNames("disks newest of taken", "")),
                        LegacyFormat.withoutComponentCount(
                                SerializationDefaults.PROBLEM, wireNames("since what", "")),
                        LegacyFormat.withoutComponentCount(
                                SerializationDefaults.PAIRING_ATTEMPTS,
                                wireNames("failures refusals", "")),
                        LegacyFormat.withoutComponentCount(
                                SerializationDefaults.NIC, wireNames("bridge mac address", "")),
                        LegacyFormat.withoutComponentCount(
                                SerializationDefaults.BOOT,
                                wireNames("kernel initrd commandLine", "")),
                        LegacyFormat.withoutComponentCount(
                                SerializationDefaults.PLACEMENT,
                                wireNames("only prefer avoid", "")),
                        LegacyFormat.withoutComponentCount(
                                SerializationDefaults.SHUTDOWN,
                                wireNames("onPowerOff seconds", "")))
                .toArray(LegacyFormat<?>[]::new);
    }

    private static LegacyVm fromCurrent(Vm vm) {
        return new LegacyVm(
                vm.spec(),
                vm.desired(),
                vm.deleting(),
                vm.epoch(),
                vm.consecutiveFailures(),
                vm.failoverCount(),
                vm.failover(),
                vm.failoverReports(),
                vm.upToDateServers(),
                vm.terminatingReplicas(),
                vm.pairingAttempts(),
                vm.mirror(),
                vm.diskHistory(),
                vm.problem());
    }

    private static List<String> wireNames(String commonNames, String namesAddedInFormat2) {
        return Stream.of((commonNames + " " + namesAddedInFormat2).trim().split(" ")).toList();
    }

    private Vm toCurrent() {
        return new Vm(
                new Vm.Intent(spec, desired, deleting, Optional.empty()),
                epoch,
                new Vm.FailureHistory(failures, failoverCount, failover, reports),
                new Vm.DiskState(upToDateServers, diskHistory),
                new Vm.PeerState(pairingAttempts, mirror, terminatingReplicas),
                problem);
    }

    /** The stored format {@code vm.state.Absent/1}. */
    record Absent(@WireName("last") Epoch lastEpoch) {
        VmState.Absent toCurrent() {
            return new VmState.Absent(lastEpoch);
        }
    }
}
