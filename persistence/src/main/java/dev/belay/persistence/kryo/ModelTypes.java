package dev.belay.persistence.kryo;

import static dev.belay.persistence.kryo.KryoTypes.since;

import dev.belay.model.Adopted;
import dev.belay.model.CardModel;
import dev.belay.model.CdromSpec;
import dev.belay.model.CloudInit;
import dev.belay.model.CloudNetwork;
import dev.belay.model.ClusterImage;
import dev.belay.model.Desired;
import dev.belay.model.DiskBus;
import dev.belay.model.DiskKind;
import dev.belay.model.Epoch;
import dev.belay.model.Firmware;
import dev.belay.model.GuestSystem;
import dev.belay.model.Hardware;
import dev.belay.model.Incarnation;
import dev.belay.model.Ipv6;
import dev.belay.model.LeaseTerms;
import dev.belay.model.Level;
import dev.belay.model.OnPowerOff;
import dev.belay.model.PairAddress;
import dev.belay.model.PairPurpose;
import dev.belay.model.RunRight;
import dev.belay.model.ServerName;
import dev.belay.model.StoredBackup;
import dev.belay.model.VmName;

/** The values of {@code dev.belay.model}, parts of events and messages: ids 100 to 199. */
public final class ModelTypes implements KryoTypes {
    @Override
    public void register(Registry registry) {
        // How many components each has: in the first cluster version, and if it grew, in the next
        // ones.
        registry.part(100, VmName.class);
        registry.part(101, ServerName.class);
        registry.part(102, Epoch.class);
        registry.part(103, Incarnation.class);
        registry.part(104, RunRight.class);
        registry.growing(105, UsualVm.SPEC, 11, 17, 25, 28);
        registry.growing(106, UsualVm.DISK, 6, 7, 9);
        registry.growing(107, UsualVm.NIC, 3, 4, 7);
        registry.growing(108, UsualVm.BOOT, 3);
        registry.growing(109, UsualVm.PLACEMENT, 3, 3, 4);
        registry.part(110, Level.class);
        registry.part(111, Desired.class);
        registry.part(112, DiskKind.class);
        registry.part(113, PairAddress.class);
        registry.part(114, PairAddress.NicPorts.class);
        registry.part(115, LeaseTerms.class);
        registry.part(116, PairPurpose.class);
        registry.growing(117, UsualVm.SHUTDOWN, 2);
        registry.part(118, OnPowerOff.class);
        registry.part(119, GuestSystem.class);
        registry.part(120, DiskBus.class);
        registry.part(121, CardModel.class);
        registry.part(122, CdromSpec.class);
        registry.part(123, Firmware.class);
        registry.part(124, CloudInit.class);
        registry.part(125, CloudNetwork.class);
        registry.growing(126, Hardware.LEGACY, 6, 6, 6, 7);
        registry.part(127, Ipv6.class);
        registry.part(128, Adopted.class);
        registry.part(129, Adopted.Driver.class);
        registry.since(3, DiskBus.TPM);
        registry.part(130, ClusterImage.class, since(2));
        registry.part(131, StoredBackup.class, since(3));
    }
}
