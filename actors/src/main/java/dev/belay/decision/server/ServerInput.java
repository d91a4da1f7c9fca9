package dev.belay.decision.server;

import dev.belay.decision.Component;
import dev.belay.decision.Evidence;
import dev.belay.decision.QemuInfo;
import dev.belay.decision.StartReport;
import dev.belay.decision.vm.placement.FutileFencing;
import dev.belay.model.Epoch;
import dev.belay.model.Incarnation;
import dev.belay.model.LeaseTerms;
import dev.belay.model.Since;
import dev.belay.model.VmName;
import dev.belay.model.WireName;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * An input to a server's entity, the cluster-wide actor that admits the server, fences it and
 * reserves its memory. Most inputs include an {@link Incarnation} (the server's generation number),
 * so that stale inputs can be detected.
 */
public sealed interface ServerInput {
    /** A request from an operator. */
    sealed interface Request extends ServerInput {}

    /** Lets the server receive new VMs again despite its repeated failures. */
    record EndQuarantine() implements Request {}

    sealed interface MaintenanceRequest extends Request {}

    /**
     * Evacuates the server and keeps new VMs away from it.
     *
     * @param restartVms whether to restart VMs elsewhere if they cannot migrate live
     * @param endingBootId the boot whose shutdown asks for it; empty if an operator does
     */
    record BeginMaintenance(boolean restartVms, @Since(5) Optional<String> endingBootId)
            implements MaintenanceRequest {
        public BeginMaintenance(boolean restartVms) {
            this(restartVms, Optional.empty());
        }
    }

    record EndMaintenance() implements MaintenanceRequest {}

    /**
     * An operator confirms that the server is powered off. The confirmation is trusted as proof.
     *
     * @param incarnation the incarnation that the operator checked
     * @param responding whether any node can still reach the server, in which case the confirmation
     *     is wrong
     * @param sawUnfenced whether the operator saw the server before it was fenced. The request then
     *     only begins the fencing, however late it arrives.
     */
    record ConfirmOff(
            Incarnation incarnation,
            @WireName("answers") boolean responding,
            @Since(5) boolean sawUnfenced)
            implements Request {
        public ConfirmOff(Incarnation incarnation, boolean responding) {
            this(incarnation, responding, false);
        }
    }

    /**
     * The server's request to be admitted, which it repeats periodically.
     *
     * @param lastIncarnation the newest incarnation that the server has recorded, in this boot or
     *     an earlier boot
     * @param cleanedUp whether the server has just killed all processes of older incarnations and
     *     closed their disk exports
     * @param leaseTerms the lease settings of the current node process
     * @param qemu empty if the server has not probed its QEMU yet
     */
    record Join(
            String bootId,
            int memoryMiB,
            @WireName("holding") Incarnation lastIncarnation,
            @WireName("clean") boolean cleanedUp,
            @WireName("terms") LeaseTerms leaseTerms,
            Optional<QemuInfo> qemu)
            implements ServerInput {}

    /**
     * The server is not responding.
     *
     * @param unreachableServerCount how many servers vanished at about the same time, including
     *     this one and any that have only just returned
     * @param totalServerCount how many servers there were before they vanished
     * @param fencingFutile true if no VM would benefit from fencing; see {@link FutileFencing}
     * @param suspicionId a new, unique ID to use if the server is now marked as suspect
     */
    record Lost(
            Incarnation incarnation,
            List<Evidence> evidence,
            int unreachableServerCount,
            int totalServerCount,
            boolean failoverEnabled,
            boolean fencingFutile,
            FencingMode mode,
            long suspicionId)
            implements ServerInput {
        public Lost {
            evidence = List.copyOf(evidence);
        }
    }

    /** Determines when an unresponsive server is fenced, and whether its fence agent is called. */
    enum FencingMode {
        /**
         * Fence only after the server's lease has expired, because the server may return shortly.
         */
        AFTER_LEASE_EXPIRY,
        /**
         * Fence after the lease has expired, and also call the fence agent. The server has VMs that
         * can keep running without a lease (safety rules 14, 34).
         */
        POWER_OFF_AFTER_LEASE_EXPIRY,
        /**
         * Fence immediately, because the node process is dead or the server has been unresponsive
         * for longer than {@code belay.fencing.after-silence}.
         */
        IMMEDIATE
    }

    /** The server responded to the node that runs this entity. */
    record Responded(Incarnation incarnation) implements ServerInput {}

    /**
     * Every lease of this incarnation has expired. The entity's node measured this on its own
     * clock, with a safety margin.
     *
     * @param suspicionId copied from {@link ServerAction.AwaitLeaseExpiry}
     * @param latestObservation empty if the server no longer counts as lost
     */
    record LeaseExpired(
            Incarnation incarnation,
            long suspicionId,
            String detail,
            Optional<Lost> latestObservation)
            implements ServerInput {}

    /** The server is shutting down, and no process of this incarnation is running any more. */
    record SignedOff(Incarnation incarnation) implements ServerInput {}

    /**
     * The fence agent exited.
     *
     * @param poweredOff whether the agent cut the power and then verified that the server is off
     */
    record FenceAgentFinished(Incarnation incarnation, boolean poweredOff, String detail)
            implements ServerInput {}

    /** A failure has become too old to count toward quarantine. */
    record FailureExpired(long failureNumber) implements ServerInput {}

    /** This incarnation has stayed up for the quarantine's whole cool-down period. */
    record CooledDown(Incarnation incarnation) implements ServerInput {}

    /** The server's periodic report of the health of all its hardware components. */
    record ComponentsReported(Incarnation incarnation, List<Component> components)
            implements ServerInput {
        public ComponentsReported {
            components = List.copyOf(components);
        }
    }

    /**
     * The server's periodic report of the prerequisites, such as bridges, that it lacks for
     * starting each VM.
     */
    record MissingPrerequisitesReported(
            Incarnation incarnation,
            @WireName("lacks") Map<VmName, String> missingPrerequisites,
            @Since(5) Map<VmName, StartReport> startReports)
            implements ServerInput {
        public MissingPrerequisitesReported {
            missingPrerequisites = Map.copyOf(missingPrerequisites);
            startReports = Map.copyOf(startReports);
        }

        public MissingPrerequisitesReported(
                Incarnation incarnation, Map<VmName, StartReport> startReports) {
            this(incarnation, StartReport.toTexts(startReports), startReports);
        }
    }

    /** A request from a VM's entity. These requests arrive in bursts when another server fails. */
    sealed interface VmRequest extends ServerInput {}

    /**
     * Reserves memory on this server for one instance of a VM. The epoch is that instance's
     * sequence number.
     */
    record Reserve(VmName vm, Epoch epoch, int memoryMiB) implements VmRequest {}

    /** Releases the VM's reservation, unless it belongs to an epoch after {@code upToEpoch}. */
    record Release(VmName vm, @WireName("upTo") Epoch upToEpoch) implements VmRequest {}

    /**
     * Asks whether the incarnation that runs the VM is still live, is being fenced or has been
     * fenced.
     */
    record QueryIncarnationStatus(VmName vm, Incarnation incarnation) implements VmRequest {}
}
