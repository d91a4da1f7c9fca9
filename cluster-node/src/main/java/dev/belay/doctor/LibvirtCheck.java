package dev.belay.doctor;

import dev.belay.qemu.libvirt.Claim;
import dev.belay.qemu.libvirt.Hook;
import dev.belay.qemu.libvirt.TrialStart;
import dev.belay.qemu.libvirt.Virsh;
import dev.belay.replica.HypervisorException;
import java.util.ArrayList;
import java.util.List;

/** Whether this server's libvirt, if it has one, can run adopted VMs. */
record LibvirtCheck(String server) implements Check {
    @Override
    public String about() {
        return "libvirt";
    }

    @Override
    public List<Finding> look() {
        var claims = Claim.all();
        if (!Virsh.isInstalled() && claims.isEmpty()) {
            return List.of();
        }
        var findings = new ArrayList<Finding>();
        var virsh = Virsh.local();
        try {
            findings.add(
                    Finding.good(
                            about(),
                            "libvirt %s is responding; %d of its VMs are adopted."
                                    .formatted(virsh.version(false), claims.size())));
        } catch (HypervisorException e) {
            return List.of(unusable(String.valueOf(e.getMessage())));
        }
        if (!claims.isEmpty() && !new Hook(virsh).isInstalled()) {
            findings.add(
                    Finding.bad(
                            about(),
                            new Hook(virsh).file()
                                    + " is missing or altered, so an adopted VM could be started twice.",
                            "Start the node, which reinstalls it."));
        }
        for (var claim : claims) {
            TrialStart.problem(claim.uuid())
                    .ifPresent(why ->
                            findings.add(
                                    Finding.bad(
                                            about(),
                                            "This server cannot start " + claim.vm() + ".",
                                            why)));
            claim.edit(server)
                    .ifPresent(edit ->
                            findings.add(
                                    Finding.poor(
                                            about(),
                                            claim.vm() + " was edited in libvirt.",
                                            edit)));
        }
        return findings;
    }

    @Override
    public Finding late() {
        return unusable("libvirt is not responding. Restart it.");
    }

    private Finding unusable(String why) {
        return new Finding(
                about(),
                Claim.all().isEmpty() ? Finding.Verdict.POOR : Finding.Verdict.BAD,
                "Adopted VMs cannot run on this server.",
                why);
    }
}
