package dev.belay.decision.server;

import dev.belay.decision.Component;
import dev.belay.decision.Evidence;
import dev.belay.decision.FencingProof;
import dev.belay.decision.QemuInfo;
import dev.belay.decision.StartReport;
import dev.belay.model.Epoch;
import dev.belay.model.Incarnation;
import dev.belay.model.LeaseTerms;
import dev.belay.model.ServerName;
import dev.belay.model.Since;
import dev.belay.model.VmName;
import dev.belay.model.WireName;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/** The state of one server, as recorded in the journal. */
public sealed interface ServerState {
    /** The server has never been admitted to the cluster. */
    record Unknown() implements ServerState {}

    /** The server has been admitted at least once. */
    sealed interface Registered extends ServerState {
        Server server();

        FailureHistory failures();

        /** Returns the request to keep the server free of VMs, if there is one. */
        Optional<Maintenance> maintenance();

        Registered withFailures(FailureHistory failures);

        Registered withMaintenance(Optional<Maintenance> maintenance);
    }

    /**
     * The server is admitted to the cluster. Its lease (its permission to run VMs) is renewed, and
     * VMs may be placed on it.
     *
     * @param fencingSuspension present if the server is unresponsive but fencing is suspended
     * @param qemu empty until the server has reported on its QEMU
     * @param components the last reported hardware health, or empty before the first report
     * @param missingPrerequisites only the released form of {@code startReports}
     * @param startReports whether the server could start each VM
     */
    record Live(
            Server server,
            Map<VmName, Reservation> reservations,
            @WireName("losses") FailureHistory failures,
            @WireName("freeze") Optional<FencingSuspension> fencingSuspension,
            Optional<Maintenance> maintenance,
            Optional<QemuInfo> qemu,
            List<Component> components,
            @WireName("lacks") Map<VmName, String> missingPrerequisites,
            @Since(5) Map<VmName, StartReport> startReports)
            implements Registered {
        public Live {
            reservations = Map.copyOf(reservations);
            components = List.copyOf(components);
            missingPrerequisites = Map.copyOf(missingPrerequisites);
            startReports = Map.copyOf(startReports);
        }

        public Live(
                Server server,
                Map<VmName, Reservation> reservations,
                FailureHistory failures,
                Optional<FencingSuspension> fencingSuspension,
                Optional<Maintenance> maintenance,
                Optional<QemuInfo> qemu,
                List<Component> components,
                Map<VmName, StartReport> startReports) {
            this(
                    server,
                    reservations,
                    failures,
                    fencingSuspension,
                    maintenance,
                    qemu,
                    components,
                    StartReport.toTexts(startReports),
                    startReports);
        }

        public Live(
                Server server,
                Map<VmName, Reservation> reservations,
                FailureHistory failures,
                Optional<FencingSuspension> fencingSuspension,
                Optional<Maintenance> maintenance,
                Optional<QemuInfo> qemu,
                List<Component> components) {
            this(
                    server,
                    reservations,
                    failures,
                    fencingSuspension,
                    maintenance,
                    qemu,
                    components,
                    Map.of());
        }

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
        public Live withFailures(FailureHistory newFailures) {
            return new Live(
                    server,
                    reservations,
                    newFailures,
                    fencingSuspension,
                    maintenance,
                    qemu,
                    components,
                    startReports);
        }

        @Override
        public Live withMaintenance(Optional<Maintenance> newMaintenance) {
            return new Live(
                    server,
                    reservations,
                    failures,
                    fencingSuspension,
                    newMaintenance,
                    qemu,
                    components,
                    startReports);
        }

        Live withFencingSuspension(Optional<FencingSuspension> newSuspension) {
            return new Live(
                    server,
                    reservations,
                    failures,
                    newSuspension,
                    maintenance,
                    qemu,
                    components,
                    startReports);
        }

        Live withQemu(QemuInfo reported) {
            return new Live(
                    server,
                    reservations,
                    failures,
                    fencingSuspension,
                    maintenance,
                    Optional.of(reported),
                    components,
                    startReports);
        }

        Live withServer(Server updated) {
            return new Live(
                    updated,
                    reservations,
                    failures,
                    fencingSuspension,
                    maintenance,
                    qemu,
                    components,
                    startReports);
        }

        Live withReservations(Map<VmName, Reservation> newReservations) {
            return new Live(
                    server,
                    newReservations,
                    failures,
                    fencingSuspension,
                    maintenance,
                    qemu,
                    components,
                    startReports);
        }

        Live withComponents(List<Component> reported) {
            return new Live(
                    server,
                    reservations,
                    failures,
                    fencingSuspension,
                    maintenance,
                    qemu,
                    reported,
                    startReports);
        }

        Live withStartReports(Map<VmName, StartReport> reported) {
            return new Live(
                    server,
                    reservations,
                    failures,
                    fencingSuspension,
                    maintenance,
                    qemu,
                    components,
                    reported);
        }

        public int reservedMiB() {
            return reservations.values().stream().mapToInt(Reservation::memoryMiB).sum();
        }

        public int freeMiB() {
            return server.memoryMiB() - reservedMiB();
        }
    }

