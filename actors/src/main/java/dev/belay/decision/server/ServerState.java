package dev.belay.decision.server;

import dev.belay.model.WireName;
import dev.belay.decision.Component;
import dev.belay.decision.Evidence;
import dev.belay.decision.FencingProof;
import dev.belay.decision.QemuInfo;
import dev.belay.model.Epoch;
import dev.belay.model.Incarnation;
import dev.belay.model.LeaseTerms;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/** What the journal knows of one server. */
public sealed interface ServerState {
    /** Never admitted. */
    record Unknown() implements ServerState {}

    /** Admitted at least once. */
    sealed interface Registered extends ServerState {
        Server server();

        FailureHistory failures();

        /** It is to be empty, and gets no new VMs. */
        Optional<Maintenance> maintenance();

        Registered with(FailureHistory failures);

        Registered withMaintenance(Optional<Maintenance> maintenance);
    }

    /**
     * Admitted: its lease is renewed, VMs may be placed on it.
     *
     * @param fencingSuspension it does not answer, and is not fenced because most servers do not
     * @param qemu what it runs VMs with; empty: its node has not told yet
     * @param components how its parts are, as its node told last; empty: it has not told yet
     * @param missingPrerequisites what keeps it from starting VMs that it may have to take, as its node told last.
     *     Those that it could start now are left out
     */
    record Live(
            Server server,
            Map<VmName, Reservation> reservations,
            @WireName("losses") FailureHistory failures,
            @WireName("freeze") Optional<FencingSuspension> fencingSuspension,
            Optional<Maintenance> maintenance,
            Optional<QemuInfo> qemu,
            List<Component> components,
            @WireName("lacks") Map<VmName, String> missingPrerequisites)
            implements Registered {
        public Live {
            reservations = Map.copyOf(reservations);
            components = List.copyOf(components);
            missingPrerequisites = Map.copyOf(missingPrerequisites);
        }

        /** Nothing is known that it lacks. */
        public Live(
                Server server,
                Map<VmName, Reservation> reservations,
                FailureHistory failures,
                Optional<FencingSuspension> fencingSuspension,
                Optional<Maintenance> maintenance,
                Optional<QemuInfo> qemu,
                List<Component> components) {
            this(server, reservations, failures, fencingSuspension, maintenance, qemu, components, Map.of());
        }

        /** In use. */
        public Live(
                Server server,
                Map<VmName, Reservation> reservations,
                FailureHistory failures,
                Optional<FencingSuspension> fencingSuspension) {
            this(
                    server,
                    reservations,
                    failures,
                    fencingSuspension,
                    Optional.empty(),
                    Optional.empty(),
                    List.of());
        }

        @Override
        public Live with(FailureHistory newFailures) {
            return new Live(
                    server, reservations, newFailures, fencingSuspension, maintenance, qemu, components, missingPrerequisites);
        }

        @Override
        public Live withMaintenance(Optional<Maintenance> newMaintenance) {
            return new Live(server, reservations, failures, fencingSuspension, newMaintenance, qemu, components, missingPrerequisites);
        }

        Live with(Optional<FencingSuspension> newSuspension) {
            return new Live(
                    server, reservations, failures, newSuspension, maintenance, qemu, components, missingPrerequisites);
        }

        Live with(QemuInfo reported) {
            return new Live(
                    server,
                    reservations,
                    failures,
                    fencingSuspension,
                    maintenance,
                    Optional.of(reported),
                    components,
                    missingPrerequisites);
        }

        Live with(Server updated) {
            return new Live(
                    updated, reservations, failures, fencingSuspension, maintenance, qemu, components, missingPrerequisites);
        }

        Live with(Map<VmName, Reservation> newReservations) {
            return new Live(server, newReservations, failures, fencingSuspension, maintenance, qemu, components, missingPrerequisites);
        }

        Live withComponents(List<Component> reported) {
            return new Live(server, reservations, failures, fencingSuspension, maintenance, qemu, reported, missingPrerequisites);
        }

        Live withMissingPrerequisites(Map<VmName, String> reported) {
            return new Live(
                    server, reservations, failures, fencingSuspension, maintenance, qemu, components, reported);
        }

        public int reservedMiB() {
            return reservations.values().stream().mapToInt(Reservation::memoryMiB).sum();
        }

        public int freeMiB() {
            return server.memoryMiB() - reservedMiB();
        }
    }

    /**
     * It does not answer, and its lease is waited out. If it is heard before that is over, it is as
     * live as before; so nothing that it has was given away yet.
     *
     * @param live as it was, and will be if it is heard
     * @param suspicionId of this doubt
     */
    record Suspect(Live live, @WireName("number") long suspicionId, List<Evidence> evidence) implements Registered {
        public Suspect {
            evidence = List.copyOf(evidence);
        }

