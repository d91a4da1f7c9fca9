package dev.belay.decision.server;

import dev.belay.model.WireName;
import dev.belay.decision.Component;
import dev.belay.decision.Evidence;
import dev.belay.decision.QemuInfo;
import dev.belay.decision.vm.fit.UnreachablePairs;
import dev.belay.model.Epoch;
import dev.belay.model.Incarnation;
import dev.belay.model.LeaseTerms;
import dev.belay.model.VmName;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/** What a server's entity is told. */
public sealed interface ServerInput {
    /** An operator's wish. */
    sealed interface Request extends ServerInput {}

    /** Give it new VMs again although it was lost so often. */
    record EndQuarantine() implements Request {}

    /** What an operator wants of the VMs on it while they work on it. */
    sealed interface MaintenanceRequest extends Request {}

    /**
     * Its VMs shall leave it, and no new ones come.
     *
     * @param restartVms also those that cannot do so while they run
     */
    record BeginMaintenance(boolean restartVms) implements MaintenanceRequest {}

    /** It may have VMs again. */
    record EndMaintenance() implements MaintenanceRequest {}

    /**
     * A person says that the server is off and runs nothing, and is trusted.
     *
     * @param incarnation the one that they looked at
     * @param responding whether it answers a node of the cluster, which would prove them wrong
     */
    record ConfirmOff(Incarnation incarnation, @WireName("answers") boolean responding) implements Request {}

    /**
     * The server's node asks to be admitted, and asks again now and then.
     *
     * @param lastIncarnation the newest incarnation that it knows to have had, in this boot or an earlier
     *     one
     * @param cleanedUp it has just killed everything that older incarnations may have left and closed
     *     their exports
     * @param terms of the leases that this process of the node asks for
     * @param qemu empty: it has not looked yet
     */
    record Join(
            String bootId,
            int memoryMiB,
            @WireName("holding") Incarnation lastIncarnation,
            @WireName("clean") boolean cleanedUp,
            LeaseTerms terms,
            Optional<QemuInfo> qemu)
            implements ServerInput {}

    /**
     * The server does not answer.
     *
     * @param vanishedServers how many servers vanished at about the same time and have not been back for
     *     long, this one among them
     * @param totalServers how many there were before that
     * @param armed whether Belay may move VMs by itself now
     * @param fencingFutile whether to fence it would help nobody: see {@link UnreachablePairs}
     * @param mode what its silence asks for
     * @param suspicionId a number that no doubt about this server has had yet
     */
    record Lost(
            Incarnation incarnation,
            List<Evidence> evidence,
            int vanishedServers,
            int totalServers,
            boolean armed,
            boolean fencingFutile,
            FencingMode mode,
            long suspicionId)
            implements ServerInput {
        public Lost {
            evidence = List.copyOf(evidence);
        }
    }

    /** How soon a server that does not answer is fenced, and whether its fence agent is called. */
    enum FencingMode {
        /** It may be back in a moment: when its lease has been waited out. */
        AFTER_LEASE_EXPIRY,
        /** As above; but some of what it runs does not live by its lease (safety.md 14). */
        POWER_OFF_AFTER_LEASE_EXPIRY,
        /** Its process is dead, or an operator wants no longer silence to be borne. */
        AT_ONCE
    }

    /** This incarnation answers the node that decides about it. */
    record Responded(Incarnation incarnation) implements ServerInput {}

    /**
     * The longest lease that this incarnation can hold has run out, with margin, on the waiter's
     * own clock.
     *
     * @param suspicionId as of {@link ServerAction.AwaitLeaseExpiry}
     * @param latestObservation what was seen of the server a moment ago; empty: it is not lost any more
     */
    record LeaseExpired(Incarnation incarnation, long suspicionId, String detail, Optional<Lost> latestObservation)
            implements ServerInput {}

    /** From the server's node: its system shuts down, and nothing of this incarnation runs. */
    record SignedOff(Incarnation incarnation) implements ServerInput {}

    /** The fence agent ended. {@code poweredOff}: it switched the server off and confirmed that. */
    record FenceAgentFinished(Incarnation incarnation, boolean poweredOff, String detail)
            implements ServerInput {}

    /** The loss of this number was a window ago, on the waiter's own clock. */
    record FailureExpired(long failureNumber) implements ServerInput {}

    /** This incarnation has been up for the whole cool-down, on the waiter's own clock. */
    record CooledDown(Incarnation incarnation) implements ServerInput {}

    /**
     * From the server's node: how its parts are now, all of them. It says so again now and then.
     */
    record ComponentsReported(Incarnation incarnation, List<Component> components)
            implements ServerInput {
        public ComponentsReported {
            components = List.copyOf(components);
        }
    }

    /**
     * From the server's node: what it lacks to start VMs that it may have to take, by VM; those
     * that it could start now are left out. It says so again now and then.
     */
    record MissingPrerequisitesReported(Incarnation incarnation, @WireName("lacks") Map<VmName, String> missingPrerequisites) implements ServerInput {
        public MissingPrerequisitesReported {
            missingPrerequisites = Map.copyOf(missingPrerequisites);
        }
    }

    /** What a VM's entity wants. They come in crowds when a server dies. */
    sealed interface VmRequest extends ServerInput {}

    /** A VM wants memory here for its replica at {@code epoch}. */
    record Reserve(VmName vm, Epoch epoch, int memoryMiB) implements VmRequest {}

    /** The VM does not run here any more, at least not with an epoch up to this one. */
    record Release(VmName vm, Epoch upTo) implements VmRequest {}

    /** A VM that has its right here asks how that incarnation stands. */
    record QueryIncarnationStatus(VmName vm, Incarnation incarnation) implements VmRequest {}
}
