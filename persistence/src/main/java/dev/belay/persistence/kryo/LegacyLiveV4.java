package dev.belay.persistence.kryo;

import dev.belay.decision.Component;
import dev.belay.decision.QemuInfo;
import dev.belay.decision.server.FailureHistory;
import dev.belay.decision.server.ServerState.FencingSuspension;
import dev.belay.decision.server.ServerState.Live;
import dev.belay.decision.server.ServerState.Maintenance;
import dev.belay.decision.server.ServerState.Reservation;
import dev.belay.decision.server.ServerState.Server;
import dev.belay.model.VmName;
import dev.belay.model.WireName;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * Version 4 of the stored format of {@link Live}, the state of a running server. This version does
 * not yet record which VM prerequisites the server lacks. Do not change the serialized field names,
 * because they determine the order of the stored fields.
 */
record LegacyLiveV4(
        Server server,
        Map<VmName, Reservation> reservations,
        @WireName("losses") FailureHistory failureHistory,
        @WireName("freeze") Optional<FencingSuspension> fencingSuspension,
        Optional<Maintenance> maintenance,
        Optional<QemuInfo> qemu,
        List<Component> components) {
    Live toCurrent() {
        return new Live(
                server,
                reservations,
                failureHistory,
                fencingSuspension,
                maintenance,
                qemu,
                components);
    }
}
