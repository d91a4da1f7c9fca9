package dev.belay.persistence.kryo;

import static dev.belay.persistence.kryo.KryoTypes.since;

import dev.belay.decision.MirrorStep;
import dev.belay.decision.RefusalReason;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.persistence.kryo.KryoTypes.Registry;
import dev.belay.replica.LockstepForecast;
import dev.belay.server.ServerQueryHandler;

/**
 * Registers the Kryo types for entering and leaving lockstep and for reboots, with the class IDs
 * 1200 to 1219.
 */
final class ConversionTypes {
    private ConversionTypes() {}

    static void register(Registry registry) {
        registry.nested(1200, MirrorStep.class, since(5));
        registry.nested(1201, VmAction.PrepareConversion.class, since(5));
        registry.nested(1202, VmAction.StartConversion.class, since(5));
        registry.nested(1203, VmAction.ConfirmConversion.class, since(5));
        registry.nested(1204, VmInput.ConversionPrepared.class, since(5));
        registry.nested(1205, VmInput.ConversionCompleted.class, since(5));
        registry.nested(1206, VmInput.ConversionConfirmed.class, since(5));
        registry.nested(1207, VmInput.ConversionFailed.class, since(5));
        registry.persisted(1208, "vm.ConversionBegan/1", VmEvent.ConversionBegan.class, since(5));
        registry.persisted(1209, "vm.ConversionEnded/1", VmEvent.ConversionEnded.class, since(5));
        registry.nested(1210, LockstepForecast.class, since(5));
        registry.nested(1211, LockstepForecast.Request.class, since(5));
        registry.message(
                1212, "node.ForecastLockstep", ServerQueryHandler.ForecastLockstep.class, since(5));
        registry.message(
                1213,
                "node.LockstepForecasted",
                ServerQueryHandler.LockstepForecasted.class,
                since(5));
        registry.persisted(
                1214, "vm.LockstepAbandoned/1", VmEvent.LockstepAbandoned.class, since(5));
        registry.nested(1215, VmAction.HoldCheckpoints.class, since(5));
        registry.nested(1216, VmInput.CheckpointsHeld.class, since(5));
        registry.nested(1217, VmInput.Reboot.class, since(5));
        registry.nested(1218, VmInput.CancelReboot.class, since(5));
        registry.persisted(1219, "vm.RebootRequested/1", VmEvent.RebootRequested.class, since(5));
        registry.derive(VmInput.SyncFailed.class, "kind", _ -> RefusalReason.Kind.OTHER);
    }
}
