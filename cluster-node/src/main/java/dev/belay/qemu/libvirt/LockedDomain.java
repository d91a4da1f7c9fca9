package dev.belay.qemu.libvirt;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.belay.model.VmName;
import dev.belay.model.spec.AdoptedDomain;
import dev.belay.model.spec.VmSpec;
import dev.belay.os.DurableFile;
import dev.belay.os.Sha256;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.ReentrantLock;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * An exclusive lock on one libvirt domain on this server, with the operations that require it:
 * adopting the domain (putting it under Belay's control), starting it and returning it to libvirt.
 * All methods block.
 */
public final class LockedDomain implements AutoCloseable {
    private static final Logger log = LoggerFactory.getLogger(LockedDomain.class);

    /** The locks are static because all threads of this process use the same libvirt daemon. */
    private static final Map<String, ReentrantLock> LOCKS = new ConcurrentHashMap<>();

    private final Virsh virsh = Virsh.local();
    private final String uuid;
    private final ReentrantLock lock;

    private LockedDomain(String uuid) {
        this.uuid = uuid;
        lock = LOCKS.computeIfAbsent(uuid, _ -> new ReentrantLock(true));
    }

    public static LockedDomain lock(String uuid) {
        return tryLock(uuid, Duration.ofMinutes(1))
                .orElseThrow(() ->
                        new HypervisorException(
                                "The VM is being adopted, tested or released on this server. Try again later.",
                                true));
    }

    static Optional<LockedDomain> tryLock(String uuid, Duration timeout) {
        var domain = new LockedDomain(uuid);
        try {
            return domain.lock.tryLock(timeout.toMillis(), TimeUnit.MILLISECONDS)
                    ? Optional.of(domain)
                    : Optional.empty();
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
            return Optional.empty();
        }
    }

    /**
     * Writes a {@link DomainClaim}, after which libvirt starts the domain only at Belay's request.
     *
     * <p>The claim's {@code appliedHash} is empty during the adoption, and "none" if the VM is
     * adopted but Belay has not yet defined it in libvirt. {@link #redefine} stores the real
     * hashes.
     *
     * @param isAdopted whether the VM is already registered in the cluster
     */
    public void claim(VmSpec spec, boolean isAdopted) throws IOException {
        new LibvirtHook(virsh).install();
        if (DomainClaim.read(uuid).isEmpty()) {
            new DomainClaim(
                            uuid,
                            spec.name().value(),
                            spec.adopted().orElseThrow().domainName(),
                            isAdopted ? "none" : "",
                            "")
                    .write();
        }
    }

    /** Returns true if this server has recorded a complete adoption. */
    public boolean isAdopted() {
        return DomainClaim.read(uuid).filter(claim -> !claim.appliedHash().isEmpty()).isPresent();
    }

    /**
     * Claims the domain and defines it in libvirt. A definition that was already applied is not
     * applied again, which preserves later manual edits.
     */
    public void define(VmSpec spec) throws IOException {
        claim(spec, true);
        var adoptedDomain = spec.adopted().orElseThrow();
        var hash = Sha256.hex(adoptedDomain.definition());
        var storedXml = virsh.storedXml(adoptedDomain.domainName());
        if (storedXml.isEmpty()
                || DomainClaim.read(uuid)
                        .filter(claim ->
                                claim.appliedHash().equals(hash)
                                        && claim.vmName().equals(spec.name().value()))
                        .isEmpty()) {
            if (storedXml.isEmpty()
                    && DomainClaim.read(uuid)
                            .filter(claim -> !claim.storedHash().isEmpty())
                            .isPresent()) {
                log.warn("{} was undefined in libvirt; defining it again", spec.name());
            }
            redefine(spec);
        }
    }

    public void redefine(VmSpec spec) throws IOException {
        var adoptedDomain = spec.adopted().orElseThrow();
        saveDefinition("replaced", virsh.storedXml(adoptedDomain.domainName()));
        virsh.define(adoptedDomain.definition());
        new DomainClaim(
                        uuid,
                        spec.name().value(),
                        adoptedDomain.domainName(),
                        Sha256.hex(adoptedDomain.definition()),
                        Sha256.hex(virsh.storedXml(adoptedDomain.domainName())))
                .write();
    }

    /**
     * Starts the domain with its CPUs paused. The caller must ensure that the VM is not running on
     * this server.
     */
    public void createPaused(VmSpec spec, StartDefinition definition, StartDirectory directory)
            throws IOException {
        var name = spec.adopted().orElseThrow().domainName();
        // libvirt may not have noticed yet that the VM's previous process was killed.
        virsh.destroyIfStartedByBelay(name, uuid);
        virsh.createPaused(name, definition.toXml(), directory);
    }

    /** Saves a backup copy of a definition for the administrator, and returns the file. */
    public Path saveDefinition(String label, String xml) throws IOException {
        var file = savedDefinitionFile(label);
        if (!xml.isEmpty()) {
            DurableFile.writeSecret(file, xml.getBytes(UTF_8));
        }
        return file;
    }

    private Path savedDefinitionFile(String label) {
        return DomainClaim.DIRECTORY.resolve(uuid + "." + label + ".xml");
    }

    /** Returns the definition that {@link #unclaimAndRemove} last removed from libvirt. */
    public Optional<DomainDefinition> removedDefinition() {
        return Optional.of(Virsh.readOrEmpty(savedDefinitionFile("removed")))
                .filter(xml -> !xml.isEmpty())
                .map(DomainDefinition::new);
    }

    /** Returns the names that the VM has had in Belay. */
    public List<VmName> formerNames() {
        return Virsh.readOrEmpty(namesFile()).lines().map(VmName::new).toList();
    }

    private Path namesFile() {
        return DomainClaim.DIRECTORY.resolve(uuid + ".names");
    }

    /** Hands control of the domain back to libvirt, with the given definition. */
    public void releaseToLibvirt(String xml) throws IOException {
        virsh.define(xml);
        // Resuming from an old memory image would corrupt the disks, which have changed since the
        // image was saved.
        virsh.execute("managedsave-remove", uuid);
        DomainClaim.read(uuid).orElseThrow().delete();
        Files.deleteIfExists(savedDefinitionFile("released"));
        Files.deleteIfExists(savedDefinitionFile("removed"));
        Files.deleteIfExists(namesFile());
        TrialStart.deleteResult(uuid);
    }

    /**
     * Deletes Belay's claim. A fully adopted domain must not start here afterward, because its
     * disks are stale or in use elsewhere. It is therefore also removed from libvirt, unless it was
     * released manually.
     */
    public void unclaimAndRemove() throws IOException {
        var claim = DomainClaim.read(uuid);
        if (claim.isEmpty()) {
            return;
        }
        var storedXml = virsh.storedXml(claim.get().domainName());
        boolean isReleasedManually =
                Files.exists(savedDefinitionFile("released"))
                        && !Sha256.hex(storedXml).equals(claim.get().storedHash());
        if (claim.get().appliedHash().isEmpty()) {
            // The adoption is incomplete. If Belay exited during the adoption's trial start, the
            // domain may still be running.
            virsh.destroyIfStartedByBelay(claim.get().domainName(), uuid);
        } else if (storedXml.contains(uuid) && !isReleasedManually) {
            saveDefinition("removed", storedXml);
            if (!formerNames().contains(new VmName(claim.get().vmName()))) {
                DurableFile.write(
                        namesFile(), claim.get().vmName() + "\n" + Virsh.readOrEmpty(namesFile()));
            }
            virsh.execute(
                    ("undefine --managed-save "
                                    + (virsh.driver() == AdoptedDomain.Driver.QEMU
                                            ? "--keep-nvram --keep-tpm --snapshots-metadata "
                                            : "")
                                    + uuid)
                            .split(" "));
        }
        claim.get().delete();
        TrialStart.deleteResult(uuid);
    }

    @Override
    public void close() {
        lock.unlock();
    }
}