    /**
     * The server is unresponsive, and the cluster is waiting for the server's lease to expire. The
     * VMs stay assigned to the server, because it may still respond in time.
     *
     * @param live the state to return to if the server responds
     * @param suspicionId distinguishes this suspicion from earlier suspicions of the same server
     */
    record Suspect(Live live, @WireName("number") long suspicionId, List<Evidence> evidence)
            implements Registered {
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

        Suspect withLive(Live updated) {
            return new Suspect(updated, suspicionId, evidence);
        }

        @Override
        public Suspect withFailures(FailureHistory newFailures) {
            return withLive(live.withFailures(newFailures));
        }

        @Override
        public Suspect withMaintenance(Optional<Maintenance> newMaintenance) {
            return withLive(live.withMaintenance(newMaintenance));
        }
    }

    static Optional<Live> asLive(ServerState state) {
        return switch (state) {
            case Live live -> Optional.of(live);
            case Suspect suspect -> Optional.of(suspect.live());
            case Unknown _, Fencing _, Fenced _ -> Optional.empty();
        };
    }

    /** Lease renewals are refused, but the server may still be running VMs. */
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

        public Fencing(
                Server server,
                List<VmName> vms,
                List<Evidence> evidence,
                Optional<String> agentFailure,
                FailureHistory failures) {
            this(server, vms, evidence, agentFailure, failures, Optional.empty());
        }

        @Override
        public Fencing withFailures(FailureHistory newFailures) {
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

    /**
     * The server is fenced, so its VMs have stopped, with one exception. If the only proof is lease
     * expiry, a lockstep VM may still be running there (safety rule 14).
     */
    record Fenced(
            Server server,
            FencingProof proof,
            @WireName("losses") FailureHistory failures,
            Optional<Maintenance> maintenance)
            implements Registered {
        public Fenced(Server server, FencingProof proof, FailureHistory failures) {
            this(server, proof, failures, Optional.empty());
        }

        @Override
        public Fenced withFailures(FailureHistory newFailures) {
            return new Fenced(server, proof, newFailures, maintenance);
        }

        @Override
        public Fenced withMaintenance(Optional<Maintenance> newMaintenance) {
            return new Fenced(server, proof, failures, newMaintenance);
        }
    }

    /**
     * Fencing is suspended, because too many servers became unresponsive at about the same time
     * (safety rule 16).
     */
    record FencingSuspension(
            @WireName("vanished") int vanishedServers, @WireName("before") int totalServers) {}

    /**
     * An operator's request to keep the server free of VMs until further notice.
     *
     * @param restartVms whether VMs that cannot migrate live are stopped and started elsewhere
     */
    record Maintenance(Instant since, boolean restartVms) {}

    /**
     * One incarnation (generation) of a server.
     *
     * @param bootId the kernel's boot ID. The incarnation is valid only during that boot.
     * @param memoryMiB the memory available to guests
     * @param leaseTerms the settings of the longest lease that this incarnation may hold. Empty if
     *     an older Belay version did not record them.
     */
    record Server(
            ServerName name,
            Incarnation incarnation,
            String bootId,
            int memoryMiB,
            @WireName("terms") Optional<LeaseTerms> leaseTerms) {

        /**
         * Returns whether a node process with this boot ID and these lease settings may use this
         * incarnation.
         */
        public boolean isReusableBy(String nodeBootId, LeaseTerms nodeTerms) {
            return bootId.equals(nodeBootId) && hasSufficientExpiryWaitFor(nodeTerms);
        }

        /**
         * Returns whether the recorded lease terms make the cluster wait at least as long for lease
         * expiry as {@code nodeTerms} require.
         */
        boolean hasSufficientExpiryWaitFor(LeaseTerms nodeTerms) {
            return leaseTerms
                    .filter(recorded ->
                            recorded.expiryWait().compareTo(nodeTerms.expiryWait()) >= 0)
                    .isPresent();
        }

        Server withMemory(int newMemoryMiB) {
            return new Server(name, incarnation, bootId, newMemoryMiB, leaseTerms);
        }

        Server withLeaseTerms(LeaseTerms reported) {
            return new Server(name, incarnation, bootId, memoryMiB, Optional.of(reported));
        }
    }

    /** Memory reserved for the VM process with this epoch. */
    record Reservation(Epoch epoch, int memoryMiB) {}
}
