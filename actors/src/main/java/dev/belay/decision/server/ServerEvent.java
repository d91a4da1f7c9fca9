package dev.belay.decision.server;

import dev.belay.decision.Component;
import dev.belay.decision.Evidence;
import dev.belay.decision.FencingProof;
import dev.belay.decision.QemuInfo;
import dev.belay.decision.StartReport;
import dev.belay.decision.server.ServerState.Server;
import dev.belay.model.Epoch;
import dev.belay.model.GuardedEvent;
import dev.belay.model.Incarnation;
import dev.belay.model.JournalEvent;
import dev.belay.model.JournalGuard;
import dev.belay.model.LeaseTerms;
import dev.belay.model.ServerName;
import dev.belay.model.Since;
import dev.belay.model.VmName;
import dev.belay.model.WireName;
import java.time.Instant;
import java.util.List;
import java.util.Map;

/**
 * A change to one server's {@link ServerState}. These events are stored permanently. A {@link
 * GuardedEvent} also changes whether the cluster log grants leases to the server's incarnation
 * (generation number).
 */
public sealed interface ServerEvent extends JournalEvent {
    record ServerAdmitted(Instant at, Server server) implements ServerEvent, GuardedEvent {
        @Override
        public List<JournalGuard> guards() {
            return List.of(new JournalGuard.Admits(server.name(), server.incarnation()));
        }
    }

    /** The server now requests longer leases than previously recorded. */
    @WireName("TermsTold")
    record LeaseTermsReported(Instant at, LeaseTerms terms) implements ServerEvent {}

    record MemoryChanged(Instant at, int memoryMiB) implements ServerEvent {}

    /** The server reported its QEMU installation, either after being admitted or after a change. */
    @WireName("QemuTold")
    record QemuReported(Instant at, QemuInfo qemu) implements ServerEvent {}

    /**
     * A hardware component was added, was removed or changed its health.
     *
     * @param components the complete new list
     */
    record ComponentsChanged(Instant at, List<Component> components) implements ServerEvent {
        public ComponentsChanged {
            components = List.copyOf(components);
        }
    }

    /** The reasons why the server cannot start certain VMs have changed. */
    @WireName("LacksChanged")
    record MissingPrerequisitesChanged(
            Instant at,
            @WireName("lacks") Map<VmName, String> missingPrerequisites,
            @Since(5) Map<VmName, StartReport> startReports)
            implements ServerEvent {
        public MissingPrerequisitesChanged {
            missingPrerequisites = Map.copyOf(missingPrerequisites);
            startReports = Map.copyOf(startReports);
        }

        public MissingPrerequisitesChanged(Instant at, Map<VmName, StartReport> startReports) {
            this(at, StartReport.toTexts(startReports), startReports);
        }
    }

    record MemoryReserved(Instant at, VmName vm, Epoch epoch, int memoryMiB)
            implements ServerEvent {}

    record MemoryReleased(Instant at, VmName vm) implements ServerEvent {}

    /**
     * The server stopped responding. The cluster waits for the server's lease to expire. Meanwhile,
     * the server gets no new lease and no new VM. Its VMs have not been reassigned yet.
     *
     * @param suspicionId distinguishes this suspicion from earlier suspicions of the same server
     */
    @WireName("ServerDoubted")
    record ServerSuspected(
            Instant at,
            ServerName name,
            Incarnation incarnation,
            @WireName("number") long suspicionId,
            List<Evidence> evidence)
            implements ServerEvent, GuardedEvent {
        public ServerSuspected {
            evidence = List.copyOf(evidence);
        }

        @Override
        public List<JournalGuard> guards() {
            return List.of(new JournalGuard.Suspects(name, incarnation));
        }
    }

    @WireName("DoubtEnded")
    record SuspicionCleared(
            Instant at, ServerName name, Incarnation incarnation, @WireName("why") String reason)
            implements ServerEvent, GuardedEvent {
        @Override
        public List<JournalGuard> guards() {
            return List.of(new JournalGuard.Trusts(name, incarnation));
        }
    }

    /**
     * The incarnation will never get another lease. Its VMs may keep running until {@link
     * FencingProved}.
     */
    @WireName("ServerFenced")
    record FencingBegan(
            Instant at, ServerName name, Incarnation incarnation, List<Evidence> evidence)
            implements ServerEvent, GuardedEvent {
        public FencingBegan {
            evidence = List.copyOf(evidence);
        }

        @Override
        public List<JournalGuard> guards() {
            return List.of(new JournalGuard.Fences(name, incarnation));
        }
    }

    record FenceAgentFailed(Instant at, String detail) implements ServerEvent {}

    /** The server failed. Its failures are numbered from 1. */
    @WireName("LossCounted")
    record FailureCounted(Instant at, @WireName("number") long failureNumber)
            implements ServerEvent {}

    /** A failure has become too old to count toward quarantine (see {@link QuarantineBegan}). */
    @WireName("LossForgotten")
    record FailureForgotten(Instant at, @WireName("number") long failureNumber)
            implements ServerEvent {}

    /** The server has failed too often, and is avoided for new VMs. */
    record QuarantineBegan(Instant at, @WireName("losses") int failures) implements ServerEvent {}

    record QuarantineEnded(Instant at, @WireName("why") String reason) implements ServerEvent {}

    /**
     * Fencing of the server is suspended, because most servers became unreachable at the same time.
     */
    @WireName("FreezeBegan")
    record FencingSuspended(
            Instant at,
            @WireName("vanished") int vanishedServers,
            @WireName("before") int totalServers)
            implements ServerEvent {}

    /** The server responds again. */
    @WireName("FreezeEnded")
    record FencingSuspensionEnded(Instant at) implements ServerEvent {}

    /**
     * The server must be evacuated and gets no new VMs.
     *
     * @param restartVms whether VMs that cannot migrate may be restarted elsewhere
     */
    record MaintenanceBegan(Instant at, boolean restartVms) implements ServerEvent {}

    record MaintenanceEnded(Instant at) implements ServerEvent {}

    /**
     * The server responded after it had been confirmed as powered off. The confirmation is void, so
     * the cluster waits for the lease to expire instead.
     */
    @WireName("ProofVoided")
    record FencingProofVoided(Instant at, Incarnation incarnation, @WireName("why") String reason)
            implements ServerEvent {}

    /** There is proof that the fenced incarnation no longer runs any VM. */
    record FencingProved(Instant at, Incarnation incarnation, FencingProof proof)
            implements ServerEvent {}
}
