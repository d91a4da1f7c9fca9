package dev.belay.persistence.kryo;

import static dev.belay.persistence.kryo.KryoTypes.since;

import dev.belay.decision.CopyCheck;
import dev.belay.decision.CopyComparison;
import dev.belay.decision.CopyHealth;
import dev.belay.decision.CopyVerdict;
import dev.belay.decision.DiskPosition;
import dev.belay.decision.DiskRange;
import dev.belay.decision.ExpectedCopy;
import dev.belay.decision.VmInput;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.persistence.kryo.KryoTypes.Registry;
import dev.belay.replica.ComparisonRequest;

/**
 * Registers the Kryo types for checks of disk copies and guests, with the class IDs 1130 to 1159.
 */
final class CopyHealthTypes {
    private CopyHealthTypes() {}

    static void register(Registry registry) {
        registry.nested(1130, CopyVerdict.class, since(5));
        registry.nested(1131, CopyCheck.class, since(5));
        registry.nested(1132, DiskPosition.class, since(5));
        registry.nested(1133, DiskRange.class, since(5));
        registry.nested(1134, ExpectedCopy.class, since(5));
        registry.nested(1135, CopyComparison.class, since(5));
        registry.nested(1136, CopyHealth.class, since(5));
        registry.nested(1137, CopyHealth.Copy.class, since(5));
        registry.nested(1138, CopyHealth.Dispute.class, since(5));
        registry.nested(1139, CopyHealth.Incident.class, since(5));
        registry.nested(1140, VmInput.CopyChecked.class, since(5));
        registry.nested(1141, VmInput.CopyMustBeKept.class, since(5));
        registry.nested(1142, VmInput.CopiesCompared.class, since(5));
        registry.nested(1143, VmInput.CopyIncident.class, since(5));
        registry.nested(1148, ComparisonRequest.class, since(5));
        registry.nested(1149, VmInput.ComparisonsDisabled.class, since(5));
        registry.persisted(1144, "vm.CopyChecked/1", VmEvent.CopyChecked.class, since(5));
        registry.persisted(1145, "vm.CopyKept/1", VmEvent.CopyKept.class, since(5));
        registry.persisted(1146, "vm.CopiesCompared/1", VmEvent.CopiesCompared.class, since(5));
        registry.persisted(
                1147, "vm.CopyIncidentRecorded/1", VmEvent.CopyIncidentRecorded.class, since(5));
        registry.persisted(
                1150, "vm.ComparisonCanceled/1", VmEvent.ComparisonCanceled.class, since(5));
        registry.persisted(1151, "vm.CopiesClosed/1", VmEvent.CopiesClosed.class, since(5));
        registry.nested(1152, VmInput.ConfirmData.class, since(5));
        registry.persisted(1153, "vm.DataConfirmed/1", VmEvent.DataConfirmed.class, since(5));
        registry.persisted(
                1158, "vm.GuestCheckChanged/1", VmEvent.GuestCheckChanged.class, since(5));
        registry.nested(1159, VmInput.GuestCheckSeen.class, since(5));
    }
}
