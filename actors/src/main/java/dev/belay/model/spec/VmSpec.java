package dev.belay.model.spec;

import dev.belay.model.Since;
import dev.belay.model.VmName;
import dev.belay.model.WireName;
import io.soabase.recordbuilder.core.RecordBuilder;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * The specification of a VM, as requested by the user. The parts that are visible to the guest are
 * fixed while the VM runs. Some settings concern lockstep, in which a secondary copy of the VM runs
 * on another server and is synchronized at checkpoints.
 *
 * <p>Add any new record component at the end, and give it a default in {@link #of}. Never change
 * that default, because it also applies to VMs that predate the component. See
 * docs/developer/recipes.md for the remaining steps.
 *
 * @param priority 0 to 1000; higher priorities are placed first when capacity is short
 * @param latencyBudgetMillis the interval between periodic lockstep checkpoints; if empty, the
 *     default from the server's configuration applies
 * @param guestAgent whether the VM has a channel to the guest agent
 * @param screen whether the guest has a graphics card, a keyboard and a mouse. It is empty if a
 *     request omits it, or if a stored VM predates this setting
 * @param guestOs determines the clock and CPU settings
 * @param firmware BIOS or UEFI, which need different machine types. With Secure Boot, UEFI
 *     variables are stored on a disk. Otherwise they are kept in guest memory, so they survive a
 *     lockstep failover but not a cold start
 * @param cloudInit the configuration for the guest's first boot
 * @param secureBoot2023 whether each start adds Microsoft's 2023 Secure Boot certificates if they
 *     are missing. New VMs already have them
 * @param vapic whether the VM has the option ROM that speeds up 32-bit Windows XP and 2003. With
 *     KVM, that ROM forces a secondary to page in its memory again after each checkpoint. If empty,
 *     the VM predates this setting and has the ROM
 * @param startAfter the VMs that should be up before this VM boots
 * @param adopted present if libvirt launches the VM, in which case the domain definition determines
 *     the virtual hardware
 * @param slots see {@link Slots}. A request contains only the bus slots that the user chose
 * @param bootOrder names of disks and CD drives; see {@link BootOrder}
 * @param bootOnce the CD drive to boot from, for the next start only
 */
@RecordBuilder
public record VmSpec(
        VmName name,
        int cpus,
        int memoryMiB,
        @WireName("boot") Optional<KernelBoot> kernelBoot,
        List<DiskSpec> disks,
        List<NicSpec> nics,
        ProtectionLevel level,
        Placement placement,
        int priority,
        Optional<Integer> latencyBudgetMillis,
        ShutdownPolicy shutdown,
        @Since(2) boolean guestAgent,
        @Since(2) Optional<Boolean> screen,
        @Since(2) @WireName("system") GuestOs guestOs,
        @Since(2) List<CdromSpec> cdroms,
        @Since(2) Firmware firmware,
        @Since(2) Optional<CloudInit> cloudInit,
        @Since(3) CloudNetwork cloudNetwork,
        @Since(3) boolean secureBoot2023,
        @Since(3) Optional<Boolean> vapic,
        @Since(3) Hardware hardware,
        @Since(3) Optional<String> description,
        @Since(3) List<String> tags,
        @Since(3) @WireName("after") List<VmName> startAfter,
        @Since(3) Optional<AdoptedDomain> adopted,
        @Since(4) Map<String, Integer> slots,
        @Since(4) List<String> bootOrder,
        @Since(4) Optional<String> bootOnce,
        @Since(4) Optional<HealthCheck> healthCheck)
        implements VmSpecBuilder.With {
    public VmSpec {
        disks = List.copyOf(disks);
        nics = List.copyOf(nics);
        cdroms = List.copyOf(cdroms);
        tags = List.copyOf(tags);
        startAfter = List.copyOf(startAfter);
        slots = Map.copyOf(slots);
        bootOrder = List.copyOf(bootOrder);
    }

    /** Returns a spec with defaults for everything except the name and the memory size. */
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
                Hardware.UNSPECIFIED,
                Optional.empty(),
                List.of(),
                List.of(),
                Optional.empty(),
                Map.of(),
                List.of(),
                Optional.empty(),
                Optional.empty());
    }

    /**
     * Returns a copy with the management settings of {@code other}. These settings affect only
     * Belay's decisions and are invisible to the guest, so they can change while the guest runs.
     */
    public VmSpec withManagementSettingsOf(VmSpec other) {
        return withLevel(other.level)
                .withDescription(other.description)
                .withTags(other.tags)
                .withStartAfter(other.startAfter)
                .withPriority(other.priority)
                .withHealthCheck(
                        hasWatchdogDevice() == other.hasWatchdogDevice()
                                ? other.healthCheck
                                : healthCheck)
                .withShutdown(new ShutdownPolicy(other.shutdown.onPowerOff(), shutdown.seconds()));
    }

    /** Returns whether at least one disk is mirrored. */
    public boolean isMirrored() {
        return disks.stream().anyMatch(disk -> disk.kind() == DiskKind.MIRRORED);
    }

    public boolean hasOnlyMirroredDisks() {
        return disks.stream().allMatch(disk -> disk.kind() == DiskKind.MIRRORED);
    }

    public boolean runsOnXen() {
        return adopted.filter(domain -> domain.driver() == AdoptedDomain.Driver.XEN).isPresent();
    }

    /** Returns whether QEMU opens any disk directly, bypassing the storage daemon. */
    public boolean usesFastPath() {
        return disks.stream().anyMatch(DiskSpec::fastPath);
    }

    public boolean usesVhost() {
        return nics.stream().anyMatch(NicSpec::vhost);
    }

    public boolean hasVapic() {
        return vapic.orElse(true);
    }

    /**
     * Returns a copy that inherits {@link #vapic} from {@code existing}, unless this spec
     * explicitly changes the setting.
     */
    public VmSpec withDefaultVapicOf(VmSpec existing) {
        return withVapic(
                vapic.filter(requested -> requested != existing.hasVapic()).or(existing::vapic));
    }

    /** Sets the hardware, and adds or removes the disk that stores the TPM's state. */
    public VmSpec withResolvedHardware(Hardware resolved) {
        var keptDisks = disks.stream().filter(disk -> resolved.hasTpm() || !disk.isTpm());
        var addedDisks =
                Stream.of(DiskSpec.TPM_STATE)
                        .filter(_ -> resolved.hasTpm() && tpmDiskIndex().isEmpty());
        return withHardware(resolved).withDisks(Stream.concat(keptDisks, addedDisks).toList());
    }

    public Optional<Integer> tpmDiskIndex() {
        return mirroredDiskIndexes().stream().filter(i -> disks.get(i).isTpm()).findFirst();
    }

    public boolean hasWatchdogDevice() {
        return healthCheck.filter(check -> check.type() == HealthCheck.Type.WATCHDOG).isPresent();
    }

    public boolean hasScreen() {
        return screen.orElse(false);
    }

    /**
     * Returns the VM's disk files, base images and ISOs, each as a path or a {@code
     * ClusterImage#reference}.
     */
    public Stream<String> files() {
        return Stream.concat(
                disks.stream().flatMap(disk -> disk.path().stream()),
                cdroms.stream().flatMap(drive -> drive.image().stream()));
    }

    public List<DiskSpec> writableSharedDisks() {
        return disks.stream().filter(DiskSpec::isWritableShared).toList();
    }

    public boolean hasWritableSharedDisk() {
        return disks.stream().anyMatch(DiskSpec::isWritableShared);
    }

    /** Returns whether the VM holds a file lock that a failover has to wait for. */
    public boolean locksSharedFile() {
        return disks.stream()
                .anyMatch(disk -> disk.isWritableShared() && disk.isOn(DiskLocation.File.class));
    }

    public List<Integer> backedUpDiskIndexes() {
        return IntStream.range(0, disks.size())
                .filter(i -> disks.get(i).isBackedUp())
                .boxed()
                .toList();
    }

    public List<Integer> mirroredDiskIndexes() {
        return IntStream.range(0, disks.size())
                .filter(i -> disks.get(i).kind() == DiskKind.MIRRORED)
                .boxed()
                .toList();
    }

    /**
     * Returns the indexes of the disks that lockstep rolls back at a takeover. Only the TPM disk is
     * excluded.
     */
    public List<Integer> checkpointedDiskIndexes() {
        return IntStream.range(0, disks.size()).filter(i -> !disks.get(i).isTpm()).boxed().toList();
    }

    /**
     * Returns the index of the disk that stores the UEFI variables, or empty without Secure Boot.
     */
    public Optional<Integer> uefiVariablesDiskIndex() {
        return mirroredDiskIndexes().stream()
                .filter(i -> disks.get(i).isUefiVariableStore())
                .findFirst();
    }

    public Optional<String> firstAddress() {
        return addresses().findFirst();
    }

    /** Returns the guest IP addresses that the user specified. */
    public Stream<String> addresses() {
        return Stream.concat(
                nics.stream().flatMap(nic -> nic.address().stream()), cloudNetwork.ip().stream());
    }

    /**
     * Sets {@link CloudNetwork#refreshNetwork}, unless it is already set or the VM does not use
     * cloud-init.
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

    public boolean isPinnedByLocalDisk() {
        return disks.stream().anyMatch(disk -> disk.kind() == DiskKind.LOCAL);
    }

    /**
     * Returns whether the VM keeps data on the servers' own storage, which ties it to those servers
     * after its first run.
     */
    public boolean hasLocalOrMirroredDisks() {
        return isMirrored() || isPinnedByLocalDisk();
    }
}