        @Override
        public Server server() {
            return live.server();
        }

        @Override
        public FailureHistory failures() {
            return live.failures();
        }

        @Override
        public Optional<Maintenance> maintenance() {
            return live.maintenance();
        }

        Suspect with(Live updated) {
            return new Suspect(updated, suspicionId, evidence);
        }

        @Override
        public Suspect with(FailureHistory newFailures) {
            return with(live.with(newFailures));
        }

        @Override
        public Suspect withMaintenance(Optional<Maintenance> newMaintenance) {
            return with(live.withMaintenance(newMaintenance));
        }
    }

    /** What it has, if it is admitted and not fenced. */
    static Optional<Live> live(ServerState state) {
        return switch (state) {
            case Live live -> Optional.of(live);
            case Suspect suspect -> Optional.of(suspect.live());
            case Unknown _, Fencing _, Fenced _ -> Optional.empty();
        };
    }

    /** Renewals are refused from here on; whether it still runs anything is not known yet. */
    record Fencing(
            Server server,
            List<VmName> vms,
            List<Evidence> evidence,
            Optional<String> agentFailure,
            @WireName("losses") FailureHistory failures,
            Optional<Maintenance> maintenance)
            implements Registered {
        public Fencing {
            vms = List.copyOf(vms);
            evidence = List.copyOf(evidence);
        }

        /** In use when it was lost. */
        public Fencing(
                Server server,
                List<VmName> vms,
                List<Evidence> evidence,
                Optional<String> agentFailure,
                FailureHistory failures) {
            this(server, vms, evidence, agentFailure, failures, Optional.empty());
        }

        @Override
        public Fencing with(FailureHistory newFailures) {
            return new Fencing(server, vms, evidence, agentFailure, newFailures, maintenance);
        }

        @Override
        public Fencing withMaintenance(Optional<Maintenance> newMaintenance) {
            return new Fencing(server, vms, evidence, agentFailure, failures, newMaintenance);
        }

        Fencing withAgentFailure(String detail) {
            return new Fencing(server, vms, evidence, Optional.of(detail), failures, maintenance);
        }
    }

    /** Nothing of this incarnation runs any more, and it is known why. */
    record Fenced(Server server, FencingProof proof, @WireName("losses") FailureHistory failures, Optional<Maintenance> maintenance)
            implements Registered {
        /** In use when it was lost. */
        public Fenced(Server server, FencingProof proof, FailureHistory failures) {
            this(server, proof, failures, Optional.empty());
        }

        @Override
        public Fenced with(FailureHistory newFailures) {
            return new Fenced(server, proof, newFailures, maintenance);
        }

        @Override
        public Fenced withMaintenance(Optional<Maintenance> newMaintenance) {
            return new Fenced(server, proof, failures, newMaintenance);
        }
    }

    /**
     * So many servers vanished at about the same time that none is fenced (safety.md 16).
     *
     * @param totalServers how many there were before
     */
    record FencingSuspension(@WireName("vanished") int vanishedServers, @WireName("before") int totalServers) {}

    /**
     * An operator wants the server empty, until they say otherwise.
     *
     * @param restartVms those that cannot move while they run are stopped and started elsewhere
     */
    record Maintenance(Instant since, boolean restartVms) {}

    /**
     * @param bootId of the one boot of one machine that lives as this incarnation
     * @param memoryMiB for guests
     * @param terms the longest that any of its leases may have been asked for with; empty: it was
     *     admitted by a version that did not say
     */
    record Server(
            ServerName name,
            Incarnation incarnation,
            String bootId,
            int memoryMiB,
            Optional<LeaseTerms> terms) {

        /** Whether a process of this boot, whose leases have these terms, may live as it. */
        public boolean admits(String nodeBootId, LeaseTerms nodeTerms) {
            return bootId.equals(nodeBootId) && covers(nodeTerms);
        }

        /** Whether it is waited for long enough when its leases have these terms. */
        boolean covers(LeaseTerms nodeTerms) {
            return terms.filter(recorded -> recorded.expiryWait().compareTo(nodeTerms.expiryWait()) >= 0)
                    .isPresent();
        }

        Server withMemory(int newMemoryMiB) {
            return new Server(name, incarnation, bootId, newMemoryMiB, terms);
        }

        Server with(LeaseTerms reported) {
            return new Server(name, incarnation, bootId, memoryMiB, Optional.of(reported));
        }
    }

    record Reservation(Epoch epoch, int memoryMiB) {}
}
