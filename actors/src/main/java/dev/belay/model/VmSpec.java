package dev.belay.model;

import io.soabase.recordbuilder.core.RecordBuilder;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * What the user asks for: the one home of a VM's specification. What a guest sees of it is fixed
 * while the VM runs.
 *
 * <p>A new component stands last, and has a value in {@link #of}. VMs that are older than the
 * component get that value, so it never changes. docs/developer/recipes.md tells what else a new
 * component needs.
 *
 * @param memoryMiB guest memory in MiB
 * @param priority 0 to 1000; the higher comes first when there is not room for all
 * @param latencyBudgetMillis how long the guest's packets may wait for the next checkpoint in
 *     lockstep, at most; empty: as its servers are configured
 * @param guestAgent whether the guest has a device by which its host talks to the guest agent
 * @param screen whether the guest has a graphics card, a keyboard and a mouse. It may be empty in a
 *     user's request, until the VM is made; empty in one that exists: it is older than screens are
 * @param guestOs what runs in it, which decides how its clock and processor look
 * @param cdroms its CD drives
 * @param firmware what boots it. UEFI needs another type of machine, and keeps its variables in the
 *     guest's memory: they are there after a failover in lockstep, and gone after a cold start.
 *     With Secure Boot they are on one of its disks
 * @param cloudInit what its guest is told at its first start
 * @param secureBoot2023 whether each start adds Microsoft's 2023 certificates if they are missing.
 *     New VMs have them anyway
 * @param vapic whether it has the option ROM that speeds up 32-bit Windows XP and 2003. With KVM,
 *     that ROM makes a secondary fault in its memory again after each checkpoint. Empty: the VM
 *     predates this setting and has the ROM
 * @param after the VMs that should be up before this one boots
 * @param adopted present if libvirt launches the VM. Its definition then decides what the guest
 *     sees
 * @param slots see {@link Slots}. In a request, the slots that the user chose
 * @param bootOrder names of disks and CD drives; see {@link BootOrder}
 * @param bootOnce the CD drive that only the pending start boots from
 */
@RecordBuilder
public record VmSpec(
        VmName name,
        int cpus,
        int memoryMiB,
        Optional<KernelBoot> boot,
        List<DiskSpec> disks,
        List<NicSpec> nics,
        ProtectionLevel level,
        Placement placement,
        int priority,
        Optional<Integer> latencyBudgetMillis,
        ShutdownPolicy shutdown,
        boolean guestAgent,
        Optional<Boolean> screen,
        @WireName("system") GuestOs guestOs,
        List<CdromSpec> cdroms,
        Firmware firmware,
        Optional<CloudInit> cloudInit,
        CloudNetwork cloudNetwork,
        boolean secureBoot2023,
        Optional<Boolean> vapic,
        Hardware hardware,
        Optional<String> description,
        List<String> tags,
        List<VmName> after,
        Optional<AdoptedDomain> adopted,
        Map<String, Integer> slots,
        List<String> bootOrder,
        Optional<String> bootOnce)
        implements VmSpecBuilder.With {
    public VmSpec {
        disks = List.copyOf(disks);
        nics = List.copyOf(nics);
        cdroms = List.copyOf(cdroms);
        tags = List.copyOf(tags);
        after = List.copyOf(after);
        slots = Map.copyOf(slots);
        bootOrder = List.copyOf(bootOrder);
    }

    /** A VM whose user said nothing but its name and memory. */
    public static VmSpec of(VmName name, int memoryMiB) {
        return new VmSpec(
                name,
                1,
                memoryMiB,
                Optional.empty(),
                List.of(),
                List.of(),
                ProtectionLevel.RESTART,
                Placement.ANYWHERE,
                100,
                Optional.empty(),
                ShutdownPolicy.DEFAULT,
                false,
                Optional.empty(),
                GuestOs.LINUX,
                List.of(),
                Firmware.BIOS,
                Optional.empty(),
                CloudNetwork.NONE,
                false,
                Optional.empty(),
                Hardware.LEGACY,
                Optional.empty(),
                List.of(),
                List.of(),
                Optional.empty(),
                Map.of(),
                List.of(),
                Optional.empty());
    }

    /**
     * This specification with those settings of the other one that only Belay's decisions look at.
     * No guest sees them, so they may change while it runs; and no server needs to be able to do
     * them.
     */
    public VmSpec withManagementSettingsOf(VmSpec other) {
        return withLevel(other.level)
                .withDescription(other.description)
                .withTags(other.tags)
                .withAfter(other.after)
                .withPriority(other.priority)
                .withShutdown(new ShutdownPolicy(other.shutdown.onPowerOff(), shutdown.seconds()));
    }

    public VmSpec atLevel(ProtectionLevel newLevel) {
        return withLevel(newLevel);
    }

    /** Whether the VM has a disk of which each of its servers has a copy of its own. */
    public boolean isMirrored() {
        return disks.stream().anyMatch(disk -> disk.kind() == DiskKind.MIRRORED);
    }

    public boolean runsOnXen() {
        return adopted.filter(domain -> domain.driver() == AdoptedDomain.Driver.XEN).isPresent();
    }

    public boolean usesFastPath() {
        return disks.stream().anyMatch(DiskSpec::fastPath);
    }

    public boolean usesVhost() {
        return nics.stream().anyMatch(NicSpec::vhost);
    }

    public boolean hasVapic() {
        return vapic.orElse(true);
    }

    /** Takes an existing VM's {@link #vapic}, unless this specification asks for the opposite. */
    public VmSpec withDefaultVapicOf(VmSpec existing) {
        return withVapic(vapic.filter(requested -> requested != existing.hasVapic()).or(existing::vapic));
    }

    /** Sets the hardware, and adds or removes the disk that stores the TPM's state. */
    public VmSpec withResolvedHardware(Hardware resolved) {
        var keptDisks = disks.stream().filter(disk -> resolved.hasTpm() || !disk.isTpm());
        var addedDisks =
                Stream.of(DiskSpec.TPM_STATE).filter(_ -> resolved.hasTpm() && tpmDiskIndex().isEmpty());
        return withHardware(resolved).withDisks(Stream.concat(keptDisks, addedDisks).toList());
    }

    /** The index of the disk with the TPM's state; empty: the VM has no TPM. */
    public Optional<Integer> tpmDiskIndex() {
        return mirroredDiskIndexes().stream().filter(i -> disks.get(i).isTpm()).findFirst();
    }

    public boolean hasScreen() {
        return screen.orElse(false);
    }

    /**
     * The files that its disks are or begin as, and the media in its drives: paths, or {@link
     * ClusterImage#reference}s.
     */
    public Stream<String> files() {
        return Stream.concat(
                disks.stream().flatMap(disk -> disk.path().stream()),
                cdroms.stream().flatMap(drive -> drive.image().stream()));
    }

    /** The indexes of the mirrored disks. */
    public List<Integer> mirroredDiskIndexes() {
        return IntStream.range(0, disks.size())
                .filter(i -> disks.get(i).kind() == DiskKind.MIRRORED)
                .boxed()
                .toList();
    }

    /** The indexes of the disks that lockstep rolls back at a takeover: all but the TPM's. */
    public List<Integer> checkpointedDiskIndexes() {
        return IntStream.range(0, disks.size()).filter(i -> !disks.get(i).isTpm()).boxed().toList();
    }

    /** The index of the disk with UEFI's variables; empty: the VM has no Secure Boot. */
    public Optional<Integer> flashDiskIndex() {
        return mirroredDiskIndexes().stream().filter(i -> disks.get(i).isFlash()).findFirst();
    }

    /** The first address that the user gave. */
    public Optional<String> address() {
        return addresses().findFirst();
    }

    /** The guest's IP addresses, as far as the user gave them. */
    public Stream<String> addresses() {
        return Stream.concat(
                nics.stream().flatMap(nic -> nic.address().stream()), cloudNetwork.ip().stream());
    }

    /**
     * Returns this specification with a value for {@link CloudNetwork#refreshNetwork}, if it uses
     * cloud-init and leaves that open.
     */
    public VmSpec withDefaultNetworkRefresh(Optional<Boolean> refresh) {
        return cloudInit.isEmpty() || cloudNetwork.refreshNetwork().isPresent()
                ? this
                : withCloudNetwork(
                        new CloudNetwork(
                                refresh,
                                cloudNetwork.networkConfig(),
                                cloudNetwork.address(),
                                cloudNetwork.gateway(),
                                cloudNetwork.dns()));
    }

    /** Whether the VM can run on one server only, as a local disk exists nowhere else. */
    public boolean isPinned() {
        return disks.stream().anyMatch(disk -> disk.kind() == DiskKind.LOCAL);
    }

    /** Whether the VM, once it ran, has disks that some servers lack. */
    public boolean hasPersistentLocalDisks() {
        return isMirrored() || isPinned();
    }
}
