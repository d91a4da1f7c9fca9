package dev.belay.doctor;

import dev.belay.qemu.libvirt.DomainClaim;
import dev.belay.qemu.libvirt.LibvirtHook;
import dev.belay.qemu.libvirt.TrialStart;
import dev.belay.qemu.libvirt.Virsh;
import dev.belay.replica.HypervisorException;
import java.util.ArrayList;
import java.util.List;

/**
 * Checks that libvirt, if installed, can run adopted VMs. An adopted VM is defined and launched by
 * libvirt, while Belay decides where and when it runs.
 */
record LibvirtCheck(String server) implements Check {
    @Override
    public String subject() {
        return "libvirt";
    }

    /** Each adopted VM is recorded on this server as a {@link DomainClaim}. */
    @Override
    public List<Finding> run() {
        var claims = DomainClaim.readAll();
        if (!Virsh.isInstalled() && claims.isEmpty()) {
            return List.of();
        }
        var findings = new ArrayList<Finding>();
        var virsh = Virsh.local();
        try {
            findings.add(
                    Finding.good(
                            subject(),
                            "libvirt %s is responding; %d of its VMs are adopted."
                                    .formatted(
                                            virsh.requireSupportedVersion(false), claims.size())));
        } catch (HypervisorException e) {
            return List.of(cannotRunVmsFinding(String.valueOf(e.getMessage())));
        }
        if (!claims.isEmpty() && !new LibvirtHook(virsh).isInstalled()) {
            findings.add(
                    Finding.bad(
                            subject(),
                            new LibvirtHook(virsh).file()
                                    + " is missing or altered, so an adopted VM could be started twice.",
                            "Start the node, which reinstalls this hook."));
        }
        for (var claim : claims) {
            TrialStart.lastFailure(claim.uuid())
                    .ifPresent(reason ->
                            findings.add(
                                    Finding.bad(
                                            subject(),
                                            "This server cannot start " + claim.vmName() + ".",
                                            reason)));
            claim.externalEditWarning(server)
                    .ifPresent(warning ->
                            findings.add(
                                    Finding.degraded(
                                            subject(),
                                            claim.vmName() + " was edited in libvirt.",
                                            warning)));
        }
        return List.copyOf(findings);
    }

    @Override
    public Finding timeoutFinding() {
        return cannotRunVmsFinding("libvirt is not responding. Restart it.");
    }

    private Finding cannotRunVmsFinding(String reason) {
        return new Finding(
                subject(),
                DomainClaim.readAll().isEmpty() ? Finding.Verdict.POOR : Finding.Verdict.BAD,
                "Adopted VMs cannot run on this server.",
                reason);
    }
}
