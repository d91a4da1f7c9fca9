package dev.belay.decision.server;

import dev.belay.model.WireName;
import dev.belay.decision.Component;
import dev.belay.decision.Evidence;
import dev.belay.decision.FencingProof;
import dev.belay.decision.QemuInfo;
import dev.belay.decision.server.ServerState.Server;
import dev.belay.model.Epoch;
import dev.belay.model.GuardedEvent;
import dev.belay.model.Incarnation;
import dev.belay.model.JournalEvent;
import dev.belay.model.JournalGuard;
import dev.belay.model.LeaseTerms;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import java.time.Instant;
import java.util.List;
import java.util.Map;

/** What happened to one server, as stored for ever. */
public sealed interface ServerEvent extends JournalEvent {
    record ServerAdmitted(Instant at, Server server) implements ServerEvent, GuardedEvent {
        @Override
        public List<JournalGuard> guards() {
            return List.of(new JournalGuard.Admits(server.name(), server.incarnation()));
        }
    }

    /** It asks for leases of these terms from here on, longer ones than were known of. */
    @WireName("TermsTold") record LeaseTermsReported(Instant at, LeaseTerms terms) implements ServerEvent {}

    record MemoryChanged(Instant at, int memoryMiB) implements ServerEvent {}

    /** What it runs VMs with, told by its node: for the first time in this life, or anew. */
    @WireName("QemuTold") record QemuReported(Instant at, QemuInfo qemu) implements ServerEvent {}

    /**
     * One of its parts got worse or better, or is new or gone.
     *
     * @param components all that are known of from here on
     */
    record ComponentsChanged(Instant at, List<Component> components) implements ServerEvent {
        public ComponentsChanged {
            components = List.copyOf(components);
        }
    }

    /**
     * It lacks something to start a VM that it may have to take, or has it again.
     *
     * @param missingPrerequisites all that it lacks from here on, by VM
     */
    @WireName("LacksChanged") record MissingPrerequisitesChanged(Instant at, @WireName("lacks") Map<VmName, String> missingPrerequisites) implements ServerEvent {
        public MissingPrerequisitesChanged {
            missingPrerequisites = Map.copyOf(missingPrerequisites);
        }
    }

    record MemoryReserved(Instant at, VmName vm, Epoch epoch, int memoryMiB)
            implements ServerEvent {}

    record MemoryReleased(Instant at, VmName vm) implements ServerEvent {}

    /**
     * It does not answer: no right and no lease for it, while its last one is waited out. Nothing
     * has been given away yet.
     *
     * @param suspicionId no other doubt about this server has it
     */
    @WireName("ServerDoubted") record ServerSuspected(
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

    /** It goes on as before. */
    @WireName("DoubtEnded") record SuspicionCleared(Instant at, ServerName name, Incarnation incarnation, @WireName("why") String reason)
            implements ServerEvent, GuardedEvent {
        @Override
        public List<JournalGuard> guards() {
            return List.of(new JournalGuard.Trusts(name, incarnation));
        }
    }

    record ServerFenced(
            Instant at, ServerName name, Incarnation incarnation, List<Evidence> evidence)
            implements ServerEvent, GuardedEvent {
        public ServerFenced {
            evidence = List.copyOf(evidence);
        }

        @Override
        public List<JournalGuard> guards() {
            return List.of(new JournalGuard.Fences(name, incarnation));
        }
    }

    record FenceAgentFailed(Instant at, String detail) implements ServerEvent {}

    /** It was lost, the {@code failureNumber}th time in its life. */
    @WireName("LossCounted") record FailureCounted(Instant at, @WireName("number") long failureNumber) implements ServerEvent {}

    /** That loss is so long ago that it does not count any more. */
    @WireName("LossForgotten") record FailureForgotten(Instant at, @WireName("number") long failureNumber) implements ServerEvent {}

    /** It gets no new VMs from here on. */
    record QuarantineBegan(Instant at, @WireName("losses") int failures) implements ServerEvent {}

    record QuarantineEnded(Instant at, @WireName("why") String reason) implements ServerEvent {}

    /** It does not answer, and is not fenced because {@code vanishedServers} of {@code totalServers} do not. */
    @WireName("FreezeBegan") record FencingSuspended(Instant at, @WireName("vanished") int vanishedServers, @WireName("before") int totalServers) implements ServerEvent {}

    /** It answers again. */
    @WireName("FreezeEnded") record FencingSuspensionEnded(Instant at) implements ServerEvent {}

    /** It is to be empty, and gets no new VMs from here on. */
    record MaintenanceBegan(Instant at, boolean restartVms) implements ServerEvent {}

    record MaintenanceEnded(Instant at) implements ServerEvent {}

    /**
     * It was heard in the same life after its fence agent had confirmed that it is off: the agent's
     * word is worth nothing, and its lease is waited out.
     */
    @WireName("ProofVoided") record FencingProofVoided(Instant at, Incarnation incarnation, @WireName("why") String reason) implements ServerEvent {}

    record FencingProved(Instant at, Incarnation incarnation, FencingProof proof) implements ServerEvent {}
}
