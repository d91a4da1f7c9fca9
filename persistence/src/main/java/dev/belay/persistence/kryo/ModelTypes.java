package dev.belay.persistence.kryo;

import static dev.belay.persistence.kryo.KryoTypes.since;

import dev.belay.model.ClusterImage;
import dev.belay.model.DesiredState;
import dev.belay.model.Epoch;
import dev.belay.model.Incarnation;
import dev.belay.model.LeaseTerms;
import dev.belay.model.PairAddress;
import dev.belay.model.PairPurpose;
import dev.belay.model.ReplicaId;
import dev.belay.model.ServerName;
import dev.belay.model.StoredBackup;
import dev.belay.model.VmName;
import dev.belay.model.spec.AdoptedDomain;
import dev.belay.model.spec.CdromSpec;
import dev.belay.model.spec.CloudInit;
import dev.belay.model.spec.CloudNetwork;
import dev.belay.model.spec.DiskBus;
import dev.belay.model.spec.DiskKind;
import dev.belay.model.spec.Firmware;
import dev.belay.model.spec.GuestOs;
import dev.belay.model.spec.Hardware;
import dev.belay.model.spec.Ipv6;
import dev.belay.model.spec.NicModel;
import dev.belay.model.spec.OnPowerOff;
import dev.belay.model.spec.ProtectionLevel;

/**
 * Registers the value types of {@code dev.belay.model}, which are nested in events and messages.
 * They use class IDs 100 to 199.
 */
public final class ModelTypes implements KryoTypes {
    @Override
    public void register(Registry registry) {
        // "since" gives the cluster version that introduced a type or constant.
        registry.nested(100, VmName.class);
        registry.nested(101, ServerName.class);
        registry.nested(102, Epoch.class);
        registry.nested(103, Incarnation.class);
        registry.nested(104, ReplicaId.class);
        registry.extensible(105, SerializationDefaults.SPEC);
        registry.extensible(106, SerializationDefaults.DISK);
        registry.extensible(107, SerializationDefaults.NIC);
        registry.extensible(108, SerializationDefaults.BOOT);
        registry.extensible(109, SerializationDefaults.PLACEMENT);
        registry.nested(110, ProtectionLevel.class);
        registry.nested(111, DesiredState.class);
        registry.nested(112, DiskKind.class);
        registry.nested(113, PairAddress.class);
        registry.nested(114, PairAddress.NicPorts.class);
        registry.nested(115, LeaseTerms.class);
        registry.nested(116, PairPurpose.class);
        registry.extensible(117, SerializationDefaults.SHUTDOWN);
        registry.nested(118, OnPowerOff.class);
        registry.nested(119, GuestOs.class);
        registry.nested(120, DiskBus.class);
        registry.nested(121, NicModel.class);
        registry.nested(122, CdromSpec.class);
        registry.nested(123, Firmware.class);
        registry.nested(124, CloudInit.class);
        registry.nested(125, CloudNetwork.class);
        registry.extensible(126, Hardware.UNSPECIFIED);
        registry.nested(127, Ipv6.class);
        registry.nested(128, AdoptedDomain.class);
        registry.nested(129, AdoptedDomain.Driver.class);
        registry.since(3, DiskBus.TPM);
        registry.nested(130, ClusterImage.class, since(2));
        registry.nested(131, StoredBackup.class, since(3));
        registry.nested(132, PairAddress.RelayPorts.class, since(5));
        registry.nested(133, PairAddress.SecondaryNic.class, since(5));
        registry.derive(
                PairAddress.class, "relay", address -> ReleasedTexts.relayPorts(address.nics()));
    }
}
